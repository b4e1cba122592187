//! A disk that has lost its latest writes costs no record while another replica has them.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use broker::Broker;
use broker::repair::{MetadataAction, Problem, Repair};
use protocol::ErrorCode;
use protocol::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use protocol::messages::elect_leaders_request::TopicPartitions;
use protocol::messages::{CreateTopicsRequest, ElectLeadersRequest};
use protocol::records::batches;
use quorum::identity::Identity;
use storage::testing::{Call, HookedDisk};
use storage::{Disk, EpochFile, OsDisk};
use tempfile::TempDir;

use crate::cluster_protocol::TIMEOUT;
use crate::support::Conn;
use crate::test_cluster::Cluster;

const SEGMENT: &str = "t-0/00000000000000000000.log";

/// Starts three voters with the topic `t`, which one replica suffices to write to.
async fn start() -> Cluster {
    let properties =
        [("min.insync.replicas", "1"), ("replica.high.watermark.checkpoint.interval.ms", "50")];
    let cluster = Cluster::start_on(Vec::new(), 3, 3, &properties).await;
    create(&cluster, "t", &[0, 1, 2]).await;
    wait_for_isr(&cluster, "t", 3).await;
    cluster
}

pub(crate) async fn create(cluster: &Cluster, name: &str, replicas: &[i32]) {
    let topic = CreatableTopic {
        name: name.to_owned().into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: vec![CreatableReplicaAssignment {
            partition_index: 0,
            broker_ids: replicas.to_vec(),
        }],
        ..Default::default()
    };
    let request =
        CreateTopicsRequest { topics: vec![topic], timeout_ms: 10_000, ..Default::default() };
    let response = cluster.client().admin().request(None, &request).await.unwrap();
    assert_eq!(ErrorCode(response.topics[0].error_code), ErrorCode::NONE);
}

async fn until<T>(what: &str, find: impl AsyncFn() -> Option<T>) -> T {
    let started = Instant::now();
    loop {
        if let Some(found) = find().await {
            return found;
        }
        assert!(started.elapsed() < 2 * TIMEOUT, "timed out waiting for {what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Waits until the ISR has `size` members, and returns the leader.
pub(crate) async fn wait_for_isr(cluster: &Cluster, topic: &str, size: usize) -> i32 {
    let admin = cluster.client().admin();
    until("the ISR", async || {
        let mut topics = admin.describe_topics(&[topic.to_owned()]).await.ok()?;
        let partition = topics.pop()?.partitions.pop()?;
        (partition.isr.len() == size).then_some(partition.leader)
    })
    .await
}

pub(crate) async fn elect_uncleanly(cluster: &Cluster) {
    let partitions = vec![TopicPartitions { topic: "t".into(), partitions: vec![0] }];
    let request =
        ElectLeadersRequest { election_type: 1, topic_partitions: Some(partitions), timeout_ms: 0 };
    let response = cluster.client().admin().request(None, &request).await.unwrap();
    assert_eq!(response.replica_election_results[0].partition_result[0].error_code, 0);
}

async fn produce(cluster: &Cluster, leader: usize, count: usize) {
    for _ in 0..count {
        let produce =
            async || Conn::connect(cluster.addrs[leader]).await.produce("t", 0, "v").await;
        until("a write", async || (produce().await == ErrorCode::NONE).then_some(())).await;
    }
}

fn count_batches(path: &Path) -> usize {
    batches(fs::read(path).unwrap().into()).count()
}

/// Stops all brokers, and checks that each has the same `count` batches.
async fn assert_replicas_have(mut cluster: Cluster, count: usize) {
    wait_for_isr(&cluster, "t", 3).await;
    let segments = [0, 1, 2].map(|id| cluster.data_dir(id).join(SEGMENT));
    until("replication", async || {
        segments.iter().all(|it| count_batches(it) == count).then_some(())
    })
    .await;
    for id in 0..3 {
        cluster.kill(id).await;
    }
    let [first, second, third] = segments.map(|path| fs::read(path).unwrap());
    assert!(first == second && second == third);
}

/// Copies files over existing ones, which keeps their inodes as a volume snapshot does.
pub(crate) fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        if entry.file_type().unwrap().is_dir() {
            copy(&entry.path(), &to.join(entry.file_name()));
        } else if let Err(error) = fs::copy(entry.path(), to.join(entry.file_name())) {
            // A running broker replaces files.
            assert_eq!(error.kind(), std::io::ErrorKind::NotFound);
        }
    }
}

fn flip_byte(path: &Path, position: usize) {
    let mut bytes = fs::read(path).unwrap();
    bytes[position] ^= 0xff;
    fs::write(path, bytes).unwrap();
}

fn discarded(cluster: &Cluster, id: usize, prefix: &str) -> PathBuf {
    let copies = fs::read_dir(cluster.data_dir(id).join("discarded")).unwrap();
    let mut paths = copies.map(|entry| entry.unwrap().path());
    paths.find(|path| path.file_name().unwrap().to_str().unwrap().starts_with(prefix)).unwrap()
}

/// Kills all brokers and applies `damage` to broker 0, which then returns last.
async fn damage_in_outage(cluster: &mut Cluster, damage: impl FnOnce(&Path)) {
    for id in 0..3 {
        cluster.kill(id).await;
    }
    damage(cluster.data_dir(0));
    // The last of the ISR to register is the only eligible replica.
    for id in [1, 2, 0] {
        cluster.brokers[id] = Some(cluster.boot(id).await);
        if id == 2 {
            cluster.brokers[2].as_ref().unwrap().ready().await.unwrap();
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn snapshot_of_the_last_leader_does_not_truncate_the_others() {
    let mut cluster = start().await;
    produce(&cluster, 0, 3).await;
    let snapshot = TempDir::new().unwrap();
    copy(cluster.data_dir(0), snapshot.path());
    produce(&cluster, 0, 4).await;
    damage_in_outage(&mut cluster, |dir| copy(snapshot.path(), dir)).await;
    assert_replicas_have(cluster, 7).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restarted_replica_leads_without_the_other_if_it_was_alone_in_sync() {
    let properties = [("min.insync.replicas", "1"), ("leader.recovery.timeout.ms", "0")];
    let mut cluster = Cluster::start_on(Vec::new(), 3, 3, &properties).await;
    create(&cluster, "t", &[1, 2]).await;
    wait_for_isr(&cluster, "t", 2).await;
    cluster.stop(2).await;
    produce(&cluster, 1, 1).await;
    cluster.kill(1).await;
    cluster.restart(1).await;
    produce(&cluster, 1, 1).await;

    cluster.restart(2).await;
    wait_for_isr(&cluster, "t", 2).await;
    let checkpoint = cluster.data_dir(1).join("sole-replica-checkpoint");
    let is_listed = || fs::read_to_string(&checkpoint).unwrap().contains("\nt 0 ");
    until("the checkpoint", async || (!is_listed()).then_some(())).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn log_that_ends_before_its_high_watermark_is_incomplete() {
    let mut cluster = start().await;
    cluster.stop(1).await;
    cluster.stop(2).await;
    cluster.kill(0).await;
    let dir = cluster.data_dir(0).to_owned();
    fs::write(dir.join("replication-offset-checkpoint"), "0\n1\nt 0 5\n").unwrap();
    for id in 0..3 {
        cluster.brokers[id] = Some(cluster.boot(id).await);
    }
    let incomplete = dir.join("incomplete-log-checkpoint");
    until("the mark", async || fs::read_to_string(&incomplete).ok()?.find("t 0 5")).await;
    assert_eq!(wait_for_isr(&cluster, "t", 0).await, -1);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn damaged_journal_log_end_and_metadata_are_replaced_at_startup() {
    let mut cluster = start().await;
    produce(&cluster, 0, 5).await;
    damage_in_outage(&mut cluster, |dir| {
        fs::write(dir.join("journal.0"), [7; 10_000]).unwrap();
        fs::write(dir.join("journal.1"), []).unwrap();
        fs::write(dir.join("replication-offset-checkpoint"), "garbage").unwrap();
        fs::write(dir.join("recovery-point-offset-checkpoint"), "0\n1\nt 0 5\n").unwrap();
        fs::File::options().write(true).open(dir.join(SEGMENT)).unwrap().set_len(90).unwrap();
        flip_byte(&dir.join("__cluster_metadata/00000000000000000000.log"), 30);
    })
    .await;
    wait_for_isr(&cluster, "t", 3).await;
    for subject in ["journal", "replication-offset-checkpoint", "t-0", "__cluster_metadata"] {
        assert!(fs::read_dir(discarded(&cluster, 0, subject)).unwrap().next().is_some());
    }
    assert_replicas_have(cluster, 5).await;
}

/// Returns a disk on which every read of these files fails, until they are replaced.
fn disk_with_bad_sectors(files: &[PathBuf]) -> Arc<dyn Disk> {
    let inode = |path: &Path| fs::metadata(path).ok().map(|it| it.ino());
    // The files stay open, so that a replacement cannot reuse one of their inodes.
    let bad: Vec<_> = files.iter().map(|file| fs::File::open(file).unwrap()).collect();
    HookedDisk::new(move |call, path| {
        let is_bad = |number| bad.iter().any(|file| file.metadata().unwrap().ino() == number);
        if call == Call::Read && inode(path).is_some_and(is_bad) {
            return Err(rustix::io::Errno::IO.into());
        }
        Ok(())
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn node_with_bad_sectors_is_repaired_and_copies_what_it_lacks() {
    let metadata_log = "__cluster_metadata/00000000000000000000.log";
    for names in [
        vec![SEGMENT, metadata_log],
        vec!["__cluster_metadata/quorum-state", "t-0/partition.metadata", "broker-epoch"],
    ] {
        let mut cluster = start().await;
        produce(&cluster, 0, 3).await;
        cluster.kill(2).await;
        let dir = cluster.data_dir(2).to_owned();
        let files: Vec<PathBuf> = names.iter().map(|name| dir.join(name)).collect();
        let original = fs::read(&files[0]).unwrap();
        let crashed_at = SystemTime::now() - Duration::from_hours(48);
        for name in [SEGMENT, "journal.0", "journal.1"] {
            fs::File::open(dir.join(name)).unwrap().set_modified(crashed_at).unwrap();
        }
        let disk = disk_with_bad_sectors(&files);
        let plan = || Repair::plan_on(Arc::clone(&disk), &dir, &[], MetadataAction::Keep).unwrap();
        let is_unreadable = |problem: &Problem| matches!(problem, Problem::Unreadable { .. });

        let repair = plan();
        for file in &files {
            let problem = Problem::Unreadable { log_dir: dir.clone(), file: file.clone() };
            assert!(repair.problems().contains(&problem), "{:?}", repair.problems());
        }
        let kept = repair.apply().unwrap();
        let modified = fs::metadata(dir.join(SEGMENT)).unwrap().modified().unwrap();
        assert!(modified <= crashed_at, "the follower would miss expired tombstones");
        let name = format!("{}.unreadable", files[0].file_name().unwrap().display());
        assert!(kept.iter().any(|dir| fs::read(dir.join(&name)).is_ok_and(|it| it == original)));
        assert_eq!(EpochFile::open(Arc::clone(&disk), &dir).unwrap().epoch(), -1);
        let remaining = plan().problems().to_vec();
        assert!(!remaining.iter().any(is_unreadable), "{remaining:?}");
        assert!(remaining.contains(&Problem::Abstaining { is_trusted: false }), "{remaining:?}");

        cluster.restart(2).await;
        assert_replicas_have(cluster, 3).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn metadata_log_stays_if_the_vote_becomes_readable_after_the_plan() {
    let mut cluster = start().await;
    cluster.kill(2).await;
    let dir = cluster.data_dir(2).to_owned();
    let log = dir.join("__cluster_metadata/00000000000000000000.log");
    let state = dir.join("__cluster_metadata/quorum-state");
    let intact_log = fs::read(&log).unwrap();
    let intact_state = fs::read(&state).unwrap();
    fs::write(&state, "damage").unwrap();

    let repair = Repair::plan(&dir, &[], MetadataAction::Keep).unwrap();
    assert_eq!(repair.problems(), [Problem::QuorumState]);
    fs::write(&state, intact_state).unwrap();
    repair.apply().unwrap();
    assert_eq!(fs::read(&log).unwrap(), intact_log);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn new_log_survives_a_crash_and_the_loss_of_its_topic_id() {
    let mut cluster = Cluster::start_on(Vec::new(), 1, 1, &[]).await;
    create(&cluster, "t", &[0]).await;
    produce(&cluster, 0, 3).await;
    cluster.kill(0).await;
    fs::write(cluster.data_dir(0).join("t-0/partition.metadata"), "").unwrap();

    cluster.restart(0).await;
    produce(&cluster, 0, 1).await;
    let segment = cluster.data_dir(0).join(SEGMENT);
    until("four batches", async || (count_batches(&segment) == 4).then_some(())).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn start_with_an_emptied_identity_keeps_the_journal() {
    let mut cluster = start().await;
    produce(&cluster, 0, 3).await;
    cluster.kill(2).await;
    let dir = cluster.data_dir(2).to_owned();
    fs::write(dir.join("meta.properties"), "").unwrap();

    let log_dir = storage::LogDir::open(Arc::new(OsDisk), &dir).unwrap();
    assert!(!log_dir.has_incomplete_logs());
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_identity_is_restored_from_its_copy() {
    let mut cluster = start().await;
    produce(&cluster, 0, 3).await;
    cluster.kill(2).await;
    let dir = cluster.data_dir(2).to_owned();
    let file = dir.join("meta.properties");
    let identity = Identity::read(&OsDisk, &dir).unwrap();
    let assert_restored = |disk: Arc<dyn Disk>| {
        let repair = Repair::plan_on(disk, &dir, &[], MetadataAction::Keep).unwrap();
        let lost = Problem::LostIdentity { log_dir: dir.clone(), identity: identity.clone() };
        assert_eq!(repair.problems(), [lost]);
        repair.apply().unwrap();
        assert_eq!(Identity::read(&OsDisk, &dir).unwrap(), identity);
    };

    fs::write(&file, "version=6\n").unwrap();
    let newer = Repair::plan(&dir, &[], MetadataAction::Keep).unwrap_err();
    assert!(newer.to_string().contains("a newer release"), "{newer}");
    fs::write(&file, "damage").unwrap();
    assert_restored(Arc::new(OsDisk));
    let changed =
        fs::read_to_string(&file).unwrap().replace("cluster.id=three", "cluster.id=another");
    fs::write(&file, changed).unwrap();
    let rejected = identity.check_further(&OsDisk, &dir).unwrap_err();
    assert!(rejected.to_string().contains("vltava repair"), "{rejected}");
    assert_restored(Arc::new(OsDisk));
    assert_restored(disk_with_bad_sectors(std::slice::from_ref(&file)));
    fs::remove_file(&file).unwrap();
    let rejected = identity.check_further(&OsDisk, &dir).unwrap_err();
    assert!(rejected.to_string().contains("is missing"), "{rejected}");
    assert_restored(Arc::new(OsDisk));
    cluster.restart(2).await;
    assert_replicas_have(cluster, 3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn damaged_record_of_log_directories_is_removed() {
    let mut cluster = start().await;
    produce(&cluster, 0, 3).await;
    cluster.kill(2).await;
    let dir = cluster.data_dir(2).to_owned();
    let file = dir.join("replica-directories");
    fs::write(&file, [0; 20]).unwrap();

    let repair = Repair::plan(&dir, &[], MetadataAction::Keep).unwrap();
    assert_eq!(repair.problems(), [Problem::Placements { file }]);
    repair.apply().unwrap();
    cluster.restart(2).await;
    assert_replicas_have(cluster, 3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unclean_election_picks_the_longer_log_and_keeps_what_it_discards() {
    let mut cluster = start().await;
    produce(&cluster, 0, 2).await;
    for id in [1, 2] {
        cluster.stop(id).await;
        produce(&cluster, 0, 2).await;
    }
    let checkpoint = cluster.data_dir(0).join("replication-offset-checkpoint");
    until("the checkpoint", async || fs::read_to_string(&checkpoint).ok()?.find("t 0 6")).await;
    cluster.kill(0).await;
    for id in [1, 2] {
        cluster.brokers[id] = Some(cluster.boot(id).await);
    }
    assert_eq!(wait_for_isr(&cluster, "t", 0).await, -1);

    elect_uncleanly(&cluster).await;
    assert_eq!(wait_for_isr(&cluster, "t", 2).await, 2);
    cluster.restart(0).await;
    wait_for_isr(&cluster, "t", 3).await;
    let kept = discarded(&cluster, 0, "t-0");
    assert!(kept.to_str().unwrap().ends_with("-committed"), "{kept:?}");
    assert_eq!(count_batches(&kept.join("00000000000000000004.log")), 2);
    assert_replicas_have(cluster, 4).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn copied_voter_waits_for_the_voter_that_has_the_newest_metadata() {
    let mut cluster = start().await;
    let backup = TempDir::new().unwrap();
    copy(cluster.data_dir(1), backup.path());
    cluster.stop(2).await;
    create(&cluster, "later", &[0, 1]).await;
    cluster.kill(0).await;
    cluster.kill(1).await;
    cluster.lose_disk(1);
    copy(backup.path(), cluster.data_dir(1));
    for id in [1, 2] {
        cluster.brokers[id] = Some(cluster.boot(id).await);
    }
    // Long enough for several elections.
    let ready = cluster.brokers[2].as_ref().unwrap().ready();
    assert!(tokio::time::timeout(Duration::from_secs(5), ready).await.is_err());
    cluster.restart(0).await;
    wait_for_isr(&cluster, "later", 2).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn outdated_voter_takes_over_after_the_others_have_lost_their_disks() {
    let mut cluster = Cluster::start_on(Vec::new(), 4, 4, &[("min.insync.replicas", "1")]).await;
    create(&cluster, "t", &[3]).await;
    produce(&cluster, 3, 1).await;
    cluster.stop(0).await;
    // The metadata and the log of node 3 reach epochs that node 0 does not know.
    for _ in 0..2 {
        cluster.stop(3).await;
        cluster.restart(3).await;
        produce(&cluster, 3, 1).await;
    }
    for id in 1..4 {
        cluster.kill(id).await;
    }
    assert!(Repair::plan(cluster.data_dir(3), &[], MetadataAction::TakeOver).is_err());
    let repair = Repair::plan(cluster.data_dir(0), &[], MetadataAction::TakeOver).unwrap();
    assert_eq!(repair.apply().unwrap().len(), 1);
    cluster.restart(0).await;
    for id in [1, 2] {
        cluster.lose_disk(id);
        cluster.restart(id).await;
    }
    // Node 3 would stop, because it has later commits.
    Repair::plan(cluster.data_dir(3), &[], MetadataAction::Discard).unwrap().apply().unwrap();
    cluster.restart(3).await;
    produce(&cluster, 3, 1).await;
    let segment = cluster.data_dir(3).join(SEGMENT);
    until("four batches", async || (count_batches(&segment) == 4).then_some(())).await;
    create(&cluster, "later", &[0, 1, 2]).await;
    wait_for_isr(&cluster, "later", 3).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_voter_continues_from_the_metadata_of_a_broker() {
    let mut cluster = Cluster::start_on(Vec::new(), 2, 0, &[("min.insync.replicas", "1")]).await;
    cluster.voters.truncate(1);
    for id in 0..2 {
        cluster.restart(id).await;
    }
    create(&cluster, "t", &[1]).await;
    produce(&cluster, 1, 1).await;
    cluster.kill(0).await;
    let voter = cluster.data_dir(0).to_owned();
    let source = cluster.data_dir(1).to_owned();
    let log = "__cluster_metadata/00000000000000000000.log";
    flip_byte(&voter.join(log), 30);
    let damaged = fs::read(voter.join(log)).unwrap();
    // A failed start may keep its directory locked for a moment.
    let trial = TempDir::new().unwrap();
    copy(&voter, trial.path());
    let mut config = cluster.config(0);
    config.data_dir = trial.path().to_owned();
    config.listen.set_port(0);
    let error = Broker::start(config).await.err().unwrap().to_string();
    assert!(error.contains("--metadata-from"), "{error}");
    let plain = Repair::plan(&voter, &[], MetadataAction::Keep).unwrap();
    assert!(plain.problems()[0].loss().unwrap().contains("--metadata-from"));
    drop(plain);

    let plan = |source: &Path| Repair::plan(&voter, &[], MetadataAction::CopyFrom(source));
    let assert_rejected = |source: &Path, reason: &str| {
        let error = plan(source).unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    };
    assert_rejected(&source, "in use by another process");
    cluster.kill(1).await;
    assert_rejected(&voter, "the same node");
    let other = TempDir::new().unwrap();
    assert_rejected(other.path(), "has no __cluster_metadata");
    copy(&source, other.path());
    flip_byte(&other.path().join(log), 30);
    assert_rejected(other.path(), "is damaged");
    let identity = other.path().join("meta.properties");
    let text = fs::read_to_string(&identity).unwrap();
    fs::write(&identity, text.replace("cluster.id=three", "cluster.id=other")).unwrap();
    assert_rejected(other.path(), "belongs to cluster other");

    let intact = fs::read(source.join(log)).unwrap();
    let kept = plan(&source).unwrap().apply().unwrap();
    assert_eq!(fs::read(kept[0].join("00000000000000000000.log")).unwrap(), damaged);
    assert_eq!(fs::read(source.join(log)).unwrap(), intact);
    assert!(plan(&source).unwrap().problems().is_empty());
    let reversed = Repair::plan(&source, &[], MetadataAction::CopyFrom(&voter)).unwrap_err();
    assert!(reversed.to_string().contains("as the only voter"), "{reversed}");

    for id in 0..2 {
        cluster.restart(id).await;
    }
    produce(&cluster, 1, 1).await;
    let segment = source.join(SEGMENT);
    until("two batches", async || (count_batches(&segment) == 2).then_some(())).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn forked_metadata_of_the_only_voter_is_replaced_only_after_it_is_discarded() {
    let mut cluster = Cluster::start_on(Vec::new(), 2, 0, &[("min.insync.replicas", "1")]).await;
    cluster.voters.truncate(1);
    for id in 0..2 {
        cluster.restart(id).await;
    }
    let voter = cluster.data_dir(0).to_owned();
    let source = cluster.data_dir(1).to_owned();
    cluster.kill(0).await;
    let snapshot = TempDir::new().unwrap();
    copy(&voter, snapshot.path());
    cluster.restart(0).await;
    create(&cluster, "t", &[1]).await;
    produce(&cluster, 1, 1).await;
    for id in [1, 0] {
        cluster.kill(id).await;
    }
    fs::remove_dir_all(&voter).unwrap();
    copy(snapshot.path(), &voter);
    cluster.restart(0).await;
    for number in 0..20 {
        create(&cluster, &format!("other-{number}"), &[0]).await;
    }
    cluster.kill(0).await;

    let plan = |action| Repair::plan(&voter, &[], action);
    let error = plan(MetadataAction::CopyFrom(&source)).unwrap_err().to_string();
    assert!(error.contains("--discard-metadata"), "{error}");
    plan(MetadataAction::Discard).unwrap().apply().unwrap();
    plan(MetadataAction::CopyFrom(&source)).unwrap().apply().unwrap();
    for id in 0..2 {
        cluster.restart(id).await;
    }
    produce(&cluster, 1, 1).await;
    let segment = source.join(SEGMENT);
    until("two batches", async || (count_batches(&segment) == 2).then_some(())).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_voter_continues_on_an_empty_disk_and_copies_its_records() {
    let mut cluster = Cluster::start_on(Vec::new(), 3, 0, &[("min.insync.replicas", "1")]).await;
    cluster.voters.truncate(1);
    for id in 0..3 {
        cluster.restart(id).await;
    }
    create(&cluster, "t", &[0, 1, 2]).await;
    wait_for_isr(&cluster, "t", 3).await;
    produce(&cluster, 0, 3).await;
    for id in [2, 1, 0] {
        cluster.kill(id).await;
    }
    cluster.lose_disk(0);
    let voter = cluster.data_dir(0).to_owned();
    let source = cluster.data_dir(1).to_owned();
    fs::remove_dir(&voter).unwrap();

    let plan = || Repair::plan(&voter, &[], MetadataAction::CopyFrom(&source)).unwrap();
    let repair = plan();
    assert!(!voter.exists());
    assert!(repair.problems()[1].loss().unwrap().contains("must not return"));
    repair.apply().unwrap();
    assert!(plan().problems().is_empty());
    for id in 0..3 {
        cluster.brokers[id] = Some(cluster.boot(id).await);
    }
    for broker in cluster.brokers.iter().flatten() {
        broker.ready().await.unwrap();
    }
    let segment = voter.join(SEGMENT);
    until("the log", async || segment.exists().then_some(())).await;
    assert_replicas_have(cluster, 3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn takeover_by_an_outdated_voter_is_repeated_from_the_metadata_of_a_broker() {
    let mut cluster = Cluster::start_on(Vec::new(), 4, 4, &[("min.insync.replicas", "1")]).await;
    cluster.stop(0).await;
    create(&cluster, "t", &[3]).await;
    produce(&cluster, 3, 1).await;
    for id in 1..4 {
        cluster.kill(id).await;
    }
    let voter = cluster.data_dir(0).to_owned();
    let source = cluster.data_dir(3).to_owned();
    let plan = |action| Repair::plan(&voter, &[], action);
    plan(MetadataAction::TakeOver).unwrap().apply().unwrap();
    plan(MetadataAction::Discard).unwrap().apply().unwrap();
    let error = plan(MetadataAction::CopyFrom(&source)).unwrap_err().to_string();
    assert!(error.contains("--sole-voter"), "{error}");
    plan(MetadataAction::TakeOverFrom(&source)).unwrap().apply().unwrap();
    for id in [0, 3] {
        cluster.restart(id).await;
    }
    produce(&cluster, 3, 1).await;
    let segment = source.join(SEGMENT);
    until("two batches", async || (count_batches(&segment) == 2).then_some(())).await;
    cluster.end().await;
}
