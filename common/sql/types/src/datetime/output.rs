//! The text of dates, times, timestamps and intervals.

use std::fmt;

use super::{
    CivilDate, Date, Interval, MICROS_PER_HOUR, MICROS_PER_MINUTE, MICROS_PER_SECOND, Time,
    Timestamp, Zone,
};
use crate::Result;

/// Exceeds the longest text, which is that of an interval with the lowest value in each part.
const CAPACITY: usize = 80;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Style {
    /// `2024-01-02 03:04:05+01`.
    Sql,
    /// `2024-01-02T03:04:05+01:00`.
    Iso,
}

/// ASCII text on the stack. Sinks write a timestamp per record, for which `write!` is too slow.
struct Buffer {
    bytes: [u8; CAPACITY],
    len: usize,
}

impl Buffer {
    fn new() -> Self {
        Self { bytes: [0; CAPACITY], len: 0 }
    }

    fn as_str(&self) -> &str {
        str::from_utf8(&self.bytes[..self.len]).unwrap_or_default()
    }

    fn push(&mut self, text: &str) {
        for (slot, byte) in self.bytes[self.len..].iter_mut().zip(text.bytes()) {
            *slot = byte;
            self.len += 1;
        }
    }

    /// Writes `prefix`, and then the magnitude of `value` with at least `width` digits.
    fn number(&mut self, prefix: &str, value: i64, width: usize) {
        self.push(prefix);
        let mut digits = itoa::Buffer::new();
        let digits = digits.format(value.unsigned_abs());
        for _ in digits.len()..width {
            self.push("0");
        }
        self.push(digits);
    }

    fn date(&mut self, date: CivilDate) {
        let year = if date.year > 0 { date.year } else { 1 - date.year };
        self.number("", year.into(), 4);
        self.number("-", date.month.into(), 2);
        self.number("-", date.day.into(), 2);
    }

    fn era(&mut self, date: CivilDate) {
        if date.year <= 0 {
            self.push(" BC");
        }
    }

    /// Writes the magnitude of `micros` as hours, minutes and seconds.
    fn clock(&mut self, prefix: &str, micros: i64) {
        self.number(prefix, micros / MICROS_PER_HOUR, 2);
        self.number(":", micros / MICROS_PER_MINUTE % 60, 2);
        self.number(":", micros / MICROS_PER_SECOND % 60, 2);
        let mut fraction = micros % MICROS_PER_SECOND;
        if fraction == 0 {
            return;
        }
        let mut width = 6;
        while fraction % 10 == 0 {
            fraction /= 10;
            width -= 1;
        }
        self.number(".", fraction, width);
    }

    fn offset(&mut self, seconds: i64, style: Style) {
        self.number(if seconds < 0 { "-" } else { "+" }, seconds / 3600, 2);
        if seconds % 3600 != 0 || style == Style::Iso {
            self.number(":", seconds / 60 % 60, 2);
        }
        if seconds % 60 != 0 {
            self.number(":", seconds % 60, 2);
        }
    }

    fn timestamp(&mut self, timestamp: Timestamp, zone: Option<&Zone>, style: Style) {
        if !timestamp.is_finite() {
            self.push(infinity(timestamp.0));
            return;
        }
        let offset = zone.map(|zone| zone.offset_at(timestamp));
        let local = timestamp.civil(offset.unwrap_or(0));
        self.date(local.date);
        self.clock(if style == Style::Iso { "T" } else { " " }, local.time.0);
        if let Some(offset) = offset {
            self.offset(offset.into(), style);
        }
        self.era(local.date);
    }

    fn interval(&mut self, interval: Interval) {
        let Interval { months, days, micros } = interval;
        let mut previous = 0;
        for (value, unit) in [(months / 12, " year"), (months % 12, " mon"), (days, " day")] {
            if value == 0 {
                continue;
            }
            self.number(interval_prefix(previous, value < 0), value.into(), 1);
            self.push(unit);
            if value != 1 {
                self.push("s");
            }
            previous = value;
        }
        if micros != 0 || previous == 0 {
            self.clock(interval_prefix(previous, micros < 0), micros);
        }
    }
}

fn infinity(sign: i64) -> &'static str {
    if sign < 0 { "-infinity" } else { "infinity" }
}

/// Returns the separator and the sign of a part of an interval. `previous` is 0 for the first.
fn interval_prefix(previous: i32, is_negative: bool) -> &'static str {
    match (previous, is_negative) {
        (0, false) => "",
        (0, true) => "-",
        (_, true) => " -",
        (..0, false) => " +",
        (1.., false) => " ",
    }
}

impl Timestamp {
    /// Writes a `timestamptz` as the local time and the offset of `zone`.
    pub fn write_tz(self, zone: &Zone, out: &mut String) -> Result<()> {
        let mut buffer = Buffer::new();
        buffer.timestamp(self, Some(zone), Style::Sql);
        out.push_str(buffer.as_str());
        Ok(())
    }

    /// Writes ISO 8601, as `to_json` does: a `timestamptz` with a zone, or else a `timestamp`.
    pub fn write_iso(self, zone: Option<&Zone>, out: &mut String) -> Result<()> {
        let mut buffer = Buffer::new();
        buffer.timestamp(self, zone, Style::Iso);
        out.push_str(buffer.as_str());
        Ok(())
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut buffer = Buffer::new();
        buffer.timestamp(*self, None, Style::Sql);
        f.write_str(buffer.as_str())
    }
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.is_finite() {
            return f.write_str(infinity(self.0.into()));
        }
        let date = self.civil();
        let mut buffer = Buffer::new();
        buffer.date(date);
        buffer.era(date);
        f.write_str(buffer.as_str())
    }
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut buffer = Buffer::new();
        buffer.clock("", self.0);
        f.write_str(buffer.as_str())
    }
}

impl fmt::Display for Interval {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut buffer = Buffer::new();
        buffer.interval(*self);
        f.write_str(buffer.as_str())
    }
}
