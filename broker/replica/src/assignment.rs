use std::sync::Arc;

/// What the metadata says of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assignment {
    /// Leader's node id, -1 when there is none.
    pub leader: i32,
    /// Raised with every change of leader.
    pub leader_epoch: i32,
    /// Raised with every change.
    pub partition_epoch: i32,
    /// Node ids, the preferred leader first.
    pub replicas: Arc<[i32]>,
    /// In-sync replicas.
    pub isr: Arc<[i32]>,
}

/// Whether replicas that are not in sync may lead without an election that loses records (KIP-966).
///
/// The controller keeps replicas eligible while it takes for granted that nothing is committed. The leader may know another
/// `min.insync.replicas`, or the same one later, so it goes by what the controller has decided.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Eligible {
    /// Nobody: what the in-sync replicas hold is committed.
    Nobody,
    /// The in-sync replicas have changed, and the metadata has not said yet who is eligible now: nothing is committed meanwhile.
    Unknown,
    /// Somebody, as the metadata says: nothing is committed.
    Somebody,
}

impl Eligible {
    /// What is known after the controller has answered with another state than the present one: it says who is in sync, and not who is
    /// eligible.
    pub(crate) fn after_answer(self, before: &[i32], after: &[i32]) -> Self {
        let somebody_left = before.iter().any(|id| !after.contains(id));
        if self == Self::Nobody && !somebody_left { Self::Nobody } else { Self::Unknown }
    }
}

/// The rules that configs set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rules {
    /// `min.insync.replicas`. A partition that has fewer replicas goes by their number.
    pub min_insync_replicas: usize,
    /// `log.flush.before.ack`: a replica holds a record only when it is on its disk.
    pub flush_before_ack: bool,
    /// `replica.lag.time.max.ms`: a follower that has not caught up for this long leaves the ISR.
    pub max_lag_ms: i64,
    /// The topic is compacted: a follower may meet gaps between batches.
    pub compacted: bool,
}

impl Rules {
    /// Fewest in-sync replicas under which records are committed, of so many replicas (KIP-966: a topic with fewer replicas
    /// than the config asks for must stay usable).
    pub(crate) fn effective_min_isr(&self, replicas: usize) -> usize {
        self.min_insync_replicas.min(replicas)
    }
}
