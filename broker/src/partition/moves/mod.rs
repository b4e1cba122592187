//! Replicas that move from one log directory of this broker to another (AlterReplicaLogDirs, KIP-113).
//!
//! A copy of the log, the future log, is filled in the other directory while the replica is written and read. When it has everything, it
//! takes the log's place under the partition's lock, and the old log is removed. Until its new place is noted
//! ([`super::directories`]) the old log counts, from then on the new one: a crash at any point leaves one that is whole. The next start
//! removes a copy that was not complete and begins it anew.
//!
//! | file | what |
//! |---|---|
//! | [`copy`] | one replica's copy, step by step |
//! | this one | which replicas move; the thread that copies |

mod copy;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use protocol::ErrorCode;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use super::directories::{Directory, DirectoryError, Key};
use super::hosted::{Inner, Partition};
use super::registry::Partitions;
use copy::{Copier, Step};

/// No truncation of the log has to be repeated in the copy.
const NO_CUT: i64 = i64::MAX;
/// Pause while no copy can be written, and the longest one that a limit of bytes makes at once.
const PAUSE: Duration = Duration::from_millis(100);

/// A move that is under way, as the replica's other callers see it.
#[derive(Debug)]
pub(crate) struct Move {
    /// Where the replica goes.
    pub(crate) to: Arc<Directory>,
    /// Where the copy ends, and its bytes.
    end: AtomicI64,
    bytes: AtomicU64,
    /// The log was truncated to this offset since the copy took note of it.
    cut: AtomicI64,
    /// A copy is there, or is being made. It must not miss the end of a transaction whose records it has: compaction waits for it.
    pub(super) has_copy: AtomicBool,
}

impl Move {
    /// `start`: where the log begins, and the copy with it.
    fn new(to: &Arc<Directory>, start: i64) -> Arc<Self> {
        Arc::new(Self {
            to: Arc::clone(to),
            end: AtomicI64::new(start),
            bytes: AtomicU64::new(0),
            cut: AtomicI64::new(NO_CUT),
            has_copy: AtomicBool::new(false),
        })
    }

    fn is_cut(&self) -> bool {
        self.cut.load(Ordering::Acquire) != NO_CUT
    }

    /// The log was truncated.
    pub(super) fn cut(&self, end: i64) {
        self.cut.fetch_min(end, Ordering::AcqRel);
    }
}

/// The moves that the copying thread has not begun yet, and how fast it may copy.
#[derive(Debug, Default)]
pub(super) struct Moves {
    waiting: Mutex<Vec<(Arc<Partition>, Arc<Move>)>>,
    wanted: Notify,
    /// `replica.alter.log.dirs.io.max.bytes.per.second`; 0: no limit is known yet.
    bytes_per_second: AtomicU64,
    /// Moves that the process before has begun: the replica, and the directory that it was to go to.
    left: Mutex<Vec<(Key, Arc<Directory>)>>,
}

impl Moves {
    pub(super) fn limit(&self, bytes_per_second: i64) {
        let limit = u64::try_from(bytes_per_second).unwrap_or(0);
        self.bytes_per_second.store(limit, Ordering::Relaxed);
    }

    /// The process before was copying this replica's log to that directory.
    pub(super) fn were_left(&self, key: Key, to: &Arc<Directory>) {
        self.left.lock().push((key, Arc::clone(to)));
    }
}

impl Inner {
    /// Whether the log is being copied to another directory.
    pub(super) fn is_copied(&self) -> bool {
        self.moving.as_ref().is_some_and(|moving| moving.has_copy.load(Ordering::Acquire))
    }
}

impl Partition {
    /// Bytes of the future log, how many records it lacks, and its directory; `None` when the replica does not move.
    pub(crate) fn future(&self) -> Option<(u64, i64, Arc<Directory>)> {
        let inner = self.inner.lock();
        let moving = inner.moving.as_ref()?;
        let lag = inner.replica.log().end_offset() - moving.end.load(Ordering::Acquire);
        Some((moving.bytes.load(Ordering::Acquire), lag.max(0), Arc::clone(&moving.to)))
    }
}

impl Partitions {
    /// Begins to move a replica to the log directory at `path`, or ends a move where it is there already. A replica that this broker does
    /// not have yet gets its log there when it comes.
    ///
    /// # Errors
    /// LOG_DIR_NOT_FOUND, KAFKA_STORAGE_ERROR; REPLICA_NOT_AVAILABLE when the replica is yet to come, as in Kafka.
    pub(crate) fn move_replica(
        &self,
        topic: &str,
        partition: i32,
        path: &str,
    ) -> Result<(), ErrorCode> {
        let to = self.directories().by_name(path).map_err(|error| match error {
            DirectoryError::Unknown => ErrorCode::LOG_DIR_NOT_FOUND,
            DirectoryError::Offline => ErrorCode::KAFKA_STORAGE_ERROR,
        })?;
        match self.get(topic, partition) {
            Ok(hosted) => {
                self.begin_move(&hosted, to);
                Ok(())
            }
            Err(ErrorCode::KAFKA_STORAGE_ERROR) => Err(ErrorCode::KAFKA_STORAGE_ERROR),
            Err(_) => {
                self.directories().prefer(topic, partition, to);
                Err(ErrorCode::REPLICA_NOT_AVAILABLE)
            }
        }
    }

    fn begin_move(&self, partition: &Arc<Partition>, to: &Arc<Directory>) {
        let mut inner = partition.inner.lock();
        if Arc::ptr_eq(&partition.home(), to) {
            inner.moving = None;
            return;
        }
        if inner.moving.as_ref().is_some_and(|moving| Arc::ptr_eq(&moving.to, to)) {
            return;
        }
        let moving = Move::new(to, inner.replica.log().start_offset());
        inner.moving = Some(Arc::clone(&moving));
        drop(inner);
        tracing::info!(%partition, to = %to.name, "the replica moves to another log directory");
        self.moves.waiting.lock().push((Arc::clone(partition), moving));
        self.moves.wanted.notify_one();
    }

    /// Begins the moves again that the process before has not ended. The logs are open by now.
    pub(super) fn begin_left_moves(&self) {
        let left = std::mem::take(&mut *self.moves.left.lock());
        let view = self.view();
        for ((topic_id, index), to) in left {
            let topic = view.by_id(&topic_id);
            if let Some(Ok(partition)) = topic.map(|topic| topic.partition(index)) {
                self.begin_move(partition, &to);
            }
        }
    }

    /// Copies what is to move, on a thread that may block. Runs until `shutdown`.
    pub(crate) async fn run_moves(self: Arc<Self>, shutdown: CancellationToken) {
        while shutdown.run_until_cancelled(self.moves.wanted.notified()).await.is_some() {
            let (partitions, stop) = (Arc::clone(&self), shutdown.clone());
            let copying = move || partitions.copy_all(&|| stop.is_cancelled());
            if let Err(error) = tokio::task::spawn_blocking(copying).await {
                tracing::error!(%error, "failed to move replicas between log directories");
            }
        }
    }

    /// Works off all moves, a part of each in turn.
    fn copy_all(&self, is_stopped: &dyn Fn() -> bool) {
        let mut copiers: Vec<Copier> = Vec::new();
        loop {
            let new = std::mem::take(&mut *self.moves.waiting.lock());
            copiers
                .extend(new.into_iter().map(|(partition, moving)| Copier::new(partition, moving)));
            if copiers.is_empty() || is_stopped() {
                return;
            }
            let mut copied = 0;
            let mut is_waiting = true;
            copiers.retain_mut(|copier| {
                let step = copier.step(self);
                is_waiting &= step == Step::Waits;
                if let Step::Copied(bytes) = step {
                    copied += bytes;
                }
                step != Step::Ended
            });
            if is_waiting {
                std::thread::sleep(PAUSE);
            }
            self.pause_after(copied, is_stopped);
        }
    }

    /// Keeps to the limit of bytes.
    fn pause_after(&self, copied: u64, is_stopped: &dyn Fn() -> bool) {
        let limit = self.moves.bytes_per_second.load(Ordering::Relaxed);
        let Some(ms) = copied.saturating_mul(1000).checked_div(limit) else { return };
        let mut left = Duration::from_millis(ms);
        while !left.is_zero() && !is_stopped() {
            std::thread::sleep(left.min(PAUSE));
            left = left.saturating_sub(PAUSE);
        }
    }
}
