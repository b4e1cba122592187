//! Elects leaders for partitions that have none, by comparing their replicas' logs.
//!
//! A replica that has restarted may have lost the end of its log. As the leader, it would make the
//! intact replicas truncate, so the metadata alone cannot decide.
//!
//! 1. Each broker sends the active controller [`reports`] on its logs of such partitions.
//! 2. This module submits them as [`ElectByLogs`], with the time that each partition has waited.
//! 3. The controller elects a leader or returns the reason to wait ([`Blocked`]). A replica that is
//!    not eligible but has the best log is first made eligible, and elected in the next attempt.
//! 4. Attempts repeat until the partition has a leader.
//!
//! `quorum::controller::comparison` has the rules of the choice.
//!
//! # Guarantees
//! - A report counts only for the broker epoch and the leader epoch in which it was made.
//! - Only the result is stored. A new controller collects the reports and starts the wait again.
//!
//! # Caveats
//! - A clean election can wait indefinitely. `leader.recovery.timeout.ms` ends the wait for absent
//!   replicas only if the others can commit records and confirm the result.
//! - An unclean election can lose committed records. It needs `unclean.leader.election.enable` or
//!   an administrator's request ([`elect_on_request`]).
//! - Logs are not compared for a sole replica, during the topic's restore, or while a replica's
//!   broker is too old to report.

pub(crate) mod reports;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use protocol::Uuid;
use quorum::MetadataImage;
use quorum::controller::{Blocked, ElectByLogs, ElectionOutcome, PartitionReports, ReadImage};
use quorum::image::PartitionImage;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use self::reports::ReceivedReports;
use crate::cluster::{Cluster, SubmitError};
use crate::config::keys;

const INTERVAL: Duration = Duration::from_millis(50);
/// While the metadata does not change, attempts slow down to this interval.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// Bounds the size of a request and of a metadata frame.
const MAX_PARTITIONS_PER_ATTEMPT: usize = 2_000;
/// How long a manual election waits for running or starting brokers to report.
const MANUAL_TIMEOUT: Duration = Duration::from_secs(10);

/// A topic id and a partition index.
type Key = (Uuid, i32);

/// The elections of one term as the active controller.
#[derive(Debug, Default)]
struct Term {
    /// The offset of the metadata in which `pending` were found.
    metadata_offset: Option<u64>,
    pending: BTreeMap<Key, Pending>,
    /// The number of attempts since the metadata changed.
    attempts: u32,
    next_attempt: Option<Instant>,
}

/// A partition without a leader.
#[derive(Debug)]
struct Pending {
    leader_epoch: i32,
    /// The most replicas that have reported at a time. A broker that keeps restarting does not raise it.
    most_reports: usize,
    /// When `most_reports` rose.
    since: Instant,
    /// The last reason that was logged.
    logged: Option<Blocked>,
}

/// Runs until `stop`; does nothing while another node is the active controller.
pub(crate) async fn run(
    cluster: Arc<Cluster>,
    received: Arc<ReceivedReports>,
    stop: CancellationToken,
) {
    let timeout_ms = cluster.configs.static_value(keys::LEADER_RECOVERY_TIMEOUT_MS);
    let timeout = Duration::from_millis(u64::try_from(timeout_ms).unwrap_or(0));
    let elect = async {
        let mut term = Term::default();
        loop {
            sleep(INTERVAL).await;
            received.remove_expired();
            if !cluster.quorum.leads() || term.step(&cluster, &received, timeout).await.is_err() {
                term = Term::default();
            }
        }
    };
    stop.run_until_cancelled(elect).await;
}

/// Returns the partitions that wait for a comparison of their logs.
fn leaderless(image: &MetadataImage) -> impl Iterator<Item = (Key, &PartitionImage)> {
    let all = image.topics().iter().flat_map(|topic| {
        topic.iter().map(move |(index, partition)| ((topic.id, index), partition))
    });
    all.filter(move |((topic_id, _), partition)| {
        partition.leader < 0
            && !image.is_followed(partition)
            && image.compares_logs(topic_id, &partition.replicas)
    })
}

impl Term {
    async fn step(
        &mut self,
        cluster: &Cluster,
        received: &ReceivedReports,
        timeout: Duration,
    ) -> Result<(), SubmitError> {
        let has_changed = self.metadata_offset != Some(cluster.quorum.committed_offset());
        let is_due = self.next_attempt.is_some_and(|at| Instant::now() >= at);
        if !has_changed && !is_due {
            return Ok(());
        }
        let image = cluster.controller.submit_without_apply(ReadImage).await?;
        if self.metadata_offset.replace(image.offset()) != Some(image.offset()) {
            self.find_leaderless(&image);
            self.attempts = 0;
        }
        let keys: Vec<Key> = self.pending.keys().copied().collect();
        for keys in keys.chunks(MAX_PARTITIONS_PER_ATTEMPT) {
            let mut partitions = Vec::from_iter(keys.iter().map(|key| received.get(&image, *key)));
            partitions.iter_mut().for_each(|reports| self.measure_wait(reports));
            let command = ElectByLogs { partitions, is_manual: false, timeout };
            let outcomes = cluster.controller.submit_without_apply(command).await?;
            for (key, outcome) in keys.iter().zip(outcomes) {
                self.log(&image, *key, outcome);
            }
        }
        self.attempts = self.attempts.saturating_add(1);
        let delay = INTERVAL.saturating_mul(self.attempts).min(IDLE_INTERVAL);
        self.next_attempt = (!keys.is_empty()).then(|| Instant::now() + delay);
        Ok(())
    }

    fn find_leaderless(&mut self, image: &MetadataImage) {
        let mut known = std::mem::take(&mut self.pending);
        for (key, partition) in leaderless(image) {
            let leader_epoch = partition.leader_epoch;
            let pending = known.remove(&key).filter(|it| it.leader_epoch == leader_epoch);
            let new =
                Pending { leader_epoch, most_reports: 0, since: Instant::now(), logged: None };
            self.pending.insert(key, pending.unwrap_or(new));
        }
    }

    fn measure_wait(&mut self, reports: &mut PartitionReports) {
        let Some(pending) = self.pending.get_mut(&(reports.topic_id, reports.partition)) else {
            return;
        };
        if reports.replicas.len() > pending.most_reports {
            pending.most_reports = reports.replicas.len();
            pending.since = Instant::now();
        }
        reports.waited = pending.since.elapsed();
    }

    /// Logs a reason for waiting once, and not if the wait is as short as in an ordinary restart.
    fn log(&mut self, image: &MetadataImage, key: Key, outcome: ElectionOutcome) {
        let ElectionOutcome::Blocked(reason) = outcome else {
            return log_election(image, key, &outcome);
        };
        let Some(pending) = self.pending.get_mut(&key) else { return };
        if pending.since.elapsed() >= IDLE_INTERVAL && pending.logged.as_ref() != Some(&reason) {
            tracing::warn!(partition = name(image, key), "the partition has no leader: {reason}");
            pending.logged = Some(reason);
        }
    }
}

/// Runs unclean elections on request, and returns their outcomes in order.
///
/// # Errors
/// If this node is not the active controller.
pub(crate) async fn elect_on_request(
    cluster: &Cluster,
    received: &ReceivedReports,
    keys: &[Key],
) -> Result<Vec<ElectionOutcome>, SubmitError> {
    let started = Instant::now();
    let mut outcomes: BTreeMap<Key, ElectionOutcome> = BTreeMap::new();
    let mut remaining = keys.to_vec();
    while !remaining.is_empty() {
        let image = cluster.controller.submit_without_apply(ReadImage).await?;
        let waited = started.elapsed();
        for keys in remaining.chunks(MAX_PARTITIONS_PER_ATTEMPT) {
            let mut partitions = Vec::from_iter(keys.iter().map(|key| received.get(&image, *key)));
            partitions.iter_mut().for_each(|reports| reports.waited = waited);
            let command = ElectByLogs { partitions, is_manual: true, timeout: MANUAL_TIMEOUT };
            outcomes.extend(keys.iter().copied().zip(cluster.controller.submit(command).await?));
        }
        remaining.iter().for_each(|key| log_election(&image, *key, &outcomes[key]));
        remaining.retain(|key| match outcomes[key] {
            ElectionOutcome::Nominated => waited < 2 * MANUAL_TIMEOUT,
            ElectionOutcome::Blocked(Blocked::Comparing(_)) => waited < MANUAL_TIMEOUT,
            _ => false,
        });
        if !remaining.is_empty() {
            sleep(INTERVAL).await;
        }
    }
    Ok(keys.iter().map(|key| outcomes[key].clone()).collect())
}

fn log_election(image: &MetadataImage, key: Key, outcome: &ElectionOutcome) {
    let ElectionOutcome::Elected { leader, end_offset, is_clean, absent } = outcome else { return };
    let partition = name(image, key);
    if *is_clean {
        tracing::info!(partition, leader, end_offset, ?absent, "elected a leader by its log");
    } else {
        tracing::warn!(
            partition,
            leader,
            end_offset,
            ?absent,
            "elected the best available log in an unclean election: later records are lost"
        );
    }
}

fn name(image: &MetadataImage, (topic_id, index): Key) -> String {
    image.topic_by_id(&topic_id).map_or_default(|topic| format!("{}-{index}", topic.name))
}
