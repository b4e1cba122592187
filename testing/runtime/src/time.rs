//! Simulated time, which each process reads through its own [`Clock`].

use std::collections::BTreeMap;
use std::ops::{Add, AddAssign, Sub};
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use futures_util::future::{Either, select};

use crate::Process;
use crate::scheduler::{now_us, try_world, world};

/// The wall clock at the start of a simulation.
const EPOCH_MS: i64 = 1_700_000_000_000;
/// The monotonic clock at the start of a simulation. Durations can be subtracted from it.
const UPTIME_US: u64 = 86_400_000_000;

/// Returns the true time since the start of the simulation.
pub fn elapsed_ms() -> u64 {
    now_us() / 1_000
}

/// Returns the current process's wall clock, in milliseconds since 1970.
pub fn now_ms() -> i64 {
    let clock = Process::current().clock();
    EPOCH_MS + clock.wall_offset_ms + ((clock.read_us() - UPTIME_US) / 1_000).cast_signed()
}

/// The errors of a process's clock.
#[derive(Debug, Clone, Copy, Default)]
pub struct Clock {
    /// How much faster than true time it runs, in parts per thousand.
    pub drift_permille: i64,
    /// The sum of the monotonic clock's jumps, as after a suspend.
    pub jumps_ms: u64,
    pub wall_offset_ms: i64,
}

impl Clock {
    fn read_us(self) -> u64 {
        let drift = now_us().cast_signed() * self.drift_permille / 1_000;
        (UPTIME_US + now_us() + self.jumps_ms * 1_000).saturating_add_signed(drift)
    }
}

/// The true time at which a timer fires, and a unique number.
type TimerKey = (u64, u64);

#[derive(Default)]
pub(crate) struct Timers {
    wakers: BTreeMap<TimerKey, (Process, Waker)>,
    count: u64,
}

impl Timers {
    pub(crate) fn insert(&mut self, time_us: u64, process: Process, waker: Waker) -> TimerKey {
        self.count += 1;
        self.wakers.insert((time_us, self.count), (process, waker));
        (time_us, self.count)
    }

    pub(crate) fn next_us(&self) -> Option<u64> {
        self.wakers.first_key_value().map(|(key, _)| key.0)
    }

    pub(crate) fn pop_due(&mut self, now_us: u64) -> Option<Waker> {
        Some(self.wakers.first_entry().filter(|timer| timer.key().0 <= now_us)?.remove().1)
    }

    pub(crate) fn take_all_of(&mut self, process: Process) -> Vec<Waker> {
        let timers = self.wakers.extract_if(.., |_, timer| timer.0 == process);
        timers.map(|(_, (_, waker))| waker).collect()
    }
}

/// A reading of a process's monotonic clock, in microseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Instant(u64);

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

impl Instant {
    pub fn now() -> Self {
        Self(world(|world| world.processes[world.process.0].clock).read_us())
    }

    pub fn elapsed(&self) -> Duration {
        Self::now() - *self
    }

    pub fn duration_since(&self, earlier: Self) -> Duration {
        *self - earlier
    }

    pub fn saturating_duration_since(&self, earlier: Self) -> Duration {
        *self - earlier
    }

    pub fn checked_add(&self, duration: Duration) -> Option<Self> {
        self.0.checked_add(micros(duration)).map(Self)
    }
}

impl Add<Duration> for Instant {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(micros(duration)))
    }
}

impl AddAssign<Duration> for Instant {
    fn add_assign(&mut self, duration: Duration) {
        *self = *self + duration;
    }
}

impl Sub for Instant {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }
}

#[derive(Debug)]
pub struct Sleep {
    deadline: Instant,
    timer: Option<TimerKey>,
}

pub fn sleep(duration: Duration) -> Sleep {
    sleep_until(Instant::now() + duration)
}

pub fn sleep_until(deadline: Instant) -> Sleep {
    Sleep { deadline, timer: None }
}

impl Sleep {
    pub fn deadline(&self) -> Instant {
        self.deadline
    }

    pub fn is_elapsed(&self) -> bool {
        self.timer.is_some() && self.deadline <= Instant::now()
    }

    pub fn reset(mut self: Pin<&mut Self>, deadline: Instant) {
        *self = sleep_until(deadline);
    }

    fn cancel(&mut self) {
        if let Some(key) = self.timer.take() {
            try_world(|world| world.timers.wakers.remove(&key));
        }
    }
}

impl Future for Sleep {
    type Output = ();

    /// The first poll is always pending, so that a loop around an expired timer lets time pass.
    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if self.is_elapsed() {
            return Poll::Ready(());
        }
        let is_registered = |key| {
            let is_ours = |timer: &(Process, Waker)| timer.1.will_wake(context.waker());
            world(|world| world.timers.wakers.get(&key).is_some_and(is_ours))
        };
        if !self.timer.is_some_and(is_registered) {
            self.cancel();
            let process = Process::current();
            let rate = (1_000 + process.clock().drift_permille).cast_unsigned();
            let remaining_us = micros(self.deadline - Instant::now());
            let time_us = now_us() + remaining_us.saturating_mul(1_000).div_ceil(rate);
            let waker = context.waker().clone();
            self.timer = Some(world(|world| world.timers.insert(time_us, process, waker)));
        }
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        self.cancel();
    }
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("deadline has elapsed")]
pub struct Elapsed;

pub fn timeout<F: Future>(
    limit: Duration,
    future: F,
) -> impl Future<Output = Result<F::Output, Elapsed>> {
    timeout_at(Instant::now() + limit, future)
}

pub async fn timeout_at<F: Future>(deadline: Instant, future: F) -> Result<F::Output, Elapsed> {
    match select(pin!(future), sleep_until(deadline)).await {
        Either::Left((output, _)) => Ok(output),
        Either::Right(_) => Err(Elapsed),
    }
}

/// The only simulated behaviour.
#[derive(Debug, Clone, Copy)]
pub enum MissedTickBehavior {
    Delay,
}

#[derive(Debug)]
pub struct Interval {
    next: Sleep,
    period: Duration,
}

pub fn interval_at(start: Instant, period: Duration) -> Interval {
    Interval { next: sleep_until(start), period }
}

impl Interval {
    pub fn set_missed_tick_behavior(&mut self, _: MissedTickBehavior) {}

    pub async fn tick(&mut self) -> Instant {
        (&mut self.next).await;
        std::mem::replace(&mut self.next, sleep(self.period)).deadline
    }
}
