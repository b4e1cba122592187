//! How a cluster goes from one mode to another: through `optional`, a whole roll for each step. No I/O.
//!
//! The stage is noted in the identity ConfigMap before any StatefulSet follows it. So every broker is in one of its two modes, which are
//! neighbours, and whoever reads it knows a way to reach them all.

use crds::cluster::security::SecurityMode::{self, Disabled, Optional, Required};

/// The modes that a cluster's brokers may have: they are being rolled from one to the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Stage {
    pub(crate) from: SecurityMode,
    pub(crate) to: SecurityMode,
}

impl Stage {
    /// That of a cluster that has never been protected.
    pub(crate) const OPEN: Self = Self::at(Disabled);

    pub(crate) const fn at(mode: SecurityMode) -> Self {
        Self { from: mode, to: mode }
    }

    /// The mode that every broker has at least.
    pub(crate) fn least(self) -> SecurityMode {
        self.from.min(self.to)
    }

    /// The mode that a broker may have at most.
    pub(crate) fn most(self) -> SecurityMode {
        self.from.max(self.to)
    }

    /// Whether all brokers take TLS. If not, all take plain connections.
    pub(crate) fn is_tls(self) -> bool {
        self.least() >= Optional
    }

    /// The stage that follows on the way to `goal`, given whether all brokers are in the mode `to`. A roll can be turned round at any
    /// time.
    pub(crate) fn towards(self, goal: SecurityMode, is_rolled: bool) -> Self {
        let Self { from, to } = self;
        if from == to {
            return Self { from, to: if goal == to || to == Optional { goal } else { Optional } };
        }
        let is_behind = if from < to { goal <= from } else { goal >= from };
        match (is_rolled, is_behind) {
            (true, _) => Self::at(to),
            (false, true) => Self { from: to, to: from },
            (false, false) => self,
        }
    }

    /// As it is noted: `required`, or `optional,required` during a roll.
    pub(crate) fn text(self) -> String {
        let (from, to) = (mode_name(self.from), mode_name(self.to));
        if from == to { to.to_owned() } else { format!("{from},{to}") }
    }

    /// Reads [`Self::text`]. A word that it does not know opens no cluster.
    pub(crate) fn read(text: &str) -> Self {
        let (from, to) = text.split_once(',').unwrap_or((text, text));
        Self { from: mode_named(from), to: mode_named(to) }
    }
}

pub(crate) fn mode_name(mode: SecurityMode) -> &'static str {
    match mode {
        Disabled => "disabled",
        Optional => "optional",
        Required => "required",
    }
}

pub(crate) fn mode_named(name: &str) -> SecurityMode {
    let is_named = |mode: &SecurityMode| mode_name(*mode) == name.trim();
    [Disabled, Optional].into_iter().find(is_named).unwrap_or(Required)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Brokers restart, the goal changes and the operator starts anew, in any order.
    #[test]
    fn the_operator_and_the_brokers_always_reach_every_broker_and_the_goal_is_reached() {
        for seed in 0..200 {
            let mut random = fastrand::Rng::with_seed(seed);
            let (mut stage, mut goal, mut brokers) = (Stage::OPEN, Required, [Disabled; 3]);
            for round in 0..300 {
                match random.u8(..10) {
                    0 if round < 100 => goal = [Disabled, Optional, Required][random.usize(..3)],
                    1..5 => brokers[random.usize(..3)] = stage.to,
                    _ => {
                        let next = stage.towards(goal, brokers == [stage.to; 3]);
                        stage = Stage::read(&next.text());
                    }
                }
                let unreachable = if stage.is_tls() { Disabled } else { Required };
                assert!(!brokers.contains(&unreachable), "seed {seed}: {stage:?} {brokers:?}");
                assert!(brokers.iter().all(|mode| *mode >= stage.least()), "seed {seed}");
            }
            assert_eq!((stage, brokers), (Stage::at(goal), [goal; 3]), "seed {seed}");
        }
    }
}
