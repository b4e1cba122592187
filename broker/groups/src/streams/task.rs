use std::collections::{BTreeMap, BTreeSet};

use protocol::Str;

/// Limited because the id is compared and hashed for every task. Kafka Streams uses "0", "1", and
/// so on.
pub(super) const MAX_SUBTOPOLOGY_ID_BYTES: usize = 255;

/// Identifies a task by subtopology and input partition.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct TaskId {
    pub(super) subtopology: Str,
    pub(super) partition: i32,
}

/// A member's role for a task.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Role {
    /// Processes the task's input.
    Active,
    /// Replicates the task's state.
    Standby,
}

pub(crate) type Task = (Role, TaskId);

pub(crate) type Tasks = BTreeSet<Task>;

/// Tasks and their assignment epochs. Standby tasks never commit and have epoch 0.
pub(crate) type Owned = BTreeMap<Task, i32>;

pub(super) fn tasks_for_partitions(
    role: Role,
    subtopology: &Str,
    partitions: &[i32],
) -> impl Iterator<Item = Task> {
    partitions
        .iter()
        .map(move |&partition| (role, TaskId { subtopology: subtopology.clone(), partition }))
}

/// Groups the sorted tasks of one role by subtopology, as in messages and records.
pub(super) fn by_subtopology<'a, T>(
    tasks: impl IntoIterator<Item = &'a Task>,
    role: Role,
    entry: impl Fn(Str, Vec<i32>) -> T,
) -> Vec<T> {
    let mut lists: Vec<(&Str, Vec<i32>)> = Vec::new();
    for (_, task) in tasks.into_iter().filter(|(task_role, _)| *task_role == role) {
        match lists.last_mut() {
            Some((id, partitions)) if **id == task.subtopology => partitions.push(task.partition),
            _ => lists.push((&task.subtopology, vec![task.partition])),
        }
    }
    lists.into_iter().map(|(id, partitions)| entry(id.clone(), partitions)).collect()
}
