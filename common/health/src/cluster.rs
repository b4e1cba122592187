//! The health of a cluster, its brokers and its topics.
//!
//! Metadata alone is no evidence: without a controller it never changes, and with one it lists a
//! dead broker until its session expires. The rules therefore also need each broker's response.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::Health;
use crate::node::{Cause, Finding};
use crate::problem::Kind;
use crate::report::Status;

/// Time without a fetch after which a voter counts as down.
const MAX_VOTER_SILENCE_MS: i64 = 10_000;
const MAX_NAMED_TOPICS: usize = 3;

/// A partition's entry in the metadata.
#[derive(Debug, Clone, Copy)]
pub struct Partition<'a> {
    pub topic: &'a str,
    pub index: i32,
    /// Negative if there is none.
    pub leader: i32,
    pub replicas: &'a [i32],
    pub isr: &'a [i32],
    pub offline: &'a [i32],
    /// The replicas that a reassignment is adding.
    pub adding: &'a [i32],
    /// The topic's `min.insync.replicas`, if it is known.
    pub min_isr: Option<usize>,
}

/// A voter's progress, as the active controller sees it.
#[derive(Debug, Clone, Copy)]
pub struct Voter {
    pub id: i32,
    pub lag_records: i64,
    /// Time since its last fetch.
    pub silence_ms: i64,
}

#[derive(Debug, Clone, Default)]
pub enum Quorum {
    Active {
        leader: i32,
        voters: Vec<Voter>,
    },
    /// No controller responds.
    Lost,
    /// The user may not describe the quorum, or the cluster has none.
    #[default]
    Unknown,
}

/// The result of contacting a broker.
#[derive(Debug, Clone)]
pub enum Contact {
    Responded(Status),
    /// Holds the error.
    Failed(String),
}

/// The evidence about a cluster.
#[derive(Debug, Clone, Default)]
pub struct Cluster {
    /// The brokers that the metadata lists, which excludes fenced ones.
    pub brokers: BTreeMap<i32, Contact>,
    pub quorum: Quorum,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct TopicHealth {
    pub health: Health,
    /// Partitions without a responding leader.
    pub offline: usize,
    /// Partitions that cannot acknowledge writes with `acks=all`.
    pub below_min_isr: usize,
    /// Partitions with a replica that is out of sync or does not respond.
    pub under_replicated: usize,
    /// Partitions that a standby copies from its archive. The other counts exclude them.
    pub followed: usize,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Subject {
    Quorum,
    Broker(i32),
    /// A voter that is not known to be a broker.
    Voter(i32),
    Topic(String),
    Principal(String),
    Listener(String),
    Archive,
    Standby,
}

/// A problem, with the other observations that it explains.
#[derive(Debug, Clone)]
pub struct RootCause {
    pub kind: Kind,
    pub subject: Subject,
    pub message: String,
    pub symptoms: Vec<String>,
    /// The topics that it makes at least partly unavailable.
    pub unavailable_topics: BTreeSet<String>,
    /// The topics that remain readable, but may reject writes.
    pub read_only_topics: BTreeSet<String>,
}

impl RootCause {
    fn new(kind: Kind, subject: Subject, message: String) -> Self {
        Self {
            kind,
            subject,
            message,
            symptoms: Vec::new(),
            unavailable_topics: BTreeSet::new(),
            read_only_topics: BTreeSet::new(),
        }
    }

    /// Returns whether `other`, which is of the same or a later kind, follows from this problem.
    fn explains(&self, other: &Self) -> bool {
        let is_lag = matches!(other.kind, Kind::Isolated | Kind::SlowFollower | Kind::OutOfSync);
        match self.kind {
            Kind::NoController | Kind::ArchiveFailing if other.kind == Kind::RestorePointOld => {
                true
            }
            Kind::NoController
            | Kind::ArchiveFailing
            | Kind::RestorePointOld
            | Kind::StandbyFailing
                if other.kind == Kind::StandbyBehind =>
            {
                true
            }
            Kind::NoController => is_lag || other.kind == Kind::BrokerDown,
            kind => self.subject == other.subject && (is_lag || other.kind == kind),
        }
    }

    fn add_partitions(&mut self, state: &str, partitions: &[&Partition<'_>]) {
        let topics: BTreeSet<_> =
            partitions.iter().map(|it| (it.topic.starts_with('_'), it.topic)).collect();
        let named: Vec<_> = topics.iter().take(MAX_NAMED_TOPICS).map(|(_, name)| *name).collect();
        let others = match topics.len() - named.len() {
            0 => String::new(),
            count => format!(" and {count} more"),
        };
        let count = match partitions.len() {
            0 => return,
            1 => "1 partition is".to_owned(),
            count => format!("{count} partitions are"),
        };
        self.symptoms.push(format!("{count} {state}, in {}{others}.", named.join(", ")));
    }
}

impl From<&Finding> for RootCause {
    fn from(finding: &Finding) -> Self {
        let subject = match (finding.cause, finding.subject.clone()) {
            (Cause::HotPartition, Some(name)) => Subject::Topic(name),
            (Cause::ThrottledClient, Some(name)) => Subject::Principal(name),
            (Cause::CertificateExpiring, Some(name)) => Subject::Listener(name),
            (
                Cause::ArchiveFailing
                | Cause::ArchiveDamaged
                | Cause::RestorePointOld
                | Cause::RetentionSuspended,
                _,
            ) => Subject::Archive,
            (Cause::StandbyFailing | Cause::StandbyBehind, _) => Subject::Standby,
            _ => Subject::Broker(finding.broker),
        };
        Self::new(finding.cause.into(), subject, finding.message.clone())
    }
}

impl Cluster {
    pub fn responds(&self, broker: i32) -> bool {
        matches!(self.brokers.get(&broker), Some(Contact::Responded(_)))
    }

    pub fn has_lost_quorum(&self) -> bool {
        matches!(self.quorum, Quorum::Lost)
    }

    /// Returns whether every broker in the metadata responds.
    pub fn all_respond(&self) -> bool {
        self.brokers.keys().all(|id| self.responds(*id))
    }

    /// Returns whether any broker is configured with the archive of another region.
    pub fn has_peer(&self) -> bool {
        self.reports_of_brokers().any(|status| status.has_peer)
    }

    /// Returns whether the cluster is a standby. A broker without a controller may have missed a
    /// promotion, so its report counts only if no broker has one.
    pub fn is_standby(&self) -> bool {
        let roles = self.reports_of_brokers().map(|it| (it.has_controller, it.is_standby));
        roles.max().is_some_and(|(_, is_standby)| is_standby)
    }

    /// Returns whether a partition has no leader only because the cluster is a standby.
    pub fn is_followed(&self, partition: &Partition<'_>) -> bool {
        partition.leader < 0 && partition.isr.is_empty() && self.is_standby()
    }

    fn reports_of_brokers(&self) -> impl Iterator<Item = &Status> {
        self.brokers.values().filter_map(|contact| match contact {
            Contact::Responded(status) => Some(status),
            Contact::Failed(_) => None,
        })
    }

    /// Describes the checks of starting brokers, whose reports may still lack problems.
    pub fn pending_checks(&self) -> Option<String> {
        let mut starting = Vec::new();
        for (id, contact) in &self.brokers {
            if matches!(contact, Contact::Responded(status) if status.is_starting) {
                starting.push(id.to_string());
            }
        }
        let brokers = match starting.as_slice() {
            [] => return None,
            [id] => format!("broker {id}, which is"),
            ids => format!("brokers {}, which are", ids.join(", ")),
        };
        Some(format!("The logs and disks of {brokers} starting."))
    }

    /// Returns whether a broker can take over a partition.
    pub fn is_in_sync(&self, broker: i32, partition: &Partition<'_>) -> bool {
        self.responds(broker)
            && partition.isr.contains(&broker)
            && !partition.offline.contains(&broker)
    }

    /// Returns whether a replica is in sync, or is copying the partition for a reassignment.
    fn is_working(&self, broker: i32, partition: &Partition<'_>) -> bool {
        self.is_in_sync(broker, partition)
            || self.responds(broker)
                && partition.adding.contains(&broker)
                && !partition.offline.contains(&broker)
    }

    fn is_below_min_isr(&self, partition: &Partition<'_>) -> bool {
        let in_sync = partition.replicas.iter().filter(|id| self.is_in_sync(**id, partition));
        in_sync.count() < partition.min_isr.unwrap_or(0).min(partition.replicas.len())
    }

    /// Returns the combined health of partitions, such as those of one topic.
    pub fn topic_health<'a>(
        &self,
        partitions: impl IntoIterator<Item = Partition<'a>>,
    ) -> TopicHealth {
        let mut total = TopicHealth::default();
        let mut has_full_disk = false;
        for partition in partitions {
            if self.is_followed(&partition) {
                total.followed += 1;
                continue;
            }
            let is_replicated =
                partition.replicas.iter().all(|id| self.is_working(*id, &partition));
            total.offline += usize::from(!self.responds(partition.leader));
            total.below_min_isr += usize::from(self.is_below_min_isr(&partition));
            total.under_replicated += usize::from(!is_replicated);
            has_full_disk |= self.reports(partition.leader, Cause::DiskFull);
        }
        total.health = match total {
            TopicHealth { offline: 1.., .. } | TopicHealth { below_min_isr: 1.., .. } => {
                Health::Failing
            }
            _ if self.has_lost_quorum() => Health::Unknown,
            TopicHealth { under_replicated: 1.., .. } => Health::Degraded,
            // The metadata does not show how much a standby's replicas have copied.
            TopicHealth { followed: 1.., .. } => Health::Unknown,
            // The full directory may be another than the partition's.
            _ if has_full_disk => Health::Unknown,
            _ => Health::Healthy,
        };
        total
    }

    /// Returns each root cause once, with its symptoms. The problems of groups belong to their stages.
    pub fn diagnose(&self, partitions: &[Partition<'_>]) -> Vec<RootCause> {
        let mut observed = self.observations(partitions);
        observed.sort_by_key(|it| it.kind);
        let mut causes: Vec<RootCause> = Vec::new();
        for problem in observed {
            let Some(cause) = causes.iter_mut().find(|cause| cause.explains(&problem)) else {
                causes.push(problem);
                continue;
            };
            // The count of under-replicated partitions stands for a replica's lag.
            let is_repeated = matches!(problem.kind, Kind::SlowFollower | Kind::OutOfSync)
                || cause.message == problem.message
                || cause.symptoms.contains(&problem.message);
            if !is_repeated {
                cause.symptoms.push(problem.message);
            }
        }
        for cause in &mut causes {
            self.add_impact(cause, partitions);
        }
        for partition in partitions.iter().filter(|it| it.leader < 0 && !self.is_followed(it)) {
            if !causes.iter().any(|it| it.unavailable_topics.contains(partition.topic)) {
                let topic = partition.topic.to_owned();
                let message = format!("Partition {} has no leader.", partition.index);
                let cause =
                    RootCause::new(Kind::Leaderless, Subject::Topic(topic.clone()), message);
                causes.push(RootCause { unavailable_topics: [topic].into(), ..cause });
            }
        }
        causes
    }

    /// Returns the most serious problem that any broker reports about a share group.
    pub fn group_finding(&self, group: &str) -> Option<&Finding> {
        let findings = self.brokers.keys().flat_map(|id| self.findings(*id));
        findings.filter(|it| it.group() == Some(group)).min_by_key(|it| it.cause)
    }

    /// Returns whether any broker reports `cause`.
    pub fn has_finding(&self, cause: Cause) -> bool {
        self.brokers.keys().any(|id| self.reports(*id, cause))
    }

    fn findings(&self, broker: i32) -> &[Finding] {
        match self.brokers.get(&broker) {
            Some(Contact::Responded(status)) => &status.findings,
            _ => &[],
        }
    }

    fn reports(&self, broker: i32, cause: Cause) -> bool {
        self.findings(broker).iter().any(|it| it.cause == cause)
    }

    /// Returns every problem, whether it is a cause or a symptom.
    fn observations(&self, partitions: &[Partition<'_>]) -> Vec<RootCause> {
        let mut brokers: BTreeSet<i32> = self.brokers.keys().copied().collect();
        brokers.extend(partitions.iter().flat_map(|it| it.replicas));
        let mut all = Vec::new();
        for &id in &brokers {
            // To a leader with a slow disk, every follower can look slow.
            let has_slow_disk = self.reports(id, Cause::SlowDisk);
            let is_reliable = |it: &&Finding| !has_slow_disk || it.cause != Cause::SlowFollower;
            let findings = self.findings(id).iter().filter(|it| !it.cause.concerns_group());
            all.extend(findings.filter(is_reliable).map(RootCause::from));
            all.extend(self.broker_problem(id, partitions));
        }
        match &self.quorum {
            Quorum::Lost => {
                let message = "The cluster has no active controller, so it cannot replace failed \
                               leaders or replicas, and writes may hang.";
                all.push(RootCause::new(Kind::NoController, Subject::Quorum, message.to_owned()));
            }
            Quorum::Active { voters, .. } => {
                let silent = voters.iter().filter(|it| it.silence_ms > MAX_VOTER_SILENCE_MS);
                for id in silent.map(|it| it.id).filter(|id| !brokers.contains(id)) {
                    let message =
                        format!("Node {id} is a voter, and has left the metadata quorum.");
                    all.push(RootCause::new(Kind::BrokerDown, Subject::Voter(id), message));
                }
            }
            Quorum::Unknown => {}
        }
        all
    }

    fn broker_problem(&self, id: i32, partitions: &[Partition<'_>]) -> Option<RootCause> {
        let mut replicas = partitions.iter().filter(|it| it.replicas.contains(&id));
        let (kind, state) = match self.brokers.get(&id) {
            None => (Kind::BrokerDown, "is offline".to_owned()),
            Some(Contact::Failed(error)) => {
                (Kind::BrokerDown, format!("does not respond: {error}"))
            }
            Some(Contact::Responded(status))
                if !status.has_controller && !self.has_lost_quorum() =>
            {
                (Kind::Isolated, "has no contact with the controller".to_owned())
            }
            _ if !self.reports(id, Cause::DiskFull)
                && replicas.clone().any(|it| it.offline.contains(&id)) =>
            {
                (Kind::LogsOffline, "has offline replicas".to_owned())
            }
            // A follower cannot catch up without a leader.
            _ if replicas.any(|it| {
                self.responds(it.leader) && !it.isr.contains(&id) && !it.adding.contains(&id)
            }) =>
            {
                (Kind::OutOfSync, "is behind its leaders".to_owned())
            }
            _ => return None,
        };
        Some(RootCause::new(kind, Subject::Broker(id), format!("Broker {id} {state}.")))
    }

    fn add_impact(&self, cause: &mut RootCause, partitions: &[Partition<'_>]) {
        let mut offline = Vec::new();
        let mut read_only = Vec::new();
        let mut under_replicated = Vec::new();
        for partition in partitions.iter().filter(|it| !self.is_followed(it)) {
            let is_affected = partition.replicas.iter().any(|&id| {
                [Subject::Quorum, Subject::Broker(id)].contains(&cause.subject)
                    && !self.is_working(id, partition)
            });
            let is_offline = is_affected && !self.responds(partition.leader);
            let is_full =
                cause.kind == Kind::DiskFull && cause.subject == Subject::Broker(partition.leader);
            let is_read_only = is_affected && self.is_below_min_isr(partition);
            if is_read_only || is_full {
                cause.read_only_topics.insert(partition.topic.to_owned());
            }
            if is_offline {
                cause.unavailable_topics.insert(partition.topic.to_owned());
                offline.push(partition);
            } else if is_read_only {
                read_only.push(partition);
            } else if is_affected {
                under_replicated.push(partition);
            }
        }
        cause.add_partitions("offline", &offline);
        cause.add_partitions("below the minimum ISR and rejecting writes", &read_only);
        cause.add_partitions("under-replicated", &under_replicated);
    }
}

#[cfg(test)]
pub(crate) mod tests;
