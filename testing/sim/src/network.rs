//! A simulated network that drops, delays and duplicates messages.

use std::collections::BTreeMap;

use quorum::raft::NoAnswer;

/// Network fault rates.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Weather {
    /// Lost messages per 1000.
    pub(crate) lost: u32,
    /// Duplicated messages per 1000.
    pub(crate) twice: u32,
    /// Heavily delayed messages per 1000.
    pub(crate) late: u32,
}

impl Weather {
    pub(crate) const CALM: Self = Self { lost: 0, twice: 0, late: 0 };

    pub(crate) fn of(random: &mut fastrand::Rng) -> Self {
        match random.u8(..3) {
            0 => Self { lost: 5, twice: 5, late: 5 },
            1 => Self { lost: 50, twice: 30, late: 20 },
            _ => Self { lost: 150, twice: 100, late: 100 },
        }
    }
}

/// Unidirectional links between machines.
#[derive(Debug)]
pub(crate) struct Network {
    pub(crate) weather: Weather,
    /// End time of each link's outage.
    cut: BTreeMap<(usize, usize), u64>,
}

impl Network {
    pub(crate) fn new(weather: Weather) -> Self {
        Self { weather, cut: BTreeMap::new() }
    }

    /// Returns the delay of each copy of a message. A lost message has no copies.
    pub(crate) fn delays(
        &self,
        now: u64,
        from: usize,
        to: usize,
        random: &mut fastrand::Rng,
    ) -> Vec<u64> {
        let draw = random.u32(..1000);
        if self.is_cut(now, from, to) || draw < self.weather.lost {
            return Vec::new();
        }
        let copies = if random.u32(..1000) < self.weather.twice { 2 } else { 1 };
        let late = self.weather.late;
        let mut delay =
            || if random.u32(..1000) < late { random.u64(50..1500) } else { random.u64(1..12) };
        (0..copies).map(|_| delay()).collect()
    }

    /// Picks the failure that the transport reports: none, a timeout or connection refused.
    /// Connections to a live process are occasionally refused too (full backlog, wrong address).
    pub(crate) fn gives_up(random: &mut fastrand::Rng, alive: bool) -> Option<NoAnswer> {
        let noticed = if alive { random.u32(..1000) < 2 } else { random.bool() };
        let refused = noticed && (alive || random.bool());
        noticed.then_some(if refused { NoAnswer::Refused } else { NoAnswer::Silence })
    }

    pub(crate) fn is_cut(&self, now: u64, from: usize, to: usize) -> bool {
        self.cut.get(&(from, to)).is_some_and(|until| now < *until)
    }

    /// Cuts a link in one direction.
    pub(crate) fn cut(&mut self, from: usize, to: usize, until: u64) {
        self.cut.insert((from, to), until);
    }

    pub(crate) fn cut_both(&mut self, one: usize, other: usize, until: u64) {
        self.cut(one, other, until);
        self.cut(other, one, until);
    }

    /// Partitions `group` from the other machines.
    pub(crate) fn split(&mut self, group: &[usize], all: usize, until: u64) {
        for a in 0..all {
            for b in 0..all {
                if group.contains(&a) != group.contains(&b) {
                    self.cut(a, b, until);
                }
            }
        }
    }

    pub(crate) fn heal(&mut self) {
        self.cut.clear();
        self.weather = Weather::CALM;
    }
}
