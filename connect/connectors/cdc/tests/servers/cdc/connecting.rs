//! Passwords, TLS and the documented privileges.

use e2e::database::DatabaseServer;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;

use super::database::{Database, Engine, shared};
use super::task::Task;

on_all!(authenticates_over_tls);

fn problem(db: &Database, pairs: &str) -> String {
    db.engine
        .connector()
        .1
        .validate_live(&db.config(pairs))
        .pop()
        .map_or_default(|(_, problem)| problem)
}

fn authenticates_over_tls(engine: Engine) {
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
    let rejected = problem(&db, &format!("{};database.password=hunter2", with("ca.pem")));
    assert!(rejected.contains("reader") && !rejected.contains("hunter2"), "{rejected}");

    let mut task = Task::start(&db, &format!("{login};database.sslrootcert=ca.pem"), None);
    assert_eq!(task.summaries(1), ["0 r 0,tea"]);
    db.insert(1..2);
    assert_eq!(task.summaries(1), ["1 c 1,tea"]);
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

#[test]
fn postgres_authenticates_with_a_client_certificate() -> anyhow::Result<()> {
    let options = "-c wal_level=logical -c ssl_ca_file=../ca.pem";
    let server = DatabaseServer::postgres(&std::env::temp_dir(), options)?;
    let db = Database::create(Engine::Postgres, &server);
    let access = "host all admin 127.0.0.1/32 trust\nhostssl all all 127.0.0.1/32 trust clientcert=verify-ca\n";
    std::fs::write(db.dir.join("data/pg_hba.conf"), access)?;
    db.run("CREATE USER holder SUPERUSER; SELECT pg_reload_conf()");
    db.with_table().insert(0..1);
    let key = PrivateKeyDer::from_pem_file(db.dir.join("server.key"))?;
    std::fs::write(db.dir.join("key.pk8"), key.secret_der())?;
    let login = |dir: &str, key: &str| {
        format!("database.user=holder;database.sslcert={dir}server.pem;database.sslkey={dir}{key}")
    };
    let dir = format!("{}/", db.dir.display());
    assert!(problem(&db, "database.user=holder").contains("certificate"));
    assert!(problem(&db, "database.sslkey=a.p12").contains("database.sslcert"));
    assert!(problem(&db, &login(&dir, "ca.pem")).contains("database.sslkey"));
    assert_eq!(problem(&db, &login(&dir, "server.key")), "");

    let mut task = Task::start(&db, &login("", "key.pk8"), None);
    assert_eq!(task.summaries(1), ["0 r 0,tea"]);
    db.insert(1..2);
    assert_eq!(task.summaries(1), ["1 c 1,tea"]);
    Ok(())
}
