//! The systems that a workload compares, and the order in which they run.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};

use super::warm_up::{compiler_share, is_stable};
use super::{Round, WarmUp};

/// Each subject is compared with each contender that has another role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Role {
    /// A configuration of Vltava. A workload lists the shipped default first.
    Subject,
    /// Another product that does the same job.
    Peer,
    /// A reference point, such as a minimal loop.
    Baseline,
}

/// The measured rounds of a contender.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Series {
    pub(crate) name: String,
    pub(crate) role: Role,
    /// Whether reports show the geometric mean of its ratios across workloads.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_averaged: bool,
    pub(crate) warm_up: WarmUp,
    pub(crate) rounds: Vec<Round>,
}

/// A running system. Its function performs one round, verifies the output and deletes it.
pub(crate) struct Contender<'a> {
    series: Series,
    is_cold: bool,
    round: Box<dyn FnMut() -> Result<Round> + 'a>,
}

impl<'a> Contender<'a> {
    pub(crate) fn new(name: &str, role: Role, round: impl FnMut() -> Result<Round> + 'a) -> Self {
        let name = name.to_owned();
        let series =
            Series { name, role, is_averaged: false, warm_up: WarmUp::Skipped, rounds: Vec::new() };
        Self { series, is_cold: false, round: Box::new(round) }
    }

    pub(crate) fn subject(name: &str, round: impl FnMut() -> Result<Round> + 'a) -> Self {
        Self::new(name, Role::Subject, round)
    }

    pub(crate) fn peer(name: &str, round: impl FnMut() -> Result<Round> + 'a) -> Self {
        Self::new(name, Role::Peer, round)
    }

    pub(crate) fn baseline(name: &str, round: impl FnMut() -> Result<Round> + 'a) -> Self {
        Self::new(name, Role::Baseline, round)
    }

    /// Skips the warm-up, for a system that starts a new process in every round.
    pub(crate) fn cold(self) -> Self {
        Self { is_cold: true, ..self }
    }

    /// Reports the geometric mean of its ratios across workloads.
    pub(crate) fn averaged(mut self) -> Self {
        self.series.is_averaged = true;
        self
    }

    pub(super) fn name(&self) -> &str {
        &self.series.name
    }

    pub(super) fn is_peer(&self) -> bool {
        self.series.role == Role::Peer
    }

    fn run(&mut self, label: &str) -> Result<Round> {
        let name = &self.series.name;
        let round = (self.round)().with_context(|| format!("{name}, {label}"))?;
        ensure!(round.records > 0 && round.cpu_seconds > 0.0, "{name}, {label}: no work measured");
        eprintln!(
            "  {label:<11} {name:<24} {:6.2} s {:6.2} CPU s {:9.0} per CPU s {:3.0}% JIT",
            round.seconds,
            round.cpu_seconds,
            round.per_cpu_second(),
            compiler_share(&[round]) * 100.0,
        );
        Ok(round)
    }

    fn warm_up(&mut self, limit: Duration) -> Result<WarmUp> {
        let started = Instant::now();
        let mut rounds = Vec::new();
        while started.elapsed() < limit {
            rounds.push(self.run(&format!("warm-up {}", rounds.len() + 1))?);
            if is_stable(&rounds) {
                return Ok(WarmUp::Stable { rounds: rounds.len() });
            }
        }
        Ok(WarmUp::LimitReached { rounds: rounds.len() })
    }
}

/// Warms up the contenders and then alternates them, so that machine drift affects all of them.
pub(super) fn compare(
    mut contenders: Vec<Contender<'_>>,
    warm_up_limit: Option<Duration>,
    rounds: u32,
) -> Result<Vec<Series>> {
    if let Some(limit) = warm_up_limit {
        // Peers are listed last and take longest. Starting with them also warms up a shared client.
        for contender in contenders.iter_mut().rev().filter(|contender| !contender.is_cold) {
            contender.series.warm_up = contender.warm_up(limit)?;
        }
    }
    for number in 1..=rounds {
        for contender in &mut contenders {
            let round = contender.run(&format!("round {number}"))?;
            contender.series.rounds.push(round);
        }
    }
    Ok(contenders.into_iter().map(|contender| contender.series).collect())
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    fn run(warm_up_limit: Option<Duration>) -> (String, WarmUp) {
        let order = &RefCell::new(String::new());
        let contenders = ["a", "b"].map(|name| {
            Contender::subject(name, move || {
                order.borrow_mut().push_str(name);
                Ok(Round { records: 1, cpu_seconds: 1.0, ..Round::default() })
            })
        });
        let series = compare(contenders.into(), warm_up_limit, 3).unwrap();
        assert_eq!(series[0].rounds.len(), 3);
        (order.take(), series[0].warm_up)
    }

    #[test]
    fn alternates_after_warming_up() {
        assert_eq!(run(Some(Duration::MAX)), ("bbaaababab".into(), WarmUp::Stable { rounds: 2 }));
    }

    #[test]
    fn records_an_incomplete_warm_up() {
        assert_eq!(run(Some(Duration::ZERO)).1, WarmUp::LimitReached { rounds: 0 });
        assert_eq!(run(None), ("ababab".into(), WarmUp::Skipped));
    }
}
