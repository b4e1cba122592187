//! The assignor of share groups. If there are more members than partitions, it gives each partition
//! to several members, so that none is idle. It keeps existing assignments where the balance allows.

use std::collections::BTreeMap;

use protocol::Uuid;

use super::{Partitions, Subject};

pub(crate) const NAME: &str = "simple";

type Partition = (Uuid, i32);

/// Assigns the `assignable` partitions of the subscribed topics. The result is in member order.
pub(crate) fn assign(subject: &Subject<'_>, assignable: &Partitions) -> Vec<Partitions> {
    let mut targets = vec![Partitions::new(); subject.members.len()];
    for pool in subject.pools() {
        let in_pool = |all: &Partitions| -> Vec<Partition> {
            let ids = pool.topics.iter().map(|topic| subject.topics[*topic].0);
            ids.flat_map(|id| all.get(&id).into_iter().flatten().map(move |index| (id, *index)))
                .collect()
        };
        let previous = pool.members.iter().map(|member| in_pool(subject.members[*member].target));
        let assigned = distribute(&in_pool(assignable), previous.collect());
        for (member, partitions) in pool.members.iter().zip(assigned) {
            for (topic_id, index) in partitions {
                targets[*member].entry(topic_id).or_default().insert(index);
            }
        }
    }
    targets
}

/// Distributes partitions among members that all subscribe to them.
///
/// Each partition has the same number of slots. Every member gets `quota` slots, and `surplus` members
/// get one more.
fn distribute(partitions: &[Partition], mut previous: Vec<Vec<Partition>>) -> Vec<Vec<Partition>> {
    let members = previous.len();
    let mut assigned = vec![Vec::new(); members];
    if partitions.is_empty() || members == 0 {
        return assigned;
    }
    let slots = members.div_ceil(partitions.len());
    let quota = slots * partitions.len() / members;
    let mut surplus = slots * partitions.len() % members;
    let mut free: BTreeMap<_, _> = partitions.iter().map(|partition| (*partition, slots)).collect();
    let mut keep_one = |previous: &mut Vec<Partition>| loop {
        let partition = previous.pop()?;
        if let Some(slots @ 1..) = free.get_mut(&partition) {
            *slots -= 1;
            return Some(partition);
        }
    };
    for (assigned, previous) in assigned.iter_mut().zip(&mut previous) {
        assigned.extend(std::iter::from_fn(|| keep_one(previous)).take(quota));
    }
    for (assigned, previous) in assigned.iter_mut().zip(&mut previous) {
        if surplus > 0
            && let Some(partition) = keep_one(previous)
        {
            assigned.push(partition);
            surplus -= 1;
        }
    }
    let mut free: Vec<Partition> = free
        .into_iter()
        .flat_map(|(partition, slots)| std::iter::repeat_n(partition, slots))
        .collect();
    // Spread each topic over the members by dealing one slot per round.
    for load in 0..=quota {
        for assigned in assigned.iter_mut().filter(|assigned| assigned.len() == load) {
            let slot =
                free.iter().rposition(|partition| slots == 1 || !assigned.contains(partition));
            assigned.extend(slot.map(|slot| free.remove(slot)));
        }
    }
    assigned
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn assignments_are_complete_balanced_and_sticky() {
        let mut rng = fastrand::Rng::with_seed(1);
        let mut assigned = Vec::new();
        for _ in 0..2_000 {
            let partitions: Vec<_> = (0..rng.i32(1..12)).map(|index| (Uuid::ZERO, index)).collect();
            rng.shuffle(&mut assigned);
            assigned.resize(rng.usize(1..12), Vec::new());
            assigned = distribute(&partitions, assigned);

            let covered: BTreeSet<_> = assigned.iter().flatten().collect();
            assert!(covered.into_iter().eq(&partitions), "{assigned:?}");
            let least = assigned.iter().map(Vec::len).min().unwrap();
            for (before, after) in assigned.iter().zip(distribute(&partitions, assigned.clone())) {
                let distinct = BTreeSet::from_iter(before);
                assert_eq!(distinct.len(), before.len());
                assert!((1..=least + 1).contains(&before.len()), "{assigned:?}");
                assert_eq!(distinct, BTreeSet::from_iter(&after));
            }
        }
    }
}
