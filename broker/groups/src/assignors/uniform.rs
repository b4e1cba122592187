//! The uniform assignor: keeps existing assignments, gives unassigned partitions to the least
//! loaded members, then moves partitions off the most loaded.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use super::{Partitions, Pool, Subject};

/// Maximum number of balancing rounds over all pools. One suffices unless subscriptions partially
/// overlap, in which case each round roughly halves the imbalance.
const MAX_ROUNDS: usize = 64;

/// Partition ownership, by indexes into the [`Subject`].
struct Table {
    /// Topic → partition → member.
    owners: Vec<Vec<Option<usize>>>,
    /// How many partitions each member has.
    loads: Vec<usize>,
}

pub(super) fn assign(subject: &Subject<'_>) -> Vec<Partitions> {
    let mut table = Table::from_targets(subject);
    let mut pools = subject.pools();
    // Start with the most constrained pools, where few members share many partitions.
    let partitions =
        |pool: &Pool| pool.topics.iter().map(|topic| subject.topics[*topic].1).sum::<usize>();
    pools.sort_by_key(|pool| (Reverse(partitions(pool) / pool.members.len()), pool.members.len()));
    pools.iter().for_each(|pool| table.fill(pool));
    for _ in 0..MAX_ROUNDS {
        let mut has_moved = false;
        for pool in &pools {
            has_moved |= table.balance(pool);
        }
        if !has_moved || pools.len() == 1 {
            break;
        }
    }
    table.partitions(subject)
}

impl Table {
    /// Starts from the previous targets, without deleted or unsubscribed partitions.
    fn from_targets(subject: &Subject<'_>) -> Self {
        let indexes: BTreeMap<_, _> =
            subject.topics.iter().enumerate().map(|(index, (id, _))| (*id, index)).collect();
        let mut owners: Vec<_> = subject.topics.iter().map(|(_, n)| vec![None; *n]).collect();
        let mut loads = vec![0; subject.members.len()];
        for (member, candidate) in subject.members.iter().enumerate() {
            let subscribed = &subject.subscriptions[candidate.subscription];
            for (topic, partitions) in candidate.target {
                let Some(topic) = indexes.get(topic) else { continue };
                if subscribed.binary_search(topic).is_err() {
                    continue;
                }
                for partition in partitions {
                    let index = usize::try_from(*partition).unwrap_or(usize::MAX);
                    if let Some(owner @ None) = owners[*topic].get_mut(index) {
                        *owner = Some(member);
                        loads[member] += 1;
                    }
                }
            }
        }
        Self { owners, loads }
    }

    /// Assigns each unowned partition to the least loaded member.
    fn fill(&mut self, pool: &Pool) {
        let has_unowned = |topic: &usize| self.owners[*topic].iter().any(Option::is_none);
        if !pool.topics.iter().any(has_unowned) {
            return;
        }
        let loads = pool.members.iter().map(|member| Reverse((self.loads[*member], *member)));
        let mut least_loaded: BinaryHeap<_> = loads.collect();
        for topic in &pool.topics {
            for owner in self.owners[*topic].iter_mut().filter(|owner| owner.is_none()) {
                let Some(mut top) = least_loaded.peek_mut() else { return };
                let Reverse((load, member)) = &mut *top;
                *load += 1;
                self.loads[*member] = *load;
                *owner = Some(*member);
            }
        }
    }

    /// Moves partitions until loads differ by at most one. Returns whether any moved.
    fn balance(&mut self, pool: &Pool) -> bool {
        let loads = || pool.members.iter().map(|member| self.loads[*member]);
        if loads().max().unwrap_or(0) < loads().min().unwrap_or(0) + 2 {
            return false;
        }
        let mut owned: BTreeMap<usize, Vec<(usize, usize)>> = BTreeMap::new();
        for topic in &pool.topics {
            for (partition, owner) in self.owners[*topic].iter().enumerate() {
                if let Some(owner) = owner {
                    owned.entry(*owner).or_default().push((*topic, partition));
                }
            }
        }
        // A member is pushed again when its load changes. Its older entries become stale.
        let mut most_loaded: BinaryHeap<_> =
            owned.keys().map(|member| (self.loads[*member], Reverse(*member))).collect();
        let mut least_loaded: BinaryHeap<_> =
            pool.members.iter().map(|member| Reverse((self.loads[*member], *member))).collect();
        let mut has_moved = false;
        while let (Some((high, Reverse(source))), Some(Reverse((low, destination)))) =
            (most_loaded.peek().copied(), least_loaded.peek().copied())
        {
            if high != self.loads[source] {
                most_loaded.pop();
                continue;
            }
            if low != self.loads[destination] {
                least_loaded.pop();
                continue;
            }
            if high < low + 2 {
                break;
            }
            most_loaded.pop();
            let Some((topic, partition)) = owned.get_mut(&source).and_then(Vec::pop) else {
                continue;
            };
            least_loaded.pop();
            self.owners[topic][partition] = Some(destination);
            owned.entry(destination).or_default().push((topic, partition));
            for (member, load) in [(source, high - 1), (destination, low + 1)] {
                self.loads[member] = load;
                most_loaded.push((load, Reverse(member)));
                least_loaded.push(Reverse((load, member)));
            }
            has_moved = true;
        }
        has_moved
    }

    fn partitions(&self, subject: &Subject<'_>) -> Vec<Partitions> {
        let mut assigned = vec![Partitions::new(); subject.members.len()];
        for ((topic, _), owners) in subject.topics.iter().zip(&self.owners) {
            for (partition, owner) in owners.iter().enumerate() {
                if let Some(owner) = owner {
                    assigned[*owner].entry(*topic).or_default().insert(partition as i32);
                }
            }
        }
        assigned
    }
}
