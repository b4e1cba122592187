//! PostgreSQL's replication slot.

use std::thread::sleep;
use std::time::Duration;

use anyhow::ensure;
use e2e::database::DatabaseServer;
use e2e::wait;

use super::database::{DEADLINE, Database, Engine, shared};
use super::task::Task;

fn slot(db: &Database, column: &str) -> String {
    db.run(&format!("SELECT {column} FROM pg_replication_slots WHERE slot_name = '{}'", db.name))
        .remove(0)
}

fn wait_for(db: &Database, column: &str, expected: &str) {
    wait::until(column, DEADLINE, || {
        ensure!(slot(db, column) == expected, "it is not {expected}");
        Ok(())
    })
    .unwrap();
}

/// Kills the server, runs a shell script in its directory, and starts it again.
fn crash_and_run(server: &mut DatabaseServer, db: &Database, script: &str) {
    server.kill().unwrap();
    e2e::process::run(std::process::Command::new("sh").current_dir(&db.dir), script).unwrap();
    server.start().unwrap();
    db.wait_for_server();
}

const CONFIRMED: &str = "confirmed_flush_lsn - '0/0'";

#[test]
fn slot_advances_when_only_uncaptured_tables_change() {
    let (db, _turn) = shared(Engine::Postgres);
    let (mut task, start) =
        Task::from_now(db.with_table(), "table.include.list=public.t;heartbeat.interval.ms=50");
    db.run("INSERT INTO t VALUES (1); INSERT INTO t VALUES (2)");
    let records = task.take(2);
    sleep(Duration::from_millis(200));
    assert_eq!(slot(&db, CONFIRMED), start["lsn_commit"].to_string());
    task.commit(&records[0]);
    wait_for(&db, CONFIRMED, &records[0].source_offset["lsn_commit"].to_string());

    let end = db.run("CREATE TABLE other AS SELECT 1; SELECT pg_current_wal_lsn() - '0/0'")[0]
        .parse()
        .ok();
    let heartbeat = (0..1000)
        .map(|_| task.next().unwrap())
        .find(|record| record.source_offset["lsn_commit"].as_u64() >= end)
        .unwrap();
    task.commit(&heartbeat);
    wait_for(&db, CONFIRMED, &heartbeat.source_offset["lsn_commit"].to_string());
}

#[test]
fn advanced_or_missing_slot_fails_task() {
    let (db, _turn) = shared(Engine::Postgres);
    let start = Task::from_now(db.with_table(), "").1;
    db.insert(0..1);
    wait_for(&db, "active", "f");
    slot(&db, "pg_replication_slot_advance(slot_name, pg_current_wal_lsn())");
    Task::start(&db, "", Some(&start)).fails_with("ahead of the connector's offset");
    slot(&db, "pg_drop_replication_slot(slot_name)");
    Task::start(&db, "", Some(&start)).fails_with("is gone");
    let mut task = Task::start(&db, "snapshot.mode=when_needed", Some(&start));
    assert_eq!(task.summaries(1), ["0 r 0,tea"]);
    assert_eq!(task.problem_subjects().len(), 1, "deletes may have been lost");
}

#[test]
fn unpolled_task_keeps_connection() {
    let (db, _turn) = shared(Engine::Postgres);
    db.with_table().run(&format!("ALTER DATABASE {} SET wal_sender_timeout = '2s'", db.name));
    let (mut task, _) = Task::from_now(&db, "max.batch.size=10;heartbeat.interval.ms=100");
    db.insert(0..100);
    task.take(1);
    let sender = slot(&db, "active_pid");
    sleep(Duration::from_secs(3));
    assert_eq!(slot(&db, "active_pid"), sender);
    assert_eq!(task.summaries(99)[98], "99 c 99,tea");
}

#[test]
fn unconfirmed_changes_do_not_block_server_shutdown() {
    let mut server = Engine::Postgres.start(&std::env::temp_dir());
    let db = Database::create(Engine::Postgres, &server);
    let (mut task, _) = Task::from_now(db.with_table(), "");
    db.insert(0..1);
    task.take(1);
    let pid_file = db.dir.join("data/postmaster.pid");
    let pid = std::fs::read_to_string(&pid_file).unwrap().lines().next().unwrap().to_owned();
    e2e::process::run(std::process::Command::new("kill").args(["-INT", &pid]), "").unwrap();
    wait::until("the shutdown", DEADLINE, || {
        ensure!(!pid_file.exists());
        Ok(())
    })
    .unwrap();
    server.kill().and_then(|()| server.start()).unwrap();
    db.wait_for_server();
    db.insert(1..2);
    assert_eq!(task.summaries(1), ["1 c 1,tea"]);
}

#[test]
fn failover_resumes_only_from_offset_in_new_history() {
    let mut server = Engine::Postgres.start(&std::env::temp_dir());
    let db = Database::create(Engine::Postgres, &server);
    let mut restart = |script| crash_and_run(&mut server, &db, script);
    let replicated = Task::from_now(db.with_table(), "").1;
    restart(
        "cp -a data standby && touch standby/standby.signal && chmod a+rw standby/standby.signal",
    );
    db.insert(0..100);
    let lost = Task::start(&db, "", Some(&replicated)).take(1).remove(0).source_offset;
    restart("rm -r data && mv standby data");
    db.run("SELECT pg_promote(); INSERT INTO t VALUES (-1, 'new')");
    db.insert(100..5000);
    Task::start(&db, "", Some(&lost)).fails_with("timeline 2 does not include");
    assert_eq!(Task::start(&db, "", Some(&replicated)).summaries(1), ["-1 c -1,new"]);
}

#[test]
fn restore_from_a_file_copy_resumes_only_from_offset_in_the_copy() {
    const REWOUND: &str = "as after a restore from a copy of its files";
    let mut server = Engine::Postgres.start(&std::env::temp_dir());
    let db = Database::create(Engine::Postgres, &server);
    let mut restart = |script| crash_and_run(&mut server, &db, script);
    let read = |offset| Task::start(&db, "", Some(offset)).take(1).remove(0).source_offset;
    let start = Task::from_now(db.with_table(), "").1;
    db.insert(0..1);
    let copied = read(&start);
    restart("cp -a data copy");
    db.insert(1..2);
    let lost = read(&copied);

    // First the log only passes the offset. Then it also has a captured change before the offset.
    for change in ["", "INSERT INTO t VALUES (-1, 'new');"] {
        restart("rm -r data && cp -a copy data");
        db.run(&format!(
            "{change} SELECT pg_logical_emit_message(false, 'p', repeat('x', 1000000)); CHECKPOINT"
        ));
        for _ in 0..2 {
            Task::start(&db, "", Some(&lost)).fails_with(REWOUND);
        }
    }
    assert_eq!(Task::start(&db, "", Some(&copied)).summaries(1), ["-1 c -1,new"]);
}

#[test]
fn failing_restore_check_is_reported_and_streaming_continues() {
    let mut server = Engine::Postgres.start(&std::env::temp_dir());
    let db = Database::create(Engine::Postgres, &server);
    let start = Task::from_now(db.with_table(), "").1;
    db.insert(0..1);
    let offset = Task::start(&db, "", Some(&start)).take(1).remove(0).source_offset;
    db.run("ALTER FUNCTION pg_logical_slot_peek_binary_changes RENAME TO unavailable");
    crash_and_run(&mut server, &db, "true");
    db.insert(1..2);
    let mut task = Task::start(&db, "", Some(&offset));
    task.reports("cannot check whether the server was restored");
    assert_eq!(task.summaries(1), ["1 c 1,tea"]);
}

#[test]
fn restart_is_not_taken_for_a_restore_after_an_edit_or_with_a_reused_slot() {
    let mut server = Engine::Postgres.start(&std::env::temp_dir());
    let db = Database::create(Engine::Postgres, &server);
    db.with_table()
        .run("CREATE TABLE u (id int PRIMARY KEY); CREATE PUBLICATION only_t FOR TABLE t");
    let start = Task::from_now(&db, "").1;
    db.run("INSERT INTO t VALUES (1); INSERT INTO u VALUES (1)");
    let edited = Task::start(&db, "", Some(&start)).take(2).remove(1).source_offset;
    wait_for(&db, "active", "f");
    // The server does not store this position before the crash.
    slot(&db, "pg_replication_slot_advance(slot_name, pg_current_wal_lsn())");
    let reset = Task::from_now(&db, "").1;
    server.kill().and_then(|()| server.start()).unwrap();
    db.wait_for_server();
    db.insert(2..3);
    for (pairs, offset) in [("publication.name=only_t", &edited), ("", &reset)] {
        assert_eq!(Task::start(&db, pairs, Some(offset)).summaries(1), ["2 c 2,tea"]);
    }
}
