//! What a [`Coordinator`] does when its time has come.

use std::collections::BTreeSet;
use std::mem;

use protocol::Str;

use super::requests::Asked;
use super::writes::Change;
use super::{Coordinator, Held, MAX_IDS, Output, Settings};
use crate::record;
use crate::transaction::{Refusal, State, UNLIMITED_MS};
use crate::{Now, TransactionVersion};

/// Of one batch of tombstones: a partition refuses larger ones, and would each time.
const MAX_BATCH_BYTES: usize = 256 * 1024;
/// What a record adds to its key, at most.
const RECORD_BYTES: usize = 32;
/// Where a partition holds more transactional ids, the longest silent make room for new ones.
pub(super) const KEPT_IDS: usize = MAX_IDS / 10 * 9;
/// An id that was used within this time makes no room.
pub(super) const SHORTEST_SILENCE_MS: i64 = 3_600_000;
/// So long after a new id was refused, room is made; not more often, because all ids are looked through.
pub(super) const MAKE_ROOM_MS: u64 = 1_000;

/// Times of the monotonic clock.
#[derive(Debug)]
pub(super) struct Timer {
    abort_at_ms: u64,
    expire_at_ms: u64,
    /// Transactions that end and have had to pause.
    go_on: BTreeSet<(u64, Str)>,
    /// The earliest that the owner knows of.
    announced_ms: Option<u64>,
}

impl Timer {
    pub(super) fn new(settings: &Settings, now: Now) -> Self {
        Self {
            abort_at_ms: now.monotonic_ms + settings.abort_interval_ms,
            expire_at_ms: now.monotonic_ms + settings.expiration_interval_ms,
            go_on: BTreeSet::new(),
            announced_ms: None,
        }
    }

    pub(super) fn go_on_at(&mut self, at_ms: u64, id: &Str) {
        self.go_on.insert((at_ms, id.clone()));
    }

    fn next_to_go_on(&mut self, now_ms: u64) -> Option<Str> {
        self.go_on.first().filter(|(at_ms, _)| *at_ms <= now_ms)?;
        self.go_on.pop_first().map(|(_, id)| id)
    }

    fn next_ms(&self) -> u64 {
        let go_on = self.go_on.first().map_or(u64::MAX, |(at_ms, _)| *at_ms);
        self.abort_at_ms.min(self.expire_at_ms).min(go_on)
    }
}

impl<W> Coordinator<W> {
    /// Announces the next time, unless an earlier one is announced.
    pub(super) fn schedule(&mut self, out: &mut Vec<Output<W>>) {
        let next = self.timer.next_ms();
        if self.timer.announced_ms.is_none_or(|known| next < known) {
            self.timer.announced_ms = Some(next);
            out.push(Output::WakeAt(next));
        }
    }

    /// A time that was announced has come.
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
        while let Some(id) = self.timer.next_to_go_on(now_ms) {
            self.go_on(&id, now, &mut out);
        }
        self.schedule(&mut out);
        out
    }

    /// Sets the deadline of a transaction that has begun. Clocks that go wrong, or differ between brokers, do not end it early by more
    /// than its own length.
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

    /// Whether an open transaction is to be aborted: it is open for too long, or transactions are off. A version of the broker that does
    /// not know them may be started next, and would take for committed what is still open.
    fn is_late(&self, held: &Held<W>, now_ms: u64) -> bool {
        let are_off = self.cluster < TransactionVersion::V1;
        held.deadline_ms.is_some_and(|at_ms| are_off || at_ms < now_ms)
    }

    /// Aborts an open transaction whose time is over, and fences its producer.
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

    /// There is no room for a new transactional id.
    pub(super) fn make_room(&mut self, now: Now, out: &mut Vec<Output<W>>) {
        self.timer.expire_at_ms = self.timer.expire_at_ms.min(now.monotonic_ms + MAKE_ROOM_MS);
        self.schedule(out);
    }

    /// Forgets transactional ids that nobody has used for long.
    fn expire(&mut self, now: Now, out: &mut Vec<Output<W>>) {
        let (mut records, mut ids, mut bytes) = (Vec::new(), Vec::new(), 0);
        for id in self.expired(now) {
            // Whatever is held has been written once, so it can be again.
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

    /// The ids that are to be forgotten, the longest silent first: their time is up, or there are too many.
    fn expired(&self, now: Now) -> Vec<Str> {
        let before = |ms: i64| now.wall_ms.saturating_sub(ms);
        let (expired_ms, silent_ms) =
            (before(self.settings.id_expiration_ms), before(SHORTEST_SILENCE_MS));
        // Others are as good as gone, however long their tombstones take.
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
