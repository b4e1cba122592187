//! Delivery on three brokers that crash, lose records or respond at different speeds.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use client::TopicPartition;
use futures_util::future::join_all;
use protocol::ErrorCode;
use protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use protocol::messages::elect_leaders_request::TopicPartitions;
use protocol::messages::share_fetch_request::FetchPartition;
use protocol::messages::{CreateTopicsRequest, ElectLeadersRequest};

use super::dead_letters::{COPY, ENABLED, TOPIC_NAME};
use super::support::*;
use crate::archiving::{create, eventually, read};
use crate::cluster::{in_sync, producer, write};
use crate::support::Conn;
use crate::test_cluster::Cluster;

const RECORDS_PER_CRASH: usize = 30;
const POISON: i64 = 25;
/// Longer than the pause after which a leader revalidates its window.
const SLOW_JOB: Duration = Duration::from_millis(1_100);

#[derive(Default)]
struct Progress {
    processed: BTreeSet<i64>,
    confirmed: BTreeSet<i64>,
    leader_hints: usize,
}

/// Processes records at one broker until its session fails.
async fn work(
    queue: &Queue,
    addr: SocketAddr,
    member_id: &str,
    progress: &RefCell<Progress>,
) -> Option<()> {
    let mut worker = queue.worker_on(Conn::try_connect(addr).await.ok()?, member_id);
    worker.request.max_records = 3;
    worker.request.max_wait_ms = 200;
    let mut acknowledgements = Vec::new();
    loop {
        let confirmed = progress.borrow().confirmed.clone();
        let response = worker.exchange(&acknowledgements).await?;
        let mut progress = progress.borrow_mut();
        progress.leader_hints += response.node_endpoints.len();
        let data = partition_of(response);
        let accepted = acknowledgements
            .drain(..)
            .filter(|it| it.1 == ACCEPT && data.acknowledge_error_code == 0);
        progress.confirmed.extend(accepted.map(|(offset, _)| offset));
        ErrorCode(data.error_code).ok().ok()?;
        for (offset, _) in deliveries(&data) {
            assert!(
                !confirmed.contains(&offset),
                "{offset} is delivered after its acknowledgement"
            );
            progress.processed.insert(offset);
            acknowledgements.push((offset, if offset == POISON { RELEASE } else { ACCEPT }));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_record_finishes_although_leaders_and_coordinators_crash() {
    let mut cluster = Cluster::start_on(Vec::new(), 3, 3, &CONFIGS).await;
    let client = cluster.client();
    create(&client, "t", &[]).await.unwrap();
    create(&client, "dlq.t", &[ENABLED]).await.unwrap();
    let queue = Queue::open(cluster.addrs[0], "t").await;
    queue.configure(TOPIC_NAME, "dlq.t").await;
    queue.configure(COPY, "true").await;
    queue.configure("share.redelivery.backoff.ms", "200").await;
    queue.initialize(1, 0).await;
    let progress = RefCell::default();
    let addrs = cluster.addrs.clone();
    let workers = ["a", "b", "c"].map(async |member_id| {
        for addr in addrs.iter().cycle() {
            work(&queue, *addr, member_id, &progress).await;
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    });
    let crashes = async {
        let producer = producer(&client);
        for id in 0..3 {
            write(&producer, "t", id * RECORDS_PER_CRASH..(id + 1) * RECORDS_PER_CRASH).await;
            cluster.kill(id).await;
            cluster.restart(id).await;
            in_sync(&client, "t").await;
            in_sync(&client, "__share_group_state").await;
        }
        let is_done = || progress.borrow().processed.len() == 3 * RECORDS_PER_CRASH;
        eventually("every record is delivered", async || is_done().then_some(())).await;
        eventually("a dead letter arrives", async || {
            Some(read(&cluster, "dlq.t").await).filter(|it| !it.is_empty())
        })
        .await
    };
    let letters = tokio::select! {
        _ = join_all(workers) => unreachable!(),
        letters = crashes => letters,
    };
    assert!(letters.iter().all(|(_, value)| *value == POISON.to_string()), "{letters:?}");
    let progress = progress.into_inner();
    assert!(progress.confirmed.len() > RECORDS_PER_CRASH && progress.leader_hints > 0);
    cluster.end().await;
}

/// Creates `t` with all partitions on `replicas`, and returns its queue at their leader.
async fn queue_on(cluster: &Cluster, partitions: i32, replicas: &[i32]) -> Queue {
    let assignment = |partition_index| CreatableReplicaAssignment {
        partition_index,
        broker_ids: replicas.into(),
    };
    let min_isr =
        CreatableTopicConfig { name: "min.insync.replicas".into(), value: Some("1".into()) };
    let topics = vec![CreatableTopic {
        name: "t".into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: (0..partitions).map(assignment).collect(),
        configs: vec![min_isr],
    }];
    let addr = cluster.addrs[replicas[0] as usize];
    let request = CreateTopicsRequest { topics, ..Default::default() };
    assert_eq!(Conn::connect(addr).await.call(&request, 7).await.topics[0].error_code, 0);
    let queue = Queue::open(addr, "t").await;
    let offsets = Vec::from_iter((0..partitions).map(|index| (TopicPartition::new("t", index), 0)));
    eventually("the group is created", async || {
        queue.client().admin().alter_share_group_offsets(GROUP, &offsets).await.ok()
    })
    .await;
    queue
}

#[tokio::test(flavor = "multi_thread")]
async fn delivers_records_that_reuse_offsets_after_an_unclean_election() {
    let mut cluster = Cluster::start_on(Vec::new(), 3, 3, &CONFIGS).await;
    let mut queue = queue_on(&cluster, 1, &[1, 2]).await;
    let producer = producer(&cluster.client());
    write(&producer, "t", 0..1).await;
    cluster.stop(2).await;
    queue.produce(&["lost", "lost"]).await;
    let mut worker = queue.worker("a").await;
    assert_eq!(worker.receive().await, [(0, 1), (1, 1), (2, 1)]);
    worker.acknowledge(0, 2, &[ACCEPT]).await.unwrap();

    cluster.kill(1).await;
    cluster.restart(2).await;
    queue.addr = cluster.addrs[2];
    let mut worker = queue.worker("a").await;
    let topic_partitions = Some(vec![TopicPartitions { topic: "t".into(), partitions: vec![0] }]);
    let unclean = ElectLeadersRequest { election_type: 1, topic_partitions, timeout_ms: 10_000 };
    eventually("the stale replica leads", async || {
        worker.conn.call(&unclean, 2).await;
        worker.conn.produce("t", 0, "new").await.ok().ok()
    })
    .await;
    // The log is now longer than the stored state, so only its epochs reveal the loss.
    queue.produce(&["new", "new"]).await;
    assert_eq!(worker.receive().await, [(1, 1), (2, 1), (3, 1)]);
    cluster.end().await;
}

/// Consecutive partitions have different coordinators, of which the leader's own responds first.
#[tokio::test(flavor = "multi_thread")]
async fn a_slow_consumer_also_receives_the_partitions_of_slower_coordinators() {
    let configs = [("share.coordinator.state.topic.num.partitions", "3")];
    let cluster = Cluster::start_on(Vec::new(), 3, 3, &configs).await;
    let queue = queue_on(&cluster, 3, &[0]).await;
    let mut worker = queue.worker("a").await;
    let partition = |partition_index| FetchPartition { partition_index, ..Default::default() };
    worker.request.topics[0].partitions = (0..3).map(partition).collect();
    worker.fetch().await;
    eventually("one fetch has records of all partitions", async || {
        for index in 0..3 {
            worker.conn.produce("t", index, "job").await.ok().ok()?;
        }
        tokio::time::sleep(SLOW_JOB).await;
        let partitions = worker.exchange(&[]).await?.responses.pop()?.partitions;
        let delivered = partitions.iter().filter(|data| !deliveries(data).is_empty());
        (delivered.count() == 3).then_some(())
    })
    .await;
    cluster.end().await;
}
