//! Divides a recovery into commands, because a frame of the metadata log has a limited size.

use quorum::MetadataRecord;
use quorum::controller::RestoredTopic;

use crate::partition::is_internal;

/// The estimated size of a command. A frame may have 16 MiB.
const STEP_BYTES: usize = if cfg!(feature = "simulation") { 2 << 10 } else { 2 << 20 };
/// The estimated size of a record without its keys and values.
const RECORD_BYTES: usize = 200;

#[derive(Debug, Default)]
pub(super) struct Step {
    pub(super) settings: Vec<MetadataRecord>,
    pub(super) topics: Vec<RestoredTopic>,
    bytes: usize,
}

impl Step {
    pub(super) fn of(topics: Vec<RestoredTopic>) -> Self {
        Self { topics, ..Self::default() }
    }
}

/// Returns at least one step. The settings come first, so that no topic exists without its ACLs.
/// Internal topics come last, because coordinators delete the offsets of topics that do not exist.
pub(super) fn divide(settings: Vec<MetadataRecord>, mut topics: Vec<RestoredTopic>) -> Vec<Step> {
    topics.sort_by_key(|topic| is_internal(&topic.topic.name));
    let mut steps = vec![Step::default()];
    for record in settings {
        let bytes = serde_json::to_vec(&record).map_or(0, |json| json.len());
        with_capacity(&mut steps, bytes).settings.push(record);
    }
    for topic in topics {
        let records = 2 + topic.topic.num_partitions.max(0) as usize;
        let config_bytes = |(key, value): (&String, &String)| {
            RECORD_BYTES + topic.topic.name.len() + key.len() + value.len()
        };
        let config_bytes: usize = topic.archived_configs.iter().map(config_bytes).sum();
        with_capacity(&mut steps, records * RECORD_BYTES + config_bytes).topics.push(topic);
    }
    steps
}

/// Reserves `bytes` in the last step, or in a new one.
fn with_capacity(steps: &mut Vec<Step>, bytes: usize) -> &mut Step {
    if steps.last().is_none_or(|step| step.bytes > 0 && step.bytes + bytes > STEP_BYTES) {
        steps.push(Step::default());
    }
    let last = steps.len() - 1;
    steps[last].bytes += bytes;
    &mut steps[last]
}

#[cfg(test)]
mod tests {
    use quorum::controller::NewTopic;

    use super::*;

    fn large_topic(name: &str) -> RestoredTopic {
        let topic = NewTopic {
            name: name.to_owned(),
            num_partitions: (STEP_BYTES / RECORD_BYTES) as i32,
            replication_factor: 1,
            assignments: Vec::new(),
            configs: Vec::new(),
        };
        let (archived_configs, row) = Default::default();
        RestoredTopic { topic, archived_configs, id: None, leader_epoch: 0, row }
    }

    #[test]
    fn group_offsets_are_created_after_their_topics() {
        let topics = ["a", "__consumer_offsets", "b"].map(large_topic);
        let steps = divide(Vec::new(), topics.into());
        let names: Vec<_> = steps.iter().map(|step| &*step.topics[0].topic.name).collect();
        assert_eq!(names, ["a", "b", "__consumer_offsets"]);
    }
}
