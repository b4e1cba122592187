//! Whom to ask, and what others say of the leader.

use std::collections::BTreeSet;
use std::sync::Arc;

use protocol::Uuid;

use super::Raft;
use super::message::{Call, Request};
use super::state::Role;
use super::voters::Voter;

impl Raft {
    /// Sends a request; gives its id. A vote is asked of a voter's disk, everything else of whatever disk the node has.
    pub(super) fn ask(&mut self, to: i32, epoch: i32, call: Call) -> u64 {
        let votes = matches!(call, Call::Vote { .. });
        let directory = self.voters.current().directory(to).filter(|_| votes);
        self.ask_replica(Voter { id: to, directory_id: directory.unwrap_or_default() }, epoch, call)
    }

    /// As [`Raft::ask`], of one disk only, unless its id is zero.
    pub(super) fn ask_replica(&mut self, to: Voter, epoch: i32, call: Call) -> u64 {
        let id = self.next_id;
        self.next_id = self.next_id.wrapping_add(1);
        let request = Request {
            cluster_id: Arc::clone(&self.cluster_id),
            from: self.me,
            to_directory: to.directory_id,
            epoch,
            call,
        };
        self.push(super::Effect::Request { to: to.id, id, request });
        id
    }

    /// Other voters' node ids.
    pub(super) fn peers(&self) -> Vec<i32> {
        let voters = self.voters.current().iter().map(|voter| voter.id);
        voters.filter(|id| *id != self.me.id).collect()
    }

    /// Anybody who may know the leader.
    pub(super) fn any_contact(&mut self) -> Option<i32> {
        let mut all: BTreeSet<i32> = self.peers().into_iter().collect();
        all.extend(self.contacts.iter().copied().filter(|id| *id != self.me.id));
        self.any_of(&all)
    }

    /// A contact that is no voter as far as this replica knows. Its own voters may all have been replaced while it was away:
    /// then only others can say who leads.
    pub(super) fn any_contact_beside_voters(&mut self) -> Option<i32> {
        let voters = self.voters.current();
        let others = self.contacts.iter().copied().filter(|id| voters.directory(*id).is_none());
        let others: BTreeSet<i32> = others.filter(|id| *id != self.me.id).collect();
        self.any_of(&others)
    }

    fn any_of(&mut self, ids: &BTreeSet<i32>) -> Option<i32> {
        if ids.is_empty() {
            return None;
        }
        let index = self.random.below(ids.len() as u64) as usize;
        ids.iter().nth(index).copied()
    }

    /// Takes what another replica knows of the leader. Two voters that have both lost the leader must not keep saying to
    /// each other that there is one: of a lost leader only its own word counts.
    pub(super) fn learn_leader(&mut self, from: i32, epoch: i32, leader: Option<i32>) {
        let lost = self.lost_epoch == Some(epoch) && self.can_campaign();
        let leader = leader.filter(|of| *of != self.me.id);
        match leader {
            Some(leader)
                if epoch > self.hard.epoch
                    || (epoch == self.hard.epoch && self.leader().is_none()) =>
            {
                if !lost || leader == from {
                    self.become_follower(epoch, leader);
                } else {
                    self.ask_lost_leader(leader);
                }
            }
            None if epoch > self.hard.epoch => self.become_unattached(epoch),
            _ => {}
        }
    }

    /// Others still follow a leader that this replica has lost. When it is one of the voters that this replica knows, the
    /// campaign asks it anyway. Who was removed while it was away may not know the leader as a voter.
    fn ask_lost_leader(&mut self, leader: i32) {
        let asks = matches!(self.role, Role::Campaign { pre_vote: true, .. });
        if asks && self.voters.current().directory(leader).is_none() {
            let to = Voter { id: leader, directory_id: Uuid::ZERO };
            self.ask_replica(to, self.hard.epoch, self.vote_call(true));
        }
    }

    /// The question for a vote, or whether it would be given.
    pub(super) fn vote_call(&self, pre_vote: bool) -> Call {
        Call::Vote { pre_vote, last_epoch: self.log.last_epoch(), end_offset: self.log.end() }
    }
}
