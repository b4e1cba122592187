//! Creation and configuration of the transaction state topic.

use protocol::messages::describe_configs_request::DescribeConfigsResource;
use protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use protocol::messages::metadata_request::MetadataRequestTopic;
use protocol::messages::{DescribeConfigsRequest, IncrementalAlterConfigsRequest, MetadataRequest};

use super::*;
use crate::cluster_protocol::{call_controller, connect};
use crate::test_cluster::Cluster;

const TOPIC: &str = "__transaction_state";
/// Resource type in DescribeConfigs.
const OF_TOPIC: i8 = 2;
const OF_BROKER: i8 = 4;

async fn configs(conn: &mut Conn, names: &[&str]) -> Vec<String> {
    let resource = DescribeConfigsResource {
        resource_type: OF_TOPIC,
        resource_name: TOPIC.into(),
        configuration_keys: Some(names.iter().map(|name| Str::copy(name)).collect()),
    };
    let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
    let described = conn.call(&request, 4).await.results.remove(0).configs;
    let value = |name: &&str| {
        let config = described.iter().find(|config| config.name == **name).unwrap();
        config.value.as_deref().unwrap_or_default().to_owned()
    };
    names.iter().map(value).collect()
}

#[tokio::test]
async fn topic_is_created_with_configured_settings() {
    let names = [
        "cleanup.policy",
        "segment.bytes",
        "min.insync.replicas",
        "unclean.leader.election.enable",
    ];
    let (_broker, mut conn) = start(&[]).await;
    // By default one broker suffices. With more replicas, the minimum ISR is two.
    let expected = ["compact", "104857600", "2", "false"];
    assert_eq!(configs(&mut conn, &names).await, expected);
    let topic = MetadataRequestTopic { name: Some(TOPIC.into()), ..Default::default() };
    let request = MetadataRequest { topics: Some(vec![topic]), ..Default::default() };
    assert_eq!(conn.call(&request, 12).await.topics[0].partitions.len(), 4);

    let properties = [
        ("transaction.state.log.segment.bytes", "2097152"),
        ("transaction.state.log.min.isr", "3"),
    ];
    let (_broker, mut conn) = start(&properties).await;
    assert_eq!(configs(&mut conn, &names).await, ["compact", "2097152", "3", "false"]);
}

#[tokio::test]
async fn topic_is_not_created_below_configured_replication_factor() {
    let broker = TestBroker::start(&[("transaction.state.log.replication.factor", "3")]).await;
    let request = FindCoordinatorRequest { key: "a".into(), key_type: 1, ..Default::default() };
    let rejected = broker.connect().await.call(&request, 3).await;
    assert_eq!(ErrorCode(rejected.error_code), ErrorCode::COORDINATOR_NOT_AVAILABLE);
    let message = rejected.error_message.unwrap();
    assert!(message.contains("transaction.state.log.replication.factor"), "{message}");
}

/// Sets the replication factor. Returns the message if it is rejected.
async fn resize(cluster: &Cluster, replicas: usize) -> Result<(), String> {
    let path = format!("/safety/resize?topic={TOPIC}&replicas={replicas}");
    for _ in 0..30_000 {
        let (status, body) = call_controller(cluster, "POST", &path).await;
        if status != 200 {
            return Err(body);
        }
        if body.contains(r#""left":0"#) {
            return Ok(());
        }
        tokio::time::sleep(std::time::Duration::from_millis(1)).await;
    }
    panic!("the replicas do not become {replicas}");
}

/// Waits until all brokers report the expected minimum ISR.
async fn has_minimum(cluster: &Cluster, expected: &str) {
    let mut conn = connect(cluster, 0).await;
    while configs(&mut conn, &["min.insync.replicas"]).await != [expected] {
        tokio::time::sleep(std::time::Duration::from_millis(1)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn min_isr_follows_replication_factor() {
    let cluster = Cluster::start(3).await;
    let mut conn = connect(&cluster, 0).await;
    let request = FindCoordinatorRequest { key: "a".into(), key_type: 1, ..Default::default() };
    while conn.call(&request, 3).await.node_id < 0 {}
    has_minimum(&cluster, "2").await;
    let error = resize(&cluster, 1).await.unwrap_err();
    assert!(error.contains("lower min.insync.replicas in the brokers' configuration"), "{error}");

    let lower = AlterableConfig {
        name: "min.insync.replicas".into(),
        value: Some("1".into()),
        ..Default::default()
    };
    let resource = AlterConfigsResource {
        resource_type: OF_BROKER,
        resource_name: "".into(),
        configs: vec![lower],
    };
    let request =
        IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
    let response = conn.call(&request, 1).await;
    assert_eq!(ErrorCode(response.responses[0].error_code), ErrorCode::NONE);
    for (replicas, minimum) in [(1, "2"), (2, "1"), (3, "2")] {
        assert_eq!(resize(&cluster, replicas).await, Ok(()));
        has_minimum(&cluster, minimum).await;
    }
    cluster.end().await;
}
