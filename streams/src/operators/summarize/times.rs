//! Sums and means of times that have a logical type.
//!
//! As in expressions, a result has the finest unit of its terms, and a plain number among them
//! counts in that unit.

use crate::Value;
use crate::value::Temporal;
use crate::value::logical::{TimeKind, TimeUnit};
use protocol::{DecodeError, Decoder, Encoder};

/// Finest first. State depends on this order.
const UNITS: [TimeUnit; 4] = [TimeUnit::Nanos, TimeUnit::Micros, TimeUnit::Millis, TimeUnit::Days];

#[derive(Default, PartialEq)]
pub(super) struct TimeSum {
    nanos: i128,
    /// The number of terms in each of [`UNITS`].
    terms: [i64; 4],
    /// The number of terms that are durations.
    durations: i64,
}

impl TimeSum {
    /// Adds `copies` of a time, or retracts them if that is negative. Returns `None` on overflow.
    pub(super) fn add(&mut self, time: Temporal, copies: i64) -> Option<()> {
        self.merge(&TimeSum {
            nanos: time.nanos.checked_mul(i128::from(copies))?,
            terms: UNITS.map(|unit| copies * i64::from(unit == time.unit)),
            durations: copies * i64::from(time.kind == TimeKind::Duration),
        })
    }

    /// Returns `None` on overflow.
    pub(super) fn merge(&mut self, other: &TimeSum) -> Option<()> {
        self.nanos = self.nanos.checked_add(other.nanos)?;
        for (terms, more) in self.terms.iter_mut().zip(other.terms) {
            *terms += more;
        }
        self.durations += other.durations;
        Some(())
    }

    /// Returns the sum with the kind of its terms, or `None` if there are none.
    pub(super) fn total(&self) -> Option<Temporal> {
        let unit = UNITS[self.terms.iter().position(|terms| *terms > 0)?];
        let kind = if self.durations > 0 { TimeKind::Duration } else { TimeKind::Instant };
        Some(Temporal { kind, unit, nanos: self.nanos })
    }

    pub(super) fn encode(&self, out: &mut Encoder) {
        let fields = [(self.nanos >> 64) as i64, self.nanos as i64, self.durations];
        for number in fields.into_iter().chain(self.terms) {
            out.varlong(number);
        }
    }

    pub(super) fn decode(input: &mut Decoder) -> Result<TimeSum, DecodeError> {
        let high = i128::from(input.varlong()?);
        let low = i128::from(input.varlong()?.cast_unsigned());
        let durations = input.varlong()?;
        let mut terms = [0; 4];
        for count in &mut terms {
            *count = input.varlong()?;
        }
        Ok(TimeSum { nanos: (high << 64) | low, terms, durations })
    }
}

/// Returns the mean of `terms` times. That of durations is a double, because the raw form of a
/// duration would turn 2.5 days into 2.
pub(super) fn mean(total: Temporal, terms: i64) -> Option<Value> {
    let terms = i128::from(terms);
    match total.kind {
        TimeKind::Instant => {
            Temporal { nanos: total.nanos.div_euclid(terms), ..total }.into_value()
        }
        TimeKind::Duration => Some(Value::Double(units(total.nanos, total.unit) / terms as f64)),
    }
}

/// Returns the time at the fraction `weight` of the way from `low` to `high`, typed like [`mean`].
pub(super) fn interpolate(low: Temporal, high: Temporal, weight: f64) -> Option<Value> {
    let unit = low.unit.min(high.unit);
    let distance = high.nanos - low.nanos;
    match low.kind {
        TimeKind::Instant => {
            let nanos = low.nanos + (distance as f64 * weight).round() as i128;
            Temporal { unit, nanos, ..low }.into_value()
        }
        TimeKind::Duration => {
            Some(Value::Double(units(low.nanos, unit) + units(distance, unit) * weight))
        }
    }
}

/// Converts whole units separately, because a double holds only 104 days of nanoseconds exactly.
fn units(nanos: i128, unit: TimeUnit) -> f64 {
    let one = unit.nanos();
    (nanos / one) as f64 + (nanos % one) as f64 / one as f64
}
