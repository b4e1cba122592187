//! Inputs that were made anew while this worker read them: offsets that it has committed to the group may be the old topics'.
//!
//! That holds only for partitions which it has had ever since. Of any other, the group may know how far another worker has read the new topic.

use client::TopicPartition;
use protocol::Uuid;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// A worker that is so long between two sessions may lose its partitions to others without knowing.
const ABSENT: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct NewTopics {
    /// For each of the worker's partitions, the id of the topic that its offset in the group belongs to.
    ids: BTreeMap<TopicPartition, Uuid>,
    absent_since: Option<Instant>,
}

impl NewTopics {
    /// The worker begins to read a partition of the topic `topic_id`. Returns whether the group's offset may be of another topic.
    pub(super) fn begin(&mut self, id: &TopicPartition, topic_id: Uuid) -> bool {
        *self.ids.entry(id.clone()).or_insert(topic_id) != topic_id
    }

    /// The group has taken an offset of the topic `topic_id`.
    pub(super) fn committed(&mut self, id: &TopicPartition, topic_id: Uuid) {
        self.ids.insert(id.clone(), topic_id);
    }

    /// A session has stopped polling.
    pub(super) fn stopped(&mut self, now: Instant) {
        self.absent_since.get_or_insert(now);
    }

    /// The worker has got an assignment.
    pub(super) fn resumed(&mut self, now: Instant) {
        if self.absent_since.take().is_some_and(|since| now.duration_since(since) > ABSENT) {
            self.ids.clear();
        }
    }

    /// Other workers may read all partitions but these.
    pub(super) fn keep(&mut self, assigned: &[TopicPartition]) {
        self.ids.retain(|id, _| assigned.contains(id));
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

    #[test]
    fn a_partition_is_not_new_after_a_long_absence_however_many_sessions_have_failed() {
        let (id, start) = (TopicPartition::new("lines", 0), Instant::now());
        let mut topics = NewTopics::default();
        topics.begin(&id, Uuid([1; 16]));
        topics.stopped(start);
        topics.resumed(start + ABSENT);
        topics.resumed(start + ABSENT * 2);
        assert!(topics.begin(&id, Uuid([2; 16])));
        topics.stopped(start + ABSENT * 2);
        topics.stopped(start + ABSENT * 3);
        topics.resumed(start + ABSENT * 4);
        assert!(!topics.begin(&id, Uuid([2; 16])));
    }
}
