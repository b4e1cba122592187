//! Machines that restart at new addresses. Nodes discover each other through [`Places`], as in a
//! broker but without connections.

use std::collections::BTreeMap;

use quorum::node::Input;
use quorum::places::{Address, Places};
use quorum::raft::{Call, NoAnswer, Request, Response};

use super::machine::{Machine, TIMING};
use super::world::{Event, World};

/// Fault-free election timeouts allowed for electing a leader after all machines have moved.
const ELECTION_TIMEOUTS: u64 = 15;

/// A process's peer discovery state.
#[derive(Debug, Default)]
pub(super) struct Discovery {
    places: Places,
    /// Consecutive failures to reach a node, counted separately for votes and fetches.
    attempts: BTreeMap<(i32, bool), u32>,
    /// Each request's target node, address, and whether it is a fetch.
    in_flight: BTreeMap<u64, (i32, Address, bool)>,
}

impl World {
    pub(super) fn address(&self, machine: usize) -> Address {
        address(self.machines[machine].address)
    }

    /// Gives an individually restarted machine a new address, possibly a reused one. Its
    /// configuration has the peers' current addresses, and its metadata their original ones.
    pub(super) fn move_in(&mut self, machine: usize) {
        if !self.plan.moves {
            return;
        }
        let all = self.machines.len() as u16;
        if self.machines[machine].life > 1 && !self.healed {
            self.take_free_address(machine);
        }
        let now = self.machines.iter().map(|of| (of.id as i32, address(of.address))).collect();
        let mut discovery = Discovery::default();
        discovery.places.register((0..all).map(|id| (i32::from(id), address(id))).collect());
        discovery.places.configure(now);
        self.machines[machine].discovery = discovery;
    }

    fn take_free_address(&mut self, machine: usize) {
        let all = self.machines.len() as u16;
        let taken: Vec<u16> = self.machines.iter().map(|of| of.address).collect();
        let free: Vec<u16> = (0..2 * all).filter(|number| !taken.contains(number)).collect();
        self.machines[machine].address = free[self.random.usize(..free.len())];
    }

    /// Returns the machine listening at a node's presumed address, if any.
    pub(super) fn reach(
        &mut self,
        machine: usize,
        to: i32,
        id: u64,
        request: &Request,
    ) -> Option<usize> {
        if !self.plan.moves {
            return usize::try_from(to).ok();
        }
        let fetches = fetches(request);
        let discovery = &mut self.machines[machine].discovery;
        let attempt = discovery.attempts.entry((to, fetches)).or_default();
        let places: Vec<Address> = if fetches {
            discovery.places.for_fetch(to, *attempt).into_iter().collect()
        } else {
            discovery.places.for_vote(to, *attempt)
        };
        *attempt += 1;
        for place in places {
            let mut up = self.machines.iter().filter(|of| of.node.is_some());
            if let Some(listener) = up.find(|of| address(of.address) == place).map(|of| of.id) {
                self.machines[machine].discovery.in_flight.insert(id, (to, place, fetches));
                return Some(listener);
            }
            self.machines[machine].discovery.places.failed(to, &place);
        }
        None
    }

    /// Learns the sender's address from a request.
    pub(super) fn hears_from(&mut self, machine: usize, request: &Request, sender: &Address) {
        let Machine { node, discovery, .. } = &mut self.machines[machine];
        let from = request.from.id;
        let has_moved = !discovery.places.is_announced(from, sender);
        if has_moved && node.as_ref().is_some_and(|node| node.status().shows_place(request)) {
            discovery.places.announce(from, sender.clone());
            discovery.attempts.retain(|(node, _), _| *node != from);
        }
    }

    /// Returns the machine's preferred address for the leader named in its response.
    pub(super) fn leader_place(&self, machine: usize, response: &Response) -> Option<Address> {
        let leader = response.leader?;
        if leader as usize == machine {
            return Some(self.address(machine));
        }
        self.machines[machine].discovery.places.all(leader).into_iter().next()
    }

    /// Converts a response to node input, discarding it if it came from the wrong node.
    pub(super) fn on_response(
        &mut self,
        machine: usize,
        id: u64,
        response: Response,
        leader: Option<Address>,
    ) -> Input {
        let from = response.from.id;
        if !self.plan.moves {
            return Input::Response { from, id, response };
        }
        let Discovery { places, attempts, in_flight } = &mut self.machines[machine].discovery;
        if let Some((of, place)) = response.leader.zip(leader) {
            places.suggest(of, place);
        }
        let Some((to, place, fetches)) = in_flight.remove(&id) else {
            // A duplicate response, or one for an earlier process.
            return Input::Tick;
        };
        if to != from {
            places.failed(to, &place);
            return Input::RequestFailed { to, id, why: NoAnswer::Silence };
        }
        places.answered(to, &place);
        attempts.remove(&(to, fetches));
        Input::Response { from, id, response }
    }

    /// Restarts all machines at new addresses, with updated configurations.
    pub(super) fn move_all(&mut self) -> Result<(), String> {
        for machine in 0..self.machines.len() {
            self.die(machine, true)?;
            self.take_free_address(machine);
        }
        self.at(ELECTION_TIMEOUTS * TIMING.election_timeout_ms, Event::LeaderDue);
        Ok(())
    }

    pub(super) fn has_leader(&self) -> Result<(), String> {
        if self.leaders().is_empty() {
            return Err(format!(
                "no leader {ELECTION_TIMEOUTS} election timeouts after all machines have moved"
            ));
        }
        Ok(())
    }
}

fn fetches(request: &Request) -> bool {
    matches!(request.call, Call::Fetch { .. } | Call::FetchSnapshot { .. })
}

fn address(number: u16) -> Address {
    ("machine".to_owned(), number)
}
