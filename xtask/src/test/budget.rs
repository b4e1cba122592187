//! Chooses the optional stages that fit in the time budget.

use std::cmp::Reverse;
use std::time::Duration;

use super::Stage;

/// An optional stage that has not run yet.
#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    pub(super) stage: Stage,
    /// How strongly the change affects the stage; zero if it does not.
    pub(super) impact: usize,
    pub(super) estimate: Duration,
}

/// Removes and returns the most affected stage that fits, or the shortest of equally affected ones.
/// [`Stage::Features`] has the only unit tests of the optional components, so it comes first, and
/// starts if any time remains.
///
/// The caller asks again after each stage, so errors in the estimates do not add up.
pub(super) fn take_next(candidates: &mut Vec<Candidate>, remaining: Duration) -> Option<Stage> {
    let fits = |candidate: &Candidate| match candidate.stage {
        Stage::Features => !remaining.is_zero(),
        _ => candidate.estimate <= remaining,
    };
    let (index, _) = candidates
        .iter()
        .enumerate()
        .filter(|(_, candidate)| candidate.impact > 0 && fits(candidate))
        .max_by_key(|(_, candidate)| {
            (candidate.stage == Stage::Features, candidate.impact, Reverse(candidate.estimate))
        })?;
    Some(candidates.remove(index).stage)
}

/// Estimates a stage's duration from that of its last pass on this machine.
///
/// The defaults bound the estimate. Otherwise a pass with nothing to compile would admit a stage
/// that overruns, and a pass on a busy machine would exclude the stage permanently.
pub(super) fn estimate(stage: Stage, recorded: Option<Duration>) -> Duration {
    // Minutes on two slow cores after the basic tier: with the stage's servers installed and its
    // dependencies compiled, and without.
    let (warm, cold) = match stage {
        Stage::Features => (8, 14),
        Stage::Faults => (7, 10),
        Stage::Clients => (13, 24),
        Stage::Connect => (9, 18),
        Stage::Connectors => (12, 22),
        Stage::Console => (7, 16),
        Stage::Kubernetes => (28, 38),
        Stage::Archive => (7, 14),
        Stage::Security => (12, 20),
        Stage::Rollouts => (60, 100),
        Stage::Mutations => (9, 20),
        // These run regardless of the budget.
        Stage::Build
        | Stage::Unit
        | Stage::Components
        | Stage::Generated
        | Stage::Laptop
        | Stage::Simulation
        | Stage::Smoke
        | Stage::Lint
        | Stage::Api => (0, 0),
    };
    let warm = Duration::from_mins(warm);
    let cold = Duration::from_mins(cold);
    recorded.map_or(cold, |recorded| recorded.clamp(warm, cold))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the stages that run if each takes exactly its estimate.
    fn schedule(candidates: &[(Stage, usize, u64)], budget_minutes: u64) -> Vec<Stage> {
        let mut pending: Vec<_> = candidates
            .iter()
            .map(|&(stage, impact, minutes)| Candidate {
                stage,
                impact,
                estimate: Duration::from_mins(minutes),
            })
            .collect();
        let mut remaining = Duration::from_mins(budget_minutes);
        let mut stages = Vec::new();
        while let Some(stage) = take_next(&mut pending, remaining) {
            let (.., minutes) = candidates.iter().find(|(other, ..)| *other == stage).unwrap();
            remaining = remaining.saturating_sub(Duration::from_mins(*minutes));
            stages.push(stage);
        }
        stages
    }

    #[test]
    fn runs_the_most_affected_stages_that_fit() {
        let stages = [(Stage::Faults, 1, 7), (Stage::Clients, 5, 10), (Stage::Kubernetes, 30, 28)];
        assert_eq!(schedule(&stages, 45), [Stage::Kubernetes, Stage::Clients, Stage::Faults]);
        assert_eq!(schedule(&stages, 35), [Stage::Kubernetes, Stage::Faults]);
        assert_eq!(schedule(&stages, 27), [Stage::Clients, Stage::Faults]);
        assert_eq!(schedule(&stages, 6), []);
    }

    #[test]
    fn prefers_the_shorter_of_equally_affected_stages() {
        assert_eq!(
            schedule(&[(Stage::Faults, 3, 7), (Stage::Clients, 3, 10)], 12),
            [Stage::Faults]
        );
    }

    #[test]
    fn runs_the_unit_tests_of_optional_components_first() {
        let stages = [(Stage::Faults, 9, 7), (Stage::Features, 1, 8)];
        assert_eq!(schedule(&stages, 10), [Stage::Features]);
        assert_eq!(schedule(&stages, 1), [Stage::Features]);
        assert_eq!(schedule(&stages, 0), []);
    }

    #[test]
    fn never_runs_an_unaffected_stage() {
        assert_eq!(schedule(&[(Stage::Faults, 0, 7)], 60), []);
    }

    #[test]
    fn defaults_bound_the_recorded_duration() {
        let minutes = |recorded: Option<u64>| {
            estimate(Stage::Faults, recorded.map(Duration::from_mins)).as_secs() / 60
        };
        assert_eq!([None, Some(1), Some(8), Some(90)].map(minutes), [10, 7, 8, 10]);
    }
}
