//! Timers of a [`Coordinator`].

use std::collections::BTreeSet;
use std::mem;

use protocol::Str;

use super::requests::Asked;
use super::writes::Change;
use super::{Coordinator, Held, MAX_IDS, Output, Settings};
use crate::record;
use crate::transaction::{Refusal, State, UNLIMITED_MS};
use crate::{Now, TransactionVersion};

/// Maximum size of a tombstone batch. An oversized batch would be rejected on every retry.
const MAX_BATCH_BYTES: usize = 256 * 1024;
/// Maximum record overhead in addition to the key.
const RECORD_BYTES: usize = 32;
/// Number of transactional ids above which the least recently used are evicted.
pub(super) const KEPT_IDS: usize = MAX_IDS / 10 * 9;
/// Minimum idle time before an id can be evicted.
pub(super) const SHORTEST_SILENCE_MS: i64 = 3_600_000;
/// Delay from rejecting a new id to eviction. Limits how often all ids are scanned.
pub(super) const MAKE_SPACE_MS: u64 = 1_000;

/// Deadlines on the monotonic clock.
#[derive(Debug)]
pub(super) struct Timer {
    abort_at_ms: u64,
    expire_at_ms: u64,
    /// Ending transactions that are in backoff.
    proceed: BTreeSet<(u64, Str)>,
    /// Earliest wakeup requested from the owner.
    announced_ms: Option<u64>,
}

impl Timer {
    pub(super) fn new(settings: &Settings, now: Now) -> Self {
        Self {
            abort_at_ms: now.monotonic_ms + settings.abort_interval_ms,
            expire_at_ms: now.monotonic_ms + settings.expiration_interval_ms,
            proceed: BTreeSet::new(),
            announced_ms: None,
        }
    }

    pub(super) fn go_on_at(&mut self, at_ms: u64, id: &Str) {
        self.proceed.insert((at_ms, id.clone()));
    }

    fn next_to_resume(&mut self, now_ms: u64) -> Option<Str> {
        self.proceed.first().filter(|(at_ms, _)| *at_ms <= now_ms)?;
        self.proceed.pop_first().map(|(_, id)| id)
    }

    fn next_ms(&self) -> u64 {
        let proceed = self.proceed.first().map_or(u64::MAX, |(at_ms, _)| *at_ms);
        self.abort_at_ms.min(self.expire_at_ms).min(proceed)
    }
}

impl<W> Coordinator<W> {
    /// Requests the next wakeup unless an earlier one is pending.
    pub(super) fn schedule(&mut self, out: &mut Vec<Output<W>>) {
        let next = self.timer.next_ms();
        if self.timer.announced_ms.is_none_or(|known| next < known) {
            self.timer.announced_ms = Some(next);
            out.push(Output::WakeAt(next));
        }
    }

    /// Runs the timers that are due.
    pub fn wake(&mut self, now: Now) -> Vec<Output<W>> {
        let mut out = Vec::new();
        let now_ms = now.monotonic_ms;
        self.timer.announced_ms = self.timer.announced_ms.filter(|at_ms| *at_ms > now_ms);
        if self.timer.abort_at_ms <= now_ms {
            self.timer.abort_at_ms = now_ms + self.settings.abort_interval_ms.max(1);
            for id in self.ids_where(|held| self.is_late(held, now_ms)) {
                self.abort_late(&id, None, now, &mut out);
            }
        }
        if self.timer.expire_at_ms <= now_ms {
            self.timer.expire_at_ms = now_ms + self.settings.expiration_interval_ms.max(1);
            self.expire(now, &mut out);
        }
        while let Some(id) = self.timer.next_to_resume(now_ms) {
            self.proceed(&id, now, &mut out);
        }
        self.schedule(&mut out);
        out
    }

    /// Sets the deadline of an open transaction. Clock errors or skew between brokers bring it
    /// forward by at most the transaction's own length.
    pub(super) fn set_deadline(&mut self, id: &str, now: Now) {
        let Some(held) = self.ids.get_mut(id) else { return };
        let open = held
            .committed
            .as_ref()
            .filter(|of| of.state == State::Ongoing && of.timeout_ms != UNLIMITED_MS);
        held.deadline_ms = open.map(|transaction| {
            let timeout_ms = i64::from(transaction.timeout_ms.max(0));
            let began_ms = transaction.started_ms.unwrap_or(now.wall_ms);
            let left_ms = began_ms.saturating_add(timeout_ms).saturating_sub(now.wall_ms);
            now.monotonic_ms + left_ms.clamp(0, timeout_ms).unsigned_abs()
        });
    }

    /// Returns whether an open transaction must be aborted because it timed out or transactions are
    /// disabled. A downgraded broker without transaction support would treat it as committed.
    fn is_late(&self, held: &Held<W>, now_ms: u64) -> bool {
        let are_off = self.cluster < TransactionVersion::V1;
        held.deadline_ms.is_some_and(|at_ms| are_off || at_ms < now_ms)
    }

    /// Aborts a timed-out transaction and fences its producer.
    pub(super) fn abort_late(
        &mut self,
        id: &Str,
        new_producer_id: Option<i64>,
        now: Now,
        out: &mut Vec<Output<W>>,
    ) {
        let Some(held) = self.ids.get(id) else { return };
        let is_late = self.is_late(held, now.monotonic_ms);
        let open = held.unchanging().filter(|of| is_late && of.state == State::Ongoing);
        match open.map(|of| of.fence(self.cluster, new_producer_id, now.wall_ms)) {
            Some(Ok(next)) => self.change(id, next, None, now, out),
            Some(Err(Refusal::NeedsProducerId)) => self.ask(Asked::Abort(id.clone()), out),
            Some(Err(Refusal::Error(_))) | None => {}
        }
    }

    /// Schedules eviction after the limit of transactional ids is reached.
    pub(super) fn free_space(&mut self, now: Now, out: &mut Vec<Output<W>>) {
        self.timer.expire_at_ms = self.timer.expire_at_ms.min(now.monotonic_ms + MAKE_SPACE_MS);
        self.schedule(out);
    }

    fn expire(&mut self, now: Now, out: &mut Vec<Output<W>>) {
        if self.is_stopped {
            return;
        }
        let (mut records, mut ids, mut bytes) = (Vec::new(), Vec::new(), 0);
        for id in self.expired(now) {
            // Every held id has been encoded before, so this cannot fail.
            let tombstone = record::encode(&id, None);
            let (Ok(tombstone), Some(held)) = (tombstone, self.ids.get_mut(&id)) else { continue };
            held.change = Some(Change { to: None, waiting: None });
            let size = RECORD_BYTES + tombstone.0.len();
            if bytes + size > MAX_BATCH_BYTES && !records.is_empty() {
                out.push(self.write(mem::take(&mut records), mem::take(&mut ids)));
                bytes = 0;
            }
            records.push(tombstone);
            ids.push(id);
            bytes += size;
        }
        if !records.is_empty() {
            out.push(self.write(records, ids));
        }
    }

    /// Returns the ids that have expired or exceed the limit, least recently used first.
    fn expired(&self, now: Now) -> Vec<Str> {
        let before = |ms: i64| now.wall_ms.saturating_sub(ms);
        let (expired_ms, silent_ms) =
            (before(self.settings.id_expiration_ms), before(SHORTEST_SILENCE_MS));
        // Ids with a pending tombstone count as removed.
        let stays = |held: &&Held<W>| held.change.as_ref().is_none_or(|change| change.to.is_some());
        let surplus = self.ids.values().filter(stays).count().saturating_sub(KEPT_IDS);
        let latest_ms = if surplus > 0 { expired_ms.max(silent_ms) } else { expired_ms };
        let silent_since = |held: &Held<W>| {
            let idle = held.unchanging().filter(|of| of.state.is_idle())?;
            Some(idle.updated_ms).filter(|updated_ms| *updated_ms <= latest_ms)
        };
        let ids = self.ids.iter();
        let mut silent: Vec<(i64, &Str)> =
            ids.filter_map(|(id, held)| Some((silent_since(held)?, id))).collect();
        silent.sort_unstable();
        let expired = silent.partition_point(|(since_ms, _)| *since_ms <= expired_ms);
        silent.truncate(expired.max(surplus));
        silent.into_iter().map(|(_, id)| id.clone()).collect()
    }
}
