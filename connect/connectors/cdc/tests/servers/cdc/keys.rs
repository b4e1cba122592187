//! Record keys from unique indexes and deferrable constraints.

use super::database::{Database, Engine, shared};
use super::incremental::{request, with_signals};
use super::task::{Task, field, show, summary};

on_all!(unique_index_is_key_without_primary_key);

fn unique_index_is_key_without_primary_key(engine: Engine) {
    let (db, _turn) = shared(engine);
    db.run("CREATE TABLE t (a int UNIQUE, x int NOT NULL, y int NOT NULL, UNIQUE (y, x)); INSERT INTO t VALUES (NULL, 1, 2)");
    let pairs = with_signals(&db);
    let mut task = Task::start(&db, &pairs, None);
    let row = task.take(1).remove(0);
    assert_eq!(summary(&row), "2,1 r -,1,2");
    drop(task);
    // A later index does not change the key.
    db.run("CREATE UNIQUE INDEX a_first ON t (x)");
    let mut task = Task::start(&db, &pairs, Some(&row.source_offset));
    request(&db, "");
    assert_eq!(task.summaries(1), ["2,1 r -,1,2"]);
    if engine == Engine::Postgres {
        db.run("ALTER TABLE t REPLICA IDENTITY FULL");
    }
    db.run("DELETE FROM t");
    assert_eq!(task.summaries(2), ["2,1 d -", "2,1 - -"]);
}

#[test]
fn skips_unique_indexes_that_cannot_be_keys() {
    let (db, _turn) = shared(Engine::Postgres);
    db.run(
        "CREATE TABLE t (a int NOT NULL, excluded int NOT NULL UNIQUE, masked text NOT NULL UNIQUE, lsn pg_lsn NOT NULL UNIQUE,
             z int NOT NULL, generated int NOT NULL UNIQUE GENERATED ALWAYS AS (a) STORED);
         CREATE UNIQUE INDEX ON t (a) WHERE a > 0; CREATE UNIQUE INDEX ON t (a, abs(z)); CREATE UNIQUE INDEX ON t (z, z) INCLUDE (a);
         INSERT INTO t VALUES (1, 2, '3', '0/4', 5)",
    );
    let pairs = "column.exclude.list=.*excluded;column.mask.with.1.chars=.*masked";
    assert_eq!(Task::start(&db, pairs, None).summaries(1), ["5 r 1,*,5"]);
}

#[test]
fn replaces_unique_key_whose_column_becomes_nullable() {
    let (db, _turn) = shared(Engine::Postgres);
    db.run("CREATE TABLE t (a int NOT NULL UNIQUE, b int NOT NULL UNIQUE); INSERT INTO t VALUES (1, 2)");
    let mut task = Task::start(&db, "", None);
    assert_eq!(task.summaries(1), ["1 r 1,2"]);
    db.run("ALTER TABLE t ALTER a DROP NOT NULL; INSERT INTO t VALUES (NULL, 3), (NULL, 4)");
    assert_eq!(task.summaries(2), ["3 c -,3", "4 c -,4"]);
}

fn create_deferrable(db: &Database, constraint: &str) {
    db.run(&format!(
        "CREATE TABLE t (id int NOT NULL {constraint} INITIALLY DEFERRED, item text);
         ALTER TABLE t REPLICA IDENTITY FULL, ALTER item SET STORAGE EXTERNAL; INSERT INTO t VALUES (1, 'a'), (2, 'b')"
    ));
}

#[test]
fn deletes_deferrable_keys_before_reusing_them_and_resumes_after_any_record() {
    let (db, _turn) = shared(Engine::Postgres);
    create_deferrable(&db, "PRIMARY KEY");
    let (mut task, _) = Task::from_now(&db, "max.batch.size=1");
    db.run("UPDATE t SET id = 3 - id; INSERT INTO t VALUES (9, 'z')");
    let expected = ["1 d -", "1 - -", "2 d -", "2 - -", "2 c 2,a", "1 c 1,b", "9 c 9,z"];
    let records = task.take(expected.len());
    assert_eq!(records.iter().map(summary).collect::<Vec<_>>(), expected);
    assert_eq!([0, 4].map(|index| show(&records[index].record.headers[0].value.value)), ["2", "1"]);
    drop(task);
    for (index, record) in records[..6].iter().enumerate() {
        let rest = &expected[index + 1..];
        assert_eq!(Task::start(&db, "", Some(&record.source_offset)).summaries(rest.len()), rest);
    }
}

#[test]
fn rows_that_share_a_deferrable_key_do_not_overwrite_each_other() {
    let (db, _turn) = shared(Engine::Postgres);
    create_deferrable(&db, "UNIQUE");
    let (mut task, _) = Task::from_now(&db, "tombstones.on.delete=false;skipped.operations=none");
    for (sql, expected) in [
        ("INSERT INTO t VALUES (1, 'c'); UPDATE t SET id = 3 WHERE item = 'c'", &["3 c 3,c"][..]),
        (
            "INSERT INTO t VALUES (2, 'd'); UPDATE t SET item = upper(item) WHERE id = 2; DELETE FROM t WHERE item = 'B'",
            &["2 u 2,B", "2 d -", "2 c 2,d", "2 u 2,D"],
        ),
        (
            "INSERT INTO t VALUES (4, repeat('x', 9000)); UPDATE t SET id = 1 WHERE id = 4; DELETE FROM t WHERE item LIKE 'x%'",
            &[],
        ),
        ("INSERT INTO t VALUES (5, 'e'); TRUNCATE t", &["5 c 5,e", "- t -"]),
        (
            "INSERT INTO t VALUES (6, 'f'); ALTER TABLE t ADD n int; UPDATE t SET n = 1",
            &["6 c 6,f", "6 u 6,f,1"],
        ),
    ] {
        db.run(&format!("BEGIN; {sql}; COMMIT"));
        assert_eq!(task.summaries(expected.len()), expected, "{sql}");
    }
}

#[test]
fn reports_transaction_that_is_too_large_to_order() {
    let (db, _turn) = shared(Engine::Postgres);
    create_deferrable(&db, "PRIMARY KEY");
    db.run("ALTER TABLE t ALTER item SET STORAGE EXTENDED");
    let (mut task, _) = Task::from_now(&db, "column.exclude.list=.*item");
    db.run("BEGIN; INSERT INTO t SELECT generate_series(3, 132), repeat('x', 1 << 20); DELETE FROM t WHERE id = 1; COMMIT");
    let records = task.take(132);
    assert_eq!(records.iter().filter(|record| show(field(record, "op")) == "c").count(), 130);
    task.reports("too large to order by its deferrable key");
}
