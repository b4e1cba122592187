//! Delivery on three brokers that crash.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use protocol::ErrorCode;

use super::dead_letters::{COPY, ENABLED, TOPIC_NAME};
use super::support::*;
use crate::archiving::{create, eventually, read};
use crate::cluster::{in_sync, producer, write};
use crate::support::Conn;
use crate::test_cluster::Cluster;

const RECORDS_PER_CRASH: usize = 30;
const POISON: i64 = 25;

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
    let mut worker = queue.worker_on(Conn::try_to(addr).await.ok()?, member_id);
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
