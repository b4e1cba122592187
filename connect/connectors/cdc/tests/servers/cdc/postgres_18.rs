//! Behaviour that changed in PostgreSQL 18.

use e2e::database::DatabaseServer;

use super::database::{Database, Engine, shared};
use super::task::Task;

fn start() -> (Database, DatabaseServer) {
    let programs = e2e::install::conda("postgresql", "18.6").unwrap();
    let options = "-c wal_level=logical -c client_min_messages=error";
    let server = DatabaseServer::postgres_from(&programs, &std::env::temp_dir(), options).unwrap();
    (Database::create(Engine::Postgres, &server), server)
}

#[test]
fn change_without_publication_fails_task() {
    let ((new, _server), (old, _turn)) = (start(), shared(Engine::Postgres));
    for db in [new, old] {
        let offset = Task::from_now(db.with_table(), "").1;
        db.run("DROP PUBLICATION dbz_publication; INSERT INTO t VALUES (1)");
        Task::start(&db, "", Some(&offset)).fails_with("publication does not exist");
    }
}

#[test]
fn publication_does_not_block_tables_with_generated_columns() {
    let (db, _server) = start();
    for (table, kind) in [("t", "STORED"), ("v", "VIRTUAL")] {
        db.run(&format!(
            "CREATE TABLE {table} (id int PRIMARY KEY, n int, g int GENERATED ALWAYS AS (2 * n) {kind});
             ALTER TABLE {table} REPLICA IDENTITY FULL; INSERT INTO {table} VALUES (1, 1)"
));
    }
    Task::start(&db, "", None).fails_with("publishing public.v");
    let filtered = "publication.autocreate.mode=filtered;slot.failover=true";
    let mut task = Task::start(&db, &format!("{filtered};table.include.list=public.t"), None);
    assert_eq!(task.summaries(1), ["1 r 1,1,2"]);
    Task::start(&db, filtered, None).fails_with("publishing public.v");
    db.run("UPDATE v SET n = 2; UPDATE t SET n = 2");
    assert_eq!(task.summaries(1), ["1 u 1,2,4"]);
    assert_eq!(db.run("SELECT failover FROM pg_replication_slots"), ["t"]);
}
