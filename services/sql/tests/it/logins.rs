//! TLS, passwords, tokens and their lines in the log.

use std::io::{Read as _, Seek as _};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use broker_testing::certificates::Authority;
use broker_testing::tokens::Signer;
use security::sasl::scram::Hash;
use serde_json::json;
use tokio_postgres::Client;

use crate::support::{Cluster, PASSWORD, code, connect, eventually, lines, start_tls};

const SCRAM: &str = "SCRAM-SHA-256";
const SHORT: Duration = Duration::from_millis(200);

async fn current_user(client: &Client) -> String {
    lines(client, "SELECT current_user").await.unwrap().concat()
}

/// Returns the log of a test, whose tasks all run on its thread.
async fn log_of(test: impl Future<Output = ()>) -> String {
    let mut file = Arc::new(tempfile::tempfile().unwrap());
    let log = tracing_subscriber::fmt().with_ansi(false).with_writer(Arc::clone(&file));
    let guard =
        tracing::subscriber::set_default(log.with_max_level(tracing::Level::DEBUG).finish());
    test.await;
    drop(guard);
    let mut text = String::new();
    file.rewind().and_then(|()| file.read_to_string(&mut text)).unwrap();
    text
}

#[tokio::test]
async fn verifies_passwords_only_over_tls_and_audits_failures() {
    let log = log_of(async {
        let cluster = Cluster::secured(SCRAM, &[], |_| {}).await;
        cluster.add_user("ann").await;
        let ann = cluster.log_in("ann", PASSWORD).await.unwrap();
        assert_eq!(current_user(&ann).await, "ann");
        for (user, password) in [("ann", "guessed"), ("admin", PASSWORD), ("ann", "")] {
            assert_eq!(code(cluster.log_in(user, password).await), "28P01", "{user}");
        }
        assert_eq!(code(connect(cluster.tcp().await, "ann", PASSWORD).await), "28000");
        let direct = start_tls(cluster.tcp().await, &cluster.authority).await.unwrap();
        connect(direct, "ann", PASSWORD).await.unwrap();
    })
    .await;
    let line = r#"login failed interface="sql" user="admin" address=127.0.0.1 mechanism="SCRAM-SHA-256" cause="the user name or password is wrong""#;
    assert!(log.contains(line), "{log}");
    assert!(!log.contains(PASSWORD) && !log.contains("guessed"));
}

#[tokio::test]
async fn logs_statements_only_on_request_and_never_their_parameters() {
    for logs_statements in [false, true] {
        let log = log_of(async {
            let cluster = Cluster::start(|config| config.logs_statements = logs_statements).await;
            let client = cluster.connect().await;
            lines(&client, "SELECT 'first'::int").await.unwrap_err();
            client.query("SELECT 'second' || $1", &[&"confidential"]).await.unwrap();
        })
        .await;
        assert_eq!(["'first'", "'second'"].map(|it| log.contains(it)), [logs_statements; 2]);
        assert!(!log.contains("confidential"));
    }
}

#[tokio::test]
async fn verifies_plain_passwords_and_limits_the_connections_of_a_user() {
    let cluster = Cluster::secured("PLAIN", &[], |it| it.max_connections_per_user = 1).await;
    let pat = cluster.log_in("pat", "p\"a:t").await.unwrap();
    assert_eq!(current_user(&pat).await, "pat");
    assert_eq!(code(cluster.log_in("pat", "p\"a:t").await), "53300");
}

#[tokio::test]
async fn a_revoked_password_ends_only_its_own_sessions() {
    let cluster = Cluster::secured(SCRAM, &[], |config| config.recheck_interval = SHORT).await;
    cluster.add_user("ann").await;
    cluster.add_user("bob").await;
    let ann = cluster.log_in("ann", PASSWORD).await.unwrap();
    let bob = cluster.log_in("bob", PASSWORD).await.unwrap();
    cluster.kafka.admin().delete_scram_credential("ann", Hash::Sha256).await.unwrap();
    let endless = lines(&ann, "SELECT count(*) FROM generate_series(1, 1000000000000)");
    assert!(endless.await.is_err());
    eventually(async || ann.is_closed()).await;
    assert_eq!(code(cluster.log_in("ann", PASSWORD).await), "28P01");
    assert_eq!(current_user(&bob).await, "bob");
}

#[tokio::test]
async fn sessions_end_while_no_broker_can_verify_them() {
    let mut cluster = Cluster::secured(SCRAM, &[], |config| config.recheck_interval = SHORT).await;
    cluster.add_user("ann").await;
    let ann = cluster.log_in("ann", PASSWORD).await.unwrap();
    cluster.broker.stop().await;
    assert_eq!(code(cluster.log_in("bob", PASSWORD).await), "57P03");
    eventually(async || ann.is_closed()).await;
}

#[tokio::test]
async fn a_token_names_its_user_and_ends_the_session_when_it_expires() {
    let signer = Signer::generate();
    let never = Duration::from_hours(1);
    let cluster = Cluster::with_tokens(&signer, |config| config.recheck_interval = never).await;
    let claims = |seconds: i64| {
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs().cast_signed();
        json!({ "sub": "ann", "iat": 1, "exp": now + seconds })
    };
    let client = cluster.log_in("admin", &signer.sign(&claims(3600))).await.unwrap();
    assert_eq!(current_user(&client).await, "ann");
    let forged = Signer::generate().sign(&claims(3600));
    for token in [forged, signer.sign(&claims(-1)), "opaque".to_owned()] {
        assert_eq!(code(cluster.log_in("ann", &token).await), "28P01");
    }

    // On a busy machine, a token can expire before the login.
    let mut lifetime_s = 1;
    let expiring = loop {
        lifetime_s *= 2;
        if let Ok(client) = cluster.log_in("ann", &signer.sign(&claims(lifetime_s))).await {
            break client;
        }
    };
    eventually(async || expiring.is_closed()).await;
    assert_eq!(current_user(&client).await, "ann");
}

#[tokio::test]
async fn users_of_the_access_password_share_one_identity() {
    let cluster = Cluster::start(|config| config.access_password = Some(PASSWORD.into())).await;
    assert_eq!(code(connect(cluster.tcp().await, "ann", "guessed").await), "28P01");
    let client = connect(cluster.tcp().await, "ann", PASSWORD).await.unwrap();
    assert_eq!(current_user(&client).await, "vltava");
}

#[tokio::test]
async fn reloads_its_certificate() {
    let cluster = Cluster::secured(SCRAM, &[], |_| {}).await;
    let next = Authority::new("next");
    assert!(start_tls(cluster.tcp().await, &next).await.is_none());
    cluster.replace_certificate(&next.server("sql"));
    eventually(async || start_tls(cluster.tcp().await, &next).await.is_some()).await;
}
