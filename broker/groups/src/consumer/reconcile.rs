//! One step of a member towards its target: first it gives back what it must not have any more, then it gets what others have given
//! back. Nobody gets a partition that somebody else still has.
//!
//! ```text
//!                  ┌──────── has given everything back ────────┐
//!                  │                                           ▼
//!  Stable ──▶ Unrevoked            Unreleased ◀── some of the target is free, some is not ──▶ Stable
//!         a new target               (gets more with each heartbeat until it has all)
//! ```

use std::collections::BTreeMap;

use protocol::{ErrorCode, Uuid};

use super::member::{MemberState, Owned, Progress};
use crate::assignors::Partitions;

/// What a step depends on.
pub(super) struct Step<'a> {
    pub(super) progress: &'a Progress,
    pub(super) target_epoch: i32,
    pub(super) target: &'a Partitions,
    /// What the member says that it has; `None`: nothing new.
    pub(super) owned: Option<&'a Partitions>,
    /// Whether the member has just changed its subscription: it must not wait for a new target to give back topics.
    pub(super) has_new_subscription: bool,
    pub(super) is_subscribed: &'a dyn Fn(&Uuid) -> bool,
    /// Whether no other member has a partition.
    pub(super) is_free: &'a dyn Fn(&Uuid, i32) -> bool,
}

impl Step<'_> {
    /// How far the member is then; `None`: where it was.
    ///
    /// # Errors
    /// [`ErrorCode::FENCED_MEMBER_EPOCH`]: it must give up everything and join again.
    pub(super) fn take(&self) -> Result<Option<Progress>, ErrorCode> {
        let waits = match self.progress.state {
            MemberState::Stable => self.progress.epoch == self.target_epoch,
            MemberState::Unrevoked => self.still_has(&self.progress.revoking),
            MemberState::Unreleased => false,
            MemberState::Unknown => {
                if self.owned.is_none_or(|owned| !owned.is_empty()) {
                    return Err(ErrorCode::FENCED_MEMBER_EPOCH);
                }
                false
            }
        };
        let next = match waits {
            false => Some(self.towards_target()),
            true if self.has_new_subscription => self.without_unsubscribed(),
            true => None,
        };
        Ok(next.filter(|next| next != self.progress))
    }

    /// Whether the member may still read any of these.
    fn still_has(&self, revoked: &Owned) -> bool {
        let Some(owned) = self.owned else { return true };
        owned.iter().any(|(topic, partitions)| {
            let revoked = revoked.get(topic);
            revoked.is_some_and(|revoked| partitions.iter().any(|p| revoked.contains_key(p)))
        })
    }

    fn towards_target(&self) -> Progress {
        let (mut assigned, revoking) = self.split(|topic, partition| {
            self.target.get(topic).is_some_and(|target| target.contains(&partition))
        });
        if !revoking.is_empty() && self.still_has(&revoking) {
            return self.at(self.progress.epoch, MemberState::Unrevoked, assigned, revoking);
        }
        let mut state = MemberState::Stable;
        for (topic, target) in self.target.iter().filter(|(topic, _)| (self.is_subscribed)(topic)) {
            for partition in target {
                if assigned.get(topic).is_some_and(|present| present.contains_key(partition)) {
                    continue;
                }
                if (self.is_free)(topic, *partition) {
                    assigned.entry(*topic).or_default().insert(*partition, self.target_epoch);
                } else {
                    state = MemberState::Unreleased;
                }
            }
        }
        self.at(self.target_epoch, state, assigned, Owned::new())
    }

    /// Takes back the topics that the member does not want any more, whatever else it waits for.
    fn without_unsubscribed(&self) -> Option<Progress> {
        let (assigned, more) = self.split(|_, _| true);
        if more.is_empty() {
            return None;
        }
        let mut revoking = self.progress.revoking.clone();
        for (topic, partitions) in more {
            revoking.entry(topic).or_default().extend(partitions);
        }
        let epoch = self.progress.epoch;
        Some(if self.still_has(&revoking) {
            self.at(epoch, MemberState::Unrevoked, assigned, revoking)
        } else {
            self.at(epoch, self.progress.state, assigned, Owned::new())
        })
    }

    /// What the member keeps of the assigned partitions, and what not.
    fn split(&self, keeps: impl Fn(&Uuid, i32) -> bool) -> (Owned, Owned) {
        let (mut kept, mut lost) = (Owned::new(), Owned::new());
        for (topic, partitions) in &self.progress.assigned {
            let is_subscribed = (self.is_subscribed)(topic);
            let (keep, lose): (BTreeMap<i32, i32>, BTreeMap<i32, i32>) = partitions
                .iter()
                .partition(|(partition, _)| is_subscribed && keeps(topic, **partition));
            if !keep.is_empty() {
                kept.insert(*topic, keep);
            }
            if !lose.is_empty() {
                lost.insert(*topic, lose);
            }
        }
        (kept, lost)
    }

    fn at(&self, epoch: i32, state: MemberState, assigned: Owned, revoking: Owned) -> Progress {
        // As long as the member has not said that it knows its epoch, it may come with the one before.
        let previous_epoch = if epoch == self.progress.epoch {
            self.progress.previous_epoch
        } else {
            self.progress.epoch
        };
        Progress { epoch, previous_epoch, state, assigned, revoking }
    }
}
