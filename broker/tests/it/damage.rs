//! Damaged records are never served, and are repaired from any replica that has them.

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use client::{Client, ProducerRecord};
use health::report::{STATUS_KEY, Status};
use protocol::ErrorCode;
use protocol::messages::OffsetFetchRequest;
use protocol::records::batches;

use crate::archiving::{create, eventually, metric, read};
use crate::cluster::{in_sync, producer};
use crate::support::TestBroker;
use crate::test_cluster::Cluster;
use crate::wire::{Conn, batch, decode, produce_request};
use crate::{groups, monitoring, outdated_disks, support, throttle};

const RECORDS: i64 = 20;
const NO_SCRUBBING: (&str, &str) = ("log.scrub.period.ms", "0");

fn value(offset: i64) -> String {
    format!("payment {offset:02} amount=100")
}

async fn write(client: &Client, offsets: std::ops::Range<i64>) {
    let producer = producer(client);
    for offset in offsets {
        producer.send(ProducerRecord::new("t", value(offset))).await.unwrap().await.unwrap();
    }
}

/// Starts a cluster whose brokers all have the records of the topic `t`.
async fn start(brokers: usize, properties: &[(&str, &str)]) -> Cluster {
    let mut properties = properties.to_vec();
    if brokers == 1 {
        properties.extend([("default.replication.factor", "1"), ("min.insync.replicas", "1")]);
    }
    let cluster = Cluster::start_on(Vec::new(), brokers, brokers, &properties).await;
    create(&cluster.client(), "t", &[]).await.unwrap();
    write(&cluster.client(), 0..RECORDS).await;
    let count = |id| batches(log(&cluster, id).into()).count() as i64;
    let is_written = async || (0..brokers).all(|id| count(id) == RECORDS).then_some(());
    eventually("all replicas have the records", is_written).await;
    cluster
}

fn segments(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir.join("t-0")).into_iter().flatten().map(|it| it.unwrap().path());
    let mut paths = Vec::from_iter(paths.filter(|it| it.extension() == Some("log".as_ref())));
    paths.sort();
    paths
}

fn log(cluster: &Cluster, id: usize) -> Vec<u8> {
    segments(cluster.data_dir(id)).iter().flat_map(|path| fs::read(path).unwrap()).collect()
}

/// Changes the amount of a record in the first segment.
fn damage(cluster: &Cluster, id: usize, offset: i64) {
    let path = &segments(cluster.data_dir(id))[0];
    let value = value(offset);
    let content = fs::read(path).unwrap();
    let at = content.windows(value.len()).position(|it| it == value.as_bytes()).unwrap();
    let file = fs::OpenOptions::new().write(true).open(path).unwrap();
    file.write_all_at(b"9", (at + value.len() - 3) as u64).unwrap();
}

async fn restart_all(cluster: &mut Cluster) {
    for id in 0..cluster.brokers.len() {
        cluster.brokers[id] = Some(cluster.boot(id).await);
    }
    for broker in cluster.brokers.iter().flatten() {
        broker.ready().await.unwrap();
    }
}

async fn assert_healed(cluster: &Cluster, original: &[u8]) {
    let has_healed = |id| log(cluster, id).starts_with(original);
    let have_healed = async || (0..cluster.brokers.len()).all(has_healed).then_some(());
    eventually("all replicas have the original batches", have_healed).await;
}

/// Waits until broker 0 reports a problem that contains `text`.
async fn wait_for_finding(cluster: &Cluster, text: &str) {
    let is_reported = async || {
        let mut conn = support::Conn::connect(cluster.addrs[0]).await;
        let status: Status = monitoring::report(&mut conn, 0, STATUS_KEY).await.ok()??;
        status.findings.iter().any(|it| it.message.contains(text)).then_some(())
    };
    eventually(&format!("the broker reports `{text}`"), is_reported).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replicas_with_damage_in_the_same_segment_all_heal() {
    let mut cluster = start(3, &[("log.scrub.period.ms", "300")]).await;
    let original = log(&cluster, 0);
    for id in 0..3 {
        cluster.stop(id).await;
    }
    for id in 0..3 {
        // Offset 15 stays intact only on the last broker.
        for offset in [5 + id as i64, 15 + id as i64 / 2] {
            damage(&cluster, id, offset);
        }
    }
    restart_all(&mut cluster).await;
    let expected = Vec::from_iter((0..RECORDS).map(|offset| (offset, value(offset))));
    assert_eq!(read(&cluster, "t").await, expected);
    assert_healed(&cluster, &original).await;
    let pass = "vltava_broker_last_scrub_timestamp_seconds";
    eventually("a pass completes", async || metric(&cluster, 0, pass).await).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn follower_that_rejects_a_batch_makes_the_leader_repair_it() {
    let mut cluster = start(3, &[NO_SCRUBBING]).await;
    let original = log(&cluster, 0);
    let described = cluster.client().admin().describe_topics(&["t".to_owned()]).await.unwrap();
    let leader = described[0].partitions[0].leader as usize;
    // A large batch keeps the earlier ones out of the leader's in-memory tail.
    let large = ProducerRecord::new("t", "x".repeat(40_000));
    producer(&cluster.client()).send(large).await.unwrap().await.unwrap();
    // The leader trusts the cached bytes that it has written itself.
    damage(&cluster, leader, 7);
    let follower = (leader + 1) % 3;
    cluster.stop(follower).await;
    fs::remove_dir_all(cluster.data_dir(follower).join("t-0")).unwrap();
    cluster.restart(follower).await;
    assert_healed(&cluster, &original).await;
    in_sync(&cluster.client(), "t").await;
    cluster.end().await;
}

/// Starts three brokers, of which the first two have the records of `t`.
async fn start_with_two_replicas() -> Cluster {
    let properties = [NO_SCRUBBING, ("min.insync.replicas", "1")];
    let cluster = Cluster::start_on(Vec::new(), 3, 3, &properties).await;
    outdated_disks::create(&cluster, "t", &[0, 1]).await;
    outdated_disks::wait_for_isr(&cluster, "t", 2).await;
    write(&cluster.client(), 0..RECORDS).await;
    let count = |id| batches(log(&cluster, id).into()).count() as i64;
    let is_written = async || (0..2).all(|id| count(id) == RECORDS).then_some(());
    eventually("both replicas have the records", is_written).await;
    cluster
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_replica_repairs_unnoticed_damage_before_its_log_is_deleted() {
    let mut cluster = start_with_two_replicas().await;
    let original = log(&cluster, 0);
    damage(&cluster, 0, 7);
    throttle::reassign(&cluster, "t", &[0]).await;

    let is_deleted = async || {
        let mut entries = fs::read_dir(cluster.data_dir(1)).unwrap().map(Result::unwrap);
        (!entries.any(|it| it.file_name().to_string_lossy().starts_with("t-0"))).then_some(())
    };
    eventually("the removed log is deleted", is_deleted).await;
    assert!(log(&cluster, 0).starts_with(&original));
    cluster.stop(0).await;
    cluster.restart(0).await;
    let expected = Vec::from_iter((0..RECORDS).map(|offset| (offset, value(offset))));
    assert_eq!(read(&cluster, "t").await, expected);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replica_that_was_removed_while_offline_repairs_the_remaining_one() {
    let mut cluster = start_with_two_replicas().await;
    let original = log(&cluster, 0);
    cluster.stop(1).await;
    outdated_disks::wait_for_isr(&cluster, "t", 1).await;
    throttle::reassign(&cluster, "t", &[0]).await;
    cluster.stop(0).await;
    damage(&cluster, 0, 7);
    cluster.restart(0).await;

    let mut conn = Conn::connect(cluster.addrs[0]).await;
    let has_failed = async || {
        (conn.fetch("t", 7).await.error_code == ErrorCode::CORRUPT_MESSAGE.0).then_some(())
    };
    eventually("the repair has failed", has_failed).await;
    wait_for_finding(&cluster, "cannot be reached: 1.").await;

    cluster.restart(1).await;
    let is_served = async || (!conn.fetch("t", 7).await.records.is_empty()).then_some(());
    eventually("the damaged record is served", is_served).await;
    assert!(log(&cluster, 0).starts_with(&original));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_good_copy_only_the_damaged_offsets_fail() {
    let mut cluster = start(1, &[NO_SCRUBBING]).await;
    cluster.stop(0).await;
    damage(&cluster, 0, 7);
    let damaged = log(&cluster, 0);
    cluster.restart(0).await;

    let mut conn = Conn::connect(cluster.addrs[0]).await;
    assert_eq!(decode(&conn.fetch("t", 0).await.records).len(), 7);
    let is_final = async || {
        let fetched = conn.fetch("t", 7).await;
        assert!(fetched.records.is_empty());
        (fetched.error_code == ErrorCode::CORRUPT_MESSAGE.0).then_some(())
    };
    eventually("the error is final", is_final).await;
    assert_eq!(conn.values("t", 8).await, Vec::from_iter((8..RECORDS).map(value)));
    assert_eq!(conn.produce("t", batch(&["more"])).await.base_offset, RECORDS);
    assert!(log(&cluster, 0).starts_with(&damaged));

    let problem = "vltava_broker_problems{cause=\"damaged_records\"";
    eventually("the damage is reported", async || metric(&cluster, 0, problem).await).await;
    assert_eq!(metric(&cluster, 0, "vltava_broker_damaged_ranges").await, Some(1));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn leader_that_cannot_resign_reports_how_to_pass_its_uncommitted_damage() {
    let mut cluster = Cluster::start_on(Vec::new(), 5, 5, &[NO_SCRUBBING]).await;
    // Brokers 3 and 4 do not vote, so the quorum outlives them.
    outdated_disks::create(&cluster, "t", &[0, 3, 4]).await;
    in_sync(&cluster.client(), "t").await;
    write(&cluster.client(), 0..2).await;
    for follower in [3, 4] {
        cluster.stop(follower).await;
    }
    let mut conn = Conn::connect(cluster.addrs[0]).await;
    for offset in 2..5 {
        let response = conn.call(9, &produce_request("t", 1, batch(&[&value(offset)]))).await;
        assert_eq!(response.responses[0].partition_responses[0].base_offset, offset);
    }
    cluster.stop(0).await;
    damage(&cluster, 0, 3);
    for id in [0, 3, 4] {
        cluster.brokers[id] = Some(cluster.boot(id).await);
    }

    wait_for_finding(&cluster, "--topic t --partition 0").await;

    cluster.stop(0).await;
    outdated_disks::wait_for_isr(&cluster, "t", 0).await;
    outdated_disks::elect_uncleanly(&cluster).await;
    cluster.restart(0).await;
    in_sync(&cluster.client(), "t").await;
    write(&cluster.client(), 3..4).await;
    assert_eq!(read(&cluster, "t").await, [0, 1, 2, 3].map(|offset| (offset, value(offset))));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sole_replica_is_repaired_from_the_archive() {
    let store = tempfile::tempdir().unwrap();
    let properties = [
        ("archive.url", store.path().to_str().unwrap()),
        ("archive.interval.ms", "200"),
        ("log.scrub.period.ms", "300"),
    ];
    let cluster = start(1, &properties).await;
    let original = log(&cluster, 0);
    crate::archiving::backup(&cluster.client(), "before").await;
    damage(&cluster, 0, 1);
    assert_healed(&cluster, &original).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn archive_that_ends_within_the_damage_repairs_its_part() {
    let store = tempfile::tempdir().unwrap();
    let properties = [
        ("archive.url", store.path().to_str().unwrap()),
        // Only the backup uploads records.
        ("archive.interval.ms", "3600000"),
        ("log.scrub.period.ms", "300"),
    ];
    let mut cluster = start(1, &properties).await;
    let archived = log(&cluster, 0);
    crate::archiving::backup(&cluster.client(), "before").await;
    write(&cluster.client(), RECORDS..RECORDS + 1).await;
    // No upload can pass this batch after the restart, which begins a leader epoch.
    cluster.stop(0).await;
    damage(&cluster, 0, RECORDS);
    cluster.restart(0).await;
    let mut conn = Conn::connect(cluster.addrs[0]).await;
    let is_written =
        async || (conn.produce("t", batch(&["more"])).await.base_offset > RECORDS).then_some(());
    eventually("a batch follows the damage", is_written).await;
    damage(&cluster, 0, RECORDS - 1);
    assert_healed(&cluster, &archived).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn read_that_meets_a_shortened_index_starts_its_repair() {
    let mut cluster = start(1, &[NO_SCRUBBING, ("log.index.interval.bytes", "100")]).await;
    cluster.stop(0).await;
    cluster.restart(0).await;
    let mut conn = Conn::connect(cluster.addrs[0]).await;
    fs::write(segments(cluster.data_dir(0))[0].with_extension("index"), []).unwrap();
    let is_served = async || (!conn.fetch("t", 7).await.records.is_empty()).then_some(());
    eventually("the records are served", is_served).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn directory_that_is_deleted_under_a_running_leader_is_recreated() {
    let mut cluster = start(1, &[NO_SCRUBBING]).await;
    let original = log(&cluster, 0);
    fs::remove_dir_all(cluster.data_dir(0).join("t-0")).unwrap();
    write(&cluster.client(), RECORDS..RECORDS + 1).await;
    assert_healed(&cluster, &original).await;
    cluster.stop(0).await;
    cluster.restart(0).await;
    assert_eq!(read(&cluster, "t").await.len() as i64, RECORDS + 1);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn coordinator_does_not_load_a_damaged_offset() {
    const OFFSET: i64 = 0x0102_0304_0506;
    let mut broker =
        TestBroker::start(&[NO_SCRUBBING, ("offsets.topic.num.partitions", "1")]).await;
    broker.create(&[("t", 1)]).await;
    let mut conn = groups::find(&broker, "g").await;
    for (group, offset) in [("g", OFFSET), ("later", 1)] {
        let commit = groups::commit(group, None, "t", offset);
        assert_eq!(groups::commit_code(&mut conn, &commit, 9).await, ErrorCode::NONE);
    }
    // This empties the journal, which would restore the bytes.
    broker.restart().await;
    let path = broker.dir.path().join("__consumer_offsets-0/00000000000000000000.log");
    let at = fs::read(&path).unwrap().windows(8).position(|it| it == OFFSET.to_be_bytes()).unwrap();
    fs::File::options().write(true).open(&path).unwrap().write_all_at(&[1], at as u64).unwrap();
    broker.restart().await;

    let mut conn = broker.connect().await;
    let request = OffsetFetchRequest { group_id: "g".into(), topics: None, ..Default::default() };
    for _ in 0..20 {
        assert_ne!(ErrorCode(conn.call(&request, 5).await.error_code), ErrorCode::NONE);
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}
