//! Whether an observer would vote if it were a voter.
//!
//! A node that is no controller takes the metadata like every other and never votes: as a voter it would be one that is
//! always missing. The leader asks observers that have caught up for a pre-vote. It changes nothing at the receiver, every
//! version understands it, and who never votes says so.

use super::lead::Progress;
use super::message::{Answer, Refusal};
use super::{Raft, Voter};

/// What the leader knows of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Ability {
    #[default]
    Unknown,
    /// Asked by a request with this id; asked again when there is no answer by then.
    Asked {
        id: u64,
        until: u64,
    },
    Votes,
    NeverVotes,
}

impl Raft {
    /// Asks an observer that could be made a voter.
    pub(super) fn ask_ability(&mut self, replica: Voter) {
        if self.voters.current().directory(replica.id).is_some() {
            return;
        }
        let Some(progress) = self.progress_of(replica).copied() else { return };
        let due = match progress.ability {
            Ability::Unknown => true,
            Ability::Asked { until, .. } => self.now >= until,
            Ability::Votes | Ability::NeverVotes => false,
        };
        if due && self.is_near(&progress) {
            let id = self.ask_replica(replica, self.hard.epoch, self.vote_call(true));
            let until = self.now + self.timing.request_timeout_ms;
            self.set_ability(replica, Ability::Asked { id, until });
        }
    }

    /// Takes the answer to that question.
    pub(super) fn learn_ability(&mut self, from: Voter, id: u64, answer: &Answer) {
        let ability = match answer {
            Answer::Vote { .. } => Ability::Votes,
            Answer::Refused(Refusal::OtherReplica) => Ability::NeverVotes,
            _ => return,
        };
        let asked = |of: &Progress| matches!(of.ability, Ability::Asked { id: of, .. } if of == id);
        if self.progress_of(from).is_some_and(asked) {
            self.set_ability(from, ability);
        }
    }

    /// Forgets the answer: the node may have been started anew as a controller.
    pub(super) fn forget_ability(&mut self, replica: Voter) {
        self.set_ability(replica, Ability::Unknown);
    }

    pub(super) fn progress_of(&self, replica: Voter) -> Option<&Progress> {
        self.leadership().and_then(|leadership| leadership.replicas.get(&replica))
    }

    fn set_ability(&mut self, replica: Voter, ability: Ability) {
        let leadership = self.leadership_mut();
        if let Some(progress) = leadership.and_then(|of| of.replicas.get_mut(&replica)) {
            progress.ability = ability;
        }
    }
}
