//! Passwords, privileges and TLS.

use connect_api::Connector;
use connect_jdbc::{JdbcSinkConnector, JdbcSourceConnector};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use crate::database::Database;
use crate::worker::{Sink, Source, context, item};

on_both!(
    errors_hide_masked_query,
    documented_privileges_suffice,
    verifies_certificates_per_url_mode
);

async fn documented_privileges_suffice(db: Database) {
    let user = db.either("reader", "reader@'%'");
    db.run("CREATE TABLE items (id SERIAL_KEY)").await;
    db.run(&format!(
        "CREATE USER {user} {} 'p&ss'; GRANT SELECT ON items TO {user}",
        db.either("PASSWORD", "IDENTIFIED BY")
    ))
    .await;
    let config = |password: &str| {
        let url = db.url("127.0.0.1", &format!("user=reader&password={password}"));
        db.config(&format!("mode=incrementing; connection.attempts=1; connection.url={url}"))
    };
    let check = |password| JdbcSourceConnector::default().validate_live(&config(password));
    let rejected = JdbcSourceConnector::default().start(context(), &config("wr0ng")).unwrap_err();
    let displayed = format!("{:?} {rejected}", check("wr0ng"));
    assert!(
        displayed.contains("failed to connect to 127.0.0.1") && !displayed.contains("wr0ng"),
        "{displayed}"
    );
    if !db.is_postgres {
        assert!(check("p%26ss")[0].1.contains("PROCESS"));
        db.run(&format!("GRANT PROCESS ON *.* TO {user}")).await;
    }
    assert_eq!(check("p%26ss"), []);
    let mut long = db.client().await;
    long.run("BEGIN; INSERT INTO items VALUES (1)").await;
    db.run("INSERT INTO items VALUES (2)").await;
    let mut source = Source::start(&config("p%26ss")).await;
    source.notes("waits for the end of").await;
    long.run("COMMIT").await;
    assert_eq!(source.ids(2).await, [1, 2]);
}

async fn errors_hide_masked_query(db: Database) {
    let query = db.either("SELECT 's3cret'::int", "SELECT * FORM t WHERE k = 's3cret'");
    let config = db.config(&format!(
        "mode=bulk; topic.prefix=t; query.retry.attempts=0; query.masked={query}"
    ));
    let problem = JdbcSourceConnector::default().validate_live(&config).remove(0).1;
    for displayed in [problem, Source::start(&config).await.failure().await] {
        assert!(displayed.contains("query.masked") && !displayed.contains("s3cret"), "{displayed}");
    }
}

async fn verifies_certificates_per_url_mode(db: Database) {
    let trusting =
        |mode, file| format!("sslmode={mode}&sslrootcert={}", db.server.dir.join(file).display());
    for (host, parameters, is_taken) in [
        ("127.0.0.1", "sslmode=require".to_owned(), true),
        ("localhost", trusting("verify-full", "ca.pem"), true),
        ("localhost", trusting("verify-ca", "ca.pem"), true),
        ("127.0.0.1", trusting("verify-ca", "ca.pem"), true),
        ("127.0.0.1", trusting("verify-full", "ca.pem"), false),
        ("localhost", trusting("verify-ca", "stranger.pem"), false),
        ("localhost", "sslmode=verify-full".to_owned(), false),
    ] {
        let problems = JdbcSinkConnector
            .validate_live(&db.config(&format!("connection.url={}", db.url(host, &parameters))));
        assert_eq!(problems.is_empty(), is_taken, "{host} {parameters}: {problems:?}");
        assert!(
            problems.iter().all(|(_, message)| message.contains("certificate")),
            "{problems:?}"
        );
    }
}

/// The first bytes from a server without TLS.
const NO_TLS: [(&str, &[u8]); 2] = [
    ("postgresql", b"N"),
    ("mysql", b"\x4a\0\0\0\x0a8.0.40\0\x01\0\0\0abcdefgh\0\xff\xf7\x21\x02\0\x0f\0\x15\0\0\0\0\0\0\0\0\0\0ijklmnopqrst\0mysql_native_password\0"),
];

#[tokio::test]
async fn sends_user_in_plaintext_only_if_tls_is_optional() {
    for ((database_kind, greeting), mode) in
        NO_TLS.into_iter().flat_map(|server| [(server, "require"), (server, "prefer")])
    {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!(
            "jdbc:{database_kind}://{}/shop?user=somebody&sslmode={mode}",
            listener.local_addr().unwrap()
        );
        let mut checking = tokio::task::spawn_blocking(|| {
            JdbcSinkConnector.validate_live(&[("connection.url".into(), url)].into())
        });
        let mut has_learned = false;
        let problems = loop {
            let (mut socket, _) = tokio::select! {
                accepted = listener.accept() => accepted.unwrap(),
                problems = &mut checking => break problems.unwrap(),
            };
            socket.write_all(greeting).await.unwrap();
            let mut received = Vec::new();
            while !has_learned && socket.read_buf(&mut received).await.is_ok_and(|count| count > 0)
            {
                has_learned = String::from_utf8_lossy(&received).contains("somebody");
            }
        };
        assert_eq!(has_learned, mode == "prefer", "{database_kind} {mode}: {problems:?}");
    }
}

#[tokio::test]
async fn prepare_threshold_zero_creates_no_named_statements() {
    let db = Database::postgres().await;
    db.run("CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN serial_id AS int; CREATE FUNCTION prepared() RETURNS bigint AS 'SELECT count(*) FROM pg_prepared_statements' LANGUAGE sql").await;
    db.run("CREATE TABLE items (id serial_id, name mood, named bigint DEFAULT prepared())").await;
    let url = db.url("127.0.0.1", "prepareThreshold=0");
    let query = "SELECT * FROM items WHERE named + prepared() = 0";
    let config = db.config(&format!("connection.url={url}; mode=incrementing; incrementing.column.name=id; topic.prefix=t; query={query}"));
    assert_eq!(Sink::start(&config).await.put([item(1, Some("ok"))]).await, []);
    assert_eq!(Source::start(&config).await.ids(1).await, [1]);
}
