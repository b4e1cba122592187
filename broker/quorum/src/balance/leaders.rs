//! Balances preferred leaders by reordering replicas, which copies no data.

use super::even::{Resource, best, find};
use super::placement::{Candidate, Placement};

/// Balances preferred leaders by count, then by outbound traffic. Returns the step count.
pub(super) fn balance_leaders(placement: &mut Placement) -> usize {
    let mut steps = 0;
    while placement.budget > 0
        && let Some((index, leader)) = by_count(placement)
    {
        placement.prefer(index, leader);
        steps += 1;
    }
    while placement.can_swap()
        && let Some((swap, from, to)) = find(placement, Resource::BytesOut, by_bytes)
    {
        placement.swaps_left -= 1;
        placement.prefer(swap.gives, to);
        if let Some(back) = swap.takes {
            placement.prefer(back, from);
        }
        steps += 1;
    }
    steps
}

/// Finds a partition whose preferred leader has at least two more leaderships than another replica.
fn by_count(placement: &Placement) -> Option<(usize, i32)> {
    let leader_count = |id: &i32| placement.loads.brokers.get(id).map(|load| load.preferred);
    placement.candidates.iter().enumerate().find_map(|(index, candidate)| {
        let (first, others) = candidate.replicas.split_first()?;
        let current = leader_count(first)?;
        let to = others
            .iter()
            .filter(|id| leader_count(id).is_some())
            .min_by_key(|id| (leader_count(id), **id))?;
        (leader_count(to)? + 1 < current).then_some((index, *to))
    })
}

fn by_bytes(placement: &Placement, from: i32, to: i32) -> Option<super::even::Swap> {
    let leader_count = |id: i32| placement.loads.brokers.get(&id).map_or(0, |load| load.preferred);
    let candidates = |from: i32, to: i32| -> Vec<usize> {
        let is_movable = |(_, c): &(usize, &Candidate)| {
            c.replicas.first() == Some(&from) && c.replicas.contains(&to)
        };
        placement.candidates.iter().enumerate().filter(is_movable).map(|(index, _)| index).collect()
    };
    let allow_one_way = leader_count(from) > leader_count(to);
    best(
        placement,
        Resource::BytesOut,
        (from, to),
        (&candidates(from, to), &candidates(to, from)),
        allow_one_way,
        |_, _| true,
    )
}
