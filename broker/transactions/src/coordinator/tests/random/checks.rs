use std::collections::HashSet;

use super::client::Client;
use super::data::{Data, Tag};
use super::network::Request;
use super::world::World;
use crate::TransactionVersion;
use crate::transaction::State;

impl World {
    /// Records a successful initialization. All earlier transactions must have ended.
    pub(super) fn initialized(&mut self, request: &Request) {
        let open: HashSet<Tag> = self.data.iter().flat_map(Data::open).collect();
        let id = &request.transactional_id;
        for other in self.requests.values().filter(|other| other.transactional_id == *id) {
            assert!(!open.contains(&other.tag), "{other:?} is open after {request:?}");
            self.fenced.insert(other.instance);
        }
        self.fenced.remove(&request.instance);
    }

    /// Records an observed transaction outcome.
    pub(super) fn ended(&mut self, tag: Tag, commit: bool) {
        let known = *self.ends.entry(tag).or_insert(commit);
        assert_eq!(known, commit, "transaction {tag} is both committed and aborted");
    }

    /// Stops faults, then checks that all transactions end and every client makes progress.
    pub(super) fn recover(&mut self) {
        self.is_healed = true;
        self.rounds(40, None);
        // Some responses were lost.
        self.clients.iter_mut().filter(|client| client.waiting.is_some()).for_each(Client::give_up);
        assert!(self.data.iter().all(|data| data.open().next().is_none()), "a transaction hangs");
        for entry in self.coordinator.ids.values() {
            let state = entry.stable().map(|transaction| transaction.state);
            assert!(state.is_some_and(State::is_idle), "{entry:?}");
        }
        if self.cluster == TransactionVersion::V0 {
            self.finalize(TransactionVersion::V2);
        }
        for client in 0..self.clients.len() {
            let wanted = self.clients[client].commits + 1;
            let works = (0..100).any(|_| {
                self.rounds(1, Some(client));
                self.clients[client].commits == wanted
            });
            assert!(works, "{:?}", self.clients[client]);
        }
        let waits = |number: &&u64| !self.responded.contains(number);
        assert_eq!(self.requests.keys().find(waits), None, "a request has no answer");
    }

    /// Runs `rounds` rounds with at most one active client.
    fn rounds(&mut self, rounds: usize, client: Option<usize>) {
        for _ in 0..rounds {
            client.into_iter().for_each(|client| self.act(client));
            while !self.network.is_empty() {
                self.deliver(0);
            }
            self.give_producer_ids();
            self.advance_time(60);
            self.commit(self.log.len());
        }
    }
}
