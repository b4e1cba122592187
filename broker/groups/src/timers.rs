use std::collections::{BTreeSet, HashMap};

use protocol::Str;

use crate::pending::Pending;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Timer {
    /// Waiting for a heartbeat.
    Session,
    /// Waiting for the member to revoke partitions.
    Revocation,
    /// Waiting for a classic member to rejoin.
    Join,
    /// Waiting for a classic member to sync.
    Sync,
}

/// The deadlines of a group's members, on the monotonic clock.
#[derive(Debug, Default)]
pub(crate) struct Timers {
    deadlines: HashMap<(Str, Timer), u64>,
    order: BTreeSet<(u64, Str, Timer)>,
}

impl Timers {
    /// Sets a deadline, replacing any previous one.
    pub(crate) fn set(&mut self, id: &Str, timer: Timer, at_ms: u64) {
        self.cancel(id, timer);
        self.deadlines.insert((id.clone(), timer), at_ms);
        self.order.insert((at_ms, id.clone(), timer));
    }

    pub(crate) fn cancel(&mut self, id: &Str, timer: Timer) {
        if let Some(at_ms) = self.deadlines.remove(&(id.clone(), timer)) {
            self.order.remove(&(at_ms, id.clone(), timer));
        }
    }

    pub(crate) fn forget(&mut self, id: &Str) {
        let all = [Timer::Session, Timer::Revocation, Timer::Join, Timer::Sync];
        all.into_iter().for_each(|timer| self.cancel(id, timer));
    }

    pub(crate) fn is_set(&self, id: &Str, timer: Timer) -> bool {
        self.deadlines.contains_key(&(id.clone(), timer))
    }

    /// Like [`Timers::set`], but keeps an existing deadline.
    pub(crate) fn set_if_absent(&mut self, id: &Str, timer: Timer, at_ms: u64) {
        if !self.is_set(id, timer) {
            self.set(id, timer, at_ms);
        }
    }

    pub(crate) fn next(&self) -> Option<u64> {
        self.order.first().map(|(at_ms, _, _)| *at_ms)
    }

    /// Pops an expired timer.
    fn due(&mut self, now_ms: u64) -> Option<(Str, Timer)> {
        if self.next()? > now_ms {
            return None;
        }
        let (_, id, timer) = self.order.pop_first()?;
        self.deadlines.remove(&(id.clone(), timer));
        Some((id, timer))
    }
}

/// A group's expired timers.
#[derive(Debug, Default)]
pub(crate) struct Due {
    /// Members whose sessions are extended because a pending request blocks their heartbeats.
    pub(crate) waiting: Vec<Str>,
    missed: Vec<(Str, Timer)>,
}

impl Due {
    pub(crate) fn take(timers: &mut Timers, pending: &Pending, now_ms: u64) -> Self {
        let mut due = Self::default();
        while let Some((id, timer)) = timers.due(now_ms) {
            match timer {
                Timer::Session if pending.waits(&id) => due.waiting.push(id),
                _ => due.missed.push((id, timer)),
            }
        }
        due
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.missed.is_empty()
    }

    /// Returns the members to remove. The revocation timeout applies only to those still revoking.
    pub(crate) fn expired(self, is_revoking: impl Fn(&Str) -> bool) -> BTreeSet<Str> {
        let applies = |(id, timer): &(Str, Timer)| *timer != Timer::Revocation || is_revoking(id);
        self.missed.into_iter().filter(applies).map(|(id, _)| id).collect()
    }
}
