//! Changes to a partition's leader, ISR, ELR (KIP-966) and reassignment.

use planted_bugs::planted;
use protocol::Uuid;

use super::election::{Candidates, Elected, Election};
use super::rules::TopicRules;
use crate::image::{MetadataImage, PartitionImage, effective_min_isr};
use crate::record::PartitionChange;

/// A builder for a partition change record.
pub(super) struct PartitionEdit<'a> {
    topic_id: Uuid,
    partition: i32,
    before: &'a PartitionImage,
    rules: TopicRules,
    /// The source of broker liveness.
    image: &'a MetadataImage,
    /// A broker that must not lead even though it is active.
    excluded: Option<i32>,
    /// A broker that may lead even though it is not yet active.
    included: Option<i32>,
    election: Election,
    /// The requested leader, elected if it is in sync and active.
    chosen: Option<i32>,
    new_epoch: bool,
    /// Replicas that may have lost the tail of their log.
    lost_tail: Vec<i32>,
    after: State,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct State {
    pub(super) leader: i32,
    pub(super) replicas: Vec<i32>,
    pub(super) isr: Vec<i32>,
    pub(super) elr: Vec<i32>,
    pub(super) last_known_elr: Vec<i32>,
    /// Replicas that have no log or have only partially refetched it.
    pub(super) emptied: Vec<i32>,
    adding: Vec<i32>,
    pub(super) removing: Vec<i32>,
}

impl<'a> PartitionEdit<'a> {
    pub(super) fn new(
        image: &'a MetadataImage,
        rules: TopicRules,
        topic_id: Uuid,
        partition: i32,
        before: &'a PartitionImage,
    ) -> Self {
        let election = if rules.unclean_election { Election::Unclean } else { Election::Online };
        let mut after = State::of(before);
        // Earlier versions did not clear the empty mark when a replica joined the ISR.
        let complete = [&before.isr, &before.elr, &before.last_known_elr];
        after.emptied.retain(|id| !complete.iter().any(|ids| ids.contains(id)));
        Self {
            topic_id,
            partition,
            before,
            rules,
            image,
            excluded: None,
            included: None,
            election,
            chosen: None,
            new_epoch: false,
            lost_tail: Vec::new(),
            after,
        }
    }

    pub(super) fn election(mut self, election: Election) -> Self {
        self.election = election;
        self
    }

    /// Prevents an unclean election while an eligible replica is starting. If it never becomes
    /// active, the second `ElectMissingLeaders` round from then elects another.
    pub(super) fn wait_for_starting(self, is_starting: impl Fn(i32) -> bool) -> Self {
        let should_wait = self.before.elr.iter().any(|id| is_starting(*id));
        if should_wait { self.election(Election::Online) } else { self }
    }

    /// Requests `broker` as the leader if it is in sync and active.
    pub(super) fn with_leader(mut self, broker: i32) -> Self {
        self.chosen = Some(broker);
        self
    }

    pub(super) fn isr(mut self, isr: Vec<i32>) -> Self {
        self.after.isr = isr;
        self
    }

    /// Removes `broker` from the ISR and from leadership.
    pub(super) fn without(mut self, broker: i32) -> Self {
        self.after.isr.retain(|id| *id != broker);
        self.excluded = Some(broker);
        self
    }

    /// Allows `broker` to lead although it is not yet active.
    pub(super) fn allow_leader(mut self, broker: i32) -> Self {
        self.included = Some(broker);
        self
    }

    /// Bumps the leader epoch even if the leader is unchanged.
    pub(super) fn new_epoch(mut self) -> Self {
        self.new_epoch = true;
        self
    }

    /// Marks a replica as possibly missing committed records at the end of its log.
    pub(super) fn lost_tail(mut self, broker: i32) -> Self {
        self.lost_tail.push(broker);
        self.without(broker)
    }

    /// Marks all of a replica's data as lost, because its disk was or may be replaced.
    pub(super) fn lost_disk(mut self, broker: i32) -> Self {
        if !self.after.emptied.contains(&broker) {
            self.after.emptied.push(broker);
        }
        self.without(broker)
    }

    /// Sets the full, adding and removing replica lists. New replicas are marked empty.
    pub(super) fn reassign(
        mut self,
        replicas: Vec<i32>,
        adding: Vec<i32>,
        removing: Vec<i32>,
    ) -> Self {
        self.after.isr.retain(|id| replicas.contains(id));
        let new = replicas.iter().filter(|id| !self.before.replicas.contains(id));
        self.after.emptied.extend(new);
        self.after.replicas = replicas;
        self.after.adding = adding;
        self.after.removing = removing;
        self
    }

    /// Returns the record, or `None` if nothing changes.
    pub(super) fn build(mut self) -> Option<PartitionChange> {
        let Elected { leader, isr, elr } = if self.image.is_followed(self.before) {
            self.leave_followed()
        } else {
            self.complete_reassignment();
            self.update_elr();
            self.elect()
        };
        self.after.isr = isr;
        self.after.elr = elr;
        if leader >= 0 {
            self.after.last_known_elr.clear();
        }
        let State { replicas, isr, emptied, .. } = &mut self.after;
        emptied.retain(|id| replicas.contains(id) && !isr.contains(id));
        let has_new_leader = leader != self.before.leader;
        // A removed replica must be fenced by a new leader epoch.
        let has_removed_replica =
            self.before.replicas.iter().any(|id| !self.after.replicas.contains(id));
        self.after.leader = leader;
        let should_bump_epoch =
            has_new_leader || ((self.new_epoch || has_removed_replica) && leader >= 0);
        let before = State::of(self.before);
        if before == self.after && !should_bump_epoch {
            return None;
        }
        let after = self.after;
        let changed = |old: Vec<i32>, new: Vec<i32>| (old != new).then_some(new);
        Some(PartitionChange {
            topic_id: self.topic_id,
            partition: self.partition,
            leader: should_bump_epoch.then_some(leader),
            isr: changed(before.isr, after.isr),
            replicas: changed(before.replicas, after.replicas),
            elr: changed(before.elr, after.elr),
            last_known_elr: changed(before.last_known_elr, after.last_known_elr),
            emptied_replicas: changed(before.emptied, after.emptied),
            adding_replicas: changed(before.adding, after.adding),
            removing_replicas: changed(before.removing, after.removing),
        })
    }

    /// Elects no leader on a standby. Its reassignments complete immediately, because new replicas copy
    /// their records from the archive.
    fn leave_followed(&mut self) -> Elected {
        let State { replicas, adding, removing, .. } = &mut self.after;
        replicas.retain(|id| !removing.contains(id));
        adding.clear();
        removing.clear();
        Elected { leader: -1, isr: Vec::new(), elr: Vec::new() }
    }

    /// Completes once all new replicas are in sync and the remaining ISR meets the minimum. Kafka
    /// requires only one, but that replica may already have lost its disk.
    fn complete_reassignment(&mut self) {
        let after = &mut self.after;
        if after.adding.is_empty() && after.removing.is_empty() {
            return;
        }
        let is_retained = |id: &i32| !after.removing.contains(id);
        let isr: Vec<i32> = after.isr.iter().copied().filter(is_retained).collect();
        planted!(ReassignedBeforeInSync, isr => [after.adding.clone(), isr].concat());
        if isr.is_empty() || !after.adding.iter().all(|id| isr.contains(id)) {
            return;
        }
        let replicas: Vec<i32> = after.replicas.iter().copied().filter(is_retained).collect();
        let min_isr = self.rules.min_insync_replicas.min(replicas.len()).max(1);
        if replicas.is_empty() || (!after.removing.is_empty() && isr.len() < min_isr) {
            return;
        }
        after.isr = isr;
        after.replicas = replicas;
        after.adding.clear();
        after.removing.clear();
    }

    /// Updates the ELR. Below the minimum ISR nothing is committed, so a replica that leaves still
    /// has all committed records. At or above the minimum, the ELR is empty.
    fn update_elr(&mut self) {
        let minimum = self.minimum();
        let State { replicas, isr, elr, last_known_elr, emptied, .. } = &mut self.after;
        if isr.len() >= minimum {
            elr.clear();
            last_known_elr.clear();
            return;
        }
        let mut eligible: Vec<i32> = Vec::new();
        let mut was_eligible: Vec<i32> = Vec::new();
        let former_isr = &self.before.isr;
        planted!(LaggingReplicaEligible, former_isr => &self.before.replicas);
        for id in self.before.elr.iter().chain(former_isr.iter()) {
            let has_log = replicas.contains(id) && !emptied.contains(id);
            if !has_log || isr.contains(id) || eligible.contains(id) {
                continue;
            }
            if self.lost_tail.contains(id) {
                was_eligible.push(*id);
            } else {
                eligible.push(*id);
            }
        }
        *elr = eligible;
        if elr.is_empty() && isr.is_empty() {
            // Remember the last complete replicas, in case only incomplete ones remain.
            for id in was_eligible {
                if !last_known_elr.contains(&id) {
                    last_known_elr.push(id);
                }
            }
            last_known_elr.retain(|id| replicas.contains(id) && !emptied.contains(id));
        } else {
            last_known_elr.clear();
        }
    }

    pub(super) fn compares_logs(&self) -> bool {
        self.image.compares_logs(&self.topic_id, &self.after.replicas)
    }

    fn minimum(&self) -> usize {
        let State { replicas, adding, .. } = &self.after;
        effective_min_isr(self.rules.min_insync_replicas, replicas, adding)
    }

    fn elect(&self) -> Elected {
        let candidates = Candidates {
            image: self.image,
            partition: &self.after,
            minimum: self.minimum(),
            election: self.election,
            chosen: self.chosen,
            excluded: self.excluded,
            included: self.included,
            compares_logs: self.compares_logs(),
        };
        candidates.elect()
    }
}

impl State {
    fn of(image: &PartitionImage) -> Self {
        Self {
            leader: image.leader,
            replicas: image.replicas.to_vec(),
            isr: image.isr.to_vec(),
            elr: image.elr.to_vec(),
            last_known_elr: image.last_known_elr.to_vec(),
            emptied: image.emptied_replicas.to_vec(),
            adding: image.adding_replicas.to_vec(),
            removing: image.removing_replicas.to_vec(),
        }
    }
}
