//! Passwords, TLS and the documented privileges.

use super::database::{Database, Engine, shared};
use super::task::Task;

on_all!(a_user_logs_in_over_tls);

fn problem(db: &Database, pairs: &str) -> String {
    db.engine
        .connector()
        .1
        .validate_live(&db.config(pairs))
        .pop()
        .map(|(_, problem)| problem)
        .unwrap_or_default()
}

fn a_user_logs_in_over_tls(engine: Engine) {
    let (db, _turn) = shared(engine);
    db.with_table().insert(0..1);
    let tls = if engine == Engine::Postgres {
        db.run("CREATE USER reader REPLICATION PASSWORD 'žluť'; GRANT SELECT ON t TO reader; CREATE PUBLICATION dbz_publication FOR TABLE t");
        "database.sslmode=verify-full"
    } else {
        db.run("CREATE USER reader@localhost IDENTIFIED BY 'žluť'; GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO reader@localhost");
        if engine == Engine::MySql {
            // Other tests have used XA on this server.
            db.run("GRANT XA_RECOVER_ADMIN ON *.* TO reader@localhost");
        }
        "database.ssl.mode=VERIFY_IDENTITY"
    };
    let login =
        format!("{tls};database.hostname=localhost;database.user=reader;database.password=žluť");
    let with = |file: &str| format!("{login};database.sslrootcert={}", db.dir.join(file).display());
    assert_eq!(problem(&db, &with("ca.pem")), "");
    assert!(problem(&db, &with("stranger.pem")).contains("certificate"));
    let refused = problem(&db, &format!("{};database.password=hunter2", with("ca.pem")));
    assert!(refused.contains("reader") && !refused.contains("hunter2"), "{refused}");

    let mut task = Task::start(&db, &format!("{login};database.sslrootcert=ca.pem"), None);
    assert_eq!(task.briefs(1), ["0 r 0,tea"]);
    db.insert(1..2);
    assert_eq!(task.briefs(1), ["1 c 1,tea"]);
}

#[test]
fn postgres_supports_md5_authentication() {
    let (db, _turn) = shared(Engine::Postgres);
    db.run("SET password_encryption = md5; CREATE USER old REPLICATION PASSWORD 'secret'");
    assert_eq!(
        problem(&db, "database.user=old;database.password=secret;database.sslmode=disable"),
        ""
    );
    assert!(problem(&db, "database.user=old").contains("database.password"));
}
