//! Candidate addresses of nodes: [`Places`].
//!
//! | source | why it may be wrong |
//! |---|---|
//! | the node's requests | any process can claim to be that node |
//! | its registration in the metadata | it moved and leads the quorum, so no other node has the new registration |
//! | `controller.quorum.voters` | it only ever lists the initial voters |
//! | another node | its information may be stale |
//!
//! Quorum messages try all addresses. Another node may now listen at an old one, but their
//! responses identify the responder. Other requests then use the confirmed address.
//!
//! If all voters have moved, none has the new registrations. A voter that can reach another
//! requests its vote, which reveals the sender's address.

use std::collections::HashMap;

/// Host and port.
pub type Address = (String, u16);

/// Maximum nodes with addresses learned from messages, equal to the leader's replica limit.
const MAX_NODES: usize = crate::raft::MAX_REPLICAS;

/// The known addresses of nodes.
#[derive(Debug, Clone, Default)]
pub struct Places {
    registered: HashMap<i32, Address>,
    configured: HashMap<i32, Address>,
    hinted: HashMap<i32, Address>,
    /// Addresses announced by the nodes themselves.
    announced: HashMap<i32, Address>,
    /// Confirmed addresses that differ from the metadata or configuration.
    confirmed: HashMap<i32, Address>,
}

impl Places {
    /// Returns a node's candidate addresses, most likely first.
    pub fn all(&self, node: i32) -> Vec<Address> {
        let mut all: Vec<Address> = Vec::new();
        let expected = [&self.confirmed, &self.announced, &self.registered];
        for source in expected.into_iter().chain([&self.configured, &self.hinted]) {
            all.extend(source.get(&node).filter(|address| !all.contains(address)).cloned());
        }
        all
    }

    /// Returns all addresses, rotated by the zero-based `attempt` so that a wrong listener at the
    /// first cannot block the rest.
    pub fn for_vote(&self, node: i32, attempt: u32) -> Vec<Address> {
        let mut all = self.all(node);
        let first = (attempt as usize).checked_rem(all.len()).unwrap_or(0);
        all.rotate_left(first);
        all
    }

    /// Returns the address for a zero-based fetch attempt. The first two are the same, because
    /// "connection refused" twice in a row indicates a dead process.
    pub fn for_fetch(&self, node: i32, attempt: u32) -> Option<Address> {
        self.for_vote(node, attempt.saturating_sub(1)).into_iter().next()
    }

    /// Returns the address for requests whose responses do not identify the responder.
    pub fn likeliest(&self, node: i32) -> Option<&Address> {
        let known = self.confirmed.get(&node).or_else(|| self.expected(node));
        known.or_else(|| self.announced.get(&node)).or_else(|| self.hinted.get(&node))
    }

    /// Returns the registered and configured addresses of all nodes except `own`.
    pub fn of_others(&self, own: i32) -> Vec<Address> {
        let all = self.registered.iter().chain(&self.configured);
        all.filter(|(node, _)| **node != own).map(|(_, address)| address.clone()).collect()
    }

    /// Returns a broker's registered address.
    pub fn registered(&self, node: i32) -> Option<&Address> {
        self.registered.get(&node)
    }

    fn expected(&self, node: i32) -> Option<&Address> {
        self.registered.get(&node).or_else(|| self.configured.get(&node))
    }

    /// Replaces the configured addresses.
    pub fn configure(&mut self, nodes: HashMap<i32, Address>) {
        self.configured = nodes;
    }

    /// Replaces the registered addresses. A new registration supersedes a discovered address.
    pub fn register(&mut self, nodes: HashMap<i32, Address>) {
        let before = std::mem::replace(&mut self.registered, nodes);
        for addresses in [&mut self.confirmed, &mut self.announced] {
            addresses.retain(|node, _| self.registered.get(node) == before.get(node));
        }
    }

    /// Records an address reported by another node, for up to 1,000 nodes.
    pub fn suggest(&mut self, node: i32, address: Address) {
        if has_capacity(&self.hinted, node) {
            self.hinted.insert(node, address);
        }
    }

    /// Whether [`Places::announce`] would change nothing.
    pub fn is_announced(&self, node: i32, address: &Address) -> bool {
        self.announced.get(&node) == Some(address) || !has_capacity(&self.announced, node)
    }

    /// Records a node's self-reported address, for up to 1,000 nodes. Returns the previous one if
    /// it changed.
    pub fn announce(&mut self, node: i32, address: Address) -> Option<Address> {
        if self.is_announced(node, &address) {
            return None;
        }
        let previous = self.announced.insert(node, address);
        if previous.is_some() && self.confirmed.get(&node) == previous.as_ref() {
            self.confirmed.remove(&node);
        }
        previous
    }

    /// Records that the node responded at `address`.
    pub fn answered(&mut self, node: i32, address: &Address) {
        if self.is_expected(node, address) {
            self.confirmed.remove(&node);
            self.hinted.remove(&node);
        } else {
            self.confirmed.insert(node, address.clone());
        }
    }

    /// Whether [`Places::answered`] would change nothing.
    pub fn is_known(&self, node: i32, address: &Address) -> bool {
        match self.confirmed.get(&node) {
            Some(confirmed) => confirmed == address,
            None => self.is_expected(node, address) && !self.hinted.contains_key(&node),
        }
    }

    /// Returns whether `address` ranks first even without being confirmed.
    fn is_expected(&self, node: i32, address: &Address) -> bool {
        let has_moved = self.announced.get(&node).is_some_and(|announced| announced != address);
        self.expected(node) == Some(address) && !has_moved
    }

    /// Records that the node is unreachable at `address`.
    pub fn failed(&mut self, node: i32, address: &Address) {
        if self.confirmed.get(&node) == Some(address) {
            self.confirmed.remove(&node);
        }
    }
}

fn has_capacity(places: &HashMap<i32, Address>, node: i32) -> bool {
    places.len() < MAX_NODES || places.contains_key(&node)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(host: &str) -> Address {
        (host.to_owned(), 1)
    }

    fn of(host: &str) -> HashMap<i32, Address> {
        HashMap::from([(7, at(host))])
    }

    #[test]
    fn prefers_registered_address_and_tries_all() {
        let mut places = Places::default();
        assert_eq!((places.all(7), places.likeliest(7)), (vec![], None));
        for (host, say) in [
            ("suggested", Places::suggest as fn(&mut Places, i32, Address)),
            ("configured", |places, _, place| places.configure(HashMap::from([(7, place)]))),
            ("registered", |places, _, place| places.register(HashMap::from([(7, place)]))),
        ] {
            say(&mut places, 7, at(host));
            assert_eq!(places.likeliest(7), Some(&at(host)));
        }
        assert_eq!(places.all(7), [at("registered"), at("configured"), at("suggested")]);
        places.suggest(7, at("configured"));
        assert_eq!(places.all(7), [at("registered"), at("configured")], "each place once");
    }

    #[test]
    fn keeps_confirmed_address_until_failure_or_reregistration() {
        let mut places = Places::default();
        places.register(of("old"));
        places.suggest(7, at("new"));
        places.answered(7, &at("new"));
        assert_eq!(places.likeliest(7), Some(&at("new")));
        places.register(of("old"));
        assert_eq!(places.likeliest(7), Some(&at("new")), "the same registration says nothing new");
        places.failed(7, &at("old"));
        assert_eq!(places.likeliest(7), Some(&at("new")));
        places.failed(7, &at("new"));
        assert_eq!(places.all(7), [at("old"), at("new")]);
        places.answered(7, &at("new"));
        places.register(of("newest"));
        assert_eq!(places.likeliest(7), Some(&at("newest")));
        places.answered(7, &at("newest"));
        assert_eq!(places.all(7), [at("newest")], "what others said is forgotten");
    }

    /// An announced address is newer than the registration, but only a response confirms it.
    #[test]
    fn tries_announced_address_first() {
        let mut places = Places::default();
        places.register(of("old"));
        assert_eq!(places.announce(7, at("new")), None);
        assert_eq!(places.all(7), [at("new"), at("old")]);
        assert_eq!(places.likeliest(7), Some(&at("old")));
        places.answered(7, &at("new"));
        assert_eq!(places.likeliest(7), Some(&at("new")));
        assert_eq!(places.announce(7, at("newer")), Some(at("new")));
        assert_eq!(places.all(7), [at("newer"), at("old")]);
        places.register(of("newest"));
        assert_eq!(places.all(7), [at("newest")]);
    }

    #[test]
    fn attempts_rotate_addresses() {
        let mut places = Places::default();
        assert_eq!((places.for_vote(7, 3), places.for_fetch(7, 3)), (vec![], None));
        places.register(of("old"));
        places.suggest(7, at("new"));
        assert_eq!(places.for_vote(7, 0), [at("old"), at("new")]);
        assert_eq!(places.for_vote(7, 1), [at("new"), at("old")]);
        assert_eq!(places.for_vote(7, 2), places.all(7));
        let fetches = [0, 1, 2, 3].map(|attempt| places.for_fetch(7, attempt).unwrap().0);
        assert_eq!(fetches, ["old", "old", "new", "old"]);
    }

    #[test]
    fn bounds_addresses_of_unknown_nodes() {
        for say in [
            |places: &mut Places, node: i32| places.suggest(node, at("x")),
            |places: &mut Places, node: i32| drop(places.announce(node, at("x"))),
        ] {
            let mut places = Places::default();
            (0..2000).for_each(|node| say(&mut places, node));
            let known = (0..2000).filter(|node| places.likeliest(*node).is_some());
            assert_eq!(known.count(), MAX_NODES);
        }
    }
}
