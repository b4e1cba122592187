use proptest::prelude::*;

use super::*;

fn read(sql: &str, database: &str) -> Statement {
    super::read(sql, database, 0)
}

fn table(namespace: &str, name: &str) -> TableName {
    TableName { namespace: namespace.to_owned(), name: name.to_owned() }
}

#[test]
fn parses_statement_variants() {
    assert_eq!(
        read("/* app */ truncate -- why\n Table orders", "shop"),
        Statement::Truncate(table("shop", "orders"))
    );
    assert_eq!(
        read("INSERT IGNORE INTO a . `table`(x) VALUES (1)", "shop"),
        Statement::Write(vec![table("a", "table")])
    );
    assert_eq!(read("SAVEPOINT `A b`", ""), Statement::Savepoint("a b".into()));
    assert_eq!(read("ROLLBACK TO `a B`", ""), Statement::Rollback(Some("a b".into())));
    assert_eq!(read("ROLLBACK", ""), Statement::Rollback(None));
    let id = hash("X'31',X'',1");
    assert_eq!(read("XA START X'31',X'',1", ""), Statement::XaStart(id));
    assert_eq!(read("XA COMMIT X'31',X'',1", ""), Statement::XaCommit(id));
    assert_eq!(read("XA ROLLBACK X'31',X'',1", ""), Statement::XaRollback(id));
    assert_ne!(read("XA COMMIT X'32',X'',1", ""), Statement::XaCommit(id));
    assert_eq!(read("ALTER TABLE orders ADD x int", "shop"), Statement::Other);
}

#[test]
fn parses_executable_comments() {
    for sql in [
        "/*!40000 TRUNCATE t */",
        "/*M!100100 TRUNCATE*/ /*! TABLE */ t",
        "TRUNCATE /* 99999 x */ t",
    ] {
        assert_eq!(read(sql, "shop"), Statement::Truncate(table("shop", "t")), "{sql}");
    }
}

#[test]
fn write_lists_all_affected_tables() {
    for (sql, expected) in [
        ("/*!50000 DELETE FROM t */ WHERE id IN (SELECT id FROM u)", "t"),
        ("UPDATE u a JOIN shop.t b ON f(a.x, 'it\\'s SET') = b.x, v SET b.x = 1, b.y = 2", "u t v"),
        ("CREATE TABLE t SELECT * FROM u", "t"),
        ("create or replace table shop.t (x int) as (select 1)", "t"),
        ("CREATE TABLE IF NOT EXISTS t TABLE u", "t"),
        ("CREATE TABLE t VALUES ROW(1)", "t"),
        ("DELETE t.* FROM u, t", "t u t"),
        ("WITH c AS (SELECT 1 FROM u FOR UPDATE) UPDATE t SET x = 1", "t"),
        ("SET STATEMENT binlog_format = STATEMENT FOR REPLACE t SELECT * FROM u", "t"),
        ("LOAD DATA INFILE '/into table u' IGNORE INTO TABLE `t` (a, b)", "t"),
    ] {
        let tables = expected.split(' ').map(|name| table("shop", name)).collect();
        assert_eq!(read(sql, "shop"), Statement::Write(tables), "{sql}");
    }
}

#[test]
fn create_table_without_select_is_not_a_write() {
    for sql in [
        "CREATE TABLE `t` (`select` int COMMENT 'select') START TRANSACTION",
        "CREATE TABLE t (x int) PARTITION BY LIST (x) (PARTITION p VALUES IN (1))",
        "CREATE TABLE shop.table LIKE shop.values",
        "CREATE TEMPORARY TABLE t SELECT 1",
        "CREATE VIEW t AS SELECT 1",
    ] {
        assert_eq!(read(sql, "shop"), Statement::Other, "{sql}");
    }
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn parses_quoted_identifiers(namespace in "[a`\".#/* ž-]{1,6}", name in "[a`\".#/* ž-]{1,6}") {
        let sql = format!("TRUNCATE {}.{}", crate::mysql::session::quote(&namespace), crate::mysql::session::quote(&name));
        prop_assert_eq!(read(&sql, "shop"), Statement::Truncate(table(&namespace, &name)));
        prop_assert_eq!(read(&format!("SELECT {name}"), "shop"), Statement::Other);
    }
}
