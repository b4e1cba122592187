//! Describes the data problems that are open at the end of a run with `--once`.

use health::data_problem::DataProblem;

use super::object::{Kind, ObjectKey};
use super::platform::Platform;
use super::status::count;

/// Maximum number of pairs of reason and owner that the last line names.
const MAX_NAMED: usize = 3;

/// Returns the problems of all connectors and apps, including those of earlier runs.
pub(super) fn open(platform: &Platform) -> Vec<(ObjectKey, DataProblem)> {
    let mut owners = Vec::new();
    if let Some(worker) = platform.connect.native() {
        let herder = worker.herder();
        // These fail only before the worker has started.
        for name in herder.connectors().unwrap_or_default() {
            let problems = herder.data_problems(&name).unwrap_or_default();
            owners.push((ObjectKey::new(Kind::Connector, name), problems));
        }
    }
    for (name, app) in &platform.apps {
        owners.push((ObjectKey::new(Kind::StreamsApp, name), app.worker.data_problems()));
    }
    let mut open = Vec::new();
    for (owner, problems) in owners {
        open.extend(problems.problems().iter().map(|problem| (owner.clone(), problem.clone())));
    }
    open
}

/// Returns a line for each problem, and a last line that summarizes them and includes `totals`.
pub(super) fn describe(
    open: &[(ObjectKey, DataProblem)],
    totals: &str,
    is_ephemeral: bool,
) -> Vec<String> {
    let mut lines = Vec::new();
    let mut names = Vec::new();
    let mut unnamed = 0;
    for (owner, problem) in open {
        lines.push(format!("data problem of {owner}: {problem}"));
        let name = format!("{} in {owner}", problem.reason);
        if names.contains(&name) {
            continue;
        }
        if names.len() < MAX_NAMED {
            names.push(name);
        } else {
            unnamed += 1;
        }
    }
    if unnamed > 0 {
        names.push(format!("{unnamed} more"));
    }
    let number = count(open.len() as u64, "open data problem");
    let mut last = format!("done: {number} ({}){totals}; see the details above", names.join(", "));
    if !is_ephemeral {
        last.push_str("; to dismiss, start without --once and use `vltava dismiss`");
    }
    lines.push(last);
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_all_problems_and_names_the_first_in_the_last_line() {
        let problem = DataProblem::new("NullKeys", "counts", "give them a key", 0);
        let open = ["a", "b", "c", "d"]
            .map(|name| (ObjectKey::new(Kind::StreamsApp, name), problem.clone()));
        let lines = describe(&open, "; 4 records read", true);
        let expected = [
            "data problem of StreamsApp/d: NullKeys in counts (count 1): give them a key",
            "done: 4 open data problems (NullKeys in StreamsApp/a, NullKeys in StreamsApp/b, \
             NullKeys in StreamsApp/c, 1 more); 4 records read; see the details above",
        ];
        assert_eq!(lines[3..], expected);
    }

    #[test]
    fn names_each_reason_and_owner_once() {
        let owner = ObjectKey::new(Kind::Connector, "x");
        let open = ["a", "b", "c", "d"]
            .map(|subject| (owner.clone(), DataProblem::new("RecordsSkipped", subject, "", 0)));
        let expected =
            "done: 4 open data problems (RecordsSkipped in Connector/x); see the details above";
        assert_eq!(describe(&open, "", true)[4], expected);
    }
}
