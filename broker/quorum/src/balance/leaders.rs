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
    while placement.may_exchange()
        && let Some((exchange, from, to)) = find(placement, Resource::BytesOut, by_bytes)
    {
        placement.exchanges -= 1;
        placement.prefer(exchange.gives, to);
        if let Some(back) = exchange.takes {
            placement.prefer(back, from);
        }
        steps += 1;
    }
    steps
}

/// Finds a partition whose preferred leader has at least two more leaderships than another replica.
fn by_count(placement: &Placement) -> Option<(usize, i32)> {
    let led = |id: &i32| placement.loads.brokers.get(id).map(|load| load.preferred);
    placement.candidates.iter().enumerate().find_map(|(index, candidate)| {
        let (first, others) = candidate.replicas.split_first()?;
        let now = led(first)?;
        let to = others.iter().filter(|id| led(id).is_some()).min_by_key(|id| (led(id), **id))?;
        (led(to)? + 1 < now).then_some((index, *to))
    })
}

fn by_bytes(placement: &Placement, from: i32, to: i32) -> Option<super::even::Exchange> {
    let led = |id: i32| placement.loads.brokers.get(&id).map_or(0, |load| load.preferred);
    let of = |from: i32, to: i32| -> Vec<usize> {
        let may = |(_, c): &(usize, &Candidate)| {
            c.replicas.first() == Some(&from) && c.replicas.contains(&to)
        };
        placement.candidates.iter().enumerate().filter(may).map(|(index, _)| index).collect()
    };
    let alone = led(from) > led(to);
    best(
        placement,
        Resource::BytesOut,
        (from, to),
        (&of(from, to), &of(to, from)),
        alone,
        |_, _| true,
    )
}
