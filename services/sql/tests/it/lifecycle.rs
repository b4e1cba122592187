//! The limits of connections, their metrics, and the shutdown.

use std::time::Duration;

use sql_session::Limits;

use crate::raw::{Raw, query};
use crate::support::{Cluster, code, connect, eventually, lines, metric};

const SHORT: Duration = Duration::from_millis(200);

async fn wait_for_no_sessions(cluster: &Cluster) {
    let admin = cluster.endpoint.admin_addr().unwrap();
    eventually(async || metric(admin, "vltava_sql_connections").await == 0.0).await;
}

#[tokio::test]
async fn limits_and_counts_sessions() {
    let cluster = Cluster::start(|config| config.max_connections = 1).await;
    let client = cluster.connect().await;
    assert_eq!(code(connect(cluster.tcp().await, "bob", "").await), "53300");
    lines(&client, "SELECT generate_series(1, 3); SELECT 1 / 0").await.unwrap_err();
    let admin = cluster.endpoint.admin_addr().unwrap();
    for (name, expected) in [
        ("vltava_sql_connections", 1.0),
        ("vltava_sql_logins_total", 1.0),
        ("vltava_sql_login_errors_total{sqlstate=\"53300\"}", 1.0),
        ("vltava_sql_errors_total{sqlstate=\"22012\"}", 1.0),
        ("vltava_sql_rows_total", 3.0),
        ("vltava_sql_statement_duration_seconds_count", 1.0),
    ] {
        assert_eq!(metric(admin, name).await, expected, "{name}");
    }
    drop(client);
    wait_for_no_sessions(&cluster).await;
    cluster.connect().await;
}

#[tokio::test]
async fn closes_a_connection_that_does_not_log_in() {
    let cluster = Cluster::start(|config| config.login_timeout = SHORT).await;
    assert!(Raw::open(&cluster).await.exchange(&[vec![0, 0]]).await.is_empty());
}

#[tokio::test]
async fn silent_connections_do_not_lock_out_users() {
    let cluster = Cluster::start(|config| config.login_timeout = Duration::from_hours(1)).await;
    let mut silent = Vec::new();
    for _ in 0..256 {
        silent.push(Raw::open(&cluster).await);
    }
    cluster.connect().await;
    assert_eq!(silent[0].receive().await, None);
}

#[tokio::test]
async fn rejects_oversized_messages_by_their_length() {
    let cluster = Cluster::start(|_| {}).await;
    assert_eq!(Raw::open(&cluster).await.exchange(&[b"GET ".to_vec()]).await, ["E 54000"]);
    let header = b"Q\0\x20\0\x05".to_vec();
    assert_eq!(Raw::connect(&cluster).await.exchange(&[header]).await, ["E 54000"]);
}

#[tokio::test]
async fn closes_idle_transactions_and_slow_readers_but_not_idle_sessions() {
    let cluster = Cluster::start(|config| config.idle_timeout = SHORT).await;
    let mut slow = Raw::connect(&cluster).await;
    slow.send(&[query("SELECT repeat('x', 100000) FROM generate_series(1, 1000000)")]).await;
    wait_for_no_sessions(&cluster).await;

    let idle = cluster.connect().await;
    let mut in_transaction = Raw::connect(&cluster).await;
    in_transaction.exchange(&[query("BEGIN")]).await;
    assert_eq!(in_transaction.exchange(&[]).await, ["E 25P03"]);
    assert_eq!(lines(&idle, "SELECT 1").await.unwrap(), ["1"]);
}

#[tokio::test]
async fn a_disconnect_ends_a_subscription_and_frees_its_slot() {
    let cluster = Cluster::start(|_| {}).await;
    cluster.create("t", &[]).await;
    for _ in 0..=Limits::default().queries_per_user {
        let mut raw = Raw::connect(&cluster).await;
        raw.send(&[query("SUBSCRIBE t")]).await;
        assert_eq!(raw.receive().await.unwrap(), "T");
    }
    wait_for_no_sessions(&cluster).await;
}

#[tokio::test]
async fn a_shutdown_ends_sessions_with_an_error() {
    let cluster = Cluster::start(|_| {}).await;
    cluster.create("t", &[]).await;
    let mut clients = vec![Raw::connect(&cluster).await];
    for text in ["SUBSCRIBE t", "SELECT count(*) FROM generate_series(1, 1000000000000)"] {
        let mut raw = Raw::connect(&cluster).await;
        // The second query is running when the response to the first arrives.
        raw.exchange(&[query(""), query(text)]).await;
        clients.push(raw);
    }
    cluster.endpoint.shutdown().await;
    for mut raw in clients {
        assert_eq!(raw.exchange(&[]).await.last().unwrap(), "E 57P01");
    }
}
