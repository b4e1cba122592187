use std::collections::{BTreeMap, BTreeSet};

use protocol::Str;

/// The id of a subtopology is compared and hashed once for each of its tasks. Kafka Streams numbers them: "0", "1", and so on.
pub(super) const MAX_SUBTOPOLOGY_ID_BYTES: usize = 255;

/// A subtopology at work on one partition of each of its input topics.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct TaskId {
    pub(super) subtopology: Str,
    pub(super) partition: i32,
}

/// What a member does with a task.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Role {
    /// It processes the task's input.
    Active,
    /// It keeps a copy of the task's state.
    Standby,
}

/// A copy of a task.
pub(crate) type Task = (Role, TaskId);

pub(crate) type Tasks = BTreeSet<Task>;

/// Tasks, each with the group's epoch in which the member got it; 0 for standby tasks, which commit nothing.
pub(crate) type Owned = BTreeMap<Task, i32>;

/// The tasks of these partitions of a subtopology.
pub(super) fn of_partitions(
    role: Role,
    subtopology: &Str,
    partitions: &[i32],
) -> impl Iterator<Item = Task> {
    partitions
        .iter()
        .map(move |&partition| (role, TaskId { subtopology: subtopology.clone(), partition }))
}

/// Those of the tasks that have this role, as messages and records list them: one entry for each subtopology. The tasks ascend.
pub(super) fn by_subtopology<'a, T>(
    tasks: impl IntoIterator<Item = &'a Task>,
    role: Role,
    entry: impl Fn(Str, Vec<i32>) -> T,
) -> Vec<T> {
    let mut lists: Vec<(&Str, Vec<i32>)> = Vec::new();
    for (_, task) in tasks.into_iter().filter(|(of, _)| *of == role) {
        match lists.last_mut() {
            Some((id, partitions)) if **id == task.subtopology => partitions.push(task.partition),
            _ => lists.push((&task.subtopology, vec![task.partition])),
        }
    }
    lists.into_iter().map(|(id, partitions)| entry(id.clone(), partitions)).collect()
}
