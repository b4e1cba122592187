//! The task that loads an index and keeps it current.

use std::collections::HashMap;
use std::convert::Infallible;
use std::hash::{BuildHasher, RandomState};
use std::mem;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::{Client, EncodedPartition};
use sql::changes::Stamp;
use sql::execute::Scan;
use sql_types::{Error, Result, SqlState};
use tokio::sync::watch;
use tokio::time::sleep;

use super::record::IndexedRecord;
use super::{Activity, Memory, State};
use crate::Progress;
use crate::interrupt::Interrupt;
use crate::progress::Position;
use crate::pushdown::Bounds;
use crate::reader::Access;
use crate::rows::{RowDecoder, for_each_record};
use crate::snapshot::Snapshot;
use crate::table::{encode_key, stamp};
use crate::tail::Tail;

/// An index is dropped after a whole interval without a lookup.
const IDLE_INTERVAL: Duration = Duration::from_secs(60);
/// The time until a table that was too large, or had ambiguous keys, is indexed again.
const RETRY_DELAY: Duration = Duration::from_secs(300);

/// Spawns the task of a table.
pub(super) fn start(
    access: &Access,
    scan: &Scan<'_>,
    memory: Arc<Memory>,
    activity: Arc<Activity>,
) -> Result<watch::Receiver<State>> {
    let source = scan.relation.topic_source()?;
    let key = source.primary_key.as_deref().unwrap_or_default();
    let interrupt = Interrupt::default();
    let progress = Arc::<Progress>::default();
    let mut decoder = RowDecoder::new(access, &interrupt, scan, key)?;
    decoder.skip_undecodable(progress.clone());
    decoder.defer_errors();
    let record_keys = source.is_view.then(RecordKeys::default);
    let keys = KeyDecoder { decoder, record_keys, progress };

    let (state, receiver) = watch::channel(State::default());
    let client = access.client.clone();
    let topic = source.topic.name.clone();
    let stop_decoding = interrupt.token().clone().drop_guard();
    access.runtime.spawn(async move {
        let _stop_decoding = stop_decoding;
        let failure = tokio::select! {
            Err(error) = maintain(&client, &topic, keys, &state, &activity, &memory) => Some(error),
            () = become_idle(&activity.is_used, &state) => None,
            () = state.closed() => None,
        };
        let would_recur = failure.as_ref().is_some_and(|error| {
            matches!(error.state(), SqlState::OutOfMemory | SqlState::ObjectNotInPrerequisiteState)
        });
        drop(state.send_replace(State { failure, ..State::default() }));
        if would_recur {
            tokio::select! {
                () = sleep(RETRY_DELAY) => {}
                () = state.closed() => {}
            }
        }
    });
    Ok(receiver)
}

/// Each waiting lookup has a receiver, in addition to that of the list of indexes.
async fn become_idle(is_used: &AtomicBool, state: &watch::Sender<State>) {
    while is_used.swap(false, Ordering::Relaxed) || state.receiver_count() > 1 {
        sleep(IDLE_INTERVAL).await;
    }
}

async fn maintain(
    client: &Client,
    topic: &str,
    mut keys: KeyDecoder,
    state: &watch::Sender<State>,
    activity: &Activity,
    memory: &Memory,
) -> Result<Infallible> {
    let mut origin = Snapshot::open(client, topic).await?;
    origin.select(&Bounds::default()).await?;
    for range in origin.extent.values_mut() {
        range.end = range.start;
    }
    state.send_modify(|state| state.table.set_partitions(origin.partition_count));
    let mut tail = Tail::start(origin, Bounds::default(), true)?;
    let mut reservation = Reservation { memory, bytes: 0 };
    loop {
        let polled = tail.next().await?;
        // A load runs only while a query waits for it, so that the limits on queries apply to it.
        if state.borrow().confirmed.is_none() && state.receiver_count() <= 1 {
            return Err(Error::new(SqlState::QueryCanceled, "no lookup waits for the index"));
        }
        let mut changes = Vec::new();
        if !polled.is_empty() {
            // The mask and the requests for schemas block.
            let decoding = tokio::task::spawn_blocking(move || Ok((keys.decode(&polled)?, keys)));
            let decoded: Result<_> = decoding.await.map_err(Error::internal)?;
            (changes, keys) = decoded?;
        }
        let confirmed = tail.caught_up_at().map(|time| (Arc::new(tail.snapshot()), time));
        let mut reserved = Ok(());
        activity.is_changing.store(true, Ordering::Relaxed);
        state.send_modify(|state| {
            for KeyChange { key, stamp, record } in changes {
                state.table.apply(&key, stamp, record);
            }
            state.confirmed = confirmed;
            state.skipped = keys.skipped();
            reserved = reservation.resize(state.table.memory_bytes() + keys.memory_bytes());
        });
        activity.is_changing.store(false, Ordering::Relaxed);
        reserved?;
    }
}

/// Decodes the primary keys of records.
struct KeyDecoder {
    decoder: RowDecoder,
    /// Only a view has them.
    record_keys: Option<RecordKeys>,
    progress: Arc<Progress>,
}

/// The hash of the record key of each primary key's hash.
///
/// A view's rows are identified by their record keys, and an index by the primary keys. They agree
/// only while no primary key has two record keys, which it can have after an edit of the view.
#[derive(Default)]
struct RecordKeys {
    hasher: RandomState,
    hashes: HashMap<u64, u64>,
}

impl RecordKeys {
    fn check(&mut self, primary_key: &[u8], record_key: Option<&[u8]>) -> Result<()> {
        let hash = self.hasher.hash_one(record_key);
        if *self.hashes.entry(self.hasher.hash_one(primary_key)).or_insert(hash) != hash {
            let message = "a primary key has several record keys";
            return Err(Error::new(SqlState::ObjectNotInPrerequisiteState, message));
        }
        Ok(())
    }
}

struct KeyChange {
    key: Vec<u8>,
    stamp: Option<Stamp>,
    /// `None` for a deletion.
    record: Option<Arc<IndexedRecord>>,
}

impl KeyDecoder {
    fn memory_bytes(&self) -> usize {
        let hashes = self.record_keys.as_ref().map_or(0, |keys| keys.hashes.capacity());
        self.decoder.memory_bytes() + hashes * size_of::<(u64, u64)>()
    }

    /// Returns the number of records whose key cannot be decoded, and one of the first.
    fn skipped(&self) -> Option<(u64, Position)> {
        let keyless = self.progress.first_skipped().map(|first| (self.progress.skipped(), first));
        let all = keyless.into_iter().chain(self.decoder.deferred_errors());
        all.reduce(|(count, first), (more, _)| (count + more, first))
    }

    fn decode(&mut self, polled: &[EncodedPartition]) -> Result<Vec<KeyChange>> {
        let mut changes = Vec::new();
        for partition in polled {
            for_each_record(partition, &self.progress, |record| {
                self.decoder.read(record, |row| {
                    let mut key = Vec::new();
                    encode_key(row.values, &mut key);
                    if let Some(record_keys) = &mut self.record_keys {
                        record_keys.check(&key, record.key.as_deref())?;
                    }
                    let copy = row.is_insertion.then(|| Arc::new(IndexedRecord::new(row.record)));
                    changes.push(KeyChange { key, stamp: stamp(record), record: copy });
                    Ok(())
                })
            })?;
        }
        Ok(changes)
    }
}

/// The part of the shared memory that one index uses.
struct Reservation<'a> {
    memory: &'a Memory,
    bytes: usize,
}

impl Reservation<'_> {
    /// Fails if the index has grown and all indexes together exceed the limit.
    fn resize(&mut self, bytes: usize) -> Result<()> {
        let Memory { limit, used } = self.memory;
        let previous = mem::replace(&mut self.bytes, bytes);
        if bytes <= previous {
            used.fetch_sub(previous - bytes, Ordering::Relaxed);
            return Ok(());
        }
        let growth = bytes - previous;
        if used.fetch_add(growth, Ordering::Relaxed) + growth > *limit {
            return Err(Error::new(SqlState::OutOfMemory, "the key indexes are full"));
        }
        Ok(())
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.memory.used.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
