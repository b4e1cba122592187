//! Maps assigned partitions to tasks. No I/O.

use super::error::SessionError;
use crate::topology::{TaskId, Topology};
use client::TopicPartition;
use protocol::Str;
use std::collections::BTreeMap;

/// Tasks, each with its inputs in the order of its sources.
pub(super) type Inputs = BTreeMap<TaskId, Vec<TopicPartition>>;

/// The tasks for the assigned partitions.
///
/// `planned` has the partition counts validated at session start. If a topic has grown since, the
/// group may split a stateful task's inputs across workers. That ends the session, and the next one
/// reports the topics.
pub(super) fn tasks(
    topology: &Topology,
    application_id: &str,
    planned: &BTreeMap<Str, i32>,
    assigned: &[TopicPartition],
) -> Result<Inputs, SessionError> {
    let is_planned =
        |id: &TopicPartition| planned.get(&id.topic).is_some_and(|n| id.partition < *n);
    let mut tasks = BTreeMap::new();
    for (subtopology, definition) in topology.subtopologies().iter().enumerate() {
        let mut subtopology_tasks = Inputs::new();
        for topic in definition.sources.iter().map(|topic| topic.full_name(application_id)) {
            for input in assigned.iter().filter(|input| input.topic == topic) {
                let id = TaskId { subtopology, partition: input.partition };
                subtopology_tasks.entry(id).or_default().push(input.clone());
            }
        }
        for (id, inputs) in subtopology_tasks {
            let has_all_inputs =
                inputs.len() == definition.sources.len() && inputs.iter().all(is_planned);
            if !has_all_inputs && topology.is_copartitioned(definition) {
                return Err(SessionError::PartitionsChanged(id));
            }
            tasks.insert(id, inputs);
        }
    }
    Ok(tasks)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::StreamsBuilder;

    /// The number of tasks in an app that joins `a` with `b` and copies `c`, each planned with two
    /// partitions.
    fn count(assigned: &[(&'static str, i32)]) -> Result<usize, SessionError> {
        let builder = StreamsBuilder::new();
        let table = builder.table::<String, String>("b", "rows");
        let stream = builder.stream::<String, String>("a");
        stream.join_table("join", &table, |_, _, row: String| row).to("joined");
        builder.stream::<String, String>("c").to("copies");
        let planned = ["a", "b", "c"].map(|topic| (topic.into(), 2)).into();
        let assigned: Vec<_> = assigned.iter().map(|(t, p)| TopicPartition::new(*t, *p)).collect();
        tasks(&builder.build().unwrap(), "app", &planned, &assigned).map(|tasks| tasks.len())
    }

    #[test]
    fn stateful_task_requires_all_planned_inputs() {
        assert_eq!(count(&[("a", 1), ("b", 1), ("c", 0), ("c", 2)]).unwrap(), 3);
        for assigned in [&[("a", 0), ("a", 1), ("b", 0)][..], &[("a", 2), ("b", 2)]] {
            assert!(matches!(count(assigned), Err(SessionError::PartitionsChanged(_))));
        }
    }
}
