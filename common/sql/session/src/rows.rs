//! Carries the result of a statement from its thread to the client, in batches.

use std::mem;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sql_scan::{Interrupt, Progress};
use sql_types::{Datum, Error, Field, Result, SqlState};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::DropGuard;

use crate::admission::Slot;

/// A batch is sent when it has this size.
const BATCH_BYTES: usize = 64 << 10;
/// A smaller batch is sent when its first row is this old, so that a slow query shows its rows.
const BATCH_DELAY: Duration = Duration::from_millis(100);
/// The batches by which a query can be ahead of its client.
const QUEUED_BATCHES: usize = 4;

/// A larger batch is sent only when the queue is empty.
const MAX_QUEUED_BATCH_BYTES: usize = 1 << 20;
/// A larger result keeps the slot of its query until the client has read it.
pub(crate) const MAX_UNREAD_BYTES: u64 = 8 << 10;

type Batch = Vec<Vec<Datum>>;

#[derive(Debug)]
struct End {
    outcome: Result<()>,
    _slot: Option<Slot>,
}

/// The result of a running statement. Dropping it cancels the statement.
#[derive(Debug)]
pub struct Rows {
    columns: Arc<[Field]>,
    tag: &'static str,
    batches: mpsc::Receiver<Batch>,
    /// Is set before `batches` closes, unless the thread has panicked.
    outcome: oneshot::Receiver<End>,
    end: Option<Result<()>>,
    progress: Arc<Progress>,
    interrupt: Interrupt,
    _cancel_on_drop: DropGuard,
}

impl Rows {
    pub fn columns(&self) -> &Arc<[Field]> {
        &self.columns
    }

    /// Returns PostgreSQL's command tag, without a row count.
    pub fn tag(&self) -> &'static str {
        self.tag
    }

    pub fn progress(&self) -> Arc<Progress> {
        Arc::clone(&self.progress)
    }

    /// Returns the next rows, or `None` when the result is complete. This method is cancel safe.
    ///
    /// # Errors
    ///
    /// If the statement fails. The earlier rows are then only a part of its result.
    pub async fn next(&mut self) -> Result<Option<Batch>> {
        if self.end.is_none() && self.interrupt.token().is_cancelled() {
            self.end = Some(Err(self.interrupt.error()));
        }
        if self.end.is_none()
            && let Some(batch) = self.batches.recv().await
        {
            return Ok(Some(batch));
        }
        let outcome =
            || self.outcome.try_recv().map_or_else(|_| Err(thread_failed()), |end| end.outcome);
        self.end.get_or_insert_with(outcome).clone().map(|()| None)
    }

    /// Returns the error of a statement whose time limit has passed. The caller should then drop
    /// the rows, even if all have been computed, because they can hold a slot.
    pub fn expiry(&self) -> Option<Error> {
        self.interrupt.check().err()
    }

    /// Returns the warnings about the rows so far.
    pub fn warnings(&self) -> Vec<String> {
        self.progress.warnings()
    }
}

pub(crate) fn thread_failed() -> Error {
    Error::internal("the thread of the statement ended without a result")
}

/// The sending half of [`Rows`]. Its methods block.
pub(crate) struct RowSender {
    batches: mpsc::Sender<Batch>,
    outcome: oneshot::Sender<End>,
    batch: Batch,
    batch_bytes: usize,
    batch_started: Instant,
    sent_bytes: u64,
    max_bytes: Option<u64>,
    interrupt: Interrupt,
    runtime: Handle,
}

/// The description of a result.
pub(crate) struct Header {
    pub(crate) columns: Arc<[Field]>,
    pub(crate) tag: &'static str,
    pub(crate) max_bytes: Option<u64>,
}

pub(crate) fn channel(
    header: Header,
    progress: Arc<Progress>,
    interrupt: &Interrupt,
    runtime: &Handle,
) -> (RowSender, Rows) {
    let (batch_sender, batches) = mpsc::channel(QUEUED_BATCHES);
    let (outcome_sender, outcome) = oneshot::channel();
    let sender = RowSender {
        batches: batch_sender,
        outcome: outcome_sender,
        batch: Batch::new(),
        batch_bytes: 0,
        batch_started: Instant::now(),
        sent_bytes: 0,
        max_bytes: header.max_bytes,
        interrupt: interrupt.clone(),
        runtime: runtime.clone(),
    };
    let rows = Rows {
        columns: header.columns,
        tag: header.tag,
        batches,
        outcome,
        end: None,
        progress,
        interrupt: interrupt.clone(),
        _cancel_on_drop: interrupt.token().clone().drop_guard(),
    };
    (sender, rows)
}

impl RowSender {
    pub(crate) fn push(&mut self, row: Vec<Datum>) -> Result<()> {
        let heap_bytes: usize = row.iter().map(Datum::heap_size).sum();
        self.batch_bytes += size_of_val(&row) + size_of_val(row.as_slice()) + heap_bytes;
        if let Some(limit) = self.max_bytes
            && self.sent_bytes + self.batch_bytes as u64 > limit
        {
            let message = format!("the result exceeds the size limit of {limit} bytes");
            return Err(Error::new(SqlState::ConfigurationLimitExceeded, message)
                .with_hint("add a filter or a LIMIT, or select fewer columns"));
        }
        if self.batch.is_empty() {
            self.batch_started = Instant::now();
        }
        self.batch.push(row);
        if self.batch_bytes >= BATCH_BYTES { self.flush() } else { Ok(()) }
    }

    /// Sends the rows that have waited too long for a full batch.
    pub(crate) fn flush_delayed(&mut self) -> Result<()> {
        if self.batch_started.elapsed() >= BATCH_DELAY { self.flush() } else { Ok(()) }
    }

    pub(crate) fn flush(&mut self) -> Result<()> {
        if self.batch.is_empty() {
            return Ok(());
        }
        let bytes = mem::take(&mut self.batch_bytes);
        self.sent_bytes += bytes as u64;
        let places = if bytes > MAX_QUEUED_BATCH_BYTES { QUEUED_BATCHES } else { 1 };
        let reserved = match self.batches.try_reserve_many(places) {
            Ok(reserved) => Some(reserved),
            Err(_) => {
                let reserve = async { Ok(self.batches.reserve_many(places).await.ok()) };
                self.interrupt.wait(&self.runtime, reserve)?
            }
        };
        let place = reserved.and_then(|mut places| places.next());
        place.ok_or_else(|| self.interrupt.error())?.send(mem::take(&mut self.batch));
        Ok(())
    }

    /// Ends the result, and returns whether it is complete.
    pub(crate) fn finish(mut self, outcome: Result<()>, slot: Option<Slot>) -> bool {
        let outcome = outcome.and_then(|()| self.flush());
        let is_complete = outcome.is_ok();
        let slot = if self.sent_bytes > MAX_UNREAD_BYTES { slot } else { None };
        // The client is gone if it has dropped the rows.
        let _ = self.outcome.send(End { outcome, _slot: slot });
        is_complete
    }
}
