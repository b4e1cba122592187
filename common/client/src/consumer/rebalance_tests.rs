use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use fastrand::Rng;
use protocol::Str;

use super::*;
use crate::consumer::assignor::Member;
use crate::consumer::config::AssignmentStrategy;

fn ids(numbers: &[i32]) -> Vec<TopicPartition> {
    numbers.iter().map(|number| TopicPartition::new("t", *number)).collect()
}

/// A simulated member without a listener.
struct Peer {
    id: Str,
    assignor: AssignmentStrategy,
    state: State,
    wants_to_join: bool,
}

impl Peer {
    fn new(id: usize, assignor: AssignmentStrategy) -> Self {
        let mut state = State::new(assignor, Instant::now());
        state.subscription = vec!["t".into()];
        Self { id: Str::from(format!("{id:04}")), assignor, state, wants_to_join: true }
    }

    /// Mimics the rebalance handling of `Consumer::poll`.
    fn poll(&mut self) {
        let state = &mut self.state;
        while !state.report_revocation() {
            let step = state.rebalance.step();
            match &step {
                Step::None => return,
                Step::HandOver(staying) => state.give_up(staying),
                Step::Lose => state.partitions.set(&[], false),
                Step::Take(ids) => state.partitions.set(ids, true),
            }
            self.wants_to_join |= state.done_with(&step);
        }
    }

    fn poll_until(&mut self, done: Option<oneshot::Receiver<()>>) {
        let Some(mut done) = done else { return };
        while done.try_recv() == Err(oneshot::error::TryRecvError::Empty) {
            self.poll();
        }
    }

    /// Revokes partitions as required and returns the join metadata.
    fn join(&mut self) -> Member {
        let staying = if self.assignor == AssignmentStrategy::CooperativeSticky {
            let taken = self.state.when_taken();
            self.poll_until(taken);
            self.state.still_wanted()
        } else {
            Vec::new()
        };
        let given_up = self.state.want_back(staying);
        self.poll_until(given_up);
        self.wants_to_join = false;
        let subscription = self.state.said_when_joining();
        Member { id: self.id.clone(), instance_id: None, subscription }
    }

    /// Returns the partitions that it may read.
    fn reads(&self) -> Vec<TopicPartition> {
        if self.state.has_lost() { Vec::new() } else { self.state.partitions.ids() }
    }
}

struct World {
    peers: Vec<Peer>,
    partitions: i32,
    generation: i32,
    made: usize,
}

impl World {
    fn new(partitions: i32) -> Self {
        Self { peers: Vec::new(), partitions, generation: 0, made: 0 }
    }

    fn add(&mut self, assignor: AssignmentStrategy) {
        self.made += 1;
        self.peers.push(Peer::new(self.made, assignor));
    }

    fn check(&self) {
        let mut read = BTreeSet::new();
        for partition in self.peers.iter().flat_map(Peer::reads) {
            assert!(read.insert(partition.clone()), "two read {partition}");
        }
    }

    /// Runs one generation. With `misses`, some members miss their assignment.
    fn generation(&mut self, rng: &mut Rng, misses: bool) {
        let members: Vec<Member> = self.peers.iter_mut().map(Peer::join).collect();
        self.check();
        let is_common = |assignor: &&AssignmentStrategy| {
            self.peers.iter().all(|peer| peer.assignor.offered().contains(assignor))
        };
        let offered = self.peers.first().map(|peer| peer.assignor.offered());
        let Some(chosen) = offered.and_then(|offered| offered.iter().find(is_common)) else {
            return;
        };
        let counts = BTreeMap::from([(Str::from_static("t"), self.partitions)]);
        let assigned = chosen.assign(&members, &counts);
        self.generation += 1;
        for (peer, ids) in self.peers.iter_mut().zip(assigned) {
            if misses && rng.u8(..4) == 0 {
                peer.wants_to_join = true;
            } else {
                peer.state.set_assigned(ids, self.generation);
            }
        }
        self.poll_some(rng);
    }

    fn poll_some(&mut self, rng: &mut Rng) {
        for _ in 0..rng.usize(..3) * self.peers.len() {
            let at = rng.usize(..self.peers.len());
            self.peers[at].poll();
            self.check();
        }
    }

    /// Rebalances until stable and returns the number of rounds.
    fn rest(&mut self, rng: &mut Rng) -> usize {
        for generations in 0.. {
            for _ in 0..2 {
                self.peers.iter_mut().for_each(Peer::poll);
                self.check();
            }
            if !self.peers.iter().any(|peer| peer.wants_to_join) {
                return generations;
            }
            assert!(generations < 10, "it does not end");
            self.generation(rng, false);
        }
        0
    }
}

#[test]
fn partitions_never_have_two_owners_and_eventually_have_one() {
    for seed in 0..400 {
        let mut rng = Rng::with_seed(seed);
        let mut world = World::new(rng.i32(1..20));
        let mixes = rng.bool();
        for _ in 0..15 {
            match rng.u8(..8) {
                0..3 => world.add(match rng.u8(..4) {
                    0 if mixes => AssignmentStrategy::Range,
                    _ => AssignmentStrategy::CooperativeSticky,
                }),
                3 if !world.peers.is_empty() => {
                    world.peers.remove(rng.usize(..world.peers.len()));
                }
                4 if !world.peers.is_empty() => {
                    // The coordinator has removed it, and it joins as another member.
                    world.made += 1;
                    let at = rng.usize(..world.peers.len());
                    let peer = &mut world.peers[at];
                    peer.id = Str::from(format!("{:04}", world.made));
                    peer.state.set_lost();
                    peer.wants_to_join = true;
                }
                5 => world.partitions += 1,
                _ => {}
            }
            if !world.peers.is_empty() {
                world.generation(&mut rng, true);
            }
        }
        if world.peers.is_empty() {
            continue;
        }
        world.generation(&mut rng, false);
        world.rest(&mut rng);
        let loads: Vec<usize> = world.peers.iter().map(|peer| peer.reads().len()).collect();
        assert_eq!(loads.iter().sum::<usize>(), world.partitions as usize, "seed {seed}");
        let (least, most) = (loads.iter().min().unwrap(), loads.iter().max().unwrap());
        assert!(most - least <= 1, "seed {seed}: {loads:?}");
    }
}

#[test]
fn revokes_only_partitions_that_move() {
    let mut rng = Rng::with_seed(1);
    let mut world = World::new(6);
    world.add(AssignmentStrategy::CooperativeSticky);
    assert_eq!(world.rest(&mut rng), 1);
    world.add(AssignmentStrategy::CooperativeSticky);
    let first = &mut world.peers[0].state;
    first.events.clear();
    first.partitions.seek(&ids(&[0])[0], 7, -1).unwrap();
    assert_eq!(world.rest(&mut rng), 2, "the second one after the revocation");
    let first = &mut world.peers[0].state;
    assert_eq!(first.partitions.position(&ids(&[0])[0]), Some(7));
    let events: Vec<_> = first.events.drain(..).collect();
    let (gone, kept) = (ids(&[3, 4, 5]), ids(&[0, 1, 2]));
    // The second generation has changed nothing for it.
    assert_eq!(events, [RebalanceEvent::Revoked(gone), RebalanceEvent::Assigned(kept)]);
    assert_eq!(world.peers[1].reads(), ids(&[3, 4, 5]));
}

#[test]
fn does_not_claim_lost_partitions() {
    let mut peer = Peer::new(1, AssignmentStrategy::CooperativeSticky);
    peer.state.set_assigned(ids(&[0, 1]), 5);
    let said = peer.join().subscription;
    assert_eq!((said.owned, said.generation), (ids(&[0, 1]), 5), "it has taken them before");
    peer.state.set_lost();
    let said = peer.state.said_when_joining();
    assert_eq!((said.owned, said.generation), (Vec::new(), NO_GENERATION));
    // It joins again before the caller has polled.
    peer.state.set_assigned(ids(&[1]), 6);
    assert!(peer.state.has_lost());
    peer.poll();
    assert_eq!(peer.reads(), ids(&[1]));
    assert!(!peer.wants_to_join, "others have the other one already");
}

#[test]
fn revokes_unsubscribed_topics_before_joining() {
    let mut peer = Peer::new(1, AssignmentStrategy::CooperativeSticky);
    peer.state.subscription = vec!["t".into(), "other".into()];
    let other = TopicPartition::new("other", 0);
    peer.state.set_assigned(vec![ids(&[0])[0].clone(), other], 5);
    peer.poll();
    peer.state.subscription.pop();
    assert_eq!(peer.join().subscription.owned, ids(&[0]));
}
