//! Node ID selection.

use std::collections::BTreeMap;

/// Returns the desired IDs of all `pools`, each given with its size. `owners` has the pool of every
/// ID that is in use, including all of `live`, and receives the new IDs. No pool takes another's
/// ID.
pub(crate) fn assign_ids<P: Clone + PartialEq>(
    pools: &[(P, i32)],
    remove: &[i32],
    live: &[i32],
    owners: &mut BTreeMap<i32, P>,
) -> Vec<i32> {
    let mut all = Vec::new();
    for (pool, replicas) in pools {
        let foreign = owners.iter().filter(|(_, owner)| *owner != pool).map(|(id, _)| id);
        let excluded: Vec<i32> = foreign.chain(remove).copied().collect();
        for id in desired_ids(*replicas, &excluded, live) {
            owners.insert(id, pool.clone());
            all.push(id);
        }
    }
    all.sort_unstable();
    all
}

/// Returns the desired IDs: the lowest `replicas` of `live` minus `remove`, padded with the lowest
/// free IDs.
///
/// The function is idempotent when applied to its own result.
fn desired_ids(replicas: i32, remove: &[i32], live: &[i32]) -> Vec<i32> {
    let count = usize::try_from(replicas).unwrap_or(0);
    let mut ids: Vec<i32> = live.iter().copied().filter(|id| !remove.contains(id)).collect();
    ids.sort_unstable();
    ids.dedup();
    ids.truncate(count);
    let mut free = (0..i32::MAX).filter(|id| !remove.contains(id) && !live.contains(id));
    while ids.len() < count {
        let Some(id) = free.next() else { break };
        ids.push(id);
    }
    ids.sort_unstable();
    ids
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selects_ids_based_on_live_brokers() {
        for (replicas, remove, live, desired) in [
            (3, &[][..], &[][..], &[0, 1, 2][..]),
            (5, &[], &[0, 1, 2], &[0, 1, 2, 3, 4]),
            // kubectl scale removes the highest IDs.
            (3, &[], &[0, 1, 2, 3, 4], &[0, 1, 2]),
            // Specific IDs are removed.
            (3, &[1, 3], &[0, 1, 2, 3, 4], &[0, 2, 4]),
            (3, &[1, 3], &[0, 2, 3, 4], &[0, 2, 4]),
            (3, &[1, 3], &[0, 2, 4], &[0, 2, 4]),
            // One is replaced by another.
            (3, &[1], &[0, 1, 2], &[0, 2, 3]),
            (3, &[1], &[0, 1, 2, 3], &[0, 2, 3]),
            // A deleted StatefulSet is recreated.
            (3, &[], &[0, 2], &[0, 1, 2]),
            // Removals exceed the reduction, so new IDs make up the count.
            (2, &[0, 1], &[0, 1], &[2, 3]),
            (0, &[], &[0], &[]),
        ] {
            let ids = desired_ids(replicas, remove, live);
            assert_eq!(ids, desired, "{replicas} without {remove:?} of {live:?}");
            let all: Vec<_> = live.iter().chain(&ids).copied().collect();
            assert_eq!(desired_ids(replicas, remove, &all), desired, "changes again");
            assert_eq!(desired_ids(replicas, remove, &ids), desired, "changes again");
        }
    }
}
