//! Warns about an input whose watermark holds back the rows of other inputs.

use sql_incremental::{Dataflow, FragmentId, NodeId, Wait};
use sql_types::Timestamp;

const TIMEOUT_SECONDS: i64 = 60;

/// The inputs that the operators of one fragment wait for.
#[derive(Debug, Default)]
pub(crate) struct Stalls(Vec<AwaitedInput>);

#[derive(Debug)]
struct AwaitedInput {
    wait: Wait,
    watermark: Option<Timestamp>,
    state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// No other input is ahead.
    Level,
    /// It is reported at this time, unless its watermark advances.
    Behind(Timestamp),
    Reported,
}

impl Stalls {
    pub(crate) fn new(dataflow: &Dataflow, fragment: FragmentId) -> Self {
        let waits = dataflow.waits(fragment).into_iter();
        Self(
            waits.map(|wait| AwaitedInput { wait, watermark: None, state: State::Level }).collect(),
        )
    }

    /// Returns whether [`Self::check`] may have a warning.
    pub(crate) fn is_due(&self, now: Timestamp) -> bool {
        self.0.iter().any(|input| matches!(input.state, State::Behind(due) if due <= now))
    }

    /// Returns one warning for each input that has been behind another without advancing.
    pub(crate) fn check(
        &mut self,
        dataflow: &Dataflow,
        watermark_of: impl Fn(NodeId) -> Option<Timestamp>,
        now: Timestamp,
    ) -> Vec<String> {
        let mut warnings = Vec::new();
        for AwaitedInput { wait, watermark, state } in &mut self.0 {
            let current = watermark_of(wait.input);
            if current != *watermark {
                *watermark = current;
                *state = State::Level;
            }
            let inputs = &dataflow.nodes[wait.operator.0].inputs;
            match *state {
                State::Level if inputs.iter().any(|other| watermark_of(*other) > current) => {
                    let due = now.0.saturating_add(TIMEOUT_SECONDS * 1_000_000);
                    *state = State::Behind(Timestamp(due));
                }
                State::Behind(due) if due <= now => {
                    *state = State::Reported;
                    warnings.push(warning(dataflow, wait));
                }
                State::Level | State::Behind(_) | State::Reported => {}
            }
        }
        warnings
    }
}

fn warning(dataflow: &Dataflow, wait: &Wait) -> String {
    let relations = wait.sources.iter().map(|id| &dataflow.sources[id.0].relation);
    let names: Vec<_> = relations.map(|relation| format!("\"{}\"", relation.name)).collect();
    format!(
        "the watermark of {} has not advanced for {TIMEOUT_SECONDS} s, so rows of other inputs wait \
         in the step \"{}\"; if its topic can be idle, declare it WITH ('idle.timeout' = '1 minute')",
        names.join(" or "),
        dataflow.nodes[wait.operator.0].name
    )
}

#[cfg(test)]
mod tests {
    use sql::Program;
    use sql_codec::RegistryCatalog;
    use sql_incremental::Options;

    use super::*;

    const TEMPORAL_JOIN: &str =
        "SELECT a.k FROM a JOIN rates FOR SYSTEM_TIME AS OF a.ts ON a.k = rates.k";

    fn plan(query: &str) -> Dataflow {
        let columns = "ts timestamp, WATERMARK FOR ts AS ts";
        let sql = format!(
            "CREATE SOURCE a (k int, {columns}); CREATE SOURCE b (k int, {columns});
             CREATE TABLE rates (k int PRIMARY KEY, {columns});
             CREATE MATERIALIZED VIEW v AS {query}"
        );
        let program = Program::compile(&sql, &RegistryCatalog::default()).unwrap();
        Dataflow::plan(&program, Options::default()).unwrap()
    }

    fn waits(dataflow: &Dataflow) -> Vec<Wait> {
        (0..dataflow.fragments.len()).flat_map(|index| dataflow.waits(FragmentId(index))).collect()
    }

    #[test]
    fn watches_only_inputs_that_can_hold_back_another() {
        let cases: [(&str, &[&str]); 6] = [
            (TEMPORAL_JOIN, &["rates"]),
            ("SELECT a.k FROM a JOIN b ON a.k = b.k AND a.ts = b.ts", &["a", "b"]),
            (
                "SELECT ts, count(*) FROM (SELECT * FROM a UNION ALL SELECT * FROM b) u GROUP BY ts",
                &["a", "b"],
            ),
            (
                "SELECT ts, count(*) FROM (SELECT * FROM a UNION ALL SELECT * FROM a) u GROUP BY ts",
                &[],
            ),
            ("SELECT * FROM a UNION ALL SELECT * FROM b", &[]),
            ("SELECT a.ts FROM a JOIN b ON a.k = b.k", &[]),
        ];
        for (query, expected) in cases {
            let dataflow = plan(query);
            let sources = waits(&dataflow).into_iter().flat_map(|wait| wait.sources);
            let names: Vec<_> = sources.map(|id| &dataflow.sources[id.0].relation.name).collect();
            assert_eq!(names, expected, "{query}");
        }
    }

    #[test]
    fn warns_once_while_an_input_is_behind_and_does_not_advance() {
        let dataflow = plan(TEMPORAL_JOIN);
        let wait = waits(&dataflow).remove(0);
        let mut stalls = Stalls::new(&dataflow, dataflow.nodes[wait.operator.0].fragment);
        // The time, the watermarks of the source and of the table, and whether a warning is due.
        for (seconds, source, table, is_due) in [
            (0, None, None, false),
            (100, Some(5), None, false),
            (159, Some(6), None, false),
            (160, Some(6), None, true),
            (300, Some(9), None, false),
            (301, Some(9), Some(7), false),
            (360, Some(9), Some(8), false),
            (420, Some(9), Some(8), true),
            (421, Some(9), Some(9), false),
            (900, Some(9), Some(9), false),
        ] {
            let now = Timestamp(seconds * 1_000_000);
            assert_eq!(stalls.is_due(now), is_due, "at {seconds}");
            let watermark = |node| if node == wait.input { table } else { source }.map(Timestamp);
            let warnings = stalls.check(&dataflow, watermark, now);
            assert_eq!(warnings.len(), usize::from(is_due), "at {seconds}");
            assert!(warnings.iter().all(|it| it.starts_with("the watermark of \"rates\" has")));
        }
    }
}
