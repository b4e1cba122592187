//! Where nodes may be: [`Places`].
//!
//! | who says it | why it may be wrong |
//! |---|---|
//! | the node itself, in its requests to this one | any process may say that it is that node |
//! | the metadata: how a broker has registered | the broker has moved and leads the quorum: nobody else has its new registration |
//! | the configuration (`controller.quorum.voters`) | it names those that began the cluster, for ever |
//! | another node | it may know less than this one |
//!
//! The quorum's messages look for a node at all of them, because their answers say who gives them: at an old address another node
//! may listen by now. Where the node itself has answered, all other requests go as well.
//!
//! When all voters have moved, nobody has a new registration. One that knows where another is asks it for its vote, and that one
//! knows from the request where the first is.

use std::collections::HashMap;

/// Host and port.
pub type Address = (String, u16);

/// Nodes whose addresses are taken from messages: as many as a leader keeps account of.
const MAX_NODES: usize = crate::raft::MAX_REPLICAS;

/// What is known of the nodes' addresses.
#[derive(Debug, Clone, Default)]
pub struct Places {
    registered: HashMap<i32, Address>,
    configured: HashMap<i32, Address>,
    suggested: HashMap<i32, Address>,
    /// Where nodes say that they are.
    announced: HashMap<i32, Address>,
    /// Where nodes have answered that are not where the metadata or the configuration has them.
    found: HashMap<i32, Address>,
}

impl Places {
    /// All places at which a node may be, the likeliest first.
    pub fn all(&self, node: i32) -> Vec<Address> {
        let mut all: Vec<Address> = Vec::new();
        let expected = [&self.found, &self.announced, &self.registered];
        for source in expected.into_iter().chain([&self.configured, &self.suggested]) {
            all.extend(source.get(&node).filter(|place| !all.contains(place)).cloned());
        }
        all
    }

    /// All places, in the order in which the attempt with this number asks for a vote there, from 0. Each begins with another one, so
    /// that a stranger who listens at the first keeps nobody from the others.
    pub fn for_vote(&self, node: i32, attempt: u32) -> Vec<Address> {
        let mut all = self.all(node);
        let first = (attempt as usize).checked_rem(all.len()).unwrap_or(0);
        all.rotate_left(first);
        all
    }

    /// The one place from which the attempt with this number fetches, from 0. The first two are the same: two refusals in a row say
    /// that the node's process has ended.
    pub fn for_fetch(&self, node: i32, attempt: u32) -> Option<Address> {
        self.for_vote(node, attempt.saturating_sub(1)).into_iter().next()
    }

    /// The place for requests whose answers do not say who gives them.
    pub fn likeliest(&self, node: i32) -> Option<&Address> {
        let known = self.found.get(&node).or_else(|| self.expected(node));
        known.or_else(|| self.announced.get(&node)).or_else(|| self.suggested.get(&node))
    }

    /// Where the metadata and the configuration have the other nodes, as far as this one, `own`, is concerned.
    pub fn of_others(&self, own: i32) -> Vec<Address> {
        let all = self.registered.iter().chain(&self.configured);
        all.filter(|(node, _)| **node != own).map(|(_, place)| place.clone()).collect()
    }

    /// Where the metadata has a broker.
    pub fn registered(&self, node: i32) -> Option<&Address> {
        self.registered.get(&node)
    }

    fn expected(&self, node: i32) -> Option<&Address> {
        self.registered.get(&node).or_else(|| self.configured.get(&node))
    }

    /// Replaces what the configuration says.
    pub fn configure(&mut self, nodes: HashMap<i32, Address>) {
        self.configured = nodes;
    }

    /// Replaces what the metadata says. It knows of a later move than whoever has found the node elsewhere.
    pub fn register(&mut self, nodes: HashMap<i32, Address>) {
        let before = std::mem::replace(&mut self.registered, nodes);
        for of in [&mut self.found, &mut self.announced] {
            of.retain(|node, _| self.registered.get(node) == before.get(node));
        }
    }

    /// Another node says where this one is. Of more than a thousand nodes that is not remembered.
    pub fn suggest(&mut self, node: i32, place: Address) {
        if has_room(&self.suggested, node) {
            self.suggested.insert(node, place);
        }
    }

    /// Whether [`Places::announce`] would change nothing.
    pub fn is_announced(&self, node: i32, place: &Address) -> bool {
        self.announced.get(&node) == Some(place) || !has_room(&self.announced, node)
    }

    /// The node itself says where it is; of more than a thousand nodes that is not remembered. Gives the place that it has left, if it
    /// said another one before.
    pub fn announce(&mut self, node: i32, place: Address) -> Option<Address> {
        if self.is_announced(node, &place) {
            return None;
        }
        let left = self.announced.insert(node, place);
        if left.is_some() && self.found.get(&node) == left.as_ref() {
            self.found.remove(&node);
        }
        left
    }

    /// The node itself has answered there.
    pub fn answered(&mut self, node: i32, place: &Address) {
        if self.is_expected(node, place) {
            self.found.remove(&node);
            self.suggested.remove(&node);
        } else {
            self.found.insert(node, place.clone());
        }
    }

    /// Whether [`Places::answered`] would change nothing.
    pub fn is_known(&self, node: i32, place: &Address) -> bool {
        match self.found.get(&node) {
            Some(found) => found == place,
            None => self.is_expected(node, place) && !self.suggested.contains_key(&node),
        }
    }

    /// Whether it is the first place of all without being remembered as found.
    fn is_expected(&self, node: i32, place: &Address) -> bool {
        let elsewhere = self.announced.get(&node).is_some_and(|announced| announced != place);
        self.expected(node) == Some(place) && !elsewhere
    }

    /// The node cannot be reached there.
    pub fn failed(&mut self, node: i32, place: &Address) {
        if self.found.get(&node) == Some(place) {
            self.found.remove(&node);
        }
    }
}

fn has_room(places: &HashMap<i32, Address>, node: i32) -> bool {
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
    fn a_node_is_expected_where_it_has_registered_and_looked_for_everywhere() {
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
    fn where_a_node_has_answered_it_is_until_it_is_reached_no_more_or_registers_anew() {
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

    /// What a node says of itself is newer than its registration, but only its answer shows that it is true.
    #[test]
    fn a_node_that_says_where_it_is_is_looked_for_there_first() {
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
    fn each_attempt_begins_at_another_place() {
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
    fn strangers_are_not_remembered_without_end() {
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
