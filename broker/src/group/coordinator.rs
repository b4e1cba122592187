//! Which partitions of `__consumer_offsets` this broker leads, and what their groups decide.

use std::collections::VecDeque;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use groups::coordinator::{Answer, Output};
use groups::record::KeyValue;
use groups::{GroupSettings, Now, OFFSETS_TOPIC};
use parking_lot::Mutex;
use protocol::records::Compression;
use protocol::{EncodeError, ErrorCode, Uuid};
use quorum::MetadataImage;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::expressions::Expressions;
use super::known::Known;
use super::settings;
use super::timer::Timer;
use crate::clock::Clock;
use crate::config::Configs;
use crate::image_cell::ImageCell;
use crate::internal_topics::log::CoordinatorLog;
use crate::internal_topics::slots::{self, Slots};
use crate::metrics::Metrics;

/// The groups of one partition, and who waits for their answers.
pub(super) type Coordinator = groups::Coordinator<oneshot::Sender<Answer>>;
pub(super) type Slot = slots::Slot<Coordinator>;
pub(super) type SlotState = slots::SlotState<Coordinator>;

/// The group coordinator; clones share it.
#[derive(Debug, Clone)]
pub(crate) struct GroupCoordinator {
    pub(super) inner: Arc<Inner>,
}

#[derive(Debug)]
pub(super) struct Inner {
    pub(super) settings: GroupSettings,
    offsets_retention_ms: i64,
    sweep_interval_ms: u64,
    /// `offsets.commit.timeout.ms`: so long whoever asked for a write waits for it.
    pub(super) commit_timeout: Duration,
    /// `offsets.load.buffer.size`: so much of a partition is read at once.
    pub(super) load_bytes: usize,
    /// `offsets.topic.compression.codec`.
    pub(super) codec: Compression,
    pub(super) log: Arc<dyn CoordinatorLog>,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) image: Arc<ImageCell>,
    pub(super) metrics: Arc<Metrics>,
    pub(super) configs: Arc<Configs>,
    pub(super) slots: Slots<Coordinator>,
    /// The image that [`Inner::follow`] saw last: topics that are missing since were deleted.
    pub(super) last_image: Mutex<Arc<MetadataImage>>,
    pub(super) known: Known,
    pub(super) expressions: Expressions,
    pub(super) timer: Timer,
    tasks: TaskTracker,
    stop: CancellationToken,
}

impl GroupCoordinator {
    /// A coordinator over the partitions that the image gives to this broker, now and later. It does nothing before
    /// [`GroupCoordinator::start`].
    pub(crate) fn new(
        node_id: i32,
        configs: &Arc<Configs>,
        log: Arc<dyn CoordinatorLog>,
        clock: Arc<dyn Clock>,
        image: Arc<ImageCell>,
        metrics: Arc<Metrics>,
        (tasks, stop): (TaskTracker, CancellationToken),
    ) -> Self {
        let long = |key: &str| configs.static_long(key);
        let at_least_0 = |key: &str| u64::try_from(long(key)).unwrap_or(0);
        let threads = usize::try_from(long("group.coordinator.background.threads")).unwrap_or(1);
        settings::warn_of_contradictions(configs);
        let inner = Inner {
            settings: settings::classic(configs),
            offsets_retention_ms: long("offsets.retention.minutes").saturating_mul(60_000),
            sweep_interval_ms: at_least_0("offsets.retention.check.interval.ms").max(1),
            commit_timeout: Duration::from_millis(at_least_0("offsets.commit.timeout.ms")),
            load_bytes: usize::try_from(long("offsets.load.buffer.size")).unwrap_or(usize::MAX),
            codec: settings::codec(configs),
            log,
            clock,
            image,
            metrics,
            configs: Arc::clone(configs),
            slots: Slots::new(OFFSETS_TOPIC, node_id),
            last_image: Mutex::default(),
            known: Known::new(configs),
            expressions: Expressions::new(threads),
            timer: Timer::default(),
            tasks,
            stop,
        };
        Self { inner: Arc::new(inner) }
    }

    /// Begins to load groups and to wake them in time. Call it within the runtime.
    pub(crate) fn start(&self) {
        let inner = &self.inner;
        inner.follow(&inner.image());
        inner.spawn(Arc::clone(inner).follow_forever());
        inner.spawn(Arc::clone(inner).wake_groups());
        inner.spawn(Arc::clone(inner).sweep_forever());
    }

    /// Whether no partition is being read for the first time.
    pub(crate) fn is_loaded(&self) -> bool {
        self.inner.slots.are_loaded()
    }
}

impl Inner {
    pub(super) fn now(&self) -> Now {
        Now { monotonic_ms: self.clock.monotonic_ms(), wall_ms: self.clock.now_ms() }
    }

    pub(super) fn image(&self) -> Arc<MetadataImage> {
        self.image.load()
    }

    /// Runs a task until it ends or the broker stops.
    pub(super) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let stop = self.stop.clone();
        self.tasks.spawn(async move {
            tokio::select! {
                () = stop.cancelled() => {}
                () = task => {}
            }
        });
    }

    /// The slot of a group's partition.
    ///
    /// # Errors
    /// COORDINATOR_NOT_AVAILABLE before there is a topic for offsets, NOT_COORDINATOR when another broker leads.
    pub(super) fn slot(self: &Arc<Self>, group_id: &str) -> Result<Arc<Slot>, ErrorCode> {
        let image = self.image();
        // The task that follows images may be a moment late, and the client that made the topic is here already.
        self.follow(&image);
        self.slots.of(&image, group_id)
    }

    /// Does something with the coordinator of a group.
    ///
    /// # Errors
    /// As [`Inner::slot`]; COORDINATOR_LOAD_IN_PROGRESS.
    pub(super) fn with_coordinator<R>(
        self: &Arc<Self>,
        group_id: &str,
        act: impl FnOnce(&Arc<Slot>, &mut Coordinator) -> R,
    ) -> Result<R, ErrorCode> {
        let slot = self.slot(group_id)?;
        slot.with(|coordinator| act(&slot, coordinator))
    }

    /// Looks at the coordinator of a group, also when nothing in it can be changed: `true` then.
    ///
    /// # Errors
    /// As [`Inner::with_coordinator`].
    pub(super) fn read_coordinator<R>(
        self: &Arc<Self>,
        group_id: &str,
        look: impl FnOnce(&Coordinator, bool) -> R,
    ) -> Result<R, ErrorCode> {
        let slot = self.slot(group_id)?;
        let state = slot.state.lock();
        match &*state {
            SlotState::Ready(coordinator) => Ok(look(coordinator, false)),
            SlotState::ReadOnly(coordinator) => Ok(look(coordinator, true)),
            other => Err(other.refusal()),
        }
    }

    /// Does something with every partition whose groups can be changed.
    pub(super) fn on_every_slot(
        self: &Arc<Self>,
        mut act: impl FnMut(&Arc<Self>, &Arc<Slot>, &mut Coordinator),
    ) {
        for slot in self.slots.all() {
            if let SlotState::Ready(coordinator) = &mut *slot.state.lock() {
                act(self, &slot, coordinator);
            }
        }
    }

    /// Carries out what a coordinator wants, and what follows from that. Under the slot's lock. Gives why the first append was refused
    /// that was; whoever waits for it has been answered.
    pub(super) fn carry_out(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        coordinator: &mut Coordinator,
        outputs: Vec<Output<oneshot::Sender<Answer>>>,
    ) -> Option<ErrorCode> {
        let (mut outputs, mut refused) = (VecDeque::from(outputs), None);
        while let Some(output) = outputs.pop_front() {
            match output {
                Output::Append(write) => {
                    let base_offset = self.append(slot, &write, None);
                    refused = refused.or(base_offset.err());
                    outputs.extend(coordinator.appended(&write, base_offset, self.now()));
                }
                // A client that has gone does not want its answer.
                Output::Answer(who, answer) => drop(who.send(answer)),
                Output::WakeAt(group_id, at_ms) => self.timer.add(slot, group_id, at_ms),
                // Only a heartbeat asks for it, and has begun it: the answer depends on what its member may see.
                Output::Match(..) => {}
            }
        }
        refused
    }

    /// Writes tombstones that nobody waits for. Those that cannot be written are found again by the next sweep.
    pub(super) fn forget(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        coordinator: &mut Coordinator,
        tombstones: Result<Vec<KeyValue>, EncodeError>,
    ) {
        match tombstones {
            Ok(tombstones) => {
                let outputs = coordinator.forget(tombstones);
                if let Some(error) = self.carry_out(slot, coordinator, outputs) {
                    let (partition, error) = (slot.led.partition, error.name());
                    tracing::warn!(partition, error, "cannot write tombstones of offsets");
                }
            }
            Err(error) => {
                let partition = slot.led.partition;
                tracing::error!(partition, %error, "cannot encode tombstones of offsets");
            }
        }
    }

    async fn sweep_forever(self: Arc<Self>) {
        loop {
            tokio::time::sleep(Duration::from_millis(self.sweep_interval_ms)).await;
            let (now, retention_ms) = (self.now(), self.offsets_retention_ms);
            self.on_every_slot(|inner, slot, coordinator| {
                let tombstones = coordinator.expired(now, retention_ms);
                inner.forget(slot, coordinator, tombstones);
                // The metadata is read under the slot's lock: whoever took one of its commits knew the topic by then.
                let image = inner.image();
                let exists = |id: &Uuid| image.topic_by_id(id).is_some();
                let tombstones = coordinator.of_missing(exists);
                inner.forget(slot, coordinator, tombstones);
            });
        }
    }
}

#[cfg(test)]
mod tests;
