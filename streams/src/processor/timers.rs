//! The timers of a task (Kafka's punctuations), on stream time and on the wall clock.

/// The clock of a timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clock {
    /// The highest timestamp that the task has read. Advances only when records arrive.
    StreamTime,
    /// System time. Its timers are not repeatable after a crash.
    WallClock,
}

/// A timer that [`crate::Context::schedule`] has set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timer(u64);

const AFTER_INPUT: Timer = Timer(u64::MAX);

pub(crate) const MAX_TIMERS: usize = 1_000;

#[derive(Debug)]
struct Entry {
    timer: Timer,
    /// The node whose processor is called.
    node_index: usize,
    clock: Clock,
    due_ms: i64,
    interval_ms: i64,
}

#[derive(Debug, Default)]
pub(crate) struct Timers {
    entries: Vec<Entry>,
    next_id: u64,
    /// The nodes that are called after every input, in ascending order.
    after_input: Vec<usize>,
    /// The number of those that were called for the current input.
    called: usize,
    /// The clocks that any timer was set on.
    used: Vec<Clock>,
    /// Whether a timer was set or cancelled since the processors' `init`. A restart brings back
    /// only what `init` sets.
    pub has_changed: bool,
    pub wall_clock_ms: i64,
    /// How far a timestamp may be ahead of the wall clock. `None` if that is simulated.
    pub max_ahead_ms: Option<i64>,
}

/// The first of `start_ms`, `start_ms + interval_ms`, … that is later than `now_ms`.
pub(crate) fn next_after(start_ms: i64, interval_ms: i64, now_ms: i64) -> i64 {
    if start_ms > now_ms {
        return start_ms;
    }
    let since_last = now_ms.saturating_sub(start_ms) % interval_ms;
    now_ms.saturating_add(interval_ms - since_last)
}

impl Timers {
    /// Returns an error message if `timestamp_ms` is too far ahead of the wall clock.
    #[inline]
    pub(crate) fn check_ahead(&self, timestamp_ms: i64) -> Option<String> {
        let ahead_ms = timestamp_ms.saturating_sub(self.wall_clock_ms);
        let max_ms = self.max_ahead_ms.filter(|max_ms| ahead_ms > *max_ms)?;
        Some(format!(
            "its timestamp: {timestamp_ms} is further ahead of the worker's clock than the {max_ms} ms that \
             processing.maxTimestampAheadMs allows, and would make all other records late"
        ))
    }

    /// `None` when the task has too many. `interval_ms` is positive.
    pub(crate) fn add(
        &mut self,
        node_index: usize,
        clock: Clock,
        due_ms: i64,
        interval_ms: i64,
    ) -> Option<Timer> {
        if self.entries.len() >= MAX_TIMERS {
            return None;
        }
        let timer = Timer(self.next_id);
        self.next_id += 1;
        self.has_changed = true;
        if !self.was_used(clock) {
            self.used.push(clock);
        }
        self.entries.push(Entry { timer, node_index, clock, due_ms, interval_ms });
        Some(timer)
    }

    pub(crate) fn add_after_input(&mut self, node_index: usize) {
        if let Err(at) = self.after_input.binary_search(&node_index) {
            self.after_input.insert(at, node_index);
        }
    }

    fn next_after_input(&mut self) -> Option<(usize, Timer)> {
        let node_index = self.after_input.get(self.called).copied();
        self.called = node_index.map_or(0, |_| self.called + 1);
        Some((node_index?, AFTER_INPUT))
    }

    pub(crate) fn was_used(&self, clock: Clock) -> bool {
        self.used.contains(&clock)
    }

    pub(crate) fn cancel(&mut self, timer: Timer) {
        self.entries.retain(|entry| entry.timer != timer);
        self.has_changed = true;
    }

    pub(crate) fn next_due_ms(&self, clock: Clock) -> Option<i64> {
        self.entries.iter().filter(|entry| entry.clock == clock).map(|entry| entry.due_ms).min()
    }

    /// Returns the most overdue timer and its node, and reschedules it after `now_ms`, skipping
    /// missed firings. Call until it returns `None`, which ends the round for the current input.
    #[inline]
    pub(crate) fn take_due(&mut self, clock: Clock, now_ms: i64) -> Option<(usize, Timer)> {
        let entries = self.entries.iter_mut().filter(|entry| entry.clock == clock);
        // A timer at `i64::MAX` cannot be rescheduled.
        let due = entries.filter(|entry| entry.due_ms <= now_ms && entry.due_ms < i64::MAX);
        let Some(entry) = due.min_by_key(|entry| entry.due_ms) else {
            return if clock == Clock::StreamTime { self.next_after_input() } else { None };
        };
        entry.due_ms = next_after(entry.due_ms, entry.interval_ms, now_ms);
        Some((entry.node_index, entry.timer))
    }
}
