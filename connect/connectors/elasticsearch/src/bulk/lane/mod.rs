//! A write queue with one request in flight. No I/O, and time is a parameter.

use std::collections::VecDeque;
use std::time::Instant;

use connect_api::TopicPartition;

use super::batch::{Batch, Item, Request};
use super::response::{Operation, Outcome};
use super::retry_state::RetryState;
use super::unwritten::Unwritten;
use super::{Limits, retry};
use crate::rejected::{Kind, Origin};

/// After a 413, each successful request raises the size limit by 1/GROWTH.
const GROWTH: usize = 64;

/// Oldest first, the writes are in `sent`, `full` and `open`.
#[derive(Debug)]
pub(super) struct Lane {
    limits: Limits,
    /// Request size limit, reduced after the server rejects a request as too large.
    request_bytes: usize,
    server: usize,
    sent: Option<Batch>,
    full: VecDeque<Batch>,
    open: Batch<Vec<u8>>,
    /// Record and byte count of the previous batch, used as a capacity hint.
    last_size: (usize, usize),
    /// Linger deadline of `open`.
    open_due: Option<Instant>,
    pub(super) retry_state: Option<RetryState>,
}

impl Lane {
    pub(super) fn new(limits: Limits, server: usize) -> Lane {
        let (full, open, last_size) = Default::default();
        let request_bytes = limits.request_bytes;
        Lane {
            limits,
            request_bytes,
            server,
            sent: None,
            full,
            open,
            last_size,
            open_due: None,
            retry_state: None,
        }
    }

    /// Adds an item whose lines `write` appends. The lane is unchanged on failure.
    pub(super) fn add<E>(
        &mut self,
        mut item: Item,
        now: Instant,
        write: impl FnOnce(&mut Vec<u8>) -> Result<(), E>,
    ) -> Result<(), E> {
        let start = self.open.body.len();
        if start == 0 {
            let (records, bytes) = self.last_size;
            self.open.items.reserve(records + records / 4);
            self.open.body.reserve((bytes + bytes / 4).min(self.request_bytes));
        }
        write(&mut self.open.body).inspect_err(|_| self.open.body.truncate(start))?;
        item.length = self.open.body.len() - start;
        if start > 0 && self.open.body.len() > self.request_bytes {
            let lines = self.open.body.split_off(start);
            self.seal();
            self.open.body = lines;
        }
        self.open.push(item);
        self.open_due.get_or_insert(now + self.limits.linger);
        if self.open.items.len() >= self.limits.request_records
            || self.open.body.len() >= self.request_bytes
        {
            self.seal();
        }
        Ok(())
    }

    fn seal(&mut self) {
        if self.open_due.take().is_some() {
            self.last_size = (self.open.items.len(), self.open.body.len());
            self.full.push_back(std::mem::take(&mut self.open).seal());
        }
    }

    /// Returns when the next request is due, or `None` if the lane is busy or empty.
    pub(super) fn due(&self, now: Instant, may_linger: bool) -> Option<Instant> {
        if self.sent.is_some() {
            return None;
        }
        let ready_at = match self.full.is_empty() {
            true => self.open_due.map(|due| if may_linger { due } else { now })?,
            false => now,
        };
        Some(
            self.retry_state
                .as_ref()
                .map_or(ready_at, |retry_state| retry_state.retry_at.max(ready_at)),
        )
    }

    pub(super) fn next_request(&mut self, now: Instant, may_linger: bool) -> Option<Request> {
        self.due(now, may_linger).filter(|due| *due <= now)?;
        if self.full.is_empty() {
            self.seal();
        }
        let batch = self.sent.insert(self.full.pop_front()?);
        let failures = self.retry_state.as_ref().map_or(0, |retry_state| retry_state.failures);
        Some(Request {
            body: batch.body.clone(),
            records: batch.items.len(),
            server: self.server,
            failures,
        })
    }

    fn reset_retries_if_empty(&mut self) {
        if self.buffered().0 == 0 {
            self.retry_state = None;
        }
    }

    /// Drops the partitions' writes. Later writes still wait for any in-flight request.
    pub(super) fn drop_partitions(&mut self, is_dropped: impl Fn(&TopicPartition) -> bool) {
        self.seal();
        for item in self.sent.iter_mut().chain(&mut self.full).flat_map(|batch| &mut batch.items) {
            item.origin.take_if(|origin| is_dropped(&origin.partition));
        }
        self.full = self.full.drain(..).filter_map(|batch| batch.filter(Some)).collect();
        self.reset_retries_if_empty();
    }

    /// Returns the buffered record and byte counts.
    pub(super) fn buffered(&self) -> (usize, usize) {
        let open = (self.open.items.len(), self.open.bytes());
        let sealed = self.sent.iter().chain(&self.full);
        sealed.fold(open, |(records, bytes), batch| {
            (records + batch.items.len(), bytes + batch.bytes())
        })
    }

    pub(super) fn unwritten(&self) -> impl Iterator<Item = &Origin> {
        let sealed = self.sent.iter().chain(&self.full).flat_map(|batch| &batch.items);
        sealed.chain(&self.open.items).filter_map(|item| item.origin.as_ref())
    }

    pub(super) fn handle_response(
        &mut self,
        outcome: Outcome,
        now: Instant,
        unwritten: &mut Unwritten,
    ) {
        let Some(mut batch) = self.sent.take() else { return };
        let records = batch.items.len();
        match outcome {
            Outcome::Items(responses) => {
                let increased = self.request_bytes + self.request_bytes.div_ceil(GROWTH);
                self.request_bytes = increased.min(self.limits.request_bytes);
                let retries = retry::select_retries(batch, responses, unwritten);
                if retries.as_ref().is_none_or(|(batch, _)| batch.items.len() < records) {
                    self.retry_state = None;
                }
                if let Some((batch, reason)) = retries {
                    self.full.push_front(batch);
                    self.record_failure(reason, now);
                }
            }
            Outcome::Failed(reason) => self.try_next_server(batch, reason, now),
            Outcome::Invalid(reason)
                if batch.items.iter().all(|item| item.operation != Operation::Update) =>
            {
                self.try_next_server(batch, reason, now);
            }
            Outcome::Overloaded(reason) => {
                self.requeue_halves(batch);
                self.record_failure(reason, now);
            }
            Outcome::TooLarge(reason) | Outcome::Invalid(reason) if records == 1 => {
                if let Some(origin) = batch.items.pop().and_then(|item| item.origin) {
                    unwritten.reject(origin, Kind::Malformed, reason);
                }
            }
            Outcome::TooLarge(_) => {
                self.request_bytes = self.request_bytes.min(batch.body.len() / 2);
                self.requeue_halves(batch);
            }
            Outcome::Invalid(_) => self.requeue_halves(batch),
        }
        self.reset_retries_if_empty();
    }

    fn try_next_server(&mut self, batch: Batch, reason: String, now: Instant) {
        self.requeue(batch.filter(Some));
        self.server = self.server.wrapping_add(1);
        self.record_failure(reason, now);
    }

    fn requeue(&mut self, batch: Option<Batch>) {
        batch.into_iter().for_each(|batch| self.full.push_front(batch));
    }

    fn requeue_halves(&mut self, mut batch: Batch) {
        self.requeue(batch.split_off_half().filter(Some));
        self.requeue(batch.filter(Some));
    }

    fn record_failure(&mut self, reason: String, now: Instant) {
        self.retry_state =
            Some(RetryState::after(self.retry_state.take(), reason, now, self.limits.backoff));
    }
}
