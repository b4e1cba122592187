//! Multiple log directories: replica placement, directory loss or failure, and moves.

use std::path::Path;
use std::time::Instant;

use broker::repair::{MetadataAction, Problem, Repair};
use broker::{Broker, BrokerConfig, BrokerHandle};
use protocol::messages::alter_replica_log_dirs_request::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic,
};
use protocol::messages::create_topics_request::CreatableTopic;
use protocol::messages::describe_log_dirs_response::DescribeLogDirsResult;
use protocol::messages::{AlterReplicaLogDirsRequest, CreateTopicsRequest, DescribeLogDirsRequest};
use protocol::{ErrorCode, Message, Str};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::cluster::{create, in_sync, producer, read_all, write};
use crate::cluster_protocol::TIMEOUT;
use crate::outdated_disks::copy;
use crate::support::Conn;
use crate::test_cluster::Cluster;
use crate::wire;

const PARTITIONS: i32 = 6;

/// Starts a broker with the log directories `a` and `b`.
async fn start(root: &Path) -> BrokerHandle {
    Broker::start(config(root)).await.expect("the broker starts")
}

fn config(root: &Path) -> BrokerConfig {
    let dirs = ["a", "b"].map(|name| root.join(name).display().to_string()).join(",");
    wire::config(&root.join("a")).with("log.dirs", &dirs)
}

async fn create_unreplicated(broker: &BrokerHandle) {
    let topic = CreatableTopic {
        name: "t".into(),
        num_partitions: PARTITIONS,
        replication_factor: 1,
        ..Default::default()
    };
    let request =
        CreateTopicsRequest { topics: vec![topic], timeout_ms: 10_000, ..Default::default() };
    let response = Conn::connect(broker.addr()).await.call(&request, 7).await;
    assert_eq!(ErrorCode(response.topics[0].error_code), ErrorCode::NONE);
}

async fn describe(conn: &mut Conn) -> Vec<DescribeLogDirsResult> {
    conn.call(&DescribeLogDirsRequest { topics: None }, 4).await.results
}

/// Returns the topic's partitions in `directory` and whether each is a future replica.
fn partitions(directory: &DescribeLogDirsResult) -> Vec<(i32, bool)> {
    let topics = directory.topics.iter().filter(|topic| *topic.name == *"t");
    let partitions = topics.flat_map(|topic| &topic.partitions);
    let mut partitions: Vec<_> =
        partitions.map(|partition| (partition.partition_index, partition.is_future_key)).collect();
    partitions.sort_unstable();
    partitions
}

async fn value(conn: &mut Conn, partition: i32) -> Result<String, ErrorCode> {
    let mut request = wire::fetch_request("t", 0, 0);
    request.topics[0].partitions[0].partition = partition;
    let mut response = conn.call(&request, 12).await;
    let data = response.responses.remove(0).partitions.remove(0);
    if data.error_code != 0 {
        return Err(ErrorCode(data.error_code));
    }
    let records = wire::decode(&data.records);
    let values = records.iter().map(|record| record.value.clone().unwrap_or_default());
    let values: Vec<_> = values.map(|value| String::from_utf8_lossy(&value).into_owned()).collect();
    Ok(values.join(","))
}

async fn metric(broker: &BrokerHandle, name: &str) -> String {
    let mut stream = TcpStream::connect(broker.admin_addr().unwrap()).await.unwrap();
    let request = b"GET /metrics HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
    stream.write_all(request).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    let line = response.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    line.unwrap_or_else(|| panic!("no {name}: {response}")).to_owned()
}

#[tokio::test]
async fn metrics_report_version_controller_and_directory_space() {
    let root = TempDir::new().unwrap();
    let mut config = config(root.path());
    config.admin_listen = Some((std::net::Ipv4Addr::LOCALHOST, 0).into());
    let broker = Broker::start(config).await.unwrap();
    create_unreplicated(&broker).await;
    let build = format!("vltava_broker_build_info{{version=\"{}\"}}", env!("CARGO_PKG_VERSION"));
    assert_eq!(metric(&broker, &build).await, "1");
    assert_eq!(metric(&broker, "vltava_broker_has_controller").await, "1");
    assert_eq!(metric(&broker, "vltava_broker_leaderless_partitions").await, "0");
    for directory in ["a", "b"].map(|name| root.path().join(name)) {
        let size =
            format!("vltava_broker_log_dir_size_bytes{{directory=\"{}\"}}", directory.display());
        assert!(metric(&broker, &size).await.parse::<u64>().unwrap() > 0);
    }
}

#[tokio::test]
async fn replicas_are_spread_and_survive_restart() {
    let root = TempDir::new().unwrap();
    let broker = start(root.path()).await;
    create_unreplicated(&broker).await;
    let mut conn = Conn::connect(broker.addr()).await;
    for partition in 0..PARTITIONS {
        assert_eq!(conn.produce("t", partition, &partition.to_string()).await, ErrorCode::NONE);
    }
    let before = describe(&mut conn).await;
    let names: Vec<_> = before.iter().map(|directory| directory.log_dir.to_string()).collect();
    assert_eq!(names, ["a", "b"].map(|name| root.path().join(name).display().to_string()));
    assert_eq!(
        before.iter().map(|directory| partitions(directory).len()).collect::<Vec<_>>(),
        [3, 3]
    );
    assert!(before.iter().all(|directory| directory.total_bytes > 0));
    // Killed, and then stopped.
    broker.abort().await;
    let mut broker = start(root.path()).await;
    for _ in 0..2 {
        let mut conn = Conn::connect(broker.addr()).await;
        let after = describe(&mut conn).await;
        for (before, after) in before.iter().zip(&after) {
            assert_eq!(partitions(before), partitions(after));
        }
        for partition in 0..PARTITIONS {
            assert_eq!(value(&mut conn, partition).await, Ok(partition.to_string()));
        }
        broker.shutdown().await.unwrap();
        broker = start(root.path()).await;
    }
    broker.abort().await;
}

/// The missing directory must not be treated as new, which would recreate its logs.
#[tokio::test]
async fn replicas_stay_offline_while_directory_is_missing() {
    let root = TempDir::new().unwrap();
    let broker = start(root.path()).await;
    create_unreplicated(&broker).await;
    let mut conn = Conn::connect(broker.addr()).await;
    for partition in 0..PARTITIONS {
        assert_eq!(conn.produce("t", partition, "x").await, ErrorCode::NONE);
    }
    let there = partitions(&describe(&mut conn).await[0]);
    broker.shutdown().await.unwrap();
    let disk = root.path().join("b");
    let unmounted = root.path().join("unmounted");
    std::fs::rename(&disk, &unmounted).unwrap();
    let broker = start(root.path()).await;
    let mut conn = Conn::connect(broker.addr()).await;
    let described = describe(&mut conn).await;
    let codes: Vec<_> = described.iter().map(|directory| ErrorCode(directory.error_code)).collect();
    assert_eq!(codes, [ErrorCode::NONE, ErrorCode::KAFKA_STORAGE_ERROR]);
    for partition in 0..PARTITIONS {
        let is_present = there.contains(&(partition, false));
        let expected =
            if is_present { Ok("x".to_owned()) } else { Err(ErrorCode::KAFKA_STORAGE_ERROR) };
        assert_eq!(value(&mut conn, partition).await, expected);
    }
    broker.shutdown().await.unwrap();
    assert!(!disk.exists(), "it would be filled instead of the disk");
    std::fs::rename(&unmounted, &disk).unwrap();
    let broker = start(root.path()).await;
    let mut conn = Conn::connect(broker.addr()).await;
    for partition in 0..PARTITIONS {
        assert_eq!(value(&mut conn, partition).await, Ok("x".to_owned()));
    }
    broker.abort().await;
}

#[tokio::test]
async fn directory_snapshot_does_not_replace_original() {
    let root = TempDir::new().unwrap();
    start(root.path()).await.shutdown().await.unwrap();
    let [first, snapshot, original] = ["a", "snapshot", "b"].map(|name| root.path().join(name));
    std::fs::create_dir(&snapshot).unwrap();
    for file in ["folder-mark", "meta.properties"] {
        std::fs::hard_link(original.join(file), snapshot.join(file)).unwrap();
    }
    let dirs = [&first, &snapshot, &original].map(|path| path.display().to_string());
    let is_rejected = async || {
        let config = wire::config(&first).with("log.dirs", &dirs.join(","));
        let error = Broker::start(config).await.expect_err("startup must fail").to_string();
        assert!(error.starts_with(&format!("{} has the id of", dirs[1])), "{error}");
    };
    is_rejected().await;
    let unmounted = root.path().join("unmounted");
    std::fs::rename(&original, &unmounted).unwrap();
    is_rejected().await;
    std::fs::create_dir(&original).unwrap();
    is_rejected().await;
}

fn move_to(path: &str, partition: i32) -> AlterReplicaLogDirsRequest {
    let topic = AlterReplicaLogDirTopic { name: "t".into(), partitions: vec![partition] };
    let directory = AlterReplicaLogDir { path: Str::copy(path), topics: vec![topic] };
    AlterReplicaLogDirsRequest { dirs: vec![directory] }
}

#[tokio::test]
async fn replicas_move_to_another_directory_and_back() {
    let root = TempDir::new().unwrap();
    let broker = start(root.path()).await;
    create_unreplicated(&broker).await;
    let mut conn = Conn::connect(broker.addr()).await;
    assert_eq!(conn.produce("t", 0, "moved").await, ErrorCode::NONE);
    let directories = describe(&mut conn).await;
    for version in AlterReplicaLogDirsRequest::VERSIONS {
        for to in [1, 0] {
            let path = directories[to].log_dir.to_string();
            let response = conn.call(&move_to(&path, 0), version).await;
            assert_eq!(response.results[0].partitions[0].error_code, 0, "v{version}");
            let started = Instant::now();
            while !partitions(&describe(&mut conn).await[to]).contains(&(0, false)) {
                assert!(started.elapsed() < TIMEOUT, "it never moves");
            }
            assert!(!partitions(&describe(&mut conn).await[1 - to]).contains(&(0, false)));
            assert_eq!(value(&mut conn, 0).await, Ok("moved".to_owned()));
        }
        for (path, partition, code) in [
            ("/nowhere", 0, ErrorCode::LOG_DIR_NOT_FOUND),
            (&*directories[0].log_dir, 77, ErrorCode::REPLICA_NOT_AVAILABLE),
        ] {
            let response = conn.call(&move_to(path, partition), version).await;
            assert_eq!(ErrorCode(response.results[0].partitions[0].error_code), code, "v{version}");
        }
    }
    broker.abort().await;
}

/// Waits until the first partition is in `directory` and returns its size there in bytes.
async fn wait_until_in(conn: &mut Conn, directory: usize, is_future: bool) -> i64 {
    let started = Instant::now();
    loop {
        let described = describe(conn).await;
        let topics = described[directory].topics.iter().filter(|topic| *topic.name == *"t");
        let mut partitions = topics.flat_map(|topic| &topic.partitions);
        let found =
            partitions.find(|item| item.partition_index == 0 && item.is_future_key == is_future);
        if let Some(found) = found.filter(|found| found.partition_size > 0) {
            assert_eq!(found.offset_lag > 0, is_future);
            return found.partition_size;
        }
        assert!(started.elapsed() < TIMEOUT, "it never is there: {described:?}");
    }
}

#[tokio::test]
async fn interrupted_move_completes_after_restart() {
    const RECORDS: usize = 8;
    let root = TempDir::new().unwrap();
    let limit = "replica.alter.log.dirs.io.max.bytes.per.second";
    let broker = Broker::start(config(root.path()).with(limit, "100000")).await.unwrap();
    create_unreplicated(&broker).await;
    let mut conn = Conn::connect(broker.addr()).await;
    let large = "x".repeat(700_000);
    for _ in 0..RECORDS {
        assert_eq!(conn.produce("t", 0, &large).await, ErrorCode::NONE);
    }
    let directories = describe(&mut conn).await;
    let is_present = |directory| partitions(directory).contains(&(0, false));
    let to = usize::from(is_present(&directories[0]));
    let response = conn.call(&move_to(&directories[to].log_dir, 0), 2).await;
    assert_eq!(response.results[0].partitions[0].error_code, 0);
    wait_until_in(&mut conn, to, true).await;
    broker.abort().await;

    let broker = start(root.path()).await;
    let mut conn = Conn::connect(broker.addr()).await;
    assert!(wait_until_in(&mut conn, to, false).await > (RECORDS * large.len()) as i64);
    assert_eq!(value(&mut conn, 0).await, Ok(large));
    broker.abort().await;
}

/// Starts three brokers with two directories each, and writes records to all of them.
async fn start_with_records() -> Cluster {
    let cluster = Cluster::start_with_two_disks(3).await;
    let client = cluster.client();
    create(&client, "t", PARTITIONS).await;
    write(&producer(&client), "t", 0..200).await;
    in_sync(&client, "t").await;
    cluster
}

async fn assert_has_records(cluster: &Cluster, count: usize) {
    let mut values = read_all(&cluster.client(), "t", PARTITIONS, count).await;
    values.sort_unstable();
    assert_eq!(values, (0..count).collect::<Vec<_>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_directory_takes_only_its_replicas_offline() {
    let cluster = start_with_records().await;
    let broker = cluster.brokers[0].as_ref().unwrap();
    assert_eq!(metric(broker, "vltava_broker_offline_log_dirs").await, "0");
    std::fs::remove_dir_all(cluster.additional_dirs[0].path()).unwrap();
    let writing = producer(&cluster.client());
    let started = Instant::now();
    let mut written = 200;
    while metric(broker, "vltava_broker_offline_log_dirs").await == "0" {
        write(&writing, "t", written..written + 10).await;
        written += 10;
        assert!(started.elapsed() < TIMEOUT, "the failure was not detected");
    }
    // New leaders acknowledge writes to the partitions that this broker led.
    write(&writing, "t", written..written + 100).await;
    assert_has_records(&cluster, written + 100).await;
    let mut conn = Conn::connect(cluster.addrs[0]).await;
    let described = describe(&mut conn).await;
    let codes: Vec<_> = described.iter().map(|directory| ErrorCode(directory.error_code)).collect();
    assert_eq!(codes, [ErrorCode::NONE, ErrorCode::KAFKA_STORAGE_ERROR]);
    assert_eq!(partitions(&described[0]).len(), 3, "these replicas are served");
    cluster.end().await;
}

/// Its replicas were in the ISR and could otherwise lead with empty logs.
#[tokio::test(flavor = "multi_thread")]
async fn replacement_disk_catches_up_without_data_loss() {
    let mut cluster = start_with_records().await;
    for id in 0..3 {
        // Stop all brokers, so that the first to return is a leader candidate.
        for other in 0..3 {
            cluster.kill(other).await;
        }
        std::fs::remove_dir_all(cluster.additional_dirs[id].path()).unwrap();
        std::fs::create_dir(cluster.additional_dirs[id].path()).unwrap();
        for other in 0..3 {
            cluster.brokers[other] = Some(cluster.boot(other).await);
        }
        for broker in cluster.brokers.iter().flatten() {
            broker.ready().await.unwrap();
        }
        in_sync(&cluster.client(), "t").await;
        assert_has_records(&cluster, 200).await;
    }
    cluster.end().await;
}

#[tokio::test]
async fn swapped_directories_are_reported_as_such() {
    let root = TempDir::new().unwrap();
    let broker = start(root.path()).await;
    create_unreplicated(&broker).await;
    produce_to_all(&broker, "kept").await;
    broker.shutdown().await.unwrap();

    for first in ["b", "new"] {
        let dirs = [first, "a"].map(|name| root.path().join(name).display().to_string()).join(",");
        let swapped = wire::config(&root.path().join(first)).with("log.dirs", &dirs);
        let error = Broker::start(swapped).await.err().unwrap().to_string();
        assert!(error.contains("wrong order"), "{error}");
    }
    let plan = Repair::plan(&root.path().join("b"), &[root.path().join("a")], MetadataAction::Keep);
    let error = plan.unwrap_err().to_string();
    assert!(error.contains("wrong order"), "{error}");
    assert_all_have(root.path(), "kept").await;
}

#[tokio::test]
async fn repair_rejects_an_additional_directory_as_the_data_directory() {
    let root = TempDir::new().unwrap();
    start(root.path()).await.shutdown().await.unwrap();
    let plan = |name: &str| Repair::plan(&root.path().join(name), &[], MetadataAction::Keep);
    let error = plan("b").unwrap_err().to_string();
    assert!(error.contains("is an additional log directory"), "{error}");
    std::fs::remove_dir_all(root.path().join("a/__cluster_metadata")).unwrap();
    assert!(!plan("a").unwrap().problems().is_empty());
}

/// Replaces the primary directory with `backup`, and lets its metadata be used.
fn restore_primary(root: &Path, backup: &str) {
    std::fs::remove_dir_all(root.join("a")).unwrap();
    copy(&root.join(backup), &root.join("a"));
    let repair = Repair::plan(&root.join("a"), &[root.join("b")], MetadataAction::Trust);
    repair.unwrap().apply().unwrap();
}

async fn produce_to_all(broker: &BrokerHandle, value: &str) {
    let mut conn = Conn::connect(broker.addr()).await;
    for partition in 0..PARTITIONS {
        assert_eq!(conn.produce("t", partition, value).await, ErrorCode::NONE);
    }
}

/// Checks the values of every partition after a start and after a kill.
async fn assert_all_have(root: &Path, expected: &str) {
    for _ in 0..2 {
        let broker = start(root).await;
        let mut conn = Conn::connect(broker.addr()).await;
        for partition in 0..PARTITIONS {
            assert_eq!(value(&mut conn, partition).await.as_deref(), Ok(expected), "{partition}");
        }
        broker.abort().await;
    }
}

#[tokio::test]
async fn strays_are_adopted_when_their_metadata_returns() {
    let root = TempDir::new().unwrap();
    let root = root.path();
    start(root).await.shutdown().await.unwrap();
    copy(&root.join("a"), &root.join("without-topic"));
    let broker = start(root).await;
    create_unreplicated(&broker).await;
    produce_to_all(&broker, "x").await;
    broker.shutdown().await.unwrap();
    copy(&root.join("a"), &root.join("with-topic"));

    restore_primary(root, "without-topic");
    start(root).await.shutdown().await.unwrap();
    assert!((0..PARTITIONS).all(|index| !root.join(format!("b/t-{index}")).exists()));
    restore_primary(root, "with-topic");
    assert_all_have(root, "x").await;
}

#[tokio::test]
async fn moved_logs_are_kept_when_an_older_primary_directory_returns() {
    let root = TempDir::new().unwrap();
    let root = root.path();
    let broker = start(root).await;
    create_unreplicated(&broker).await;
    produce_to_all(&broker, "x").await;
    broker.shutdown().await.unwrap();
    copy(&root.join("a"), &root.join("before-moves"));

    let broker = start(root).await;
    let mut conn = Conn::connect(broker.addr()).await;
    for partition in 0..PARTITIONS {
        conn.call(&move_to(&root.join("b").display().to_string(), partition), 2).await;
    }
    let moved: Vec<_> = (0..PARTITIONS).map(|partition| (partition, false)).collect();
    let started = Instant::now();
    while partitions(&describe(&mut conn).await[1]) != moved {
        assert!(started.elapsed() < TIMEOUT, "the replicas have not moved");
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    produce_to_all(&broker, "y").await;
    broker.shutdown().await.unwrap();

    restore_primary(root, "before-moves");
    assert_all_have(root, "x,y").await;
}

/// Kills a broker whose partitions have `x,y`, of which `y` is only in the journals. Returns the log
/// directory that has each partition.
async fn crash_with_journaled_records(root: &Path) -> Vec<&'static str> {
    let broker = start(root).await;
    create_unreplicated(&broker).await;
    produce_to_all(&broker, "x").await;
    let dirs: Vec<_> = (0..PARTITIONS)
        .map(|index| if root.join(format!("a/t-{index}")).exists() { "a" } else { "b" })
        .collect();
    let mut segments = Vec::new();
    for (index, dir) in dirs.iter().enumerate() {
        // The first flush of a segment syncs it.
        let path = root.join(format!("{dir}/t-{index}/00000000000000000000.log"));
        let file = std::fs::File::options().write(true).open(path).unwrap();
        segments.push((file.metadata().unwrap().len(), file));
    }
    produce_to_all(&broker, "y").await;
    broker.abort().await;
    for (synced_len, file) in segments {
        file.set_len(synced_len).unwrap();
    }
    dirs
}

#[tokio::test]
async fn logs_moved_by_hand_after_a_crash_keep_their_journaled_records() {
    let root = TempDir::new().unwrap();
    let root = root.path();
    for (index, from) in crash_with_journaled_records(root).await.into_iter().enumerate() {
        let to = if from == "a" { "b" } else { "a" };
        let [from, to] = [from, to].map(|dir| root.join(format!("{dir}/t-{index}")));
        std::fs::rename(from, to).unwrap();
    }
    assert_all_have(root, "x,y").await;
}

#[tokio::test]
async fn older_copy_of_an_only_log_is_offline_after_a_crash_until_the_original_returns() {
    let root = TempDir::new().unwrap();
    let root = root.path();
    let dirs = crash_with_journaled_records(root).await;
    let log = root.join(format!("{}/t-0", dirs[0]));
    copy(&log, &root.join("original"));
    std::fs::write(log.join("00000000000000000000.log"), "").unwrap();

    let broker = start(root).await;
    let mut conn = Conn::connect(broker.addr()).await;
    assert_ne!(conn.produce("t", 0, "z").await, ErrorCode::NONE);
    broker.shutdown().await.unwrap();
    let repair = Repair::plan(&root.join("a"), &[root.join("b")], MetadataAction::Keep).unwrap();
    assert!(matches!(repair.problems(), [Problem::ShortLog(_)]), "{:?}", repair.problems());
    assert!(repair.problems()[0].remedy().contains("move the original back"));
    drop(repair);

    std::fs::remove_dir_all(&log).unwrap();
    std::fs::rename(root.join("original"), log).unwrap();
    assert_all_have(root, "x,y").await;
}

#[tokio::test]
async fn loss_of_unjournaled_records_is_noticed_before_the_next_full_checkpoint() {
    let root = TempDir::new().unwrap();
    let root = root.path();
    let config = wire::config(root)
        .with("log.flush.offset.checkpoint.interval.ms", "0")
        .with("replica.high.watermark.checkpoint.interval.ms", "20");
    let broker = Broker::start(config).await.unwrap();
    create_unreplicated(&broker).await;
    // The first flush of a segment bypasses the journal.
    produce_to_all(&broker, "x").await;
    let checkpoint = root.join("recovery-point-offset-checkpoint");
    let started = Instant::now();
    let is_current = |content: String| content.contains("t 0 1\nt 1 1");
    while !std::fs::read_to_string(&checkpoint).is_ok_and(is_current) {
        assert!(started.elapsed() < TIMEOUT, "the recovery points are not checkpointed");
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    broker.abort().await;
    std::fs::write(root.join("t-0/00000000000000000000.log"), "").unwrap();
    std::fs::remove_dir_all(root.join("t-1")).unwrap();

    let repair = Repair::plan(root, &[], MetadataAction::Keep).unwrap();
    let [missing @ Problem::MissingLog { .. }, Problem::ShortLog(_)] = repair.problems() else {
        panic!("{:?}", repair.problems());
    };
    assert!(missing.remedy().contains("move it back before you start"));
}

#[tokio::test]
async fn originals_in_another_directory_get_the_journaled_records_despite_older_copies() {
    let root = TempDir::new().unwrap();
    let root = root.path();
    for (index, from) in crash_with_journaled_records(root).await.into_iter().enumerate() {
        let to = if from == "a" { "b" } else { "a" };
        let [older, original] = [from, to].map(|dir| root.join(format!("{dir}/t-{index}")));
        copy(&older, &original);
        std::fs::write(older.join("00000000000000000000.log"), "").unwrap();
    }
    assert_eq!(problems(root), []);
    assert_all_have(root, "x,y").await;
}

#[tokio::test]
async fn originals_in_another_directory_replace_older_copies_that_have_their_checkpoints() {
    let root = TempDir::new().unwrap();
    let root = root.path();
    let broker = start(root).await;
    create_unreplicated(&broker).await;
    produce_to_all(&broker, "x").await;
    broker.shutdown().await.unwrap();
    for index in 0..PARTITIONS {
        let [a, b] = ["a", "b"].map(|dir| root.join(format!("{dir}/t-{index}")));
        let (older, original) = if a.exists() { (a, b) } else { (b, a) };
        copy(&older, &original);
        std::fs::write(older.join("00000000000000000000.log"), "").unwrap();
    }
    assert_eq!(problems(root), []);
    assert_all_have(root, "x").await;
}

fn problems(root: &Path) -> Vec<Problem> {
    let repair = Repair::plan(&root.join("a"), &[root.join("b")], MetadataAction::Keep);
    repair.unwrap().problems().to_vec()
}

#[tokio::test]
async fn repair_reports_a_log_that_was_moved_by_hand_only_if_it_lacks_records() {
    let root = TempDir::new().unwrap();
    let root = root.path();
    let broker = start(root).await;
    create_unreplicated(&broker).await;
    produce_to_all(&broker, "x").await;
    broker.shutdown().await.unwrap();
    let mut moved = Vec::new();
    for index in 0..PARTITIONS {
        let [a, b] = ["a", "b"].map(|dir| root.join(format!("{dir}/t-{index}")));
        let (from, to) = if a.exists() { (a, b) } else { (b, a) };
        std::fs::rename(from, &to).unwrap();
        moved.push(to);
    }
    assert_eq!(problems(root), []);

    std::fs::remove_file(moved[1].join("00000000000000000000.log")).unwrap();
    assert!(problems(root).contains(&Problem::MissingLog { topic: "t".to_owned(), partition: 1 }));
}

#[tokio::test]
async fn only_log_that_is_missing_after_a_crash_is_offline_until_it_returns_or_is_repaired() {
    let root = TempDir::new().unwrap();
    let root = root.path();
    let dirs = crash_with_journaled_records(root).await;
    let [returning, deleted] = [0, 1].map(|index| root.join(format!("{}/t-{index}", dirs[index])));
    std::fs::rename(&returning, root.join("away")).unwrap();
    std::fs::remove_dir_all(deleted).unwrap();

    let broker = start(root).await;
    let mut conn = Conn::connect(broker.addr()).await;
    for partition in [0, 1] {
        assert_ne!(conn.produce("t", partition, "z").await, ErrorCode::NONE);
    }
    assert_eq!(value(&mut conn, 2).await.unwrap(), "x,y");
    broker.shutdown().await.unwrap();

    std::fs::rename(root.join("away"), returning).unwrap();
    let repair = Repair::plan(&root.join("a"), &[root.join("b")], MetadataAction::Keep).unwrap();
    let problems = repair.problems();
    assert!(matches!(problems, [Problem::OrphanedEntries { partition: 1, .. }]), "{problems:?}");
    assert!(repair.apply().unwrap()[0].join("t-1").exists());

    let broker = start(root).await;
    let mut conn = Conn::connect(broker.addr()).await;
    assert_eq!(value(&mut conn, 0).await.unwrap(), "x,y");
    assert_eq!(conn.produce("t", 1, "z").await, ErrorCode::NONE);
    assert_eq!(value(&mut conn, 1).await.unwrap(), "z");
    broker.abort().await;
}
