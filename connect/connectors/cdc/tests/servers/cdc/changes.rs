//! Records produced for each kind of change.

use super::database::{Engine, shared};
use super::task::{Task, field, show, summary};

on_all!(
    emits_records_for_each_operation,
    resumes_after_any_record_of_transaction,
    filters_tables_and_columns
);

fn emits_records_for_each_operation(engine: Engine) {
    let (db, _turn) = shared(engine);
    db.with_table().insert(0..3);
    let mut task = Task::start(&db, "skipped.operations=none", None);
    let rows = task.take(3);
    assert_eq!(
        rows.iter().map(summary).collect::<Vec<_>>(),
        ["0 r 0,tea", "1 r 1,tea", "2 r 2,tea"]
    );
    assert_eq!(
        rows.iter().map(|row| show(field(row, "source.snapshot"))).collect::<Vec<_>>(),
        ["first", "true", "last"]
    );
    assert_eq!(rows[0].record.topic, db.topic("p"));
    db.run(
        "INSERT INTO t VALUES (3, 'čaj'); UPDATE t SET item = NULL WHERE id = 0; DELETE FROM t WHERE id = 1; UPDATE t SET id = 9 WHERE id = 2;
         TRUNCATE t; ALTER TABLE t ADD price int; INSERT INTO t VALUES (4, 'jam', 7)",
    );
    let changes = task.take(9);
    let expected = [
        "3 c 3,čaj",
        "0 u 0,-",
        "1 d -",
        "1 - -",
        "2 d -",
        "2 - -",
        "9 c 9,tea",
        "- t -",
        "4 c 4,jam,7",
    ];
    assert_eq!(changes.iter().map(summary).collect::<Vec<_>>(), expected);
    assert_eq!(show(field(&changes[2], "before.id")), "1");
    assert_eq!(changes[0].record.value.schema, rows[0].record.value.schema);
    let header = &changes[6].record.headers[0];
    assert_eq!((&*header.key, &*show(&header.value.value)), ("__debezium.oldkey", "2"));
}

/// The later tasks capture another table too, which must not shift the positions.
fn resumes_after_any_record_of_transaction(engine: Engine) {
    let (db, _turn) = shared(engine);
    db.with_table().run("CREATE TABLE other (id int PRIMARY KEY)");
    let (mut task, _) = Task::from_now(&db, "table.include.list=.*\\.t");
    db.run(
        "BEGIN; INSERT INTO other VALUES (1), (2); INSERT INTO t VALUES (1, 'a'), (2, 'b'); UPDATE t SET id = 3 WHERE id = 1; COMMIT;
         INSERT INTO t VALUES (4, 'c')",
    );
    let all = task.take(6);
    drop(task);
    for (index, record) in all[..5].iter().enumerate() {
        let rest = Task::start(&db, "", Some(&record.source_offset)).summaries(5 - index);
        assert_eq!(rest, all[index + 1..].iter().map(summary).collect::<Vec<_>>());
    }
}

fn filters_tables_and_columns(engine: Engine) {
    let (db, _turn) = shared(engine);
    db.with_table().run("CREATE TABLE other (id int); INSERT INTO other VALUES (1); INSERT INTO t VALUES (1, 'secret')");
    let pairs = "table.exclude.list=.*\\.OTHER;column.exclude.list=.*\\.item;tombstones.on.delete=false;skipped.operations=u,t";
    let mut task = Task::start(&db, pairs, None);
    assert_eq!(task.summaries(1), ["1 r 1"]);
    db.run("INSERT INTO other VALUES (2); UPDATE t SET item = 'x'; DELETE FROM t; TRUNCATE t; INSERT INTO t VALUES (2, 'secret')");
    assert_eq!(task.summaries(2), ["1 d -", "2 c 2"]);
}
