//! The queries of Streams' lookups.

use std::time::Duration;

use connect_jdbc::lookup::{Query, QueryError, SqlValue};

use crate::database::Database;
use crate::server::MYSQL_EAST_OF_UTC;

on_both!(
    binds_values_and_reads_typed_rows,
    recovers_from_missing_table_and_lost_connection,
    rejects_value_for_which_a_subquery_has_several_rows,
    retriable_error_has_the_error_code,
    binds_typed_parameters,
    never_matches_a_value_of_another_type
);

const MAX_BYTES: usize = 1_000;

fn query(db: &Database, sql: &str) -> Query {
    let url = db.url("127.0.0.1", "sslmode=disable");
    let credentials = Some((db.either("admin", "root"), ""));
    Query::new(&url, credentials, sql, &["id".to_owned()], Duration::from_secs(60)).unwrap()
}

fn text(text: &str) -> SqlValue {
    SqlValue::Text(text.to_owned())
}

async fn binds_values_and_reads_typed_rows(db: Database) {
    db.run("CREATE TABLE t (id VARCHAR(9), price DECIMAL(9,2), sold DATE, n INT)").await;
    db.run("INSERT INTO t VALUES ('o''neil', 12.50, '2025-03-01', NULL)").await;
    let query = query(&db, "SELECT * FROM t WHERE id = :id OR id = lower(:id) -- by name");
    let row = [
        ("id", text("o'neil")),
        ("price", SqlValue::Decimal("12.50".to_owned())),
        ("sold", text("2025-03-01")),
        ("n", SqlValue::Null),
    ];
    let row = row.map(|(name, value)| (name.to_owned(), value));
    assert!(matches!(query.rows(&[text("o'neil")], 9).await, Err(QueryError::Rejected(_))));
    assert_eq!(query.rows(&[text("o'neil")], MAX_BYTES).await.unwrap(), [row]);
    for value in [text("' OR ''='"), SqlValue::Null] {
        assert_eq!(query.rows(&[value], MAX_BYTES).await, Ok(Vec::new()));
    }
}

async fn recovers_from_missing_table_and_lost_connection(db: Database) {
    let query = query(&db, "SELECT id FROM later WHERE id = :id");
    let run = async || query.rows(&[SqlValue::Int(1)], MAX_BYTES).await;
    assert!(matches!(run().await, Err(QueryError::Retriable(cause)) if cause.contains("later")));
    db.run("CREATE TABLE later (id INT)").await;
    assert_eq!(run().await, Ok(Vec::new()));
    db.end_sessions().await;
    if let Err(error) = run().await {
        assert!(matches!(error, QueryError::Retriable(_)), "{error}");
        assert_eq!(run().await, Ok(Vec::new()));
    }
}

/// Returns the `id` of each row. Asserts that an error rejects the value without quoting it.
async fn ids(query: &Query, value: SqlValue) -> Option<Vec<SqlValue>> {
    match query.rows(&[value], MAX_BYTES).await {
        Ok(rows) => Some(rows.into_iter().flatten().map(|(_, id)| id).collect()),
        Err(QueryError::Rejected(cause)) if !cause.contains("private") => None,
        Err(error) => panic!("{error:?}"),
    }
}

async fn rejects_value_for_which_a_subquery_has_several_rows(db: Database) {
    db.run("CREATE TABLE t (id INT); INSERT INTO t VALUES (7), (8)").await;
    let query = query(&db, "SELECT (SELECT id FROM t WHERE id >= :id) AS id");
    assert_eq!(ids(&query, SqlValue::Int(7)).await, None);
    assert_eq!(ids(&query, SqlValue::Int(8)).await, Some(vec![SqlValue::Int(8)]));
}

async fn binds_typed_parameters(db: Database) {
    db.run("CREATE TABLE t (id INT, price DECIMAL(9,2), paid BOOLEAN, sold DATE, opens TIME, seen MOMENT)").await;
    db.run("INSERT INTO t VALUES (7, 12.50, true, '2025-03-01', '10:00:00', '2025-03-01 10:00:00.000001')").await;
    for (column, value) in [
        ("id", SqlValue::Int(7)),
        ("id", text("7")),
        ("price", SqlValue::Decimal("12.50".to_owned())),
        ("paid", SqlValue::Boolean(true)),
        ("sold", text("2025-03-01")),
        ("opens", text("10:00:00")),
        ("seen", text("2025-03-01T10:00:00.000001Z")),
    ] {
        let query = query(&db, &format!("SELECT id FROM t WHERE {column} = :id"));
        assert_eq!(ids(&query, value).await, Some(vec![SqlValue::Int(7)]), "{column}");
    }
}

async fn never_matches_a_value_of_another_type(db: Database) {
    db.run("CREATE TABLE t (id INT PRIMARY KEY, name VARCHAR(9), sold DATE)").await;
    db.run("INSERT INTO t VALUES (7, 'private', '2025-03-01')").await;
    let by = |column: &str| query(&db, &format!("SELECT id FROM t WHERE {column} = :id"));
    let by_id = by("id");
    assert_eq!(ids(&by_id, text("7f3a-private")).await, None);
    assert_eq!(ids(&by_id, SqlValue::Int(7)).await, Some(vec![SqlValue::Int(7)]));
    assert_eq!(ids(&by("sold"), text("private")).await, None);
    // A server that compares the number as text finds nothing, which is also right.
    assert!(ids(&by("name"), SqlValue::Int(0)).await.is_none_or(|found| found.is_empty()));
}

#[tokio::test]
async fn mysql_compares_instants_in_any_server_time_zone() {
    let db = Database::mysql_on(&MYSQL_EAST_OF_UTC).await;
    db.run("CREATE TABLE t (id TIMESTAMP NULL); INSERT INTO t VALUES ('2025-03-01 12:00:00')")
        .await;
    let query = query(&db, "SELECT id FROM t WHERE id = :id");
    for instant in ["2025-03-01T10:00:00Z", "2025-03-01T11:00:00+01:00"] {
        assert_eq!(ids(&query, text(instant)).await, Some(vec![text("2025-03-01T10:00:00")]));
    }
}

async fn retriable_error_has_the_error_code(db: Database) {
    db.run("CREATE TABLE t (id INT)").await;
    let query = query(&db, "SELECT id FROM t WHERE id = :id");
    assert_eq!(ids(&query, SqlValue::Int(7)).await, Some(Vec::new()));
    db.run("DROP TABLE t").await;
    let code = db.either("42P01", "1146");
    let failed = query.rows(&[SqlValue::Int(7)], MAX_BYTES).await;
    assert!(
        matches!(&failed, Err(QueryError::Retriable(cause)) if cause.contains(code)),
        "{failed:?}"
    );
}

#[tokio::test]
async fn mysql_rejects_text_outside_the_character_set_of_the_column() {
    let db = Database::mysql().await;
    db.run("CREATE TABLE t (id VARCHAR(9) CHARACTER SET latin1); INSERT INTO t VALUES ('a')").await;
    let query = query(&db, "SELECT id FROM t WHERE id = :id");
    assert_eq!(ids(&query, text("日本")).await, None);
    assert_eq!(ids(&query, text("a")).await, Some(vec![text("a")]));
}

#[tokio::test]
async fn failed_login_omits_the_credentials() {
    let url = Database::postgres().await.url("127.0.0.1", "sslmode=disable");
    let query = Query::new(&url, Some(("private", "private")), "SELECT 1", &[], Duration::ZERO);
    let error = query.unwrap().rows(&[], MAX_BYTES).await.unwrap_err().to_string();
    assert!(error.contains("[hidden]") && !error.contains("private"), "{error}");
}
