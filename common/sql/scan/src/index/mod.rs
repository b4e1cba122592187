//! Answers lookups by primary key from memory.
//!
//! An index has the current record of each key of one table, for one user. The first lookup starts
//! a task that loads it with that user's client, and then follows the topic. A lookup decodes only
//! the records that it finds, so one index serves all projections.
//!
//! # Guarantees
//!
//! - An index answers only if, within [`MAX_STALENESS`], a broker has confirmed the topic and the
//!   user's permission, and the index has reached the offsets that all leaders then reported.
//! - An index is dropped when it is idle, when a request fails, or when retention deletes records.
//! - If a table exceeds the memory limit, or there are too many indexes, a lookup scans instead.

mod cost;
mod record;
mod task;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sql::Relation;
use sql::execute::Scan;
use sql_types::{Error, Result, SqlState, Zone};
use tokio::sync::watch;
use tokio::time::timeout;

use self::record::IndexedRecord;
use crate::interrupt::Interrupt;
use crate::progress::Position;
use crate::reader::Access;
use crate::rows::zone_of;
use crate::snapshot::Snapshot;
use crate::table::Table;

/// The age of the last confirmation at which a lookup waits for the next one.
const MAX_STALENESS: Duration = Duration::from_secs(1);
/// The time for which a lookup waits for an index that is behind, before it scans instead.
const MAX_CATCH_UP: Duration = Duration::from_secs(5);
/// Each index has a connection to each leader.
const MAX_INDEXES: usize = 256;
const MAX_INDEXES_PER_USER: usize = 32;

/// The key indexes of all users. Clones share them, and dropping the last one stops their tasks.
#[derive(Clone, Debug)]
pub struct KeyIndexes {
    indexes: Arc<Mutex<Vec<Index>>>,
    memory: Arc<Memory>,
}

#[derive(Debug)]
struct Memory {
    limit: usize,
    used: AtomicUsize,
}

#[derive(Debug)]
struct Index {
    user: Arc<str>,
    token: Option<Arc<[u8]>>,
    is_masked: bool,
    relation: Relation,
    /// A key can be a time without an offset.
    zone: Zone,
    /// It is closed when the task has ended.
    state: watch::Receiver<State>,
    activity: Arc<Activity>,
}

#[derive(Debug, Default)]
struct Activity {
    /// The task resets it, to find out whether the index is idle.
    is_used: AtomicBool,
    /// Whether the task has locked the state, which a lookup would have to wait for.
    is_changing: AtomicBool,
}

#[derive(Debug, Default)]
struct State {
    table: Table<Arc<IndexedRecord>>,
    /// The offsets that the table reflects, and the time of the last confirmation.
    confirmed: Option<(Arc<Snapshot>, Instant)>,
    /// The number of records whose key cannot be decoded, and the first of them.
    skipped: Option<(u64, Position)>,
    failure: Option<Error>,
}

/// The result of a lookup.
#[derive(Debug)]
pub(crate) struct Found {
    pub records: Vec<Arc<IndexedRecord>>,
    pub snapshot: Arc<Snapshot>,
    pub skipped: Option<(u64, Position)>,
}

impl Found {
    /// Returns whether decoding the records takes little time.
    pub(crate) fn is_cheap(&self) -> bool {
        cost::is_cheap(&self.records)
    }
}

impl KeyIndexes {
    /// Creates indexes that together keep about `memory_bytes` at most. Zero disables them.
    pub fn new(memory_bytes: usize) -> Self {
        let memory = Arc::new(Memory { limit: memory_bytes, used: AtomicUsize::new(0) });
        Self { indexes: Arc::default(), memory }
    }

    /// Returns the memory that the indexes use.
    pub fn memory_bytes(&self) -> usize {
        self.memory.used.load(Ordering::Relaxed)
    }

    /// Returns the records of these encoded keys, or `None` if the table has no usable index.
    pub(crate) fn look_up(
        &self,
        access: &Access,
        interrupt: &Interrupt,
        scan: &Scan<'_>,
        keys: &[Vec<u8>],
    ) -> Result<Option<Found>> {
        let Some(mut receiver) = self.open(access, scan, interrupt.may_wait()) else {
            return Ok(None);
        };
        let requested_at = Instant::now();
        let is_ready = |state: &State| {
            let is_fresh = |(_, at): &(_, Instant)| *at + MAX_STALENESS >= requested_at;
            state.failure.is_some() || state.confirmed.as_ref().is_some_and(is_fresh)
        };
        let state = receiver.borrow();
        if is_ready(&state) {
            return state.look_up(keys);
        }
        drop(state);
        interrupt.wait(&access.runtime, async {
            let is_loaded = |state: &State| state.failure.is_some() || state.confirmed.is_some();
            if receiver.wait_for(is_loaded).await.is_err() {
                return Ok(None);
            }
            match timeout(MAX_CATCH_UP, receiver.wait_for(is_ready)).await {
                Ok(Ok(state)) => state.look_up(keys),
                Ok(Err(_)) | Err(_) => Ok(None),
            }
        })
    }

    /// Finds the user's index of the relation. Only a lookup that may wait starts one.
    fn open(
        &self,
        access: &Access,
        scan: &Scan<'_>,
        may_wait: bool,
    ) -> Option<watch::Receiver<State>> {
        let zone = zone_of(scan);
        let is_masked = access.mask.is_some();
        let is_running = |index: &Index| index.state.has_changed().is_ok();
        let mut indexes = self.indexes.lock();
        let existing = indexes.iter().find(|index| {
            index.user == access.user
                && index.token == access.token
                && index.is_masked == is_masked
                && index.relation == *scan.relation
                && index.zone == *zone
                && is_running(index)
        });
        if let Some(index) = existing {
            index.activity.is_used.store(true, Ordering::Relaxed);
            let is_usable = may_wait || !index.activity.is_changing.load(Ordering::Relaxed);
            return is_usable.then(|| index.state.clone());
        }
        if !may_wait {
            return None;
        }
        indexes.retain(is_running);
        let own = indexes.iter().filter(|index| index.user == access.user).count();
        if self.memory.limit == 0 || indexes.len() >= MAX_INDEXES || own >= MAX_INDEXES_PER_USER {
            return None;
        }
        let activity = Arc::new(Activity { is_used: AtomicBool::new(true), ..Activity::default() });
        let state = task::start(access, scan, self.memory.clone(), activity.clone()).ok()?;
        indexes.push(Index {
            user: access.user.clone(),
            token: access.token.clone(),
            is_masked,
            relation: scan.relation.clone(),
            zone: zone.clone(),
            state: state.clone(),
            activity,
        });
        Some(state)
    }
}

impl State {
    fn look_up(&self, keys: &[Vec<u8>]) -> Result<Option<Found>> {
        // A scan would wait for the same brokers again. It reports or overcomes any other failure.
        if let Some(error) = &self.failure
            && error.state() == SqlState::ConnectionFailure
        {
            return Err(error.clone());
        }
        Ok(self.confirmed.as_ref().map(|(snapshot, _)| Found {
            records: keys.iter().filter_map(|key| self.table.get(key)).cloned().collect(),
            snapshot: snapshot.clone(),
            skipped: self.skipped.clone(),
        }))
    }
}
