//! Mirrors the peer's archive in the background, and repairs the copy from it.

use std::collections::BTreeSet;
use std::sync::Arc;

use archive::{ArchiveError, Bucket, Damage, Mirror, MirrorError, Point};
use archive_api::PointId;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::decisions::PeerState;
use super::{Problem, Task};
use crate::archiving::controller::sweeps::Sweeper;
use crate::archiving::settings::Settings;
use crate::archiving::standby::follower::DamagedRecords;

/// The number of times per interval that the peer's archive is listed, unless a promotion waits.
const POLLS_PER_INTERVAL: u32 = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Work {
    /// Copies new points, and repairs damaged objects.
    Copy,
    /// Adds no points, because the cluster is or becomes the primary.
    Repair,
}

pub(super) struct Mirroring {
    pub(super) work: Work,
    shared: Arc<Mutex<Shared>>,
    _task: Task,
}

#[derive(Debug, Clone, Default)]
pub(super) struct MirrorState {
    /// The newest point of the standby's archive.
    pub(super) newest: Option<Arc<Point>>,
    /// The start of the last look at the peer's archive, and its result.
    last_look: Option<(Instant, PeerState)>,
    pub(super) problem: Option<Problem>,
    pub(super) sweep_error: Option<String>,
}

impl MirrorState {
    /// Returns the result of a look at the peer that began after `time`.
    pub(super) fn peer_since(&self, time: Instant) -> PeerState {
        match self.last_look {
            Some((began, state)) if began >= time => state,
            _ => PeerState::Unknown,
        }
    }
}

#[derive(Default)]
struct Shared {
    state: MirrorState,
    followed: Option<PointId>,
    is_urgent: bool,
    damaged_objects: Vec<Damage>,
    damaged_records: BTreeSet<DamagedRecords>,
}

impl Mirroring {
    pub(super) fn start(
        work: Work,
        (peer, own): (&Bucket, &Bucket),
        archive_id: &str,
        settings: &Settings,
    ) -> Self {
        let shared = Arc::<Mutex<Shared>>::default();
        let job = Job {
            shared: Arc::clone(&shared),
            sweeper: Sweeper::new(None),
            settings: settings.clone(),
            work,
        };
        let task = tokio::spawn(job.run(peer.clone(), own.clone(), archive_id.to_owned()));
        Self { work, shared, _task: Task(task) }
    }

    pub(super) fn state(&self) -> MirrorState {
        self.shared.lock().state.clone()
    }

    /// Sets the point that the replicas have, and whether a promotion waits for the mirror.
    pub(super) fn update(&self, followed: Option<PointId>, is_urgent: bool) {
        let mut shared = self.shared.lock();
        shared.followed = followed;
        shared.is_urgent = is_urgent;
    }

    /// Has objects of the standby's archive copied again.
    pub(super) fn repair_objects(&self, damage: Vec<Damage>) {
        Damage::merge(&mut self.shared.lock().damaged_objects, damage);
    }

    /// Has the objects of these records copied again. It replaces an earlier request.
    pub(super) fn repair_records(&self, records: BTreeSet<DamagedRecords>) {
        self.shared.lock().damaged_records = records;
    }
}

struct Job {
    work: Work,
    shared: Arc<Mutex<Shared>>,
    sweeper: Sweeper,
    settings: Settings,
}

impl Job {
    async fn run(mut self, peer: Bucket, own: Bucket, archive_id: String) {
        let mut mirror = loop {
            let began = Instant::now();
            match Mirror::open(peer.clone(), own.clone(), Some(&archive_id)).await {
                Ok(mirror) => break mirror,
                Err(error) => self.finish_look(began, PeerState::Unavailable, Some(&error)),
            }
            self.pause(true).await;
        };
        if self.work == Work::Repair {
            loop {
                // The reader of the object reports the damage.
                let is_stalled = self.repair(&mirror).await.is_err();
                self.pause(is_stalled).await;
            }
        }
        loop {
            let began = Instant::now();
            mirror.set_followed(self.shared.lock().followed);
            let advanced = mirror.advance().await;
            self.publish(&mirror);
            let is_final = mirror.newest().is_some_and(|point| point.is_final);
            let (peer, error) = match advanced {
                Ok(Some(_)) => {
                    self.shared.lock().state.problem = None;
                    self.sweeper.start_if_due(&self.settings, || mirror.sweep());
                    (PeerState::Unknown, None)
                }
                Ok(None) => (PeerState::Copied, None),
                // The peer has yet to copy this cluster's final point.
                Err(MirrorError::SourceBehind { .. }) if is_final => (PeerState::Copied, None),
                Err(error @ MirrorError::Empty { .. }) => (PeerState::Empty, Some(error)),
                Err(error) => (PeerState::Unavailable, Some(error)),
            };
            if peer == PeerState::Unknown {
                continue;
            }
            self.finish_look(began, peer, error.as_ref());
            let is_stalled = error.as_ref().is_some_and(|error| !error.is_transient());
            if let Err(error) = self.repair(&mirror).await {
                let message =
                    format!("the standby's archive is damaged, and its repair fails: {error}");
                let problem = Problem { message, is_stalled: !error.is_transient() };
                self.shared.lock().state.problem.get_or_insert(problem);
            }
            self.pause(is_stalled).await;
        }
    }

    fn publish(&self, mirror: &Mirror) {
        let state = &mut self.shared.lock().state;
        if state.newest.as_ref().map(|point| point.id) != mirror.newest().map(|point| point.id) {
            state.newest = mirror.newest().cloned().map(Arc::new);
        }
        state.sweep_error = self.sweeper.error();
    }

    fn finish_look(&self, began: Instant, peer: PeerState, error: Option<&MirrorError>) {
        let problem =
            error.map(|it| Problem { message: it.to_string(), is_stalled: !it.is_transient() });
        let state = &mut self.shared.lock().state;
        if let Some(problem) = problem.as_ref().filter(|it| state.problem.as_ref() != Some(it)) {
            tracing::warn!(error = problem.message, "cannot mirror the peer's archive; will retry");
        }
        state.last_look = Some((began, peer));
        state.problem = problem;
    }

    /// Repairs what it can, and returns the first error. Objects stay listed until they are repaired.
    async fn repair(&self, mirror: &Mirror) -> Result<(), ArchiveError> {
        let objects = self.shared.lock().damaged_objects.clone();
        let records = std::mem::take(&mut self.shared.lock().damaged_records);
        let mut result = Ok(());
        for damage in objects {
            let is_needed = self.work == Work::Repair
                || mirror.newest().is_some_and(|it| it.retains(damage.last_point));
            let repaired = if is_needed { mirror.repair(&damage.object).await } else { Ok(()) };
            if repaired.is_ok() {
                self.shared.lock().damaged_objects.retain(|listed| *listed != damage);
            }
            result = result.and(repaired);
        }
        for DamagedRecords { point, partition, offset } in records {
            for offset in [offset - 1, offset] {
                result = result.and(mirror.repair_records(point, partition, offset).await);
            }
        }
        result
    }

    /// Waits for the next look. A failed attempt can cost a listing of all objects.
    async fn pause(&self, is_stalled: bool) {
        let interval = self.settings.interval;
        let until =
            Instant::now() + if is_stalled { interval } else { interval / POLLS_PER_INTERVAL };
        loop {
            sleep(self.settings.tick().min(interval / POLLS_PER_INTERVAL)).await;
            if Instant::now() >= until || self.shared.lock().is_urgent {
                return;
            }
        }
    }
}
