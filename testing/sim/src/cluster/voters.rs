//! Who shall vote in the metadata quorum, and the administrator who brings that about, one voter after another.

use std::sync::Arc;

use quorum::node::{ChangeDone, Input, VoterChange};
use quorum::raft::Voter;

use super::event::Event;
use super::plan::VOTERS;
use super::world::World;

impl World {
    /// Whether a machine votes, or shall.
    pub(super) fn votes(&self, machine: usize) -> bool {
        machine < self.plan.controllers
    }

    fn wanted_voters(&self) -> impl Iterator<Item = Voter> + Clone {
        self.voters.iter().map(|machine| self.machines[*machine].replica())
    }

    /// Whether all machines that should vote do, and that is committed, as far as every leader knows, and nobody is about to change it.
    pub(super) fn voters_are_whole(&self) -> bool {
        let active = self.machines.iter().filter_map(|machine| machine.process.as_ref());
        let mut active = active.map(|process| &process.quorum).filter(|node| node.is_active());
        self.controller().is_some()
            && Arc::strong_count(&self.voter_requests) == 1
            && active.all(|node| {
                // What is not committed may go with the leader's disk, and until then the voters that it names decide.
                node.committed_voters().is_some_and(|voters| {
                    voters == node.voters()
                        && self.wanted_voters().all(|voter| voters.contains(voter))
                        && voters.len() == self.voters.len()
                })
            })
    }

    /// Brings the voters one step nearer to what they should be.
    pub(super) fn repair_voters(&mut self) -> Result<(), String> {
        let Some(leader) = self.controller() else { return Ok(()) };
        if self.voters_are_whole() {
            return Ok(());
        }
        let Some(process) = &self.machines[leader].process else { return Ok(()) };
        let voters = process.quorum.voters();
        let missing = self.wanted_voters().find(|voter| voters.directory(voter.id).is_none());
        let is_wanted = |of: &Voter| {
            self.wanted_voters().any(|wanted| wanted.id == of.id && voters.contains(wanted))
        };
        // One whose disk is lost goes first: without the others there may be no majority.
        let has_disk = |of: &Voter| self.machines[of.id as usize].replica() == *of;
        let old = voters.iter().filter(|of| !is_wanted(of)).min_by_key(has_disk);
        match (old, missing) {
            (Some(old), _) => self.ask_for_voters(leader, VoterChange::Remove(old)),
            (None, Some(missing)) => self.ask_for_voters(leader, VoterChange::Add(missing)),
            (None, None) => Ok(()),
        }
    }

    fn ask_for_voters(&mut self, leader: usize, change: VoterChange) -> Result<(), String> {
        if self.machines[leader].paused_until > self.now() {
            return Ok(());
        }
        self.say(|| format!("the administrator asks {leader}: {change:?}"));
        let unanswered = Arc::clone(&self.voter_requests);
        let done = ChangeDone::new(move |_| drop(unanswered));
        self.hand_in(leader, vec![Input::ChangeVoters { change, done }])
    }

    /// One voter is replaced by another node for good; or the administrator asks for something that leaves a quorum without a
    /// majority: for a node that never votes, or to remove a voter that is needed.
    pub(super) fn change_voters(&mut self) -> Result<(), String> {
        let spare = (0..self.plan.controllers).find(|machine| !self.voters.contains(machine));
        match spare {
            Some(spare) if self.random.bool() && self.voters_are_whole() => {
                let leaves = self.random.usize(..self.voters.len());
                self.say(|| format!("{spare} shall vote, and {} no more", self.voters[leaves]));
                self.voters[leaves] = spare;
                self.repair_voters()
            }
            _ => self.ask_for_wrong_voters(),
        }
    }

    /// What no quorum should agree to. (If one does without harm, that is put right before long.)
    pub(super) fn ask_for_wrong_voters(&mut self) -> Result<(), String> {
        let Some(leader) = self.controller() else { return Ok(()) };
        let brokers = self.plan.controllers..self.plan.machines;
        if !brokers.is_empty() && self.random.bool() {
            let broker = self.random.usize(brokers);
            let replica = self.machines[broker].replica();
            return self.ask_for_voters(leader, VoterChange::Add(replica));
        }
        let Some(process) = &self.machines[leader].process else { return Ok(()) };
        let alive = |voter: &Voter| {
            let machine = self.machines.get(voter.id as usize);
            voter.id != leader as i32 && machine.is_some_and(|machine| machine.process.is_some())
        };
        let Some(voter) = process.quorum.voters().iter().find(alive) else { return Ok(()) };
        self.ask_for_voters(leader, VoterChange::Remove(voter))
    }

    /// A machine never comes back: somebody else votes in its place, if there is anybody. In a hurry the administrator may ask for
    /// the wrong one to be removed first.
    pub(super) fn loses_for_good(&mut self, machine: usize) {
        self.say(|| format!("{machine} is gone for good"));
        self.lose_messages_of(machine);
        self.voters.retain(|voter| *voter != machine);
        let others = (0..self.plan.controllers).filter(|other| *other != machine);
        let spare = others.into_iter().find(|other| !self.voters.contains(other));
        self.voters.extend(spare.filter(|_| self.voters.len() < VOTERS));
        if self.random.bool() {
            self.at(20, Event::WrongVoters);
        }
    }
}
