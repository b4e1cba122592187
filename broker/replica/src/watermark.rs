use storage::log::OffsetPosition;

use crate::assignment::Eligible;
use crate::replica::Role;
use crate::{Assignment, Replica};

impl Replica {
    /// Everything before it is committed: consumers see it, acks=all is answered.
    pub fn high_watermark(&self) -> OffsetPosition {
        self.high_watermark
    }

    /// Everything before it is committed, and so is how its transactions ended: what consumers that read committed records only see.
    pub fn last_stable(&self) -> OffsetPosition {
        let committed = self.high_watermark;
        let unstable = self.log.producers().first_unstable(committed.offset);
        match unstable.map(|offset| offset.max(self.log.start_offset())) {
            Some(offset) if offset < committed.offset => self.log.bound(offset),
            _ => committed,
        }
    }

    /// Up to where the log may be compacted: [`Replica::last_stable`]. `None` until all that the log held when it was opened is committed: of a
    /// transaction that has ended there nobody knows any more where it began, and the end may yet be cut off.
    pub fn compactable(&self) -> Option<OffsetPosition> {
        let opened = self.opened_end.min(self.log.end_offset());
        (self.high_watermark.offset >= opened).then(|| self.last_stable())
    }

    /// Notes that everything before it is committed.
    pub(crate) fn commit_up_to(&mut self, high_watermark: OffsetPosition) {
        self.high_watermark = high_watermark;
        self.log.producers_mut().committed(high_watermark.offset);
    }

    /// Records before it are gone everywhere: the least of where this leader's log starts and where those of the followers do
    /// that `counts` is true of (node id). `None` where this node does not lead.
    pub fn low_watermark(&self, counts: impl Fn(i32) -> bool) -> Option<i64> {
        let Role::Leader(leader) = &self.role else { return None };
        let followers = leader.followers.iter().filter(|follower| counts(follower.id));
        let starts = followers.map(|follower| follower.log_start);
        Some(starts.fold(self.log.start_offset(), i64::min))
    }

    /// What this replica itself holds, as the rules count it.
    pub(crate) fn held(&self) -> OffsetPosition {
        if self.rules.flush_before_ack { self.durable } else { self.log.end() }
    }

    /// Moves the leader's high watermark to what the maximal ISR holds. Returns whether it moved.
    ///
    /// It stands still below the effective min ISR (KIP-966), so that what is committed is on enough replicas, and while a replica
    /// may be elected that is not in sync and need not have what would be committed now.
    pub(crate) fn advance(&mut self) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        let (isr, rules) = (&self.assignment.isr, &self.rules);
        if !self.has_enough_in_sync() || self.may_others_lead() {
            return false;
        }
        let own = self.held();
        let end = self.log.end_offset();
        let mut least = own.offset;
        #[cfg(feature = "planted")]
        if self.has(crate::Planted::CommitAlone) {
            self.high_watermark = own;
            return true;
        }
        for follower in leader.followers.iter().filter(|follower| follower.end < own.offset) {
            #[cfg(feature = "planted")]
            if self.is_left_out(follower, leader) {
                continue;
            }
            let counts = isr.contains(&follower.id)
                || leader.counted.contains(&follower.id)
                || follower.is_joining(end, leader.now_ms, rules);
            if counts {
                least = least.min(follower.end);
            }
        }
        if least <= self.high_watermark.offset {
            return false;
        }
        self.commit_up_to(if least == own.offset { own } else { self.log.bound(least) });
        true
    }

    /// Whether as many replicas are in sync as this replica's own rules ask for.
    pub(crate) fn has_enough_in_sync(&self) -> bool {
        let Assignment { isr, replicas, .. } = &self.assignment;
        isr.len() >= self.rules.effective_min_isr(replicas.len())
    }

    /// Whether a replica that is not in sync may be elected, as far as is known.
    fn may_others_lead(&self) -> bool {
        #[cfg(feature = "planted")]
        if self.has(crate::Planted::EligibleIgnored) {
            return false;
        }
        self.eligible != Eligible::Nobody
    }

    #[cfg(feature = "planted")]
    fn is_left_out(
        &self,
        follower: &crate::leader::Progress,
        leader: &crate::leader::Leader,
    ) -> bool {
        let in_sync = self.assignment.isr.contains(&follower.id);
        (self.has(crate::Planted::MaximalIsrIgnored) && !in_sync)
            || (self.has(crate::Planted::ShrinkTakenForDecided)
                && leader.proposed
                && follower.lags(self.log.end_offset(), leader.now_ms, &self.rules))
    }

    /// A follower's: what the leader told, as far as it is here.
    pub(crate) fn learn_high_watermark(&mut self, told: i64) -> bool {
        let known = told.min(self.log.end_offset());
        if known <= self.high_watermark.offset {
            return false;
        }
        self.commit_up_to(self.log.bound(known));
        true
    }
}
