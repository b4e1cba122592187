//! The outcome of each stage, and the summary of a run.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use super::Stage;

#[derive(Debug)]
pub(super) enum Outcome {
    Passed(Duration),
    Failed(Duration),
    TimedOut(Duration),
    /// Running the stage would tell nothing new, for this reason.
    Skipped(&'static str),
    /// The change affects the stage, but there was no time for it.
    Omitted(String),
}

impl Outcome {
    pub(super) fn finished(has_passed: bool, duration: Duration) -> Self {
        if has_passed { Self::Passed(duration) } else { Self::Failed(duration) }
    }

    pub(super) fn is_failure(&self) -> bool {
        matches!(self, Self::Failed(_) | Self::TimedOut(_))
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Passed(time) => write!(f, "passed  {:>5} s", time.as_secs()),
            Self::Failed(time) => write!(f, "FAILED  {:>5} s", time.as_secs()),
            Self::TimedOut(time) => write!(f, "FAILED  {:>5} s: timed out", time.as_secs()),
            Self::Skipped(reason) => write!(f, "skipped: {reason}"),
            Self::Omitted(reason) => write!(f, "OMITTED: {reason}"),
        }
    }
}

pub(super) type Report = BTreeMap<Stage, Outcome>;

pub(super) fn summary(report: &Report) -> String {
    let stages = |filter: fn(&Outcome) -> bool| -> Vec<String> {
        let matching = report.iter().filter(|(_, outcome)| filter(outcome));
        matching.map(|(stage, _)| stage.to_string()).collect()
    };
    let passed = stages(|outcome| matches!(outcome, Outcome::Passed(_)));
    let failed = stages(Outcome::is_failure);
    let omitted = stages(|outcome| matches!(outcome, Outcome::Omitted(_)));

    let mut text: String =
        report.iter().map(|(stage, outcome)| format!("{stage:<11} {outcome}\n")).collect();
    for (adjective, names) in [("failed", &failed), ("omitted", &omitted)] {
        if !names.is_empty() {
            let command = format!("cargo xtask test --only {}", names.join(","));
            text += &format!("to run the {adjective} stages: {command}\n");
        }
    }
    let skipped = report.len() - passed.len() - failed.len();
    format!("{text}stages: {} passed, {} failed, {skipped} skipped", passed.len(), failed.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summary_lists_stages_and_the_commands_for_those_that_did_not_pass() {
        let report = Report::from([
            (Stage::Build, Outcome::Passed(Duration::from_secs(2))),
            (Stage::Unit, Outcome::Failed(Duration::from_secs(70))),
            (Stage::Faults, Outcome::Skipped("unaffected")),
            (Stage::Console, Outcome::Omitted("no time".to_owned())),
            (Stage::Rollouts, Outcome::Omitted("no time".to_owned())),
        ]);
        let expected = "build       passed      2 s\n\
                        unit        FAILED     70 s\n\
                        faults      skipped: unaffected\n\
                        console     OMITTED: no time\n\
                        rollouts    OMITTED: no time\n\
                        to run the failed stages: cargo xtask test --only unit\n\
                        to run the omitted stages: cargo xtask test --only console,rollouts\n\
                        stages: 1 passed, 1 failed, 3 skipped";
        assert_eq!(summary(&report), expected);
    }
}
