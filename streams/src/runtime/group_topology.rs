//! Describes a topology and its tasks for the streams group coordinator. No I/O.

use crate::task::store_specs;
use crate::topology::{InternalTopicKind, Subtopology, TaskId, Topic, Topology};
use protocol::Str;
use protocol::messages::streams_group_heartbeat_request::{
    self as request, CopartitionGroup, KeyValue, TopicInfo,
};
use std::collections::BTreeMap;

/// Reports the actual partition counts (`inputs`) of the repartition topics that the worker
/// created, since they do not grow with a source.
pub(super) fn describe(
    topology: &Topology,
    application_id: &str,
    inputs: &BTreeMap<Str, i32>,
) -> request::Topology {
    let describe = |(index, part): (usize, &Subtopology)| {
        let names = |topics: &[Topic], is_internal: bool| -> Vec<Str> {
            let matching =
                topics.iter().filter(|t| matches!(t, Topic::Repartition(_)) == is_internal);
            matching.map(|topic| topic.full_name(application_id)).collect()
        };
        let repartitioned = names(&part.sources, true).into_iter().map(|name| TopicInfo {
            partitions: inputs.get(&name).copied().unwrap_or(0),
            ..internal(name, InternalTopicKind::Repartition)
        });
        let changelogs = store_specs(topology, index).into_iter();
        let mut described = request::Subtopology {
            subtopology_id: index.to_string().into(),
            source_topics: names(&part.sources, false),
            repartition_source_topics: repartitioned.collect(),
            repartition_sink_topics: names(&part.sinks, true),
            state_changelog_topics: changelogs
                .map(|spec| internal(spec.changelog(application_id), InternalTopicKind::Changelog))
                .collect(),
            ..request::Subtopology::default()
        };
        if topology.is_copartitioned(part) && part.sources.len() > 1 {
            described.copartition_groups.push(CopartitionGroup {
                source_topics: (0..).take(described.source_topics.len()).collect(),
                repartition_source_topics: (0..)
                    .take(described.repartition_source_topics.len())
                    .collect(),
                source_topic_regex: Vec::new(),
            });
        }
        described
    };
    let parts = topology.subtopologies().iter().enumerate();
    let with_input = parts.filter(|(_, part)| !part.sources.is_empty());
    request::Topology { epoch: 0, subtopologies: with_input.map(describe).collect() }
}

/// The coordinator recreates the topic if it is deleted.
fn internal(name: Str, kind: InternalTopicKind) -> TopicInfo {
    let config = |(key, value): (&'static str, &'static str)| KeyValue {
        key: key.into(),
        value: value.into(),
    };
    let topic_configs = kind.configs().into_iter().map(config).collect();
    TopicInfo { name, partitions: 0, replication_factor: 0, topic_configs }
}

pub(super) fn task_id((subtopology, partition): (Str, i32)) -> Option<TaskId> {
    Some(TaskId { subtopology: subtopology.parse().ok()?, partition })
}
