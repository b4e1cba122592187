//! One voter joins or leaves (KIP-853).
//!
//! The new set counts from the moment in which it is appended. When no majority of it is there, neither it nor anything after
//! it is ever committed, and the quorum stands still until a voter returns. So the leader first waits until a majority of the
//! new set has fetched once more: a voter that died a moment ago does not, and neither does one that has never come. Of that
//! one no disk is known, so no fetch and no vote counts as its own: it is absent like any other, and may stay in the set.

use std::collections::BTreeSet;

use super::ability::Ability;
use super::effect::Effect;
use super::lead::{Leadership, Progress};
use super::voters::{MAX_VOTERS, Voter, VoterSet};
use super::{MAX_NEW_VOTER_LAG, Raft};
use crate::node::{ChangeVotersError, VoterChange};

/// A change that waits for a majority of the new set.
#[derive(Debug, Clone)]
pub(super) struct AskedChange {
    pub(super) change: VoterChange,
    /// Voters of the new set that have fetched since, or need not.
    pub(super) present: BTreeSet<Voter>,
    /// When to give up.
    pub(super) until: u64,
}

impl Raft {
    /// Whether the newest set of voters is not committed.
    pub(super) fn is_changing_voters(&self) -> bool {
        self.voters.changed_at().is_some_and(|offset| offset >= self.high_watermark)
    }

    /// Changes the voters as soon as a majority of the new set is known to be there. [`Effect::VotersChanged`] says what came
    /// of it, unless the leadership ends before.
    ///
    /// # Errors
    /// See [`ChangeVotersError`]; nothing follows then.
    pub fn change_voters(
        &mut self,
        now: u64,
        change: VoterChange,
    ) -> Result<(), ChangeVotersError> {
        self.at(now);
        let next = match self.changed(change) {
            // It may be started anew as a controller, so it is asked again.
            Err(ChangeVotersError::NeverVotes(id)) => {
                if let VoterChange::Add(voter) = change {
                    self.forget_ability(voter);
                }
                return Err(ChangeVotersError::NeverVotes(id));
            }
            next => next?,
        };
        let own = next.contains(self.me).then_some(self.me);
        let until = self.now + self.timing.fetch_timeout_ms;
        if let Some(leadership) = self.leadership_mut() {
            let present = own.into_iter().collect();
            leadership.change = Some(AskedChange { change, present, until });
        }
        self.try_change();
        self.answer_parked(&next);
        Ok(())
    }

    /// The set with the change, if the leader may make it now.
    fn changed(&self, change: VoterChange) -> Result<VoterSet, ChangeVotersError> {
        let set = self.voters.current();
        let Some(leadership) = self.leadership() else {
            return Err(ChangeVotersError::NotLeader { leader: self.leader() });
        };
        let changing = self.is_changing_voters() || leadership.change.is_some();
        if (changing && !self.is_change_careless()) || !self.is_active() {
            return Err(ChangeVotersError::Busy);
        }
        let next = match change {
            VoterChange::Add(voter) if set.directory(voter.id).is_some() => {
                return Err(ChangeVotersError::Duplicate(voter.id));
            }
            VoterChange::Add(voter) => {
                self.check_new_voter(leadership, voter)?;
                set.with(voter)
            }
            VoterChange::Remove(voter) if set.directory(voter.id) != Some(voter.directory_id) => {
                return Err(ChangeVotersError::Unknown(voter.id));
            }
            VoterChange::Remove(voter) => set.without(voter.id),
        };
        if next.is_empty() || next.len() > MAX_VOTERS {
            return Err(ChangeVotersError::Size);
        }
        Ok(next)
    }

    /// A new voter must have caught up, or the next commit would wait for it; and it must be one that votes.
    fn check_new_voter(
        &self,
        leadership: &Leadership,
        voter: Voter,
    ) -> Result<(), ChangeVotersError> {
        let progress = leadership.replicas.get(&voter).filter(|progress| self.is_near(progress));
        match progress.map(|progress| progress.ability) {
            Some(Ability::Votes) if !voter.directory_id.is_zero() => Ok(()),
            Some(Ability::NeverVotes) => Err(ChangeVotersError::NeverVotes(voter.id)),
            _ => Err(ChangeVotersError::NotCaughtUp(voter.id)),
        }
    }

    pub(super) fn is_near(&self, progress: &Progress) -> bool {
        progress.offset.saturating_add(MAX_NEW_VOTER_LAG) >= self.log.end()
            && self.now.saturating_sub(progress.last_fetch_ms) <= self.timing.fetch_timeout_ms
    }

    /// A replica has just fetched.
    pub(super) fn note_presence(&mut self, replica: Voter) {
        let near = self.progress_of(replica).is_some_and(|progress| self.is_near(progress));
        let leadership = self.leadership_mut().filter(|_| near);
        if let Some(asked) = leadership.and_then(|leadership| leadership.change.as_mut()) {
            asked.present.insert(replica);
            self.try_change();
        }
    }

    /// Makes the change that waits when enough voters are there, and gives it up when its time is over.
    pub(super) fn try_change(&mut self) {
        let Some(AskedChange { change, present, until }) =
            self.leadership_mut().and_then(|leadership| leadership.change.take())
        else {
            return;
        };
        let result = self.changed(change).and_then(|next| {
            let live = next.iter().filter(|voter| present.contains(voter)).count();
            let needed = next.majority();
            if live < needed && !self.is_change_careless() {
                return Err(ChangeVotersError::NoMajority { live, needed });
            }
            self.append_voters(&next).ok_or(ChangeVotersError::Size)
        });
        match (result, self.now < until) {
            (Err(ChangeVotersError::NoMajority { .. }), true) => {
                if let Some(leadership) = self.leadership_mut() {
                    leadership.change = Some(AskedChange { change, present, until });
                }
            }
            (result, _) => self.push(Effect::VotersChanged(result)),
        }
    }

    fn is_change_careless(&self) -> bool {
        #[cfg(feature = "planted")]
        return self.is_planted(super::Planted::VoterChangeUncommitted);
        #[cfg(not(feature = "planted"))]
        false
    }
}
