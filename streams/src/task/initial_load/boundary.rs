//! Decides where a table's initial load ends, and how long the first event waits for it. No I/O.

/// The pause after which a load counts as complete, if it began before the waiting event.
const SETTLE_MS: i64 = 500;
/// A table that only grows never pauses. Its new rows delay earlier events by this many timeouts.
const MAX_TIMEOUTS: i64 = 12;

/// The effect of a record on its table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    Insert,
    /// The record repeats a row, or replaces one that no event can see.
    Repeat,
    Update,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Row {
    pub time_ms: i64,
    pub effect: Effect,
    /// `None` unless the record has the operation code of change data capture.
    pub is_snapshot: Option<bool>,
}

#[derive(Clone, Copy, Debug)]
struct Event {
    time_ms: i64,
    /// The wall-clock time at which it began to wait.
    arrived_ms: i64,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Rules {
    pub includes_updates: bool,
    /// Whether a row's timestamp says when it became valid, instead of when it was written.
    pub has_event_time: bool,
    pub timeout_ms: i64,
}

#[derive(Debug)]
pub(super) struct Boundary {
    rules: Rules,
    first_row_ms: Option<i64>,
    /// The highest timestamp in the load.
    pub last_row_ms: Option<i64>,
    /// The wall-clock time at which the load last made progress.
    active_ms: Option<i64>,
    event: Option<Event>,
}

impl Boundary {
    pub(super) fn new(rules: Rules, last_row_ms: Option<i64>) -> Boundary {
        Boundary { rules, first_row_ms: last_row_ms, last_row_ms, active_ms: None, event: None }
    }

    /// Notes the time of the earliest queued event.
    pub(super) fn set_event(&mut self, time_ms: i64, now_ms: i64) {
        self.event.get_or_insert(Event { time_ms, arrived_ms: now_ms }).time_ms = time_ms;
    }

    /// Returns whether a record with this time would normally follow the waiting event.
    pub(super) fn overtakes(&self, time_ms: i64) -> bool {
        self.event.is_some_and(|event| event.time_ms < time_ms)
    }

    fn event_predates_load(&self) -> bool {
        self.overtakes(self.first_row_ms.unwrap_or(i64::MAX))
    }

    fn pause_before_ms(&self, row: Row) -> i64 {
        self.last_row_ms.map_or(0, |last_ms| row.time_ms.saturating_sub(last_ms))
    }

    fn is_overdue(&self, written_ms: i64) -> bool {
        let timeouts = if self.event_predates_load() { MAX_TIMEOUTS } else { 1 };
        let max_delay_ms = self.rules.timeout_ms.saturating_mul(timeouts);
        self.event.is_some_and(|event| written_ms.saturating_sub(event.arrived_ms) > max_delay_ms)
    }

    /// Returns whether the pause after `row` starts now instead of at its timestamp. A transaction,
    /// a mirror or a repartition topic can delay the rows of a load that is still running.
    fn counts_from_arrival(&self, row: Row, now_ms: i64) -> bool {
        let is_awaited = self.overtakes(row.time_ms)
            && self.event.is_some_and(|event| event.arrived_ms < now_ms)
            && !self.is_overdue(now_ms);
        self.rules.has_event_time || row.is_snapshot == Some(true) || is_awaited
    }

    /// Adds `row` to the load, or returns `false` if the load ends before it.
    pub(super) fn admit(&mut self, row: Row, now_ms: i64) -> bool {
        let Rules { includes_updates, has_event_time, timeout_ms } = self.rules;
        let is_initial = match (row.effect, row.is_snapshot) {
            (_, None | Some(false)) if self.is_overdue(row.time_ms.min(now_ms)) => false,
            _ if includes_updates => true,
            (Effect::Update, _) => false,
            (_, Some(is_snapshot)) => is_snapshot,
            (_, None) if has_event_time => false,
            // A restarted connector repeats rows after a pause.
            (Effect::Repeat, None) => true,
            (Effect::Insert, None) => self.pause_before_ms(row) <= timeout_ms,
        };
        if is_initial {
            self.first_row_ms.get_or_insert(row.time_ms);
            self.last_row_ms = self.last_row_ms.max(Some(row.time_ms));
            let progress_ms = if self.counts_from_arrival(row, now_ms) {
                now_ms
            } else {
                row.time_ms.min(now_ms)
            };
            self.active_ms = Some(progress_ms);
        }
        is_initial
    }

    /// Returns whether a rejected `row` appears to be in the middle of a load that events need.
    pub(super) fn is_interrupted_by(&self, row: Row) -> bool {
        !self.rules.has_event_time
            && self.event_predates_load()
            && row.is_snapshot.unwrap_or(self.pause_before_ms(row) <= SETTLE_MS)
    }

    /// Returns whether the event must wait although the table has no unread records.
    pub(super) fn holds_back(&self, now_ms: i64) -> bool {
        let Some(event) = self.event else { return false };
        let timeout_ms = self.rules.timeout_ms;
        let wait_ms =
            if self.event_predates_load() { timeout_ms } else { timeout_ms.min(SETTLE_MS) };
        (0..wait_ms).contains(&now_ms.saturating_sub(self.active_ms.unwrap_or(event.arrived_ms)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_snapshot_can_delay_events_indefinitely() {
        let rules = Rules { includes_updates: false, has_event_time: false, timeout_ms: 10 };
        for (event_ms, is_snapshot, end_ms) in
            [(0, None, Some(221)), (100, None, Some(111)), (0, Some(true), None)]
        {
            let mut boundary = Boundary::new(rules, None);
            boundary.set_event(event_ms, 100);
            let row = |time_ms| Row { time_ms, effect: Effect::Insert, is_snapshot };
            assert_eq!((100..1_000).find(|ms| !boundary.admit(row(*ms), *ms)), end_ms);
        }
    }
}
