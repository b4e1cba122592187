//! PostgreSQL's tables and keys.

use super::database::{Engine, shared};
use super::task::{Task, show};

#[test]
fn unchanged_toast_value_uses_old_row_or_placeholder() {
    let (db, _turn) = shared(Engine::Postgres);
    db.with_table().run("ALTER TABLE t ADD n int, ALTER item SET STORAGE EXTERNAL; INSERT INTO t VALUES (1, repeat('x', 9000))");
    let (mut task, _) = Task::from_now(&db, "");
    db.run("UPDATE t SET n = 1; ALTER TABLE t REPLICA IDENTITY FULL; UPDATE t SET n = 2");
    assert_eq!(
        task.summaries(2),
        [
            "1 u 1,__debezium_unavailable_value,1".to_owned(),
            format!("1 u 1,{},2", "x".repeat(9000))
        ]
    );
}

#[test]
fn reports_numbers_that_become_null() {
    let (db, _turn) = shared(Engine::Postgres);
    let special = "INSERT INTO t VALUES ('NaN', '-Infinity', '{1,NaN}', 'NaN', 'NaN')";
    db.run("CREATE TABLE t (a numeric(5, 2), b numeric, c numeric[], d float8, excluded numeric)");
    db.run(special);
    let columns = ["public.t.a", "public.t.b", "public.t.c"];
    let mut task = Task::start(&db, "column.exclude.list=.*excluded", None);
    task.take(1);
    assert_eq!(task.problem_subjects(), columns);

    db.run("INSERT INTO t VALUES (NULL, 1.5, '{NULL}', 'NaN', 'NaN')");
    task.take(1);
    assert_eq!(task.problem_subjects(), [""; 0]);

    db.run(special);
    task.take(1);
    assert_eq!(task.problem_subjects(), columns);
}

#[test]
fn reads_changes_that_predate_schema_change() {
    let (db, _turn) = shared(Engine::Postgres);
    db.run(
        "CREATE TABLE t (id int PRIMARY KEY, n numeric); CREATE TABLE gone (id int PRIMARY KEY)",
    );
    let start = Task::from_now(&db, "").1;
    db.run("INSERT INTO t VALUES (1, NULL); UPDATE t SET n = 5; ALTER TABLE t ALTER n SET NOT NULL; INSERT INTO gone VALUES (7); DROP TABLE gone");
    assert_eq!(Task::start(&db, "", Some(&start)).summaries(3), ["1 c 1,-", "1 u 1,0,05", "7 c 7"]);
}

#[test]
fn delete_keeps_key_after_schema_change() {
    let (db, _turn) = shared(Engine::Postgres);
    let create = |name: &str, identity: &str| {
        db.run(&format!(
            "CREATE TABLE {name} (x serial, y int, PRIMARY KEY (y, x)); ALTER TABLE {name} REPLICA IDENTITY {identity};
             INSERT INTO {name} VALUES (1, 2)"
        ))
    };
    create("a", "FULL");
    create("b", "FULL");
    create("c", "DEFAULT");
    let rows = Task::start(&db, "", None).take(3);
    create("unseen", "FULL");
    db.run(
        "DELETE FROM a; DELETE FROM b; DELETE FROM c; ALTER TABLE a RENAME x TO z; DROP TABLE b, c;
         ALTER TABLE unseen RENAME y TO z",
    );
    let changes = Task::start(&db, "", Some(&rows[2].source_offset)).take(7);
    assert_eq!(show(&changes[0].record.key.value), "2,1");
    for (row, pair) in rows.iter().zip(changes[1..].chunks(2)) {
        assert_eq!([&pair[0].record.key, &pair[1].record.key], [&row.record.key; 2]);
    }
}

#[test]
fn derives_key_from_primary_key_replica_identity_or_config() {
    let (db, _turn) = shared(Engine::Postgres);
    db.run(
        r#"CREATE TABLE a (x int, y int, z int, PRIMARY KEY (y, x) INCLUDE (z));
           CREATE TABLE b (x int PRIMARY KEY, y int NOT NULL UNIQUE); ALTER TABLE b REPLICA IDENTITY USING INDEX b_y_key;
           CREATE TABLE "c'""d" (x int, y int); ALTER TABLE "c'""d" REPLICA IDENTITY FULL;
           INSERT INTO a VALUES (1, 2, 3); INSERT INTO b VALUES (1, 2); INSERT INTO "c'""d" VALUES (1, 2)"#,
    );
    let mut task = Task::start(
        &db,
        "message.key.columns=public.c.*:Y;tombstones.on.delete=false;publication.name=It's \"mine\"",
        None,
    );
    assert_eq!(task.summaries(3), ["2,1 r 1,2,3", "2 r 1,2", "2 r 1,2"]);
    db.run(r#"DELETE FROM a; DELETE FROM b; DELETE FROM "c'""d""#);
    assert_eq!(task.summaries(3), ["2,1 d -", "2 d -", "2 d -"]);
}

#[test]
fn unpublished_key_column_fails_task() {
    let (db, _turn) = shared(Engine::Postgres);
    db.run(
        "CREATE TABLE a (x int, y int, g int GENERATED ALWAYS AS (2 * y) STORED, PRIMARY KEY (x, g));
         CREATE TABLE b (x int, y int, PRIMARY KEY (x, y));
         CREATE TABLE c (x int PRIMARY KEY, y int, g int GENERATED ALWAYS AS (2 * y) STORED);
         CREATE PUBLICATION dbz_publication FOR TABLE a, b (x), c",
    );
    let start = Task::from_now(&db, "").1;
    db.run("INSERT INTO a VALUES (1, 2); INSERT INTO b VALUES (1, 2); INSERT INTO c VALUES (1, 2)");
    for (table, column) in [("a", "g"), ("b", "y")] {
        for mode in ["initial", "always"] {
            let pairs = format!("table.include.list=public.{table};snapshot.mode={mode}");
            Task::start(&db, &pairs, Some(&start)).fails_with(&format!("the column {column},"));
        }
    }
    let pairs = "table.exclude.list=public.b;message.key.columns=public.a:x,y";
    assert_eq!(Task::start(&db, pairs, Some(&start)).summaries(2), ["1,2 c 1,2", "1 c 1,2"]);
}
