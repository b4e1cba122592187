//! Tiered storage, continuous backup and restore: the executor around the [`archive`] crate.
//!
//! The active controller leads a round for each restore point:
//!
//! 1. **Hold.** Coordinators delay new commits and finish the markers of earlier ones.
//! 2. **Cut.** Leaders note their offsets: first of the topics that hold positions, then of the records.
//! 3. **Release.** Commits continue. The controller confirms that no leader has changed.
//! 4. **Upload.** Leaders copy their logs up to the cut, and report the new objects.
//! 5. **Commit.** The controller writes the point. Only now may replicas remove what it has.
//!
//! If any step fails for a partition, the point is partial. It still commits the uploads.
//!
//! | module | purpose |
//! |---|---|
//! | [`settings`], [`stores`] | configs; the buckets, with deadlines and counters |
//! | [`controller`] | rounds, the start and end of restores, sweeps and scrubs |
//! | [`messages`], [`participant`] | the controller's requests, and a broker's side of them |
//! | [`upload`], [`pacer`] | chunks and tails; bandwidth quotas |
//! | [`newest`] | the newest point, as this broker's replicas know it |
//! | [`offload`] | the verification and removal of archived segments |
//! | [`reads`] | fetches and time searches below the local log start |
//! | [`resume`], [`restorer`], [`catch_up`] | replicas that start or continue from an archive |
//! | [`rows`], [`backups`], [`admin`] | backups and restores in the cluster's metadata; requests that change them |
//! | [`report`], [`damage`], [`restore_status`] | findings and metrics; restores as clients see them |
//! | [`standby`] | clusters that follow another one's archive, and take over from it |
//! | [`first_topic`] | the creation of topics in a cluster that should be recovered |
//!
//! # Invariants
//!
//! The `archive` crate lists those of the objects and of their deletion.
//!
//! ## Restore points
//!
//! - A point is complete only if no commit was in progress during its cut, and no leader or
//!   coordinator changed.
//! - Segments stay on the disk from the cut until their upload.
//! - An archive belongs to one history of the metadata, which holds each point's token before the
//!   point is written. A cluster writes no point if it does not know the newest one, or cannot read
//!   one that it has committed.
//! - A cluster without topics that finds another cluster's archive creates no topic
//!   (`first_topic`).
//!
//! ## Tiered storage
//!
//! - A replica removes a segment only if a committed point's chunks have its records with the same
//!   leader epoch, and only while the feature `archive.version` is on. Disk pressure does not
//!   override this.
//! - It has just read those chunks, unless its disk is nearly full and it cannot (`offload`).
//! - The log start offset covers both tiers. It advances before chunks are dropped.
//!
//! ## Restores
//!
//! - A restored cluster only reads its source.
//! - A replica neither leads nor follows until it has restored its log. A restore ends when every
//!   electable replica has done so.

pub(crate) mod admin;
mod backups;
mod catch_up;
mod controller;
mod damage;
mod first_topic;
pub(crate) mod messages;
mod newest;
mod offload;
mod pacer;
mod participant;
mod reads;
mod report;
mod restore_status;
mod restorer;
mod resume;
mod rows;
mod settings;
mod standby;
mod stores;
mod upload;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use archive_api::Status;
use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::catch_up::CatchUps;
use self::newest::Newest;
use self::offload::Offloads;
use self::pacer::Pacer;
use self::participant::Round;
use self::reads::Reads;
use self::restorer::Restores;
use self::settings::Settings;
use self::standby::follower::Followers;
pub(crate) use self::stores::Stores;
use crate::cluster::Cluster;
use crate::partition::Partitions;
use crate::transactions::TransactionCoordinator;

/// A node's part in the archive. A node without `archive.url` or `archive.recovery.url` has none.
#[derive(Debug)]
pub(crate) struct Archiver {
    settings: Settings,
    stores: Stores,
    cluster: Arc<Cluster>,
    partitions: Arc<Partitions>,
    transactions: TransactionCoordinator,
    newest: Newest,
    offloads: Offloads,
    round: Mutex<Option<Round>>,
    copy_pacer: Pacer,
    retention_checked_at: Mutex<Instant>,
    reads: Reads,
    restores: Restores,
    catch_ups: CatchUps,
    followers: Followers,
    /// Whether the data directory is a copy, and no controller has claimed the archive since the start.
    may_be_clone: AtomicBool,
    /// The controller's last report.
    status: Mutex<Status>,
    problems: report::Problems,
}

impl Archiver {
    pub(crate) fn new(
        stores: Stores,
        cluster: Arc<Cluster>,
        partitions: Arc<Partitions>,
        transactions: TransactionCoordinator,
    ) -> Self {
        let settings = Settings::from_configs(&cluster.configs);
        Self {
            reads: Reads::new(settings.cache_bytes),
            problems: report::Problems::new(cluster.clock.monotonic_ms()),
            settings,
            stores,
            cluster,
            partitions,
            transactions,
            newest: Newest::default(),
            offloads: Offloads::default(),
            round: Mutex::default(),
            copy_pacer: Pacer::default(),
            retention_checked_at: Mutex::new(Instant::now()),
            restores: Restores::default(),
            catch_ups: CatchUps::default(),
            followers: Followers::default(),
            may_be_clone: AtomicBool::new(false),
            status: Mutex::default(),
        }
    }

    /// Notes that the data directory is a copy, whose original may be using the archive.
    pub(crate) fn yield_to_original(&self) {
        self.may_be_clone.store(true, Ordering::Relaxed);
    }

    /// Runs the background tasks until `shutdown`.
    pub(crate) async fn run(self: Arc<Self>, shutdown: CancellationToken) {
        let tasks = async {
            tokio::join!(
                controller::run(&self),
                self.follow_points(),
                self.offload_segments(),
                self.resume_followers(),
                self.restore_replicas(),
            )
        };
        shutdown.run_until_cancelled(Box::pin(tasks)).await;
    }

    /// Returns the controller's last report.
    pub(crate) fn status(&self) -> Status {
        self.status.lock().clone()
    }

    /// Runs `work` on a blocking thread. Returns `None` if it panics or the broker stops.
    async fn blocking<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> T + Send + 'static,
    ) -> Option<T> {
        let archiver = Arc::clone(self);
        tokio::task::spawn_blocking(move || work(&archiver)).await.ok()
    }
}
