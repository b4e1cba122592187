//! The sticky task assignor. Runs in O(n log n) for n task replicas and members.
//!
//! - Members' active task counts differ by at most one. Extra tasks are spread over processes by
//!   thread count.
//! - Within that, an active task stays where it is, or else goes to a process that has its state.
//! - Each stateful task gets the configured number of standbys, if there are enough processes. A
//!   standby stays with its state unless its member is above quota and another is below. New
//!   standbys go to the least loaded processes.

mod capacity;
mod loads;

use std::collections::HashMap;

use protocol::Str;

use super::layout::Stage;
use super::task::{Role, TaskId, Tasks};
use capacity::Capacity;
use loads::Loads;

#[derive(Debug)]
pub(super) struct Candidate<'a> {
    pub(super) process: &'a Str,
    /// The previous target assignment.
    pub(super) target: &'a Tasks,
}

/// Returns each candidate's tasks, in input order.
pub(super) fn assign(stages: &[Stage], members: &[Candidate<'_>], replicas: usize) -> Vec<Tasks> {
    if members.is_empty() {
        return Vec::new();
    }
    let mut loads = Loads::new(members);
    let mut tasks = tasks(stages, members, &loads);
    assign_active(&mut tasks, &mut loads);
    let replicas = replicas.min(loads.processes.len() - 1);
    assign_standby(&mut tasks, &mut loads, replicas);
    let mut targets = vec![Tasks::new(); members.len()];
    for task in tasks {
        let roles = std::iter::once(Role::Active).chain(std::iter::repeat(Role::Standby));
        for (role, thread) in roles.zip(task.copies) {
            if let Some(target) = targets.get_mut(thread.member) {
                target.insert((role, task.id.clone()));
            }
        }
    }
    targets
}

/// A member index and its process index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Thread {
    member: usize,
    process: usize,
}

struct TaskPlacement {
    id: TaskId,
    is_stateful: bool,
    /// Previous owners, active first.
    before: Vec<(Role, Thread)>,
    /// New owners, active first.
    copies: Vec<Thread>,
}

impl TaskPlacement {
    fn is_in(&self, process: usize) -> bool {
        self.copies.iter().any(|copy| copy.process == process)
    }

    fn previous_active(&self) -> Option<Thread> {
        self.before.first().filter(|(role, _)| *role == Role::Active).map(|(_, thread)| *thread)
    }
}

fn tasks(stages: &[Stage], members: &[Candidate<'_>], loads: &Loads) -> Vec<TaskPlacement> {
    let mut before: HashMap<&TaskId, Vec<(Role, Thread)>> = HashMap::new();
    for (candidate, (thread, _)) in members.iter().zip(&loads.members) {
        for (role, id) in candidate.target {
            before.entry(id).or_default().push((*role, *thread));
        }
    }
    let mut tasks = Vec::new();
    for stage in stages {
        for partition in 0..stage.tasks {
            let id = TaskId { subtopology: stage.subtopology.clone(), partition };
            let mut before = before.get(&id).cloned().unwrap_or_default();
            before.sort_unstable();
            tasks.push(TaskPlacement {
                id,
                is_stateful: stage.is_stateful,
                before,
                copies: Vec::new(),
            });
        }
    }
    tasks
}

fn assign_active(tasks: &mut [TaskPlacement], loads: &mut Loads) {
    let mut capacity = Capacity::new(tasks, loads);
    // Order by partition, so an overloaded member keeps tasks of every subtopology.
    let mut by_partition: Vec<&mut TaskPlacement> = tasks.iter_mut().collect();
    by_partition.sort_by_key(|task| task.id.partition);
    for task in by_partition {
        task.copies.extend(task.previous_active().filter(|thread| capacity.take(*thread)));
    }
    for task in tasks.iter_mut().filter(|task| task.copies.is_empty()) {
        let mut before = task.before.iter().map(|(_, thread)| *thread);
        let take_sticky = |thread| {
            if capacity.take(thread) {
                Some(thread)
            } else {
                capacity.take_in_process(thread.process)
            }
        };
        task.copies.extend(before.find_map(take_sticky));
    }
    // Assign round-robin by subtopology, so every member gets tasks of each.
    let mut free_slots = capacity.round_robin();
    for task in tasks.iter_mut() {
        if task.copies.is_empty() {
            task.copies.extend(free_slots.next());
        }
        task.copies.iter().for_each(|thread| loads.add(*thread));
    }
}

fn assign_standby(tasks: &mut [TaskPlacement], loads: &mut Loads, replicas: usize) {
    let copies = tasks.len() + replicas * tasks.iter().filter(|task| task.is_stateful).count();
    let quota = copies.div_ceil(loads.members.len());
    for task in tasks.iter_mut().filter(|task| task.is_stateful) {
        for &(_, thread) in &task.before {
            if task.copies.len() <= replicas
                && !task.is_in(thread.process)
                && loads.of(thread) < quota
            {
                task.copies.push(thread);
                loads.add(thread);
            }
        }
    }
    for task in tasks.iter_mut().filter(|task| task.is_stateful) {
        while task.copies.len() <= replicas
            && let Some(thread) = next_standby(task, loads, quota)
        {
            task.copies.push(thread);
            loads.add(thread);
        }
    }
}

/// Picks the member for the next standby. State moves to another process only for a member below
/// its quota.
fn next_standby(task: &TaskPlacement, loads: &Loads, quota: usize) -> Option<Thread> {
    let before = task.before.iter().map(|(_, thread)| *thread);
    let mut before = before.filter(|thread| !task.is_in(thread.process));
    let least_loaded = loads.order.iter().find(|(_, process)| !task.is_in(*process));
    let least_loaded = least_loaded.and_then(|(_, process)| loads.least_loaded_in(*process));
    let sticky = before.clone().filter_map(|thread| loads.least_loaded_in(thread.process));
    sticky
        .chain(least_loaded)
        .find(|thread| loads.of(*thread) < quota)
        .or(before.next())
        .or(least_loaded)
}
