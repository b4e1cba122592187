use planted_bugs::planted;

use crate::{Assignment, FollowerFetch, Registration, Rules};

const NEVER: i64 = i64::MIN;

/// A follower's progress, as seen by the leader.
#[derive(Debug, Clone)]
pub(crate) struct FollowerState {
    pub(crate) id: i32,
    /// Its broker epoch, or -1 before its first fetch.
    pub(crate) broker_epoch: i64,
    /// Its log end offset (flushed, with `log.flush.before.ack`), or -1 if unknown.
    pub(crate) end: i64,
    /// Where its log starts, -1: not known.
    pub(crate) log_start: i64,
    /// When it was last caught up.
    pub(crate) caught_up_ms: i64,
    last_fetch_ms: i64,
    leader_end_at_fetch: i64,
    /// Whether it has had a current epoch and has been in service since its last fetch.
    pub(crate) eligible: bool,
    /// The last high watermark sent to it.
    pub(crate) sent_high_watermark: i64,
}

impl FollowerState {
    fn new(id: i32, in_sync: bool, now_ms: i64) -> Self {
        Self {
            id,
            broker_epoch: -1,
            end: -1,
            log_start: -1,
            // ISR members get the full lag time to contact a new leader.
            caught_up_ms: if in_sync { now_ms } else { NEVER },
            last_fetch_ms: NEVER,
            leader_end_at_fetch: -1,
            eligible: false,
            sent_high_watermark: -1,
        }
    }

    /// Records a fetch. Offset and broker epoch change together, because an earlier registration's
    /// disk may be gone.
    ///
    /// `matching_end` is the end of the prefix known to match the leader's log, which ends at
    /// `leader_end`.
    pub(crate) fn record_fetch(
        &mut self,
        fetch: &FollowerFetch,
        registered: &Registration,
        matching_end: Option<i64>,
        (leader_end, now_ms): (i64, i64),
    ) {
        planted!(FollowerEpochIgnored, fetch => &FollowerFetch { broker_epoch: -1, ..*fetch });
        planted!(LostDiskKeepsProgress, matching_end => matching_end.or(Some(self.end)));
        self.broker_epoch = fetch.broker_epoch;
        self.log_start = fetch.log_start_offset;
        self.eligible = registered.in_service
            && (fetch.broker_epoch < 0 || fetch.broker_epoch == registered.epoch);
        match matching_end {
            Some(offset) => self.record_fetch_offset(offset, leader_end, now_ms),
            None => (self.end, self.leader_end_at_fetch) = (-1, -1),
        }
    }

    /// Records a fetch at `offset` while the leader's log ends at `leader_end`.
    ///
    /// A follower that reaches the log end of its previous fetch was caught up at that time, as in
    /// Kafka's `Replica.updateFetchState`. Under constant load it never reaches the current end.
    fn record_fetch_offset(&mut self, offset: i64, leader_end: i64, now_ms: i64) {
        if offset >= leader_end {
            self.caught_up_ms = self.caught_up_ms.max(now_ms);
        } else if self.leader_end_at_fetch >= 0 && offset >= self.leader_end_at_fetch {
            self.caught_up_ms = self.caught_up_ms.max(self.last_fetch_ms);
        }
        self.end = offset;
        self.last_fetch_ms = now_ms;
        self.leader_end_at_fetch = leader_end;
    }

    /// Returns whether the follower has been behind for longer than the maximum lag time.
    pub(crate) fn is_lagging(&self, leader_end: i64, now_ms: i64, rules: &Rules) -> bool {
        self.end != leader_end && self.exceeds_max_lag(now_ms, rules)
    }

    fn exceeds_max_lag(&self, now_ms: i64, rules: &Rules) -> bool {
        now_ms.saturating_sub(self.caught_up_ms) > rules.max_lag_ms
    }

    /// Returns whether it is about to join the ISR. The high watermark then waits for it, or it
    /// could never catch up under load.
    pub(crate) fn is_joining(&self, leader_end: i64, now_ms: i64, rules: &Rules) -> bool {
        self.eligible && self.end >= 0 && !self.is_lagging(leader_end, now_ms, rules)
    }
}

#[derive(Debug)]
pub(crate) struct Leader {
    /// The epoch's start offset, which a follower must reach to join the ISR.
    pub(crate) epoch_start: i64,
    /// Time of the last follower fetch or proposal check.
    pub(crate) now_ms: i64,
    pub(crate) followers: Vec<FollowerState>,
    /// Replicas added by a pending proposal, which count as in sync.
    pub(crate) pending_isr: Vec<i32>,
    /// Whether a proposal is in flight.
    pub(crate) has_pending_proposal: bool,
    /// When a proposal's outcome became unknown.
    pub(crate) unknown_outcome_since: Option<i64>,
}

impl Leader {
    pub(crate) fn new(epoch_start: i64, now_ms: i64) -> Self {
        Self {
            epoch_start,
            now_ms,
            followers: Vec::new(),
            pending_isr: Vec::new(),
            has_pending_proposal: false,
            unknown_outcome_since: None,
        }
    }

    /// Continues as leader in the next epoch and drops any pending proposal. Only ISR members keep
    /// their progress, since others may have been removed and re-added with empty logs unnoticed.
    pub(crate) fn begin_next_epoch(
        &mut self,
        epoch_start: i64,
        assignment: &Assignment,
        now_ms: i64,
    ) {
        self.epoch_start = epoch_start;
        self.resolve_proposal();
        for follower in &mut self.followers {
            if assignment.isr.contains(&follower.id) {
                follower.caught_up_ms = follower.caught_up_ms.max(now_ms);
            } else {
                *follower = FollowerState::new(follower.id, false, now_ms);
            }
        }
    }

    /// Marks followers at `end` as caught up until now, when the log grows.
    ///
    /// With fetch sessions, followers do not request idle partitions and must not count as lagging.
    /// A dead one gets another lag period, but the controller fences it sooner.
    pub(crate) fn on_log_growth(&mut self, end: i64) {
        for follower in self.followers.iter_mut().filter(|follower| follower.end == end) {
            follower.caught_up_ms = follower.caught_up_ms.max(self.now_ms);
        }
    }

    /// Marks all proposals as resolved.
    pub(crate) fn resolve_proposal(&mut self) {
        self.pending_isr.clear();
        self.has_pending_proposal = false;
        self.unknown_outcome_since = None;
    }

    /// Updates the follower set, keeping the progress of existing followers.
    pub(crate) fn set_followers(&mut self, node_id: i32, assignment: &Assignment, now_ms: i64) {
        let is_follower = |id: i32| {
            id != node_id && (assignment.replicas.contains(&id) || assignment.isr.contains(&id))
        };
        self.followers.retain(|follower| is_follower(follower.id));
        // A replica that left the ISR may be dead. It must not hold back the high watermark until
        // it fetches again.
        for follower in &mut self.followers {
            follower.eligible &= assignment.isr.contains(&follower.id);
        }
        for id in assignment.replicas.iter().chain(&*assignment.isr).copied() {
            if is_follower(id) && !self.followers.iter().any(|follower| follower.id == id) {
                let in_sync = assignment.isr.contains(&id);
                self.followers.push(FollowerState::new(id, in_sync, now_ms));
            }
        }
    }

    pub(crate) fn follower(&mut self, id: i32) -> Option<&mut FollowerState> {
        self.followers.iter_mut().find(|follower| follower.id == id)
    }
}
