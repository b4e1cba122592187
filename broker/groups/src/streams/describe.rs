//! StreamsGroupDescribe.

use protocol::messages::streams_group_describe_response::{
    self as described, Assignment, DescribedGroup, Endpoint, KeyValue, TaskIds,
};
use protocol::messages::streams_group_topology_value::{Subtopology, TopicConfig, TopicInfo};
use protocol::{ErrorCode, Str};

use super::group::StreamsGroup;
use super::layout::Layout;
use super::member::Member;
use super::task::{Role, Task, by_subtopology};
use super::topology::Topology;
use crate::consumer::Topics;

impl StreamsGroup {
    pub(crate) fn describe(&self, id: &Str, topics: &dyn Topics) -> DescribedGroup {
        DescribedGroup {
            group_id: id.clone(),
            group_state: self.state().name().into(),
            group_epoch: self.epoch.number,
            assignment_epoch: self.target_epoch(),
            topology: self.topology.as_ref().map(|group_topology| {
                topology(group_topology, &Layout::new(group_topology, topics))
            }),
            members: self
                .members
                .iter()
                .map(|(id, member)| self.describe_member(id, member))
                .collect(),
            ..DescribedGroup::default()
        }
    }

    fn describe_member(&self, id: &Str, member: &Member) -> described::Member {
        let profile = member.profile.clone();
        let tags = profile.client_tags.into_iter();
        described::Member {
            member_id: id.clone(),
            member_epoch: member.progress.epoch,
            instance_id: profile.instance_id,
            rack_id: profile.rack_id,
            client_id: profile.client_id,
            client_host: profile.client_host,
            topology_epoch: profile.topology_epoch,
            process_id: profile.process_id,
            user_endpoint: profile
                .user_endpoint
                .map(|endpoint| Endpoint { host: endpoint.host, port: endpoint.port }),
            client_tags: tags.map(|tag| KeyValue { key: tag.key, value: tag.value }).collect(),
            assignment: assignment(member.progress.assigned.keys()),
            target_assignment: assignment(self.target.get(id).into_iter().flatten()),
            ..described::Member::default()
        }
    }
}

fn assignment<'a>(tasks: impl Iterator<Item = &'a Task> + Clone) -> Assignment {
    let entry = |subtopology_id, partitions| TaskIds { subtopology_id, partitions };
    Assignment {
        active_tasks: by_subtopology(tasks.clone(), Role::Active, entry),
        standby_tasks: by_subtopology(tasks, Role::Standby, entry),
        warmup_tasks: Vec::new(),
    }
}

/// Describes the topology, with the required partition counts of internal topics if known.
fn topology(topology: &Topology, layout: &Layout) -> described::Topology {
    let config =
        |config: &TopicConfig| KeyValue { key: config.key.clone(), value: config.value.clone() };
    let topic = |topic: &TopicInfo| described::TopicInfo {
        name: topic.name.clone(),
        partitions: layout.partitions.get(&topic.name).copied().unwrap_or(topic.partitions),
        replication_factor: topic.replication_factor,
        topic_configs: topic.topic_configs.iter().map(config).collect(),
    };
    let subtopology = |subtopology: &Subtopology| described::Subtopology {
        subtopology_id: subtopology.subtopology_id.clone(),
        source_topics: subtopology.source_topics.clone(),
        repartition_sink_topics: subtopology.repartition_sink_topics.clone(),
        state_changelog_topics: subtopology.state_changelog_topics.iter().map(topic).collect(),
        repartition_source_topics: subtopology
            .repartition_source_topics
            .iter()
            .map(topic)
            .collect(),
    };
    let subtopologies = Some(topology.subtopologies().iter().map(subtopology).collect());
    described::Topology { epoch: topology.epoch(), subtopologies }
}

pub(crate) fn group_not_found(id: &Str, has_other_type: bool) -> DescribedGroup {
    let problem = if has_other_type { "is not a streams group" } else { "not found" };
    DescribedGroup {
        error_code: ErrorCode::GROUP_ID_NOT_FOUND.0,
        error_message: Some(format!("Group {id} {problem}.").into()),
        group_id: id.clone(),
        ..DescribedGroup::default()
    }
}
