//! Consumer lag metrics.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant, SystemTime};

use broker::{Broker, BrokerHandle};
use bytes::Bytes;
use client::{Client, ClientConfig, TopicPartition};
use protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::{
    FindCoordinatorRequest, JoinGroupRequest, ListOffsetsRequest, OffsetCommitRequest,
};
use protocol::records::{BatchBuilder, Compression};
use tempfile::TempDir;

use crate::consumer_groups::Member;
use crate::groups::{find, join, sync};
use crate::monitoring::{expect, values};
use crate::streams_groups::wait_for_assignment;
use crate::support::TestBroker;
use crate::test_cluster::Cluster;
use crate::transactional_log::{end, marker, produce, transactional};
use crate::wire::{Conn, TOPIC, config, decode};

const DAY: Duration = Duration::from_secs(86_400);

/// Polls until `probe` returns `expected`.
pub(crate) async fn until<T: PartialEq + std::fmt::Debug>(
    expected: T,
    mut probe: impl AsyncFnMut() -> T,
) {
    let started = Instant::now();
    loop {
        let found = probe().await;
        if found == expected {
            return;
        }
        assert!(started.elapsed() < Duration::from_secs(120), "{found:?} is not {expected:?}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Commits an offset at whichever broker is the coordinator.
async fn commit(brokers: &[SocketAddr], group: &str, partition_index: i32, committed_offset: i64) {
    let partition =
        OffsetCommitRequestPartition { partition_index, committed_offset, ..Default::default() };
    let topic = OffsetCommitRequestTopic {
        name: TOPIC.into(),
        partitions: vec![partition],
        ..Default::default()
    };
    let group_id = protocol::Str::copy(group);
    let find = FindCoordinatorRequest { key: group_id.clone(), ..Default::default() };
    let request = OffsetCommitRequest { group_id, topics: vec![topic], ..Default::default() };
    let mut brokers = brokers.iter().cycle();
    until(0, async || {
        let mut conn = Conn::connect(*brokers.next().unwrap()).await;
        conn.call(3, &find).await;
        conn.call(8, &request).await.topics[0].partitions[0].error_code
    })
    .await;
}

/// Returns the whole part of each sample that starts with `vltava_broker_group_lag_{prefix}`.
async fn samples(broker: &BrokerHandle, prefix: &str) -> Vec<u64> {
    values(broker, &format!("group_lag_{prefix}")).await.iter().map(|value| *value as u64).collect()
}

/// Builds a batch with one record per age.
fn batch_with_ages(days: &[u32], value_bytes: usize) -> Bytes {
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap();
    let mut batch = BatchBuilder::new(Compression::None);
    for days in days {
        let timestamp = (now - DAY * *days - DAY / 2).as_millis() as i64;
        batch.append(timestamp, Some(b"key"), Some(&vec![0; value_bytes]), &[]).unwrap();
    }
    batch.build().unwrap()
}

struct Single {
    broker: BrokerHandle,
    conn: Conn,
    _dir: TempDir,
}

impl Single {
    async fn start(limit: &str, topic_configs: &[(&str, &str)]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let mut config = config(dir.path())
            .with("group.lag.metrics.max.partitions", limit)
            .with("offsets.topic.num.partitions", "1")
            .with("log.cleaner.backoff.ms", "10")
            .with("log.retention.ms", "-1")
            .with("transaction.partition.verification.enable", "false");
        config.admin_listen = Some((Ipv4Addr::LOCALHOST, 0).into());
        let broker = Broker::start(config).await.unwrap();
        let mut conn = Conn::connect(broker.addr()).await;
        conn.create(TOPIC, topic_configs).await;
        Self { broker, conn, _dir: dir }
    }

    async fn commit(&self, offsets: &[(&str, i64)]) {
        for (group, offset) in offsets {
            commit(&[self.broker.addr()], group, 0, *offset).await;
        }
    }

    /// Waits for these lags in records, in the order of the group ids.
    async fn expect_records(&self, records: &[u64]) {
        until(records.to_vec(), async || samples(&self.broker, "records").await).await;
    }

    async fn days(&self) -> Vec<u64> {
        samples(&self.broker, "seconds").await.iter().map(|age| age / DAY.as_secs()).collect()
    }
}

#[tokio::test]
async fn measures_from_the_first_retained_record() {
    let mut single = Single::start("10", &[]).await;
    single.conn.produce(TOPIC, batch_with_ages(&[5, 4], 1)).await;
    single.conn.produce(TOPIC, batch_with_ages(&[2], 1)).await;
    single.commit(&[("a", 0), ("b", 1), ("c", 3), ("d", i64::MAX), ("e", -1)]).await;
    single.expect_records(&[3, 2, 0, 0]).await;
    assert_eq!(single.days().await, [5, 4, 0, 0]);

    let client = Client::new(ClientConfig::new(&single.broker.addr().to_string()));
    client.admin().delete_records(&[(TopicPartition::new(TOPIC, 0), 2)]).await.unwrap();
    single.expect_records(&[1, 1, 0, 0]).await;
    assert_eq!(single.days().await, [2, 2, 0, 0]);
    expect(&single.broker, "group_lost_records", &[2.0, 1.0]).await;
    expect(&single.broker, "group_stalled_seconds", &[]).await;

    client.admin().delete_topics(&[TOPIC.to_owned()]).await.unwrap();
    single.expect_records(&[]).await;
}

#[tokio::test]
async fn measures_members_without_commits_in_every_protocol() {
    let broker = TestBroker::start(&[
        ("group.streams.initial.rebalance.delay.ms", "0"),
        ("group.streams.max.session.timeout.ms", "600000"),
        ("group.streams.session.timeout.ms", "600000"),
        ("group.consumer.max.session.timeout.ms", "600000"),
        ("group.consumer.session.timeout.ms", "600000"),
        ("log.retention.ms", "-1"),
    ])
    .await;
    broker.create(&[("in", 1)]).await;
    let mut conn = find(&broker, "classic").await;
    conn.produce("in", 0, "old").await;
    let request = JoinGroupRequest { session_timeout_ms: 600_000, ..join("classic", "", &["in"]) };
    let joined = conn.call(&request, 3).await;
    // Version 0, partition 0 of "in", and no user data.
    let assignment = "\0\0\0\0\0\x01\0\x02in\0\0\0\x01\0\0\0\0\0\0\0\0";
    conn.call(&sync("classic", &joined, &[(&joined.member_id, assignment)]), 3).await;
    find(&broker, "g").await;
    Member::join(&broker, "member", &["in"]).await;
    wait_for_assignment(&mut find(&broker, "app").await).await;

    // The members may have started at the latest offset.
    let broker = broker.handle();
    expect(broker, "group_lag_records", &[0.0; 3]).await;
    expect(broker, "group_stalled_seconds", &[0.0; 3]).await;
    conn.produce("in", 0, "new").await;
    expect(broker, "group_lag_records", &[1.0; 3]).await;
    until(3, async || {
        values(broker, "group_stalled_seconds").await.iter().filter(|time| **time > 0.0).count()
    })
    .await;

    let earliest = ListOffsetsPartition { timestamp: -2, ..Default::default() };
    let topics = vec![ListOffsetsTopic { name: "in".into(), partitions: vec![earliest] }];
    conn.call(&ListOffsetsRequest { topics, ..Default::default() }, 7).await;
    expect(broker, "group_lag_records", &[2.0; 3]).await;
}

#[tokio::test]
async fn counts_open_transactions_but_not_markers_or_aborted_records() {
    let mut single = Single::start("10", &[]).await;
    produce(&mut single.conn, transactional(7, 0, 0, &["a"])).await;
    end(&mut single.conn, marker(7, 0, true)).await;
    single.commit(&[("a", 1)]).await;
    single.expect_records(&[0]).await;

    produce(&mut single.conn, transactional(7, 0, 1, &["b", "c"])).await;
    single.expect_records(&[2]).await;
    end(&mut single.conn, marker(7, 0, false)).await;
    single.expect_records(&[0]).await;
    assert_eq!(single.days().await, [0]);

    single.conn.produce(TOPIC, batch_with_ages(&[3], 1)).await;
    single.expect_records(&[1]).await;
    assert_eq!(single.days().await, [3]);
}

#[tokio::test]
async fn skips_compacted_records() {
    let configs = [
        ("cleanup.policy", "compact"),
        ("segment.bytes", "1048576"),
        ("min.cleanable.dirty.ratio", "0"),
    ];
    let mut single = Single::start("10", &configs).await;
    for days in [4, 3, 2, 1] {
        single.conn.produce(TOPIC, batch_with_ages(&[days], 600_000)).await;
    }
    until(true, async || {
        let records = decode(&single.conn.fetch(TOPIC, 0).await.records);
        let later = decode(&single.conn.fetch(TOPIC, 1).await.records);
        records.iter().chain(&later).all(|record| record.offset >= 2)
    })
    .await;
    single.commit(&[("a", 0)]).await;
    single.expect_records(&[2]).await;
    assert_eq!(single.days().await, [2]);
}

#[tokio::test]
async fn limits_series_and_escapes_group_ids() {
    let mut single = Single::start("1", &[]).await;
    single.conn.produce(TOPIC, batch_with_ages(&[1, 1, 1], 1)).await;
    single.commit(&[("a", 2), ("b\"\\\n", 1), ("c", 3), (&"d".repeat(600), 0)]).await;
    single.expect_records(&[2]).await;
    assert_eq!(samples(&single.broker, r#"records{group="b\"\\\n",topic="#).await, [2]);
    assert_eq!(samples(&single.broker, "omitted").await, [3]);

    let disabled = Single::start("0", &[]).await;
    disabled.commit(&[("a", 0)]).await;
    assert!(samples(&disabled.broker, "").await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn each_partition_is_exported_once_across_a_failover() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client();
    crate::cluster::create(&client, TOPIC, 3).await;
    crate::cluster::write(&crate::cluster::producer(&client), TOPIC, 0..10).await;
    for group in ["a", "b", "c"] {
        for partition in 0..3 {
            commit(&cluster.addrs, group, partition, 0).await;
        }
    }
    let count_and_sum = async |cluster: &Cluster| {
        let mut all = Vec::new();
        for broker in cluster.brokers.iter().flatten() {
            all.extend(samples(broker, "records").await);
        }
        (all.len(), all.iter().sum::<u64>())
    };
    until((9, 30), async || count_and_sum(&cluster).await).await;
    cluster.kill(0).await;
    until((9, 30), async || count_and_sum(&cluster).await).await;
    cluster.end().await;
}
