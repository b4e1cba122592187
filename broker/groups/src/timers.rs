use std::collections::{BTreeSet, HashMap};

use protocol::Str;

use crate::pending::Pending;

/// What a member is waited for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Timer {
    /// Any sign of life.
    Session,
    /// To give partitions back.
    Revocation,
    /// A member with the classic protocol: to join again, as it was asked to.
    Join,
    /// Likewise: to ask for its assignment.
    Sync,
}

/// The deadlines of a group's members, on the monotonic clock.
#[derive(Debug, Default)]
pub(crate) struct Timers {
    deadlines: HashMap<(Str, Timer), u64>,
    order: BTreeSet<(u64, Str, Timer)>,
}

impl Timers {
    /// Waits for a member until then, and no longer until what was set before.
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

    /// As [`Timers::set`], but a deadline that is set stays.
    pub(crate) fn set_if_absent(&mut self, id: &Str, timer: Timer, at_ms: u64) {
        if !self.is_set(id, timer) {
            self.set(id, timer, at_ms);
        }
    }

    /// The first deadline.
    pub(crate) fn next(&self) -> Option<u64> {
        self.order.first().map(|(at_ms, _, _)| *at_ms)
    }

    /// Takes out a deadline that has come.
    fn due(&mut self, now_ms: u64) -> Option<(Str, Timer)> {
        if self.next()? > now_ms {
            return None;
        }
        let (_, id, timer) = self.order.pop_first()?;
        self.deadlines.remove(&(id.clone(), timer));
        Some((id, timer))
    }
}

/// The deadlines of a group that have come.
#[derive(Debug, Default)]
pub(crate) struct Due {
    /// Members whose sessions go on: what they send is not read while a request of theirs waits.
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

    /// The members that are to be taken out. The time to give something back counts only for those that still have to.
    pub(crate) fn gone(self, is_revoking: impl Fn(&Str) -> bool) -> BTreeSet<Str> {
        let counts = |(id, timer): &(Str, Timer)| *timer != Timer::Revocation || is_revoking(id);
        self.missed.into_iter().filter(counts).map(|(id, _)| id).collect()
    }
}
