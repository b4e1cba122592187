//! Inputs that were made anew while this worker read them: offsets that it has committed to the group may be the old topics'.
//!
//! That holds only for partitions which it has had ever since. Of any other, the group may know how far another worker has read the new topic.

use client::TopicPartition;
use protocol::Uuid;
use std::collections::BTreeMap;

/// For each of the worker's partitions, the id of the topic that its offset in the group belongs to.
#[derive(Debug, Default)]
pub(super) struct NewTopics(BTreeMap<TopicPartition, Uuid>);

impl NewTopics {
    /// The worker begins to read a partition of the topic `topic_id`. Returns whether the group's offset may be of another topic.
    pub(super) fn begin(&mut self, id: &TopicPartition, topic_id: Uuid) -> bool {
        *self.0.entry(id.clone()).or_insert(topic_id) != topic_id
    }

    /// The group has taken an offset of the topic `topic_id`.
    pub(super) fn committed(&mut self, id: &TopicPartition, topic_id: Uuid) {
        self.0.insert(id.clone(), topic_id);
    }

    /// Other workers may read all partitions but these.
    pub(super) fn keep(&mut self, assigned: &[TopicPartition]) {
        self.0.retain(|id, _| assigned.contains(id));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_is_new_until_its_offset_is_committed_or_another_worker_has_had_it() {
        let ids = [0, 1, 2, 3].map(|partition| TopicPartition::new("lines", partition));
        let (old, new) = (Uuid([1; 16]), Uuid([2; 16]));
        let mut topics = NewTopics::default();
        assert!(ids[..3].iter().all(|id| !topics.begin(id, old)));
        let are_new = |topics: &mut NewTopics| ids.each_ref().map(|id| topics.begin(id, new));
        assert_eq!(are_new(&mut topics), [true, true, true, false]);
        topics.committed(&ids[0], new);
        topics.keep(&ids[..2]);
        assert_eq!(are_new(&mut topics), [false, true, false, false]);
    }
}
