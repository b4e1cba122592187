//! Consistency between the snapshot and the log.

use std::collections::BTreeMap;

use super::database::{Engine, shared};
use super::task::{Task, field, show};

on_all!(
    snapshot_with_concurrent_writer_has_each_row_once,
    emits_deletes_after_interrupted_snapshot,
    snapshot_mode_controls_snapshots
);

fn snapshot_with_concurrent_writer_has_each_row_once(engine: Engine) {
    let (db, _turn) = shared(engine);
    db.with_table().insert(0..100);
    let pause =
        if engine == Engine::Postgres { "SELECT pg_sleep(0.003)" } else { "DO SLEEP(0.003)" };
    let writes: String =
        (100..500).map(|id| format!("INSERT INTO t VALUES ({id}, 'tea'); {pause};")).collect();
    let mut task = std::thread::scope(|scope| {
        scope.spawn(|| db.run(&writes));
        e2e::wait::until("the writer", super::database::DEADLINE, || {
            anyhow::ensure!(db.run("SELECT count(*) FROM t") != ["100"]);
            Ok(())
        })
        .unwrap();
        // The writer ends while the task, which is not polled, has the snapshot open.
        Task::start(&db, "max.batch.size=5", None)
    });
    db.insert(500..501);
    let ids: Vec<String> =
        task.take(501).iter().map(|record| show(field(record, "after.id"))).collect();
    assert_eq!(ids, (0..501).map(|id| id.to_string()).collect::<Vec<_>>());
}

/// Kafka has the first rows, and none of their offsets.
fn emits_deletes_after_interrupted_snapshot(engine: Engine) {
    let (db, _turn) = shared(engine);
    db.with_table().insert(0..4);
    let mut task = Task::start(&db, "max.batch.size=1", None);
    let mut records = task.take(2);
    let stored = task.stored();
    drop(task);
    db.run("DELETE FROM t WHERE id = 0; UPDATE t SET item = 'jam' WHERE id = 1");
    records.extend(Task::start(&db, "", stored.as_ref()).take(6));
    let last: BTreeMap<_, _> = records
        .iter()
        .map(|record| (show(&record.record.key.value), show(field(record, "after.item"))))
        .collect();
    assert_eq!(last.values().collect::<Vec<_>>(), ["-", "jam", "tea", "tea"]);
}

fn snapshot_mode_controls_snapshots(engine: Engine) {
    let (db, _turn) = shared(engine);
    db.with_table().insert(0..1);
    let mut only = Task::start(&db, "snapshot.mode=initial_only", None);
    assert_eq!(only.summaries(1), ["0 r 0,tea"]);
    e2e::wait::until("the end", super::database::DEADLINE, || {
        only.poll()?;
        anyhow::ensure!(only.task.at_end());
        Ok(())
    })
    .unwrap();
    let offset = Task::start(&db, "", None).take(1).remove(0).source_offset;
    assert_eq!(only.task.note(), None);
    db.insert(1..2);
    Task::start(&db, "snapshot.mode=initial_only", Some(&offset)).reports("was not read");
    assert_eq!(Task::start(&db, "", Some(&offset)).summaries(1), ["1 c 1,tea"]);
    assert_eq!(
        Task::start(&db, "snapshot.mode=always", Some(&offset)).summaries(3),
        ["0 r 0,tea", "1 r 1,tea", "1 c 1,tea"]
    );
}
