//! Changes to captured tables that the log does not show.

use connect_api::OffsetMap;

use super::database::{Database, Engine, shared};
use super::task::Task;

on_all!(reports_table_that_returns_to_the_include_list);

const PARTITIONED: &str = "CREATE TABLE p (id int PRIMARY KEY) PARTITION BY RANGE (id);
    CREATE TABLE p0 PARTITION OF p FOR VALUES FROM (0) TO (10);
    CREATE PUBLICATION dbz_publication FOR TABLE t, p WITH (publish_via_partition_root)";

/// Runs a task until it has streamed a new row of `t`. Returns the subjects of its data problems.
fn resume(db: &Database, pairs: &str, offset: &mut OffsetMap, id: u64) -> Vec<String> {
    let mut task = Task::start(db, &format!("snapshot.mode=no_data;{pairs}"), Some(offset));
    db.insert(id..id + 1);
    loop {
        let record = task.take(1).remove(0);
        if *record.record.topic == *db.topic("p") {
            *offset = record.source_offset;
            return task.problem_subjects();
        }
    }
}

fn reports_table_that_returns_to_the_include_list(engine: Engine) {
    let (db, _turn) = shared(engine);
    db.with_table().run("CREATE TABLE u (id int PRIMARY KEY); CREATE TABLE v (id int PRIMARY KEY)");
    let namespace = db.namespace();
    let list = |tables: &str| format!("table.include.list={namespace}.[{tables}]");
    let (_, mut offset) = Task::from_now(&db, &list("tu"));
    assert!(resume(&db, &list("t"), &mut offset, 1).is_empty());
    assert_eq!(resume(&db, &list("tuv"), &mut offset, 2), [format!("{namespace}.u")]);
    assert!(resume(&db, &list("tuv"), &mut offset, 3).is_empty());
}

#[test]
fn reports_each_unlogged_change_once() {
    let (db, _turn) = shared(Engine::Postgres);
    db.with_table().run(PARTITIONED);
    let (_, mut offset) = Task::from_now(&db, "");
    let changes = [
        "CREATE TABLE p1 (LIKE p); INSERT INTO p1 VALUES (10); ALTER TABLE p ATTACH PARTITION p1 FOR VALUES FROM (10) TO (20)",
        "BEGIN; CREATE TABLE p2 (LIKE p); INSERT INTO p2 VALUES (20); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM (20) TO (30); COMMIT",
        "ALTER TABLE p ADD COLUMN constant int DEFAULT 5",
        "ALTER TABLE p ADD COLUMN \"Volatile\" float DEFAULT random()",
        "ALTER TABLE p ADD COLUMN dropped int DEFAULT 5; ALTER TABLE p ALTER dropped DROP DEFAULT",
        "ALTER TABLE p DROP constant; ALTER TABLE p ADD COLUMN constant int",
        "ALTER TABLE p RENAME constant TO c; ALTER TABLE p RENAME dropped TO constant; ALTER TABLE p RENAME c TO dropped",
        "DROP TABLE p1",
        "ALTER PUBLICATION dbz_publication DROP TABLE p; ALTER PUBLICATION dbz_publication ADD TABLE p",
        "DROP TABLE p; CREATE TABLE p (id int PRIMARY KEY); ALTER PUBLICATION dbz_publication ADD TABLE p",
        "ALTER PUBLICATION dbz_publication DROP TABLE p",
    ];
    for (index, sql) in (0..).zip(changes) {
        db.run(sql);
        assert_eq!(resume(&db, "", &mut offset, 2 * index), ["public.p"], "{sql}");
        assert!(resume(&db, "", &mut offset, 2 * index + 1).is_empty(), "{sql}");
    }
}

#[test]
fn maintenance_and_unrequested_tables_are_not_data_problems() {
    let (db, _turn) = shared(Engine::Postgres);
    db.with_table().run(PARTITIONED);
    let (_, mut offset) = Task::from_now(&db, "");
    db.run(
        "VACUUM FULL t; CLUSTER t USING t_pkey; ALTER PUBLICATION dbz_publication SET TABLE t, p;
         CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (10) TO (20);
         CREATE TABLE p2 (LIKE p); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM (20) TO (30);
         INSERT INTO p VALUES (10), (20);
         CREATE TABLE unpublished (id int); CREATE UNLOGGED TABLE scratch (id int)",
    );
    assert!(resume(&db, "", &mut offset, 1).is_empty());
}

#[test]
fn new_columns_without_captured_values_are_not_data_problems() {
    let (db, _turn) = shared(Engine::Postgres);
    db.with_table().run(PARTITIONED);
    let pairs = "column.exclude.list=public.p.excluded";
    let (_, mut offset) = Task::from_now(&db, pairs);
    let changes = [
        "ALTER TABLE p ADD COLUMN in_empty_table int DEFAULT 5",
        "INSERT INTO p VALUES (1); ALTER TABLE p ADD COLUMN plain int",
        "ALTER TABLE p ADD COLUMN later int; ALTER TABLE p ALTER later SET DEFAULT 5",
        "ALTER TABLE p ADD COLUMN filled int; UPDATE p SET filled = 1; ALTER TABLE p ALTER filled SET NOT NULL",
        "ALTER TABLE p ADD COLUMN excluded int DEFAULT 5",
        "ALTER TABLE p DROP excluded; ALTER TABLE p ADD COLUMN excluded int",
        "ALTER TABLE p ADD COLUMN unsent int GENERATED ALWAYS AS (id) STORED",
        "ALTER TABLE p DROP unsent; ALTER TABLE p ADD COLUMN unsent int GENERATED ALWAYS AS (-id) STORED",
        "ALTER TABLE p RENAME filled TO renamed",
        "ALTER TABLE p RENAME renamed TO filled",
    ];
    for (id, sql) in (0..).zip(changes) {
        db.run(sql);
        assert!(resume(&db, pairs, &mut offset, id).is_empty(), "{sql}");
    }
}

#[test]
fn reports_column_that_takes_a_name_which_was_unused_at_the_last_check() {
    let (db, _turn) = shared(Engine::Postgres);
    db.with_table().run(PARTITIONED);
    db.run("ALTER TABLE p ADD COLUMN amount int");
    let (_, mut offset) = Task::from_now(&db, "");
    db.run("ALTER TABLE p DROP amount");
    assert!(resume(&db, "", &mut offset, 1).is_empty());
    db.run("ALTER TABLE p ADD COLUMN amount int");
    assert_eq!(resume(&db, "", &mut offset, 2), ["public.p"]);
}

#[test]
fn reports_table_that_is_swapped_while_streaming() {
    let (db, _turn) = shared(Engine::Postgres);
    let (mut task, _) = Task::from_now(db.with_table(), "table.include.list=public.t");
    db.run("BEGIN; CREATE TABLE u (LIKE t INCLUDING ALL); ALTER TABLE t RENAME TO old; ALTER TABLE u RENAME TO t; COMMIT");
    task.reports("public.t was replaced");
}

#[test]
fn reports_unpublished_operations_unless_they_are_skipped() {
    let (db, _turn) = shared(Engine::Postgres);
    db.with_table().run("CREATE PUBLICATION dbz_publication FOR TABLE t WITH (publish = 'insert')");
    let (mut task, mut offset) = Task::from_now(&db, "");
    task.reports("does not publish updates, deletes;");
    drop(task);
    assert!(resume(&db, "skipped.operations=u,d,t", &mut offset, 1).is_empty());
}
