//! The cluster and workload of a run, which its seed selects.

use std::collections::BTreeMap;

use archive_api::Target;

use super::archiving::plan::ArchivePlan;
use super::archiving::{QUEUE_TOPIC, TABLE_TOPIC};
use super::checks::queues::{DEAD_LETTER_TOPIC, LOCK_MS};
use super::fault::Fault;
use super::machine::address;
use super::{
    BROKER_SESSION_MS, CHURN_PARTITIONS, CHURN_TOPIC, DATA_TOPIC, MAX_LAG_MS, MEMBER_SESSION_MS,
    Scenario, one_in, pick,
};

pub(super) const VOTERS: usize = 3;
const CLUSTER_IDS: [&str; 2] = ["c2ltdWxhdGVkLWNsdXN0ZQ", "c2ltdWxhdGVkLXN0YW5kYg"];

/// Broker configs that scale Kafka's timeouts and intervals down to a run of seconds.
const TIMING: &[(&str, u64)] = &[
    ("broker.heartbeat.interval.ms", 300),
    ("broker.session.timeout.ms", BROKER_SESSION_MS),
    ("controller.quorum.election.backoff.max.ms", 300),
    ("controller.quorum.election.timeout.ms", 400),
    ("controller.quorum.fetch.timeout.ms", 900),
    ("controller.quorum.request.timeout.ms", 700),
    ("group.consumer.assignment.interval.ms", 0),
    ("group.consumer.heartbeat.interval.ms", 200),
    ("group.consumer.min.heartbeat.interval.ms", 200),
    ("group.consumer.min.session.timeout.ms", MEMBER_SESSION_MS),
    ("group.consumer.session.timeout.ms", MEMBER_SESSION_MS),
    ("group.initial.rebalance.delay.ms", 100),
    ("group.min.session.timeout.ms", MEMBER_SESSION_MS),
    ("group.share.min.record.lock.duration.ms", LOCK_MS),
    ("group.share.record.lock.duration.ms", LOCK_MS),
    ("group.streams.assignment.interval.ms", 0),
    ("group.streams.heartbeat.interval.ms", 200),
    ("group.streams.initial.rebalance.delay.ms", 100),
    ("group.streams.min.heartbeat.interval.ms", 200),
    ("group.streams.min.session.timeout.ms", MEMBER_SESSION_MS),
    ("group.streams.session.timeout.ms", MEMBER_SESSION_MS),
    ("log.cleaner.backoff.ms", 700),
    ("log.flush.offset.checkpoint.interval.ms", 1_500),
    ("log.retention.check.interval.ms", 1_100),
    ("log.scrub.period.ms", 4_000),
    ("offsets.commit.timeout.ms", 600),
    ("offsets.retention.check.interval.ms", 150),
    ("replica.fetch.backoff.ms", 100),
    ("replica.fetch.wait.max.ms", 300),
    ("replica.high.watermark.checkpoint.interval.ms", 1_300),
    ("replica.lag.time.max.ms", MAX_LAG_MS),
    ("replica.socket.timeout.ms", 1_000),
    ("request.timeout.ms", 1_000),
    ("share.coordinator.state.topic.prune.interval.ms", 1_700),
    ("share.coordinator.write.timeout.ms", 600),
    ("socket.connection.setup.timeout.ms", 700),
    ("transaction.abort.timed.out.transaction.cleanup.interval.ms", 300),
    ("transaction.remove.expired.transaction.cleanup.interval.ms", 500),
];

#[derive(Debug, Clone)]
pub(super) struct Plan {
    pub(super) scenario: Scenario,
    pub(super) region: u8,
    pub(super) cluster_id: &'static str,
    pub(super) machines: usize,
    /// Number of machines, counted from the first, with the controller role.
    pub(super) controllers: usize,
    /// Number of machines, counted from the first, that bootstrap the cluster.
    pub(super) initial_voters: usize,
    /// The size from which the metadata log is replaced by a snapshot.
    pub(super) snapshot_bytes: u64,
    /// Maximum bytes per partition in a fetch.
    pub(super) fetch_bytes: i32,
    segment_ms: u64,
    /// Maximum duration of a sync.
    pub(super) sync_us: u64,
    pub(super) absence: Absence,
    pub(super) data_partitions: i32,
    /// The replication throttle, in bytes per second.
    pub(super) throttle: Option<u64>,
    /// Whether a topic is repeatedly deleted and recreated.
    pub(super) churns: bool,
    pub(super) replication_factor: usize,
    /// Whether the administrator lowers and raises the replication factor of the data topic.
    pub(super) resizes: bool,
    /// The initial `min.insync.replicas`.
    pub(super) min_isr: usize,
    /// Lower bound for changes, since a single copy may be lost with its disk.
    pub(super) lowest_min_isr: usize,
    /// A machine whose static config has a minimum of 1.
    misconfigured: Option<usize>,
    /// Whether the data topic may have unclean elections.
    pub(super) unclean: bool,
    /// Whether no election gives up on a replica whose broker is running.
    pub(super) compares_all_logs: bool,
    pub(super) flush_before_ack: bool,
    /// `retention.bytes` of the data topic, or -1 for no limit.
    pub(super) retention_bytes: i64,
    /// Whether the administrator deletes the oldest records.
    pub(super) trims: bool,
    /// Maximum in-flight batches per producer and partition.
    pub(super) in_flight: usize,
    pub(super) producers: usize,
    pub(super) groups: Vec<GroupProtocol>,
    /// Members per group.
    pub(super) members: usize,
    /// Number of transactional ids, each shared by two producers.
    pub(super) transactional_ids: usize,
    /// Whether transactional ids expire after a few idle seconds.
    ids_expire: bool,
    /// Maximum interval between faults.
    pub(super) fault_interval_ms: u64,
    pub(super) archive: Option<ArchivePlan>,
}

/// Whether a machine stays down after healing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Absence {
    None,
    Temporary,
    Permanent,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum GroupProtocol {
    Classic,
    Consumer,
    Streams,
    /// Members rejoin with the classic or the consumer protocol, so the group migrates.
    Mixed,
}

impl Plan {
    pub(super) fn new(scenario: Scenario) -> Self {
        use GroupProtocol::{Classic, Consumer, Mixed, Streams};
        let loses_disks = scenario.has(&[Fault::LostDisk, Fault::OldDisk, Fault::PowerAndDisk]);
        let needs_spare = loses_disks || scenario.has(&[Fault::Delete]);
        let observers = usize::from(needs_spare || scenario == Scenario::Reassignments);
        let machines = VOTERS + observers + fastrand::usize(0..=1);
        let has_spare_controller = scenario.has(&[Fault::Voters]) && machines > VOTERS;
        let flush_before_ack = loses_disks || scenario == Scenario::Rollbacks || !one_in(3);
        let needs_two_copies = loses_disks || (!flush_before_ack && scenario.loses_power());
        let unclean =
            scenario == Scenario::AnyLeader || (scenario.has(&[Fault::Unclean]) && one_in(4));
        let commits_alone = unclean && scenario == Scenario::Queues;
        let must_trim = scenario.has(&[Fault::IdleReplacement]);
        let imports = scenario == Scenario::Imports;
        let transacts =
            scenario == Scenario::Transactions || (!unclean && !must_trim && !imports && one_in(6));
        // Transactions and queues cannot be read in full after deletions.
        let may_delete = !transacts && !imports && scenario != Scenario::Queues;
        let is_everything = scenario == Scenario::Everything;
        let tests_groups = matches!(scenario, Scenario::Groups | Scenario::StreamsGroups);
        let protocol = || match scenario {
            Scenario::StreamsGroups => Streams,
            Scenario::Groups => pick(&[Classic, Consumer, Consumer, Consumer, Mixed]),
            _ => pick(&[Classic, Classic, Consumer, Consumer, Mixed]),
        };
        let plan = Self {
            scenario,
            region: 0,
            cluster_id: CLUSTER_IDS[0],
            machines,
            controllers: VOTERS + usize::from(has_spare_controller && fastrand::bool()),
            initial_voters: if one_in(3) { 1 } else { VOTERS },
            snapshot_bytes: pick(&[1_500, 6_000, u64::MAX / 4]),
            fetch_bytes: pick(&[400, 1_000, 4_000]),
            segment_ms: pick(&[500, 2_000, 1_000_000]),
            sync_us: pick(&[1_000, 4_000, 12_000]),
            absence: match fastrand::u8(..8) {
                0 => Absence::Permanent,
                1 | 2 => Absence::Temporary,
                _ => Absence::None,
            },
            data_partitions: if tests_groups { 3 } else { fastrand::i32(1..=3) },
            throttle: (scenario == Scenario::Throttles || (is_everything && one_in(4)))
                .then(|| pick(&[500, 2_000, 8_000])),
            churns: scenario == Scenario::Topics || (is_everything && one_in(3)),
            replication_factor: if one_in(5) { 2 } else { 3 },
            resizes: false,
            min_isr: if needs_two_copies || !(one_in(3) || commits_alone) { 2 } else { 1 },
            lowest_min_isr: if needs_two_copies { 2 } else { 1 },
            misconfigured: (!needs_two_copies && one_in(3)).then(|| fastrand::usize(..machines)),
            unclean,
            compares_all_logs: matches!(scenario, Scenario::AnyLeader | Scenario::UncleanArchive)
                || (scenario == Scenario::Rollbacks && one_in(3)),
            flush_before_ack,
            retention_bytes: if may_delete && one_in(3) { 1_500 } else { -1 },
            trims: must_trim || (may_delete && one_in(3)),
            in_flight: pick(&[1, 2, 5]),
            producers: fastrand::usize(1..=2),
            groups: (0..fastrand::usize(1..=2)).map(|_| protocol()).collect(),
            members: fastrand::usize(if tests_groups { 2..=3 } else { 1..=2 }),
            transactional_ids: if transacts { fastrand::usize(1..=2) } else { 0 },
            ids_expire: one_in(4),
            fault_interval_ms: pick(&[300, 900, 2_500]),
            archive: None,
        };
        let plan = if scenario == Scenario::Damage { plan.with_damage() } else { plan };
        let plan = if scenario.has(&[Fault::StoreOutage]) { plan.with_archive() } else { plan };
        if scenario == Scenario::Standby { plan.with_peer() } else { plan }
    }

    /// Keeps two clusters as small as one.
    fn with_peer(self) -> Self {
        Self {
            machines: VOTERS + usize::from(one_in(3)),
            churns: fastrand::bool(),
            groups: Vec::new(),
            ..self
        }
    }

    /// Returns the plan of one cluster of a pair. Both may have the same id.
    pub(super) fn in_region(&self, region: u8) -> Self {
        Self { region, cluster_id: pick(&CLUSTER_IDS), ..self.clone() }
    }

    /// Keeps every record on three disks, so that each damaged one can be compared with its original.
    fn with_damage(self) -> Self {
        Self {
            absence: Absence::None,
            segment_ms: pick(&[500, 2_000]),
            replication_factor: 3,
            resizes: fastrand::bool(),
            flush_before_ack: true,
            retention_bytes: -1,
            trims: false,
            transactional_ids: fastrand::usize(0..=1),
            fault_interval_ms: pick(&[900, 2_500]),
            ..self
        }
    }

    fn with_archive(self) -> Self {
        let unclean = self.scenario == Scenario::UncleanArchive;
        let tests_cuts = self.scenario == Scenario::RestorePoints;
        let transacts = tests_cuts || (!unclean && fastrand::bool());
        let archive = match self.scenario {
            Scenario::DamagedArchive if !one_in(3) => {
                ArchivePlan::new(tests_cuts).without_eviction()
            }
            _ => ArchivePlan::new(tests_cuts),
        };
        Self {
            archive: Some(archive),
            // The recovered cluster uses the same addresses.
            absence: Absence::None,
            segment_ms: pick(&[300, 1_000]),
            unclean,
            min_isr: if unclean { 1 } else { self.min_isr },
            retention_bytes: if !transacts && one_in(3) { 3_000 } else { -1 },
            trims: !transacts && one_in(3),
            producers: 1,
            groups: self.groups[..1].to_vec(),
            members: 1,
            transactional_ids: usize::from(transacts) + usize::from(tests_cuts),
            fault_interval_ms: pick(if tests_cuts {
                &[1_200, 3_000]
            } else {
                &[600, 1_200, 2_500]
            }),
            ..self
        }
    }

    /// Returns the plan of a cluster that is recovered from this one's point `sequence`.
    pub(super) fn for_recovery(&self, target: Target, sequence: u64) -> Self {
        let mut archive = self.archive().clone();
        archive.recovery = Some((target, sequence));
        Self {
            archive: Some(archive),
            unclean: false,
            groups: Vec::new(),
            transactional_ids: 0,
            fault_interval_ms: pick(&[300, 900]),
            ..self.clone()
        }
    }

    pub(super) fn archive(&self) -> &ArchivePlan {
        self.archive.as_ref().expect("the scenario has an archive")
    }

    /// Returns [`Plan::topics`], and the topics that only test the archive or dead letters.
    pub(super) fn all_topics(&self) -> impl Iterator<Item = (&'static str, i32)> + use<> {
        let archived = self.archive.is_some().then_some([(QUEUE_TOPIC, 1), (TABLE_TOPIC, 1)]);
        let dead_letters = self.has_queue().then_some((DEAD_LETTER_TOPIC, 1));
        self.topics().chain(archived.into_iter().flatten()).chain(dead_letters)
    }

    /// Returns the topics that clients use, with their greatest partition counts.
    pub(super) fn topics(&self) -> impl Iterator<Item = (&'static str, i32)> + use<> {
        let churn = self.churns.then_some((CHURN_TOPIC, CHURN_PARTITIONS));
        [(DATA_TOPIC, self.data_partitions)].into_iter().chain(churn)
    }

    /// Returns whether the data topic is written by imports instead of producers.
    pub(super) fn imports(&self) -> bool {
        self.scenario == Scenario::Imports
    }

    /// Returns whether a share group consumes the data topic.
    pub(super) fn has_queue(&self) -> bool {
        self.scenario == Scenario::Queues
    }

    /// Returns whether committed records may be deleted or lost.
    pub(super) fn drops_records(&self) -> bool {
        self.trims || self.retention_bytes >= 0 || self.unclean
    }

    /// Returns whether power failures can lose acknowledged, unsynced data. Every crash then counts
    /// as losing the log tails (KIP-966), so committed data survives only one crash at a time.
    pub(super) fn survives_only_one_crash(&self) -> bool {
        !self.flush_before_ack && self.scenario.loses_power()
    }

    /// Returns a machine's `server.properties`.
    pub(super) fn properties(&self, machine: usize, is_formed: bool) -> BTreeMap<String, String> {
        let voters = (0..self.initial_voters).map(|id| format!("{id}@{}", address(id)));
        let servers = (0..self.controllers).map(|id| address(id).to_string());
        let min_isr = if self.misconfigured == Some(machine) { 1 } else { self.min_isr };
        let id_expiration_ms = if self.ids_expire { 2_500 } else { i32::MAX };
        let roles = if machine < self.controllers { "broker,controller" } else { "broker" };
        let recovery_ms = if self.compares_all_logs { 60_000 } else { 1_000 };
        let settings = [
            ("leader.recovery.timeout.ms", recovery_ms.to_string()),
            ("process.roles", roles.to_owned()),
            ("controller.quorum.voters", voters.collect::<Vec<_>>().join(",")),
            ("controller.quorum.bootstrap.servers", servers.collect::<Vec<_>>().join(",")),
            ("controller.quorum.found.enable", (!is_formed).to_string()),
            ("log.cleaner.dedupe.buffer.size", "1048577".to_owned()),
            ("log.cleaner.min.cleanable.ratio", "0.1".to_owned()),
            ("log.flush.before.ack", self.flush_before_ack.to_string()),
            ("log.message.timestamp.after.max.ms", i64::MAX.to_string()),
            ("log.roll.ms", self.segment_ms.to_string()),
            ("min.insync.replicas", min_isr.to_string()),
            ("offsets.topic.num.partitions", "1".to_owned()),
            ("replica.fetch.max.bytes", self.fetch_bytes.to_string()),
            ("share.coordinator.snapshot.update.records.per.snapshot", "20".to_owned()),
            ("share.coordinator.state.topic.num.partitions", "1".to_owned()),
            ("transaction.state.log.num.partitions", "1".to_owned()),
            ("transactional.id.expiration.ms", id_expiration_ms.to_string()),
        ];
        let timing = TIMING.iter().map(|(key, ms)| (*key, ms.to_string()));
        timing.chain(settings).map(|(key, value)| (key.to_owned(), value)).collect()
    }
}
