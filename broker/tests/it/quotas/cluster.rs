//! Quotas among several nodes.

use protocol::messages::{AlterClientQuotasRequest, DescribeClientQuotasRequest};

use super::traffic::produce;
use super::{TIMEOUT, call_on, entry};
use crate::cluster::{create, in_sync};
use crate::cluster_protocol::{connect, http};
use crate::test_cluster::Cluster;

#[tokio::test(flavor = "multi_thread")]
async fn throttles_clients_at_connected_broker_and_exempts_nodes() {
    let cluster = Cluster::start(3).await;
    create(&cluster.client(), "t", 3).await;
    in_sync(&cluster.client(), "t").await;
    // Nodes are ANONYMOUS too, and would be throttled by each of these.
    let mut quotas = entry(&[("user", None)], "controller_mutation_rate", Some(0.0001));
    let least =
        [("request_percentage", 1e-15), ("consumer_byte_rate", 1.0), ("producer_byte_rate", 1.0)];
    quotas.ops.extend(least.into_iter().flat_map(|(key, value)| entry(&[], key, Some(value)).ops));
    let request = AlterClientQuotasRequest { entries: vec![quotas], validate_only: false };
    assert_eq!(
        call_on(&mut connect(&cluster, 0).await, &request, 1).await.entries[0].error_code,
        0
    );

    for id in 0..3 {
        until(async || {
            let all = DescribeClientQuotasRequest::default();
            call_on(&mut connect(&cluster, id).await, &all, 1).await.entries != Some(Vec::new())
        })
        .await;
        // Two of the three nodes forward the request. The forwarding connection must not be muted.
        for round in 0..2 {
            let request = super::mutations::create(&[&format!("t-{id}-{round}")]);
            let created = call_on(&mut connect(&cluster, id).await, &request, 5).await;
            assert!(created.topics[0].error_code == 0 && created.throttle_time_ms > 1_000_000);
        }
    }

    let mut committed = 0;
    for id in 0..3 {
        let response = call_on(&mut connect(&cluster, id).await, &produce(-1), 9).await;
        if response.responses[0].partition_responses[0].error_code != 0 {
            assert_eq!(throttled(&cluster, id).await, expected(1));
            continue;
        }
        committed += 1;
        let mut unacknowledged = connect(&cluster, id).await;
        unacknowledged.send(&produce(0), 9).await;
        until(async || throttled(&cluster, id).await == expected(2)).await;
    }
    assert_eq!(committed, 1);
    cluster.end().await;
}

fn expected(produced: u32) -> [String; 2] {
    [r#"{api="CreateTopics"} 2"#.to_owned(), format!(r#"{{api="Produce"}} {produced}"#)]
}

/// Returns the throttled request counts, excluding the quota APIs.
async fn throttled(cluster: &Cluster, id: usize) -> Vec<String> {
    let admin = cluster.brokers[id].as_ref().unwrap().admin_addr().unwrap();
    let (_, text) = tokio::time::timeout(TIMEOUT, http(admin, "GET", "/metrics")).await.unwrap();
    let counts =
        text.lines().filter_map(|l| l.strip_prefix("vltava_broker_throttled_requests_total"));
    let mut counts: Vec<_> =
        counts.filter(|l| !l.contains("ClientQuotas")).map(str::to_owned).collect();
    counts.sort();
    counts
}

async fn until(holds: impl AsyncFn() -> bool) {
    let wait = async {
        while !holds().await {
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, wait).await.unwrap();
}
