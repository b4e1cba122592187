//! Two consumers with one `group_instance_id`: the second takes the place of the first, which must not take it back.
//! So it is under the classic protocol; see `heartbeats` for the other one.

use std::time::Duration;

use client::{Client, ConsumeError, Consumer, ConsumerConfig};

use crate::cluster::{Cluster, PATIENCE, from_start, group_name};
use crate::proxy::Proxy;

const POLL: Duration = Duration::from_millis(50);

fn config(group: &str) -> ConsumerConfig {
    ConsumerConfig {
        group_id: Some(group.to_owned()),
        group_instance_id: Some("worker-1".to_owned()),
        heartbeat_interval_ms: 50,
        ..from_start()
    }
}

/// A consumer that has the topic's only partition.
async fn start(client: &Client, config: ConsumerConfig, topic: &str) -> Consumer {
    let consumer = Consumer::classic(client, config);
    consumer.subscribe(vec![topic.to_owned()]).unwrap();
    until_assigned(&consumer).await;
    consumer
}

async fn until_assigned(consumer: &Consumer) {
    let assigned = async {
        while consumer.assignment().is_empty() {
            consumer.poll(POLL).await.unwrap();
        }
    };
    assert!(tokio::time::timeout(PATIENCE, assigned).await.is_ok());
}

/// Polls the older consumer until it fails; the newer one must keep its place meanwhile and afterwards.
async fn check_replaced(old: &Consumer, new: &Consumer) {
    let place = new.member_id();
    let refused = async {
        loop {
            let polled = old.poll(POLL).await;
            assert_eq!(new.member_id(), place, "the older consumer has taken the place back");
            if let Err(error) = polled {
                return error;
            }
        }
    };
    let error = tokio::time::timeout(PATIENCE, refused).await.unwrap();
    assert!(matches!(error, ConsumeError::Group(_)), "{error}");
    assert!(error.to_string().contains("worker-1"), "{error}");
    for _ in 0..10 {
        old.poll(POLL).await.unwrap();
        new.poll(POLL).await.unwrap();
        assert_eq!(new.member_id(), place);
    }
    assert_eq!((old.assignment().len(), new.assignment().len()), (0, 1));
}

#[tokio::test]
async fn a_member_that_was_replaced_joins_again_only_when_it_is_asked_to() {
    let cluster = Cluster::start().await;
    let (client, topic, group) = (cluster.client(), cluster.topic(1).await, group_name());
    let old = start(&client, config(&group), &topic).await;
    let new = start(&client, config(&group), &topic).await;
    check_replaced(&old, &new).await;
    new.close().await;
    old.subscribe(vec![topic]).unwrap();
    until_assigned(&old).await;
}

#[tokio::test]
async fn a_member_that_was_replaced_while_it_was_stuck_does_not_join_again() {
    let cluster = Cluster::start().await;
    let (client, topic, group) = (cluster.client(), cluster.topic(1).await, group_name());
    let impatient = ConsumerConfig { max_poll_interval_ms: 200, ..config(&group) };
    let old = start(&client, impatient, &topic).await;
    let out = async {
        while !old.member_id().is_empty() {
            tokio::time::sleep(POLL).await;
        }
    };
    assert!(tokio::time::timeout(PATIENCE, out).await.is_ok());
    let new = start(&client, config(&group), &topic).await;
    check_replaced(&old, &new).await;
}

/// A coordinator that takes over a group may know an earlier member id than the one that was given last.
#[tokio::test]
async fn a_new_member_whose_id_is_not_known_any_more_joins_with_another() {
    let cluster = Cluster::start().await;
    let (topic, group) = (cluster.topic(1).await, group_name());
    let proxy = Proxy::start(&cluster.bootstrap);
    proxy.fence_next_member();
    start(&proxy.client(), config(&group), &topic).await;
}
