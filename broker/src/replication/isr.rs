use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use quorum::MetadataImage;
use replica::IsrOutcome;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::ReplicationSettings;
use crate::clock::Clock;
use crate::image_cell::ImageCell;
use crate::partition::{Partition, PartitionProposal, Partitions};

/// Delay after unresolved proposals, while waiting for a controller or metadata.
const BACKOFF: Duration = Duration::from_millis(50);
/// Bounds of the lag check interval.
const MAX_PERIOD: Duration = Duration::from_secs(5);
const MIN_PERIOD: Duration = Duration::from_millis(50);

/// Submits ISR changes to the controller with AlterPartition (KIP-497).
pub(crate) trait IsrChanges: Send + Sync + Debug {
    /// Returns one outcome per proposal, in order, or [`IsrOutcome::Unknown`] without a response. A
    /// broker epoch of -1 means unknown. The implementation fills in this broker's epoch.
    fn alter_partitions(&self, proposals: Vec<PartitionProposal>)
    -> BoxFuture<'_, Vec<IsrOutcome>>;
}

/// Shrinks and expands ISRs: periodically, when a follower catches up, and when a broker goes out
/// of service.
#[derive(Debug)]
pub(super) struct IsrManager {
    pub(super) partitions: Arc<Partitions>,
    pub(super) image: Arc<ImageCell>,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) changes: Arc<dyn IsrChanges>,
    pub(super) settings: ReplicationSettings,
}

impl IsrManager {
    pub(super) async fn run(self, shutdown: CancellationToken) {
        let period = (self.settings.max_lag / 2).clamp(MIN_PERIOD, MAX_PERIOD);
        let mut check_all = true;
        let mut next_check = Instant::now();
        let mut checked_image = self.image.load();
        loop {
            self.send_resignations().await;
            if check_all {
                checked_image = self.image.load();
            }
            let (needs_retry, has_sent) = self.propose(check_all).await;
            if check_all {
                // A deadline, so that frequent expansions cannot postpone a shrink.
                next_check = Instant::now() + period;
            }
            if check_all || has_sent {
                self.partitions.count_under_replicated();
            }
            let pause = async {
                if needs_retry {
                    tokio::time::sleep(BACKOFF).await;
                }
            };
            tokio::select! {
                () = pause, if needs_retry => check_all = true,
                () = self.partitions.isr_expansion_needed().notified(), if !needs_retry => {
                    check_all = false;
                }
                // Handle changes that arose during the last batch.
                () = tokio::task::yield_now(), if has_sent && !needs_retry => check_all = false,
                () = tokio::time::sleep_until(next_check) => check_all = true,
                // A high watermark may be waiting for that broker to join the ISR.
                () = self.image.wait_for(|image| has_lost_broker(&checked_image, image)) => {
                    check_all = true;
                }
                () = shutdown.cancelled() => return,
            }
        }
    }

    /// Sends pending withdrawals. Results arrive through the metadata, and rejected ones are
    /// retried.
    async fn send_resignations(&self) {
        let due = self.partitions.pending_resignations(&self.image.load());
        if due.is_empty() {
            return;
        }
        let outcomes = self.changes.alter_partitions(due.clone()).await;
        for (pending, outcome) in due.iter().zip(outcomes) {
            let topic_id = pending.topic_id;
            let partition = pending.partition;
            tracing::info!(%topic_id, partition, ?outcome, "reported that this replica has no log");
            self.partitions.on_resignation_outcome(pending, &outcome);
        }
    }

    /// Sends proposals for all partitions, or only those with caught-up followers. Returns whether
    /// any was unresolved and whether any was sent.
    async fn propose(&self, check_all: bool) -> (bool, bool) {
        let image = self.image.load();
        let now_ms = self.clock.monotonic_ms() as i64;
        let mut proposed: Vec<(Arc<Partition>, PartitionProposal)> = Vec::new();
        for partition in self.partitions.view().online() {
            if !(check_all || partition.needs_isr_expansion()) {
                continue;
            }
            let can_join = |id: i32, epoch: i64| is_eligible(&image, id, epoch);
            if let Some(proposal) = partition.propose(now_ms, can_join) {
                let topic_id = partition.topic_id;
                let index = partition.index;
                let proposal = PartitionProposal { topic_id, partition: index, proposal };
                proposed.push((Arc::clone(partition), proposal));
            }
        }
        if proposed.is_empty() {
            return (false, false);
        }
        let proposals = proposed.iter().map(|(_, proposal)| proposal.clone()).collect();
        let outcomes = self.changes.alter_partitions(proposals).await;
        let now_ms = self.clock.monotonic_ms() as i64;
        let missing = std::iter::repeat(IsrOutcome::Unknown);
        let mut needs_retry = false;
        for ((partition, pending), outcome) in
            proposed.iter().zip(outcomes.into_iter().chain(missing))
        {
            needs_retry |= !matches!(outcome, IsrOutcome::Decided { .. });
            let isr: BTreeMap<_, _> = pending.proposal.isr.iter().copied().collect();
            tracing::info!(%partition, ?isr, ?outcome, "proposed an ISR change");
            partition.on_isr_response(&pending.proposal, outcome, now_ms);
        }
        (needs_retry, true)
    }
}

/// Returns whether a broker that was in service in `before` is out of service in `after`.
fn has_lost_broker(before: &MetadataImage, after: &MetadataImage) -> bool {
    before.brokers().any(|b| b.is_active() && !is_eligible(after, b.id, b.epoch))
}

/// Returns whether the node may join the ISR with this broker epoch (KIP-903).
fn is_eligible(image: &MetadataImage, id: i32, epoch: i64) -> bool {
    image.broker(id).is_some_and(|b| b.is_active() && (epoch < 0 || epoch == b.epoch))
}
