//! Fault scenarios, one file per family. Each starts on a healthy cluster under load, which
//! [`crate::run`] restores afterwards.

mod clock;
mod compaction;
mod control;
mod damage;
mod disk;
mod kill;
mod link;
mod partition;
mod pause;
mod restart;
mod upgrade;

use anyhow::Result;

use crate::check::Rule;
use crate::disk::DiskKind;
use crate::load::{Guarantees, PER_SECOND};
use crate::run::Run;

/// A fault, its cluster requirements and its expected effect.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Scenario {
    pub(crate) name: &'static str,
    /// Description of the fault and its user-visible effect, for the report.
    pub(crate) description: &'static str,
    pub(crate) min_brokers: usize,
    pub(crate) disk: DiskKind,
    /// Whether brokers have adjustable wall clocks.
    pub(crate) has_fake_clock: bool,
    /// Whether brokers have an authorizer and an authenticated listener.
    pub(crate) has_authentication: bool,
    /// Whether the cluster begins with an earlier release.
    pub(crate) starts_on_older_release: bool,
    pub(crate) guarantees: Guarantees,
    /// Additional broker settings, which only Vltava gets.
    pub(crate) settings: &'static [&'static str],
    /// The rate of each producer.
    pub(crate) records_per_second: u32,
    /// Whether the replicas' files must have the same records at the end.
    pub(crate) compares_replicas: bool,
    /// Part of the short set.
    pub(crate) short: bool,
    /// Whether a write that exhausts its retries fails the run.
    pub(crate) forbids_failed_writes: bool,
    /// The violation expected of a negative control.
    pub(crate) expected_violation: Option<Rule>,
    pub(crate) inject: fn(&mut Run) -> Result<()>,
}

impl Scenario {
    /// Creates a scenario with default settings, for any cluster size.
    const fn new(
        name: &'static str,
        inject: fn(&mut Run) -> Result<()>,
        description: &'static str,
    ) -> Self {
        Self {
            name,
            description,
            min_brokers: 1,
            disk: DiskKind::Directory,
            has_fake_clock: false,
            has_authentication: false,
            starts_on_older_release: false,
            guarantees: Guarantees::Full,
            settings: &[],
            records_per_second: PER_SECOND,
            compares_replicas: false,
            short: false,
            forbids_failed_writes: false,
            expected_violation: None,
            inject,
        }
    }

    const fn with_min_brokers(self, min_brokers: usize) -> Self {
        Self { min_brokers, ..self }
    }

    const fn with_disk(self, disk: DiskKind) -> Self {
        Self { disk, ..self }
    }

    const fn with_authentication(self) -> Self {
        Self { has_authentication: true, ..self }
    }

    const fn in_short_set(self) -> Self {
        Self { short: true, ..self }
    }

    const fn without_failed_writes(self) -> Self {
        Self { forbids_failed_writes: true, ..self }
    }

    const fn expect_violation(self, rule: Rule, guarantees: Guarantees) -> Self {
        Self { expected_violation: Some(rule), guarantees, ..self }
    }
}

/// Returns the scenarios that must lose no data.
pub(crate) fn all() -> Vec<Scenario> {
    let families = [
        kill::ALL,
        pause::ALL,
        restart::ALL,
        upgrade::ALL,
        partition::ALL,
        link::ALL,
        disk::ALL,
        damage::ALL,
        compaction::ALL,
        clock::ALL,
    ];
    families.concat()
}

/// Returns the deliberately broken scenarios that validate the checker.
pub(crate) fn controls() -> Vec<Scenario> {
    control::ALL.to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique_and_descriptions_are_sentences() {
        let mut names: Vec<&str> =
            all().iter().chain(&controls()).map(|scenario| scenario.name).collect();
        let count = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), count);
        for scenario in all().iter().chain(&controls()) {
            assert!(scenario.description.ends_with('.'), "{}", scenario.name);
        }
    }

    #[test]
    fn only_controls_expect_a_violation() {
        assert!(all().iter().all(|scenario| scenario.expected_violation.is_none()));
        assert!(controls().iter().all(|scenario| scenario.expected_violation.is_some()));
    }
}
