//! [`Slots`]: the partitions of an internal topic that this broker leads, with a coordinator for each.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::mem;
use std::sync::Arc;

use groups::partition_for;
use parking_lot::{Mutex, RwLock};
use protocol::ErrorCode;
use quorum::MetadataImage;

use super::log::Leadership;

/// The partitions of one topic that this broker leads.
#[derive(Debug)]
pub(crate) struct Slots<C> {
    topic: &'static str,
    node_id: i32,
    slots: RwLock<HashMap<i32, Arc<Slot<C>>>>,
    /// Offset of the last applied image. The lock serializes updates.
    followed: Mutex<u64>,
}

/// A partition that this broker leads.
#[derive(Debug)]
pub(crate) struct Slot<C> {
    /// The leadership for which the slot is valid.
    pub(crate) led: Leadership,
    pub(crate) state: Mutex<SlotState<C>>,
}

#[derive(Debug)]
pub(crate) enum SlotState<C> {
    Loading,
    /// Loading failed and is being retried.
    Failing,
    /// The ISR is too small to commit the log tail. Committed state is served read-only.
    ReadOnly(C),
    Ready(C),
    /// Leadership moved or has a new epoch.
    Gone,
}

/// The leadership changes in an image.
#[derive(Debug)]
pub(crate) struct Followed<C> {
    /// Newly led partitions, which must be loaded.
    pub(crate) begun: Vec<Arc<Slot<C>>>,
    /// The coordinators of ended leaderships.
    pub(crate) ended: Vec<C>,
}

impl<C> Slots<C> {
    pub(crate) fn new(topic: &'static str, node_id: i32) -> Self {
        Self { topic, node_id, slots: RwLock::default(), followed: Mutex::default() }
    }

    /// Applies an image's leadership changes, or returns `None` if it is not newer. Does not block
    /// on disk.
    pub(crate) fn follow(&self, image: &MetadataImage) -> Option<Followed<C>> {
        let mut followed = self.followed.lock();
        if *followed >= image.offset() {
            return None;
        }
        *followed = image.offset();
        let led = self.led(image);
        let (mut begun, mut ended) = (Vec::new(), Vec::new());
        let mut slots = self.slots.write();
        slots.retain(|partition, slot| {
            let stays = led.get(partition) == Some(&slot.led);
            if !stays {
                ended.extend(mem::replace(&mut *slot.state.lock(), SlotState::Gone).ended());
            }
            stays
        });
        for (partition, led) in led {
            if let Entry::Vacant(vacant) = slots.entry(partition) {
                let slot = Arc::new(Slot { led, state: Mutex::new(SlotState::Loading) });
                begun.push(Arc::clone(vacant.insert(slot)));
            }
        }
        Some(Followed { begun, ended })
    }

    fn led(&self, image: &MetadataImage) -> HashMap<i32, Leadership> {
        let Some(topic) = image.topic(self.topic) else { return HashMap::new() };
        let mine = topic.iter().filter(|(_, partition)| partition.leader == self.node_id);
        let leadership = |partition, epoch| Leadership { topic_id: topic.id, partition, epoch };
        mine.map(|(partition, of)| (partition, leadership(partition, of.leader_epoch))).collect()
    }

    /// Returns the slot for a group id or transactional id.
    ///
    /// # Errors
    /// COORDINATOR_NOT_AVAILABLE before there is a topic, NOT_COORDINATOR when another broker
    /// leads.
    pub(crate) fn of(&self, image: &MetadataImage, name: &str) -> Result<Arc<Slot<C>>, ErrorCode> {
        let topic = image.topic(self.topic).ok_or(ErrorCode::COORDINATOR_NOT_AVAILABLE)?;
        let count = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
        self.get(partition_for(name, count)).ok_or(ErrorCode::NOT_COORDINATOR)
    }

    /// The slot of a partition, if it is led here.
    pub(crate) fn get(&self, partition: i32) -> Option<Arc<Slot<C>>> {
        self.slots.read().get(&partition).cloned()
    }

    /// All slots, in the order of their partitions.
    pub(crate) fn all(&self) -> Vec<Arc<Slot<C>>> {
        let mut slots: Vec<Arc<Slot<C>>> = self.slots.read().values().cloned().collect();
        slots.sort_by_key(|slot| slot.led.partition);
        slots
    }

    /// Whether each partition has a leader, here or elsewhere, that clients can ask.
    pub(crate) fn are_led(&self, image: &MetadataImage) -> bool {
        let serves = |leader| image.broker(leader).is_some_and(|broker| !broker.fenced);
        let mut partitions = image.topic(self.topic).into_iter().flat_map(|topic| topic.iter());
        partitions.all(|(_, partition)| serves(partition.leader))
    }

    /// Returns whether every partition has finished its first load attempt.
    pub(crate) fn are_loaded(&self) -> bool {
        self.slots.read().values().all(|slot| !matches!(*slot.state.lock(), SlotState::Loading))
    }
}

impl<C> Slot<C> {
    pub(crate) fn is_gone(&self) -> bool {
        matches!(*self.state.lock(), SlotState::Gone)
    }

    /// Marks the initial load as failed or slow.
    pub(crate) fn fail(&self) {
        let state = &mut *self.state.lock();
        if matches!(state, SlotState::Loading) {
            *state = SlotState::Failing;
        }
    }

    /// Runs a closure on the coordinator.
    ///
    /// # Errors
    /// As [`SlotState::refusal`].
    pub(crate) fn with<R>(&self, act: impl FnOnce(&mut C) -> R) -> Result<R, ErrorCode> {
        match &mut *self.state.lock() {
            SlotState::Ready(coordinator) => Ok(act(coordinator)),
            other => Err(other.refusal()),
        }
    }
}

impl<C> SlotState<C> {
    /// Returns COORDINATOR_LOAD_IN_PROGRESS, or NOT_COORDINATOR if leadership was lost.
    pub(crate) fn refusal(&self) -> ErrorCode {
        match self {
            Self::Gone => ErrorCode::NOT_COORDINATOR,
            _ => ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
        }
    }

    /// Extracts the coordinator of an ended leadership.
    fn ended(self) -> Option<C> {
        match self {
            Self::Ready(coordinator) | Self::ReadOnly(coordinator) => Some(coordinator),
            Self::Loading | Self::Failing | Self::Gone => None,
        }
    }
}
