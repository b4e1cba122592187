//! A write queue with one request in flight. No I/O, and time is a parameter.

mod answers;

use std::collections::VecDeque;
use std::time::Instant;

use connect_api::TopicPartition;

use super::Limits;
use super::batch::{Batch, Item, Request};
use super::trouble::Trouble;
use crate::rejected::Origin;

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
    pub(super) trouble: Option<Trouble>,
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
            trouble: None,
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
        let filled = match self.full.is_empty() {
            true => self.open_due.map(|due| if may_linger { due } else { now })?,
            false => now,
        };
        Some(self.trouble.as_ref().map_or(filled, |trouble| trouble.retry_at.max(filled)))
    }

    pub(super) fn next_request(&mut self, now: Instant, may_linger: bool) -> Option<Request> {
        self.due(now, may_linger).filter(|due| *due <= now)?;
        if self.full.is_empty() {
            self.seal();
        }
        let batch = self.sent.insert(self.full.pop_front()?);
        let failures = self.trouble.as_ref().map_or(0, |trouble| trouble.failures);
        Some(Request {
            body: batch.body.clone(),
            records: batch.items.len(),
            server: self.server,
            failures,
        })
    }

    fn end_trouble_if_empty(&mut self) {
        if self.held().0 == 0 {
            self.trouble = None;
        }
    }

    /// Drops the partitions' writes. Later writes still wait for any in-flight request.
    pub(super) fn drop_partitions(&mut self, is_dropped: impl Fn(&TopicPartition) -> bool) {
        self.seal();
        for item in self.sent.iter_mut().chain(&mut self.full).flat_map(|batch| &mut batch.items) {
            item.origin.take_if(|origin| is_dropped(&origin.partition));
        }
        self.full = self.full.drain(..).filter_map(|batch| batch.filter(Some)).collect();
        self.end_trouble_if_empty();
    }

    /// Returns the buffered record and byte counts.
    pub(super) fn held(&self) -> (usize, usize) {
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
}
