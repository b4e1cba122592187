//! An immutable snapshot of the partitions.

use std::sync::Arc;

use protocol::{ErrorCode, Str, Uuid};
use quorum::PagedMap;

use crate::metrics::usage::TopicUsage;
use crate::partition::Partition;

/// The local state of one partition.
#[derive(Debug, Clone)]
pub(crate) enum Slot {
    /// It is not on this broker.
    NotHosted,
    Online(Arc<Partition>),
    /// Its log could not be opened. The cause is logged.
    Offline,
    /// Opening ran out of disk space or descriptors, and will be retried.
    NoSpace,
    /// Its log was here and is gone. An empty one takes its place once the controller knows: see
    /// [`crate::partition::resignations`].
    Lost,
}

/// A topic's partitions.
#[derive(Debug, Clone)]
pub(crate) struct HostedTopic {
    pub(crate) name: Str,
    pub(crate) id: Uuid,
    pub(crate) usage: Arc<TopicUsage>,
    pub(in crate::partition) slots: Vec<Slot>,
}

impl HostedTopic {
    /// A partition that this broker serves.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR.
    pub(crate) fn partition(&self, index: i32) -> Result<&Arc<Partition>, ErrorCode> {
        match usize::try_from(index).ok().and_then(|index| self.slots.get(index)) {
            Some(Slot::Online(partition)) => Ok(partition),
            Some(Slot::Offline | Slot::NoSpace | Slot::Lost) => Err(ErrorCode::KAFKA_STORAGE_ERROR),
            Some(Slot::NotHosted) => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
            None => Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
        }
    }

    /// Returns whether any partition may be opened later without a metadata change.
    fn may_open(&self) -> bool {
        self.slots.iter().any(|slot| matches!(slot, Slot::NoSpace | Slot::Lost))
    }

    /// How many partitions should be served and are not.
    fn offline(&self) -> usize {
        self.slots.iter().filter(|slot| !matches!(slot, Slot::Online(_) | Slot::NotHosted)).count()
    }

    pub(crate) fn online(&self) -> impl Iterator<Item = &Arc<Partition>> {
        self.slots.iter().filter_map(|slot| match slot {
            Slot::Online(partition) => Some(partition),
            _ => None,
        })
    }
}

/// A topic before and after a change, or `None` where it does not exist.
type Change<'a> = (Option<&'a Arc<HostedTopic>>, Option<&'a Arc<HostedTopic>>);

/// A snapshot of all topics. A request loads it once and then needs no locks. Updates publish a
/// modified clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct PartitionsView {
    by_name: PagedMap<Str, Arc<HostedTopic>>,
    by_id: PagedMap<Uuid, Arc<HostedTopic>>,
    unopened: PagedMap<Uuid, Arc<HostedTopic>>,
    online: usize,
    offline: usize,
}

impl PartitionsView {
    pub(crate) fn by_name(&self, name: &str) -> Option<&Arc<HostedTopic>> {
        self.by_name.get(name)
    }

    pub(crate) fn by_id(&self, id: &Uuid) -> Option<&Arc<HostedTopic>> {
        self.by_id.get(id)
    }

    /// Returns the topics in the order of their names.
    pub(crate) fn topics(&self) -> impl Iterator<Item = &Arc<HostedTopic>> {
        self.by_name.values()
    }

    pub(crate) fn online(&self) -> impl Iterator<Item = &Arc<Partition>> {
        self.by_name.values().flat_map(|topic| topic.online())
    }

    /// Returns the topics changed since `before`.
    pub(crate) fn changes_since<'a>(&'a self, before: &'a Self) -> Vec<Change<'a>> {
        self.by_id.differences(&before.by_id, Arc::ptr_eq)
    }

    /// Returns topics with partitions that may be opened later without a metadata change.
    pub(super) fn unopened(&self) -> impl Iterator<Item = &Arc<HostedTopic>> {
        self.unopened.values()
    }

    /// Returns the numbers of online and offline partitions.
    pub(super) fn counts(&self) -> (usize, usize) {
        (self.online, self.offline)
    }

    /// Adds a topic, or replaces the one with its id. Another topic of its name must have been
    /// removed.
    pub(super) fn insert(&mut self, topic: Arc<HostedTopic>) {
        self.remove(&topic.id);
        self.online += topic.online().count();
        self.offline += topic.offline();
        if topic.may_open() {
            self.unopened.insert(topic.id, Arc::clone(&topic));
        }
        self.by_id.insert(topic.id, Arc::clone(&topic));
        self.by_name.insert(topic.name.clone(), topic);
    }

    pub(super) fn remove(&mut self, id: &Uuid) {
        let Some(topic) = self.by_id.remove(id) else { return };
        self.by_name.remove(&topic.name);
        self.unopened.remove(id);
        self.online -= topic.online().count();
        self.offline -= topic.offline();
    }
}
