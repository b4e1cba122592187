//! Measures the time during which a task has no backlog, either in its inputs or upstream.
//!
//! Only this time counts towards the idle timeout, so a slow or offline worker closes no windows.

use super::Offsets;
use super::monitor::Probe;
use crate::topology::{TaskId, Topology};
use protocol::Str;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum time counted per round of a probe. A longer round indicates a backlog or an outage.
const MAX_ROUND_MS: i64 = 2_000;

#[derive(Debug)]
pub(crate) struct CaughtUp(BTreeMap<TaskId, Probe>);

impl CaughtUp {
    /// Returns `None` unless the app has an idle timeout.
    pub(crate) fn new(
        topology: &Topology,
        app: &str,
        partitions: &BTreeMap<Str, i32>,
    ) -> Option<CaughtUp> {
        topology.idle_timeout_ms()?;
        let tasks = (0..topology.subtopologies().len()).flat_map(|subtopology| {
            let numbers = 0..topology.task_count(subtopology, app, partitions);
            numbers.map(move |partition| TaskId { subtopology, partition })
        });
        Some(CaughtUp(tasks.map(|id| (id, Probe::new(id, topology, app, partitions))).collect()))
    }

    /// Returns the time since the last result, if `task` has caught up again.
    pub(crate) fn elapsed_ms(
        &mut self,
        task: TaskId,
        offsets: &Arc<Offsets>,
        now_ms: i64,
    ) -> Option<i64> {
        let round = self.0.get_mut(&task)?.advance(offsets, now_ms, 0)?;
        Some((now_ms - round.started_ms).clamp(0, MAX_ROUND_MS))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::StreamsBuilder;
    use protocol::TopicPartition;

    #[test]
    fn upstream_backlog_does_not_count() {
        let builder = StreamsBuilder::new();
        builder
            .stream::<i64, i64>("in")
            .group_by("g", |key: i64, value: i64| (value, key))
            .count("c");
        let topology = builder.build().unwrap().with_idle_timeout_ms(1);
        let partitions = topology.input_topics("app").into_iter().map(|topic| (topic, 2)).collect();
        let mut caught_up = CaughtUp::new(&topology, "app", &partitions).unwrap();
        let at = |offset| [(TopicPartition::new("in", 1), offset)].into();
        let elapsed = [(0, 0, 0), (0, 0, 500), (0, 9, 1_000), (8, 9, 60_000), (9, 12, 61_000)].map(
            |(committed, end, now_ms)| {
                let offsets = Arc::new(Offsets { committed: at(committed), ends: at(end) });
                caught_up.elapsed_ms(TaskId { subtopology: 1, partition: 0 }, &offsets, now_ms)
            },
        );
        assert_eq!(elapsed, [Some(0), Some(500), None, None, Some(MAX_ROUND_MS)]);
    }
}
