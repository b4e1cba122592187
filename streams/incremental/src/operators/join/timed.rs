//! Groups whose keys can start with a time, by which their entries expire.

use std::mem;
use std::ops::{Bound, ControlFlow, RangeInclusive};

use sql_types::{Result, Timestamp};

use super::Budget;
use crate::encoding::{split_time, time_key};
use crate::state::{ALL, Groups, Key, Slot, Timers, Value};
use crate::{Direction, Progress, Storage, StoreId};

#[derive(Debug)]
pub(super) struct TimedGroups<V> {
    pub groups: Groups<V>,
    /// If entries expire, each group has a timer at or before the time of its first entry.
    pub timers: Timers,
    /// The group that is expiring, and the key before which its entries have yet to be removed.
    expiring: Option<(Key, Key)>,
}

impl<V: Value> TimedGroups<V> {
    /// Uses the tags `tag` and `tag + 1`.
    pub(super) fn new(store: StoreId, tag: u8) -> Self {
        Self {
            groups: Groups::new(store, tag),
            timers: Timers::new(store, tag + 1),
            expiring: None,
        }
    }

    /// Removes the entries before `horizon`, and passes them to `removed` until it breaks.
    pub(super) fn expire(
        &mut self,
        horizon: Timestamp,
        budget: &mut Budget,
        storage: &mut dyn Storage,
        removed: &mut dyn FnMut(V) -> ControlFlow<()>,
    ) -> Result<Progress> {
        while budget.spend() {
            if self.expiring.is_none() {
                let timer = self.timers.pop_before(horizon, storage)?;
                self.expiring = timer.map(|(_, group)| (group, Key::from(&time_key(horizon)[..])));
            }
            let Some((group, end)) = self.expiring.take() else { return Ok(Progress::Done) };
            let slot = self.groups.slot(&group, storage)?;
            let bounds = (Bound::Unbounded, Bound::Excluded(&end[..]));
            let mut stopped_at = None;
            // In descending order, a removal shifts only the entries that stay.
            let _ =
                self.groups.scan(slot, bounds, Direction::Descending, storage, &mut |entry| {
                    if removed(mem::take(entry.value_mut())).is_continue() && budget.spend() {
                        return Ok(ControlFlow::Continue(()));
                    }
                    stopped_at = Some(Key::from(entry.key()));
                    Ok(ControlFlow::Break(()))
                })?;
            if let Some(end) = stopped_at {
                self.expiring = Some((group, end));
                break;
            }
            if let Some(time) = self.first_time(slot, storage)? {
                self.timers.set(time, &group);
            }
        }
        Ok(Progress::More)
    }

    pub(super) fn first_time(
        &mut self,
        slot: Slot,
        storage: &mut dyn Storage,
    ) -> Result<Option<Timestamp>> {
        let mut first = None;
        let _ = self.groups.scan(slot, ALL, Direction::Ascending, storage, &mut |entry| {
            first = Some(split_time(entry.key())?.0);
            Ok(ControlFlow::Break(()))
        })?;
        Ok(first)
    }
}

/// The bounds of the keys that start with a time in a range. All keys are within an infinite one.
pub(super) struct TimeBounds {
    start: Option<[u8; 8]>,
    end: Option<[u8; 8]>,
}

impl TimeBounds {
    #[inline]
    pub(super) fn new(times: &RangeInclusive<Timestamp>) -> Self {
        let first = *times.start();
        Self {
            start: (first != Timestamp::NEG_INFINITY).then(|| time_key(first)),
            end: times.end().0.checked_add(1).map(|end| time_key(Timestamp(end))),
        }
    }

    #[inline]
    pub(super) fn start(&self) -> Bound<&[u8]> {
        self.start.as_ref().map_or(Bound::Unbounded, |key| Bound::Included(key))
    }

    #[inline]
    pub(super) fn end(&self) -> Bound<&[u8]> {
        self.end.as_ref().map_or(Bound::Unbounded, |key| Bound::Excluded(key))
    }
}
