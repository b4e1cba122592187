//! Two clusters that copy from each other.

use client::NewTopic;

use super::records::{create, wait_for_numbers, write};
use super::site::{MANUAL, Site, example};

const BACK: &str = "source.cluster.alias=west\ntarget.cluster.alias=east";
const ALL: &str = "topics=.*orders.*\nrefresh.topics.interval.seconds=0";

async fn in_both_directions(name: &str, more: &str) -> (Site, Site) {
    let (east, west) = tokio::join!(Site::start(false), Site::start(false));
    for site in [&east, &west] {
        create(&site.client, NewTopic::new("orders").with_partitions(1)).await;
    }
    write(&east.client, "orders", 0..3).await;
    west.put(&example(MANUAL, name, (&east.address, &west.address), more)).await.unwrap();
    west.wait_for_gauge("latency_seconds", |_| true).await;
    east.put(&example(MANUAL, name, (&west.address, &east.address), &format!("{more}\n{BACK}")))
        .await
        .unwrap();
    (east, west)
}

#[tokio::test(flavor = "multi_thread")]
async fn prefixed_topic_is_not_replicated_back() {
    let (east, west) = in_both_directions("east-topics", ALL).await;
    write(&west.client, "orders", 3..6).await;
    wait_for_numbers(&west.client, "east.orders", 0..3).await;
    wait_for_numbers(&east.client, "west.orders", 3..6).await;
    let topics = east.client.admin().list_topics().await.unwrap();
    assert!(topics.iter().all(|topic| topic.name != "west.east.orders"));
    tokio::join!(east.stop(), west.stop());
}

#[tokio::test(flavor = "multi_thread")]
async fn identically_named_topic_replicates_in_one_direction() {
    let identity = format!("{ALL}\nreplication.policy.class=IdentityReplicationPolicy");
    let (east, west) = in_both_directions("east-topics", &identity).await;
    east.wait_for_status("east-topics", "orders is not copied, because").await;
    write(&west.client, "orders-of-west", 0..3).await;
    wait_for_numbers(&east.client, "orders-of-west", 0..3).await;
    west.wait_for_status("east-topics", "orders-of-west is not copied, because").await;
    write(&east.client, "orders", 3..6).await;
    for site in [&west, &east] {
        wait_for_numbers(&site.client, "orders", 0..6).await;
        wait_for_numbers(&site.client, "orders-of-west", 0..3).await;
    }
    tokio::join!(east.stop(), west.stop());
}

#[tokio::test(flavor = "multi_thread")]
async fn provenance_header_prevents_loop() {
    let converter = "value.converter=io.confluent.connect.replicator.util.ByteArrayConverter";
    let (east, west) = in_both_directions("east-replicator", converter).await;
    write(&west.client, "orders", 3..6).await;
    wait_for_numbers(&east.client, "orders", 0..6).await;
    // An echo would come before these.
    write(&east.client, "orders", 6..9).await;
    let records = wait_for_numbers(&west.client, "orders", 0..9).await;
    let east_id = east.client.admin().describe_cluster().await.unwrap().cluster_id.unwrap();
    let [(name, Some(value))] = &records[0].headers[..] else { panic!("{records:?}") };
    assert!(
        *name == "__replicator_id" && value.starts_with(format!("{east_id},orders,").as_bytes())
    );
    tokio::join!(east.stop(), west.stop());
}

#[tokio::test(flavor = "multi_thread")]
async fn skips_topics_that_the_worker_reserves() {
    let more = "topics=.*\nreplication.policy.class=IdentityReplicationPolicy";
    let (east, west) = in_both_directions("east-topics", more).await;
    west.wait_for_status("east-topics", "is not copied: the worker reserves").await;
    wait_for_numbers(&west.client, "orders", 0..3).await;
    tokio::join!(east.stop(), west.stop());
}
