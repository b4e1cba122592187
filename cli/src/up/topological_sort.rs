//! Topological ordering of pipeline stages.

use std::collections::BTreeSet;

use super::object::ObjectKey;

/// A connector or an app with the topics that it reads and writes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Stage {
    pub(crate) key: ObjectKey,
    pub(crate) inputs: BTreeSet<String>,
    pub(crate) outputs: BTreeSet<String>,
    /// Whether it may read topics other than `inputs`, like a sink with a pattern.
    pub(crate) reads_any: bool,
    /// Whether it may write topics other than `outputs`, like a source with a router.
    pub(crate) writes_any: bool,
}

impl Stage {
    pub(crate) fn may_feed(&self, reader: &Stage) -> bool {
        let has_outputs = self.writes_any || !self.outputs.is_empty();
        (reader.reads_any && has_outputs)
            || (self.writes_any && !reader.inputs.is_empty())
            || !self.outputs.is_disjoint(&reader.inputs)
    }
}

/// Sorts `stages` with writers before readers. Stages in a cycle come last, by name.
///
/// In this order, one round of completion checks suffices: a stage receives no more input once its
/// writers are done.
pub(crate) fn sort_upstream_first(mut stages: Vec<Stage>) -> Vec<Stage> {
    stages.sort_by(|a, b| a.key.cmp(&b.key));
    let mut ordered: Vec<Stage> = Vec::with_capacity(stages.len());
    while !stages.is_empty() {
        let has_upstream = |stage: &Stage| {
            stages.iter().any(|other| other.key != stage.key && other.may_feed(stage))
        };
        let next = stages.iter().position(|stage| !has_upstream(stage)).unwrap_or(0);
        ordered.push(stages.remove(next));
    }
    ordered
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::up::object::Kind;

    fn stage(name: &str, inputs: &[&str], outputs: &[&str]) -> Stage {
        let set = |topics: &[&str]| topics.iter().map(|t| (*t).to_owned()).collect();
        Stage {
            key: ObjectKey::new(Kind::Connector, name),
            inputs: set(inputs),
            outputs: set(outputs),
            reads_any: false,
            writes_any: false,
        }
    }

    fn names(stages: Vec<Stage>) -> Vec<String> {
        sort_upstream_first(stages).into_iter().map(|stage| stage.key.name).collect()
    }

    #[test]
    fn writers_come_before_readers() {
        let stages = vec![
            stage("a-sink", &["counts"], &[]),
            stage("b-app", &["lines"], &["counts"]),
            stage("c-source", &[], &["lines"]),
        ];
        assert_eq!(names(stages), ["c-source", "b-app", "a-sink"]);
    }

    #[test]
    fn unknown_topics_match_any_topic() {
        let stages = vec![
            Stage { reads_any: true, ..stage("a-sink", &[], &[]) },
            stage("b-app", &["lines"], &["counts"]),
            Stage { writes_any: true, ..stage("c-source", &[], &[]) },
        ];
        assert_eq!(names(stages), ["c-source", "b-app", "a-sink"]);
    }

    #[test]
    fn terminates_on_cycle() {
        let stages =
            vec![stage("a", &["x"], &["y"]), stage("b", &["y"], &["x"]), stage("c", &[], &["z"])];
        assert_eq!(names(stages), ["c", "a", "b"]);
        assert_eq!(names(vec![stage("self", &["x"], &["x"])]), ["self"]);
    }
}
