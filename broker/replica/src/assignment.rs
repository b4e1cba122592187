use std::sync::Arc;

/// A partition's state in the metadata.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assignment {
    /// Leader's node id, -1 when there is none.
    pub leader: i32,
    /// Incremented on every leader change.
    pub leader_epoch: i32,
    /// Incremented on every change.
    pub partition_epoch: i32,
    /// Node ids, the preferred leader first.
    pub replicas: Arc<[i32]>,
    /// In-sync replicas.
    pub isr: Arc<[i32]>,
}

/// Whether the partition has eligible leader replicas (KIP-966).
///
/// The controller assumes that nothing is committed while the ELR is non-empty. The leader's
/// `min.insync.replicas` may differ or lag, so it follows the ELR.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ElrState {
    /// The ELR is empty, so records replicated to the ISR are committed.
    Empty,
    /// The ISR changed and the new ELR is not yet known. Commits are paused.
    Unknown,
    /// The ELR is non-empty, so nothing is committed.
    NonEmpty,
}

impl ElrState {
    /// Returns the state after a controller response, which has the new ISR but not the ELR.
    pub(crate) fn after_response(self, before: &[i32], after: &[i32]) -> Self {
        let any_left = before.iter().any(|id| !after.contains(id));
        if self == Self::Empty && !any_left { Self::Empty } else { Self::Unknown }
    }
}

/// Replication settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rules {
    /// `min.insync.replicas`, capped at the partition's replica count.
    pub min_insync_replicas: usize,
    /// `log.flush.before.ack`: only flushed records count as replicated.
    pub flush_before_ack: bool,
    /// `replica.lag.time.max.ms`: a follower that has not caught up for this long leaves the ISR.
    pub max_lag_ms: i64,
    /// Whether the topic is compacted, so that batches may have offset gaps.
    pub compacted: bool,
}

impl Rules {
    /// Returns the minimum ISR capped at `replicas`, so small topics stay writable (KIP-966).
    pub(crate) fn effective_min_isr(&self, replicas: usize) -> usize {
        self.min_insync_replicas.min(replicas)
    }
}
