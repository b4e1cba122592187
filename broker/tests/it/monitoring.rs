//! Latency and traffic metrics, and the health report.

use std::net::Ipv4Addr;

use broker::{Broker, BrokerHandle};
use broker_testing::certificates::Authority;
use health::node::Cause;
use health::report::{ClientTraffic, RESOURCE_TYPE, Sample, Status};
use protocol::messages::describe_configs_request::DescribeConfigsResource;
use protocol::messages::{DeleteTopicsRequest, DescribeConfigsRequest};
use protocol::{ErrorCode, Str};
use serde::de::DeserializeOwned;

use crate::admin::alter;
use crate::cluster::{create, producer, write};
use crate::cluster_protocol::http;
use crate::lag::until;
use crate::support::{Conn, TestBroker, reserve_addresses};
use crate::test_cluster::Cluster;
use crate::wire::{self, TOPIC, batch, fetch_request};

/// `ConfigResource.Type.TOPIC`.
const TOPIC_RESOURCE: i8 = 2;
/// `ConfigResource.Type.BROKER`.
const BROKER_RESOURCE: i8 = 4;
/// The node id of a standalone broker.
pub(crate) const NODE: usize = 0;

/// Returns the value of each series that starts with `vltava_broker_{prefix}`.
pub(crate) async fn values(broker: &BrokerHandle, prefix: &str) -> Vec<f64> {
    let (_, text) = http(broker.admin_addr().unwrap(), "GET", "/metrics").await;
    let prefix = format!("vltava_broker_{prefix}");
    let value = |line: &str| line.rsplit(' ').next().unwrap().parse::<f64>().unwrap();
    text.lines().filter(|line| line.starts_with(&prefix)).map(value).collect()
}

pub(crate) async fn expect(broker: &BrokerHandle, prefix: &str, expected: &[f64]) {
    until((prefix, expected.to_vec()), async || (prefix, values(broker, prefix).await)).await;
}

/// Waits until the series add up to more than 0 over the running brokers.
pub(crate) async fn expect_positive(cluster: &Cluster, prefix: &str) {
    until((prefix, true), async || (prefix, sum(cluster, prefix).await > 0.0)).await;
}

async fn sum(cluster: &Cluster, prefix: &str) -> f64 {
    let mut sum = 0.0;
    for broker in cluster.brokers.iter().flatten() {
        sum += values(broker, prefix).await.iter().sum::<f64>();
    }
    sum
}

/// Reads one key of a node's health report.
pub(crate) async fn report<T: DeserializeOwned>(
    conn: &mut Conn,
    node: usize,
    key: &str,
) -> Result<Option<T>, ErrorCode> {
    let resource = DescribeConfigsResource {
        resource_type: RESOURCE_TYPE,
        resource_name: node.to_string().into(),
        configuration_keys: Some(vec![Str::copy(key)]),
    };
    let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
    let mut result = conn.call(&request, 4).await.results.remove(0);
    ErrorCode(result.error_code).ok()?;
    Ok(result.configs.pop().map(|config| serde_json::from_str(&config.value.unwrap()).unwrap()))
}

/// Waits for a finding with this cause and subject.
pub(crate) async fn expect_finding(conn: &mut Conn, cause: Cause, subject: &str) {
    until(Some(subject.to_owned()), async || {
        let status: Status = report(conn, NODE, "status").await.unwrap().unwrap();
        status.findings.into_iter().find(|finding| finding.cause == cause)?.subject
    })
    .await;
}

#[tokio::test]
async fn exports_latency_and_bounded_traffic() {
    let dir = tempfile::tempdir().unwrap();
    let mut config = wire::config(dir.path()).with("metrics.max.topics", "1");
    config.admin_listen = Some((Ipv4Addr::LOCALHOST, 0).into());
    let broker = Broker::start(config).await.unwrap();
    let mut conn = wire::Conn::connect(broker.addr()).await;
    let records = batch(&["a", "b"]);
    let bytes = records.len() as f64;
    for (topic, acks) in [("a", 0), ("b", 1), ("c", -1)] {
        conn.create(topic, &[]).await;
        conn.send(9, &wire::produce_request(topic, acks, records.clone())).await;
        assert!(acks == 0 || conn.frame().await.is_some());
    }
    conn.call(12, &fetch_request("a", 0, wire::LONG_MS)).await;
    for phase in ["queue", "append", "flush", "replication", "send"] {
        let series = format!(r#"request_phase_seconds_count{{api="Produce",phase="{phase}"}}"#);
        expect(&broker, &series, &[3.0]).await;
    }
    expect(&broker, r#"request_phase_seconds_sum{api="Produce",phase="replication"}"#, &[0.0])
        .await;
    expect(&broker, r#"request_duration_seconds_count{api="Fetch"}"#, &[1.0]).await;
    assert!(values(&broker, "flush_duration_seconds_count").await[0] > 0.0);
    expect(&broker, r#"principal_requests_total{principal="User:ANONYMOUS"}"#, &[7.0]).await;
    expect(&broker, "topic_records_in_total", &[2.0, 4.0]).await;
    expect(&broker, "topic_bytes_out_total", &[bytes, 0.0]).await;
    expect(&broker, r#"topic_size_bytes{topic="(other)"}"#, &[2.0 * bytes]).await;

    conn.call(5, &DeleteTopicsRequest { topic_names: vec!["a".into()], ..Default::default() })
        .await;
    expect(&broker, r#"topic_bytes_in_total{topic="a"}"#, &[]).await;
    expect(&broker, r#"topic_bytes_in_total{topic="b"}"#, &[0.0]).await;

    let no_names = ["metrics.max.topics", "metrics.max.principals"].map(|key| (key, 0, Some("0")));
    alter(&mut Conn::connect(broker.addr()).await, BROKER_RESOURCE, "", &no_names).await;
    until(false, async || {
        let (_, text) = http(broker.admin_addr().unwrap(), "GET", "/metrics").await;
        text.contains("ANONYMOUS") || text.contains(r#"topic="b""#)
    })
    .await;
}

#[tokio::test]
async fn reports_clients_and_history() {
    let broker = TestBroker::start(&[]).await;
    broker.create(&[(TOPIC, 1)]).await;
    let mut conn = broker.connect().await;
    assert_eq!(conn.produce(TOPIC, 0, "value").await, ErrorCode::NONE);
    for key in ["history", "history:t"] {
        until(true, async || {
            let samples: Vec<Sample> = report(&mut conn, NODE, key).await.unwrap().unwrap();
            samples.iter().any(|sample| sample.bytes_in_per_second > 0.0)
                && samples.iter().any(|sample| sample.produce_p99_seconds.is_some())
        })
        .await;
    }
    let clients: Vec<ClientTraffic> = report(&mut conn, NODE, "clients").await.unwrap().unwrap();
    assert_eq!((&*clients[0].principal, &*clients[0].client_id), ("User:ANONYMOUS", "test"));
    for key in ["history:missing", "unknown"] {
        assert_eq!(report::<()>(&mut conn, NODE, key).await, Ok(None));
    }
    assert_eq!(report::<()>(&mut conn, NODE + 1, "status").await, Err(ErrorCode::INVALID_REQUEST));
}

#[tokio::test]
async fn reports_an_expired_certificate() {
    let dir = tempfile::tempdir().unwrap();
    let listeners = format!("PLAINTEXT://:9092,SSL://{}", reserve_addresses(1)[0]);
    let mut config = wire::config(dir.path()).with("listeners", &listeners);
    config.properties.extend(Authority::new("ours").expired("broker").inline());
    config.admin_listen = Some((Ipv4Addr::LOCALHOST, 0).into());
    let broker = Broker::start(config).await.unwrap();
    expect_finding(&mut Conn::connect(broker.addr()).await, Cause::CertificateExpiring, "SSL")
        .await;
    expect(&broker, r#"problems{cause="certificate_expiring",broker="0"}"#, &[1.0]).await;
    expect(&broker, "certificate_expiry_timestamp_seconds", &[978_307_200.0]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn measures_a_failover_and_a_lost_quorum() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client();
    create(&client, TOPIC, 3).await;
    write(&producer(&client), TOPIC, 0..10).await;
    cluster.kill(0).await;
    write(&producer(&client), TOPIC, 10..20).await;
    for series in [
        "isr_shrinks_total",
        "leader_elections_total",
        r#"fenced{broker="0"}"#,
        r#"replica_lag_records{follower="0"}"#,
        r#"replica_lag_seconds{follower="0"}"#,
    ] {
        expect_positive(&cluster, series).await;
    }
    let mut conn = Conn::connect(cluster.addrs[1]).await;
    let minimum = [("min.insync.replicas", 0, Some("3"))];
    until(ErrorCode::NONE, async || alter(&mut conn, TOPIC_RESOURCE, TOPIC, &minimum).await.0)
        .await;
    expect_positive(&cluster, "under_min_isr_partitions").await;
    cluster.restart(0).await;
    expect_positive(&cluster, "isr_expands_total").await;
    until(0.0, async || sum(&cluster, "replica_lag_").await).await;
    assert_eq!(sum(&cluster, "unclean_leader_elections_total").await, 0.0);
    until(3.0, async || sum(&cluster, "has_controller").await).await;

    let request = protocol::messages::MetadataRequest::default();
    let controller = Conn::connect(cluster.addrs[1]).await.call(&request, 12).await.controller_id;
    let survivor = usize::try_from(controller).unwrap_or(1);
    for id in (0..3).filter(|id| *id != survivor) {
        cluster.kill(id).await;
    }
    let mut conn = Conn::connect(cluster.addrs[survivor]).await;
    until(false, async || {
        report::<Status>(&mut conn, survivor, "status").await.unwrap().unwrap().has_controller
    })
    .await;
    until(0.0, async || sum(&cluster, "has_controller").await).await;
    cluster.end().await;
}
