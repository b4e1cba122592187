//! Balancing of partitions within a pool of topics.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

/// Partition count of each member, by rank.
pub(super) struct Loads {
    pub(super) of: Vec<usize>,
    /// Work counter: members visited plus partitions moved.
    pub(super) steps: usize,
}

/// Topics with the same subscribers. Per-member fields are parallel to `members`.
pub(super) struct Pool {
    /// Member ranks, ascending.
    pub(super) members: Vec<usize>,
    /// Previously owned partitions of each member.
    pub(super) owned: Vec<Vec<usize>>,
    /// Unowned partitions.
    pub(super) free: Vec<usize>,
    /// Current partition count of each member.
    shares: Vec<usize>,
}

impl Pool {
    pub(super) fn new(members: &[usize]) -> Self {
        Self {
            members: members.to_vec(),
            owned: vec![Vec::new(); members.len()],
            free: Vec::new(),
            shares: vec![0; members.len()],
        }
    }

    pub(super) fn keep_owned(&mut self, loads: &mut Loads) {
        for (place, owned) in self.owned.iter().enumerate() {
            self.shares[place] = owned.len();
            loads.of[self.members[place]] += owned.len();
        }
    }

    /// Returns the members, least loaded first.
    fn takers(&self, loads: &mut Loads) -> BinaryHeap<Reverse<(usize, usize)>> {
        loads.steps += self.members.len();
        let ranks = self.members.iter().enumerate();
        ranks.map(|(place, rank)| Reverse((loads.of[*rank], place))).collect()
    }

    /// Gives each unowned partition to the least loaded member.
    pub(super) fn share_free(&mut self, loads: &mut Loads) {
        if self.free.is_empty() {
            return;
        }
        let mut takers = self.takers(loads);
        for _ in 0..self.free.len() {
            let Some(mut least) = takers.peek_mut() else { return };
            let Reverse((load, place)) = &mut *least;
            *load += 1;
            self.shares[*place] += 1;
            loads.of[self.members[*place]] = *load;
            loads.steps += 1;
        }
    }

    /// Moves partitions until loads differ by at most one. Returns `None` if nothing moved.
    pub(super) fn even_out(&mut self, loads: &mut Loads, keeps_owned: bool) -> Option<()> {
        let fixed = |place: usize| if keeps_owned { self.owned[place].len() } else { 0 };
        let ranks = self.members.iter().enumerate();
        // On a tie, the last member gives first.
        let mut givers: BinaryHeap<(usize, usize)> = ranks
            .filter(|(place, _)| self.shares[*place] > fixed(*place))
            .map(|(place, rank)| (loads.of[*rank], place))
            .collect();
        let mut takers = self.takers(loads);
        let mut moved = None;
        // Givers and takers approach the same level from opposite sides and never swap roles, so
        // stale loads in the other heap are harmless.
        while let (Some((most, giver)), Some(Reverse((fewest, taker)))) =
            (givers.pop(), takers.pop())
            && most >= fewest + 2
        {
            self.shares[giver] -= 1;
            self.shares[taker] += 1;
            loads.of[self.members[giver]] = most - 1;
            loads.of[self.members[taker]] = fewest + 1;
            if self.shares[giver] > fixed(giver) {
                givers.push((most - 1, giver));
            }
            takers.push(Reverse((fewest + 1, taker)));
            loads.steps += 1;
            moved = Some(());
        }
        moved
    }

    /// Calls `give` for each partition with its new owner's rank.
    pub(super) fn hand_out(mut self, mut give: impl FnMut(usize, usize)) {
        let mut missing = VecDeque::new();
        for (place, owned) in self.owned.iter_mut().enumerate() {
            let (rank, share) = (self.members[place], self.shares[place]);
            self.free.extend(owned.drain(share.min(owned.len())..));
            owned.iter().for_each(|partition| give(rank, *partition));
            if share > owned.len() {
                missing.push_back((rank, share - owned.len()));
            }
        }
        self.free.sort_unstable();
        // Round-robin, so that each member gets partitions of all topics.
        for partition in self.free {
            let Some((rank, count)) = missing.pop_front() else { return };
            give(rank, partition);
            if count > 1 {
                missing.push_back((rank, count - 1));
            }
        }
    }
}
