//! Balances disk usage and write throughput.
//!
//! A broker is overloaded if it exceeds the mean by more than both 20% and an absolute floor. To
//! keep replica counts balanced, a step either moves a replica to a broker with fewer replicas or
//! swaps two. It must reduce the excess by half of the amount moved or by 5% of the mean. This
//! prevents moves caused by noise, and large moves for small gains.

use super::load::{Load, Weight};
use super::placement::{Candidate, Placement};

/// A broker may exceed the mean by `mean / TOLERANCE`.
const TOLERANCE: u64 = 5;
/// A step is worthwhile if it gains `mean / WORTHWHILE_GAIN_DIVISOR`.
const WORTHWHILE_GAIN_DIVISOR: u64 = 20;
/// A step is also worthwhile if it gains `moved / FAIR_SHARE`.
const FAIR_SHARE: u64 = 2;
/// Every step must gain at least `mean / MIN_GAIN`.
const MIN_GAIN: u64 = 10_000;
/// Maximum partners considered per swap, chosen by closest weight.
const MAX_PARTNERS: usize = 16;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Resource {
    Disk,
    BytesIn,
    BytesOut,
}

impl Resource {
    pub(super) fn of(self, load: &Load) -> u64 {
        match self {
            Self::Disk => load.bytes,
            Self::BytesIn => load.bytes_in,
            Self::BytesOut => load.bytes_out,
        }
    }

    /// Returns one replica's usage. Outbound traffic is that of the preferred leader.
    fn weigh(self, weight: &Weight, replicas: usize) -> u64 {
        match self {
            Self::Disk => weight.bytes,
            Self::BytesIn => weight.bytes_in,
            Self::BytesOut => weight.sent(replicas),
        }
    }

    /// Returns the largest difference to ignore, in bytes or bytes per second.
    fn floor(self) -> u64 {
        match self {
            Self::Disk => 1024 * 1024 * 1024,
            Self::BytesIn | Self::BytesOut => 1024 * 1024,
        }
    }
}

/// Returns the load above which a broker is overloaded.
fn limit(placement: &Placement, resource: Resource) -> u64 {
    let mean = placement.loads.mean(|load| resource.of(load));
    mean.saturating_add((mean / TOLERANCE).max(resource.floor()))
}

/// Two brokers, and how far they are from the limit.
#[derive(Debug, Clone, Copy)]
struct Pair {
    from: i128,
    to: i128,
    limit: i128,
}

impl Pair {
    fn of(placement: &Placement, resource: Resource, (from, to): (i32, i32)) -> Self {
        let usage = |id: i32| {
            i128::from(placement.loads.brokers.get(&id).map_or(0, |load| resource.of(load)))
        };
        Self { from: usage(from), to: usage(to), limit: limit(placement, resource).into() }
    }

    /// Returns how much moving `amount` reduces the pair's excess.
    fn gain(&self, amount: i128) -> i128 {
        let excess = |usage: i128| (usage - self.limit).max(0);
        excess(self.from) + excess(self.to) - excess(self.from - amount) - excess(self.to + amount)
    }
}

/// A move of a replica or preferred leadership, with an optional move in return.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Swap {
    pub(super) gives: usize,
    pub(super) takes: Option<usize>,
}

/// Applies all worthwhile steps and returns their count. The excess of `prior_goal` never grows.
pub(super) fn even_out(
    placement: &mut Placement,
    resource: Resource,
    prior_goal: Option<Resource>,
) -> usize {
    let mut steps = 0;
    let step = |placement: &Placement, from: i32, to: i32| {
        let allow_one_way = replicas(placement, from) > replicas(placement, to);
        let gives = movable(placement, from, to);
        let takes = movable(placement, to, from);
        let kept =
            prior_goal.map(|prior_goal| (prior_goal, Pair::of(placement, prior_goal, (from, to))));
        let preserves_prior_goal = |gives: &Candidate, takes: Option<&Candidate>| {
            kept.is_none_or(|(prior_goal, pair)| {
                let amount = |c: &Candidate| prior_goal.weigh(&c.weight, c.replicas.len());
                pair.gain(i128::from(amount(gives)) - i128::from(takes.map_or(0, amount))) >= 0
            })
        };
        best(placement, resource, (from, to), (&gives, &takes), allow_one_way, preserves_prior_goal)
    };
    while placement.can_swap()
        && let Some((swap, from, to)) = find(placement, resource, step)
    {
        placement.swaps_left -= 1;
        placement.replace(swap.gives, from, to);
        if let Some(back) = swap.takes {
            placement.replace(back, to, from);
        }
        steps += 1;
    }
    steps
}

fn replicas(placement: &Placement, id: i32) -> usize {
    placement.loads.brokers.get(&id).map_or(0, |load| load.replicas)
}

fn movable(placement: &Placement, from: i32, to: i32) -> Vec<usize> {
    let is_movable = |(_, candidate): &(usize, &Candidate)| {
        placement.may_move(candidate, from, to) && placement.has_space(candidate, to)
    };
    placement.candidates.iter().enumerate().filter(is_movable).map(|(index, _)| index).collect()
}

/// Finds the first worthwhile step, from the most overloaded broker to the least loaded.
pub(super) fn find(
    placement: &Placement,
    resource: Resource,
    best: impl Fn(&Placement, i32, i32) -> Option<Swap>,
) -> Option<(Swap, i32, i32)> {
    let limit = limit(placement, resource);
    let mut brokers: Vec<(u64, i32)> =
        placement.loads.brokers.iter().map(|(id, load)| (resource.of(load), *id)).collect();
    brokers.sort_unstable();
    for (_, from) in brokers.iter().rev().take_while(|(usage, _)| *usage > limit) {
        for (_, to) in brokers.iter().take_while(|(usage, _)| *usage < limit) {
            if let Some(swap) = best(placement, *from, *to) {
                return Some((swap, *from, *to));
            }
        }
    }
    None
}

/// Returns the swap with the highest gain, then the least copying. `allow_one_way` allows one-way
/// moves.
pub(super) fn best(
    placement: &Placement,
    resource: Resource,
    (from, to): (i32, i32),
    (gives, takes): (&[usize], &[usize]),
    allow_one_way: bool,
    is_allowed: impl Fn(&Candidate, Option<&Candidate>) -> bool,
) -> Option<Swap> {
    let weigh = |index: usize| {
        placement.candidates.get(index).map_or(0, |c| resource.weigh(&c.weight, c.replicas.len()))
    };
    let pair = Pair::of(placement, resource, (from, to));
    let capacity = u64::try_from(pair.limit - pair.to).unwrap_or(0);
    let mean = placement.loads.mean(|load| resource.of(load));
    let min_gain = |given: u64| {
        let fair = given.div_ceil(FAIR_SHARE).min(mean / WORTHWHILE_GAIN_DIVISOR);
        i128::from(fair.max(mean / MIN_GAIN).max(1))
    };
    let mut partners: Vec<(u64, usize)> =
        takes.iter().map(|index| (weigh(*index), *index)).collect();
    partners.sort_unstable();
    let mut found: Option<((i128, i128), Swap)> = None;
    for give in gives.iter().copied() {
        let Some(given) = placement.candidates.get(give) else { continue };
        let mut consider = |takes: Option<usize>| {
            let taken = takes.and_then(|index| placement.candidates.get(index));
            let net = i128::from(weigh(give)) - i128::from(takes.map_or(0, weigh));
            let gained = pair.gain(net);
            let copied =
                i128::from(given.weight.bytes) + taken.map_or(0, |c| i128::from(c.weight.bytes));
            let rank = (gained, -copied);
            if gained >= min_gain(weigh(give))
                && found.is_none_or(|(best, _)| rank > best)
                && placement.is_within_budget([give].into_iter().chain(takes))
                && is_allowed(given, taken)
            {
                found = Some((rank, Swap { gives: give, takes }));
            }
        };
        if allow_one_way {
            consider(None);
        }
        // Start at the lightest partner that keeps `to` within its limit.
        let desired = weigh(give).saturating_sub(capacity);
        let at = partners.partition_point(|(weight, _)| *weight < desired);
        for (_, take) in partners.iter().skip(at).take(MAX_PARTNERS) {
            consider(Some(*take));
        }
    }
    found.map(|(_, swap)| swap)
}

/// Returns the total excess of all brokers.
#[cfg(test)]
pub(super) fn above_limits(placement: &Placement, resource: Resource) -> u128 {
    let limit = limit(placement, resource);
    let above =
        placement.loads.brokers.values().map(|load| resource.of(load).saturating_sub(limit));
    above.map(u128::from).sum()
}
