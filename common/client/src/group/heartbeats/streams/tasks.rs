//! Conversion between heartbeat task lists and input partitions, without I/O.

use std::collections::HashMap;

use protocol::Str;
use protocol::messages::StreamsGroupHeartbeatResponse;
use protocol::messages::streams_group_heartbeat_request::{Subtopology, TaskIds, Topology};

use crate::TopicPartition;
use crate::group::heartbeats::assignment::Assignment;

/// Role of a task. A task that changes role is revoked and reassigned.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    #[default]
    Active,
    Standby,
}

/// A role, and the id of a subtopology.
pub(super) type Kind = (Role, Str);

/// The partition numbers of tasks, by their kinds.
pub(super) type Tasks = Assignment<Kind>;

/// The number of partitions of each topic.
pub(super) type Counts = HashMap<Str, i32>;

/// Returns the tasks that `response` assigns, or `None` if unchanged.
pub(super) fn assigned(response: &StreamsGroupHeartbeatResponse) -> Option<Tasks> {
    let active = response.active_tasks.as_ref()?.iter().map(|of| (Role::Active, of));
    let standby = response.standby_tasks.iter().flatten().map(|of| (Role::Standby, of));
    let mut tasks = Tasks::new();
    for (role, of) in active.chain(standby).filter(|(_, of)| !of.partitions.is_empty()) {
        tasks.entry((role, Str::copy(&of.subtopology_id))).or_default().extend(&of.partitions);
    }
    Some(tasks)
}

/// Lists the tasks of one role for a request.
pub(super) fn listed(tasks: &Tasks, role: Role) -> Vec<TaskIds> {
    let of_role = tasks.iter().filter(|((of, _), _)| *of == role);
    of_role
        .map(|((_, id), partitions)| TaskIds {
            subtopology_id: id.clone(),
            partitions: partitions.iter().copied().collect(),
        })
        .collect()
}

fn each(tasks: &Tasks, role: Role) -> impl Iterator<Item = (&Str, i32)> {
    let of_role = tasks.iter().filter(move |((of, _), _)| *of == role);
    of_role.flat_map(|((_, id), partitions)| partitions.iter().map(move |number| (id, *number)))
}

pub(super) fn standby(tasks: &Tasks) -> Vec<(Str, i32)> {
    each(tasks, Role::Standby).map(|(id, number)| (id.clone(), number)).collect()
}

pub(super) fn inputs(of: &Subtopology) -> impl Iterator<Item = &Str> {
    of.source_topics.iter().chain(of.repartition_source_topics.iter().map(|topic| &topic.name))
}

/// Returns a task's input partitions. The largest input sets the task count, so the last tasks skip
/// smaller inputs.
fn read_by((id, number): (&Str, i32), topology: &Topology, counts: &Counts) -> Vec<TopicPartition> {
    let topics =
        topology.subtopologies.iter().filter(|of| of.subtopology_id == *id).flat_map(inputs);
    let wide = topics.filter(|topic| counts.get(*topic).is_some_and(|count| number < *count));
    wide.map(|topic| TopicPartition::new(topic.clone(), number)).collect()
}

/// Returns the input partitions of the active tasks.
pub(super) fn partitions(
    tasks: &Tasks,
    topology: &Topology,
    counts: &Counts,
) -> Vec<TopicPartition> {
    each(tasks, Role::Active).flat_map(|task| read_by(task, topology, counts)).collect()
}

pub(super) fn all_have_input(tasks: &Tasks, topology: &Topology, counts: &Counts) -> bool {
    each(tasks, Role::Active).all(|task| !read_by(task, topology, counts).is_empty())
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use protocol::messages::streams_group_heartbeat_response as response;

    use super::*;
    use crate::group::heartbeats::assignment::{Member, Step};

    fn of(active: &[i32], standby: &[i32]) -> Tasks {
        let list = |partitions: &[i32]| {
            Some(vec![response::TaskIds {
                subtopology_id: "0".into(),
                partitions: partitions.to_vec(),
            }])
        };
        let (active_tasks, standby_tasks) = (list(active), list(standby));
        assigned(&StreamsGroupHeartbeatResponse {
            active_tasks,
            standby_tasks,
            ..Default::default()
        })
        .unwrap()
    }

    #[test]
    fn an_active_task_reads_its_partition_of_each_input_that_has_one() {
        let source_topics = vec!["wide".into(), "narrow".into()];
        let merge = Subtopology { subtopology_id: "0".into(), source_topics, ..Default::default() };
        let topology = Topology { epoch: 0, subtopologies: vec![merge] };
        let counts = Counts::from([("wide".into(), 3), ("narrow".into(), 1)]);
        let read =
            [("wide", 0), ("narrow", 0), ("wide", 2)].map(|(t, p)| TopicPartition::new(t, p));
        assert_eq!(partitions(&of(&[0, 2], &[1]), &topology, &counts), read);
        assert_eq!(standby(&of(&[0, 2], &[1])), [("0".into(), 1)]);
        assert!(all_have_input(&of(&[0, 2], &[]), &topology, &counts));
        assert!(!all_have_input(&of(&[3], &[]), &topology, &counts));
        assert_eq!(assigned(&StreamsGroupHeartbeatResponse::default()), None);
    }

    #[test]
    fn task_is_reported_as_owned_until_revoked() {
        let (mut member, now) = (Member::<Kind>::default(), Instant::now());
        let beat = |member: &mut Member<Kind>, target| {
            member.answered((Vec::new(), member.held().clone()), target, now);
            member.step(&[], true, now)
        };
        assert_eq!(beat(&mut member, Some(of(&[0, 1], &[]))), Step::Show);
        member.show();
        assert_eq!(beat(&mut member, Some(of(&[0], &[1]))), Step::GiveUp);
        assert_eq!(*member.give_up(true), of(&[0], &[]));
        assert_eq!(listed(member.held(), Role::Active)[0].partitions, [0, 1]);
        member.given_up();
        assert_eq!(member.step(&[], true, now), Step::Report);
        assert_eq!(listed(member.held(), Role::Active)[0].partitions, [0]);
        assert_eq!(beat(&mut member, None), Step::Show);
        assert_eq!(*member.show(), of(&[0], &[1]));
    }
}
