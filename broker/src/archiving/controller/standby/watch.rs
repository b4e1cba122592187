//! A primary's view of its peer's archive. It fences the primary if it finds a later promotion.
//!
//! This runs in the background, because a round can wait for the primary's own store.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use archive::{ArchiveError, Bucket, Point};
use parking_lot::Mutex;
use quorum::controller::EditRoleRows;
use tokio::time::{Instant, sleep};

use super::{Problem, Task};
use crate::archiving::Archiver;
use crate::archiving::standby::fencing::is_superseded;
use crate::archiving::standby::rows;

/// The number of times per interval that the peer's archive is listed, unless a demotion waits.
const POLLS_PER_INTERVAL: u32 = 4;

pub(super) struct PeerWatch {
    pub(super) started_at: Instant,
    shared: Arc<Shared>,
    _task: Task,
}

#[derive(Debug, Clone, Default)]
pub(super) struct PeerView {
    /// The peer's newest point, if it is a copy of this cluster's history.
    pub(super) copy: Option<Arc<Point>>,
    /// The start of the last successful look.
    pub(super) read_at: Option<Instant>,
    /// Whether the peer has been promoted in place of this cluster.
    pub(super) is_superseded: bool,
    pub(super) problem: Option<Problem>,
}

#[derive(Default)]
struct Shared {
    view: Mutex<PeerView>,
    own: Mutex<Arc<Point>>,
    is_urgent: AtomicBool,
}

impl PeerWatch {
    pub(super) fn start(archiver: Arc<Archiver>, peer: Bucket) -> Self {
        let shared = Arc::<Shared>::default();
        let task = tokio::spawn(Arc::clone(&shared).run(archiver, peer));
        Self { started_at: Instant::now(), shared, _task: Task(task) }
    }

    pub(super) fn view(&self) -> PeerView {
        self.shared.view.lock().clone()
    }

    /// Sets this cluster's newest point, and whether a demotion waits for the peer.
    pub(super) fn update(&self, own: &Arc<Point>, is_urgent: bool) {
        *self.shared.own.lock() = Arc::clone(own);
        self.shared.is_urgent.store(is_urgent, Ordering::Relaxed);
    }
}

impl Shared {
    async fn run(self: Arc<Self>, archiver: Arc<Archiver>, peer: Bucket) {
        let settings = &archiver.settings;
        let mut newest = None;
        loop {
            let began = Instant::now();
            match read_newest(&peer, newest.as_ref()).await {
                Ok(point) => {
                    newest = point;
                    let view = self.compare(&archiver, &peer, newest.as_ref()).await;
                    *self.view.lock() = PeerView { read_at: Some(began), ..view };
                }
                Err(error) => {
                    // An earlier attempt to fence this cluster may have failed.
                    self.compare(&archiver, &peer, newest.as_ref()).await;
                    let message =
                        format!("a promotion of the standby would not be noticed: {error}");
                    self.view.lock().problem =
                        Some(Problem { message, is_stalled: !error.is_transient() });
                }
            }
            let until = began + settings.interval / POLLS_PER_INTERVAL;
            sleep(settings.tick()).await;
            while Instant::now() < until && !self.is_urgent.load(Ordering::Relaxed) {
                sleep(settings.tick()).await;
            }
        }
    }

    async fn compare(
        &self,
        archiver: &Archiver,
        peer: &Bucket,
        newest: Option<&Arc<Point>>,
    ) -> PeerView {
        let Some(newest) = newest else { return PeerView::default() };
        let own = Arc::clone(&self.own.lock());
        let image = archiver.cluster.image();
        if is_superseded(&image, &own, newest) {
            if !image.is_standby() && !rows::is_fenced(&image) {
                tracing::error!(
                    peer = peer.url(),
                    "the standby has been promoted, so this cluster accepts no more writes"
                );
                // The next look tries again.
                archiver.cluster.controller.submit(EditRoleRows(rows::fence(&image))).await.ok();
            }
            return PeerView { is_superseded: true, ..PeerView::default() };
        }
        // The mirror may be ahead of this controller's state.
        let is_copy = own.descends_from(newest) || newest.descends_from(&own);
        if is_copy && newest.archive_id != own.archive_id {
            return PeerView { copy: Some(Arc::clone(newest)), ..PeerView::default() };
        }
        let message = format!(
            "{} is not a copy of this cluster's archive; if it is that of a former primary, give that \
             cluster an empty location, and set it here as the peer",
            peer.url()
        );
        let problem = (own.id.sequence > 0).then_some(Problem { message, is_stalled: true });
        PeerView { problem, ..PeerView::default() }
    }
}

/// Reads the newest point only if it is not `known`.
async fn read_newest(
    peer: &Bucket,
    known: Option<&Arc<Point>>,
) -> Result<Option<Arc<Point>>, ArchiveError> {
    let sequence = known.map_or(0, |point| point.id.sequence);
    if sequence > 0 && peer.points_after(sequence - 1).await? == [sequence] {
        return Ok(known.cloned());
    }
    Ok(peer.head_near(sequence).await?.map(|head| Arc::new(head.point)))
}
