//! The assignment of times to tumbling and hopping windows.

use sql_types::{Datum, Error, Interval, Result, SqlState, Timestamp};

/// The windows of a [`WindowShape::Fixed`](crate::plan::WindowShape::Fixed), in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FixedWindows {
    size: i64,
    slide: i64,
    /// In `0..slide`.
    offset: i64,
}

impl FixedWindows {
    pub fn new(size: Interval, slide: Interval, offset: Interval) -> Result<Self> {
        let size = window_micros(size)?;
        let slide = window_micros(slide)?;
        if size <= 0 || slide <= 0 {
            return Err(Error::internal("the size or the slide of a window is not positive"));
        }
        Ok(Self { size, slide, offset: window_micros(offset)?.rem_euclid(slide) })
    }

    pub fn size(self) -> i64 {
        self.size
    }

    pub fn slide(self) -> i64 {
        self.slide
    }

    /// Returns the start of the first window that does not start before the Unix epoch.
    pub fn offset(self) -> i64 {
        self.offset
    }

    /// Returns the start and the exclusive end of each window that contains `time`, earliest first.
    /// There can be none if the slide exceeds the size.
    ///
    /// # Errors
    ///
    /// Fails if `time` is infinite, or if a bound could be out of range.
    #[inline]
    pub fn assign(
        self,
        time: Timestamp,
    ) -> Result<impl Iterator<Item = (Timestamp, Timestamp)> + use<>> {
        let Self { size, slide, offset } = self;
        // All bounds are between these two, so the arithmetic below cannot overflow.
        shift(time, -size)?;
        shift(time, size)?;
        let phase = (time.0.rem_euclid(slide) - offset).rem_euclid(slide);
        let count = if phase < size { (size - phase - 1) / slide + 1 } else { 0 };
        Ok((0..count).rev().map(move |index| {
            let start = time.0 - (phase + index * slide);
            (Timestamp(start), Timestamp(start + size))
        }))
    }
}

/// Returns the length of an interval of a window, in which a day has 24 hours.
pub fn window_micros(interval: Interval) -> Result<i64> {
    i64::try_from(interval.span())
        .map_err(|_| Error::new(SqlState::DatetimeFieldOverflow, "window interval out of range"))
}

/// Adds microseconds to a finite time.
#[inline]
pub(super) fn shift(time: Timestamp, micros: i64) -> Result<Timestamp> {
    let is_finite = |micros: &i64| *micros != i64::MIN && *micros != i64::MAX;
    let shifted = time.0.checked_add(micros).filter(|sum| is_finite(&time.0) && is_finite(sum));
    shifted.map(Timestamp).ok_or_else(|| {
        Error::new(SqlState::DatetimeFieldOverflow, "timestamp out of range for a window")
    })
}

/// Returns a bound as a value of the type of `time`.
pub(super) fn bound(time: &Datum, bound: Timestamp) -> Datum {
    match time {
        Datum::TimestampTz(_) => Datum::TimestampTz(bound),
        _ => Datum::Timestamp(bound),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn windows(size: i64, slide: i64, offset: i64) -> FixedWindows {
        let interval = |micros| Interval { months: 0, days: 0, micros };
        FixedWindows::new(interval(size), interval(slide), interval(offset)).unwrap()
    }

    #[test]
    fn assigns_exactly_the_windows_that_contain_a_time() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..1000 {
            let size = random.i64(1..20);
            let slide = random.i64(1..20);
            let offset = random.i64(-30..30);
            let time = random.i64(-50..50);
            let expected: Vec<_> = (time - size + 1..=time)
                .filter(|start| (start - offset) % slide == 0)
                .map(|start| (Timestamp(start), Timestamp(start + size)))
                .collect();
            let assigned = windows(size, slide, offset).assign(Timestamp(time)).unwrap();
            assert_eq!(assigned.collect::<Vec<_>>(), expected);
        }
    }

    #[test]
    fn rejects_infinite_and_extreme_times() {
        for time in [i64::MIN, i64::MIN + 5, i64::MAX - 5, i64::MAX] {
            assert!(windows(10, 10, 0).assign(Timestamp(time)).is_err());
        }
    }
}
