//! The state of additive aggregates.
//!
//! # Format
//!
//! The state is stored, so its format must not change. It is a tag of one byte, followed by the
//! count or by each [`Tally`]. All numbers are values in the format of [`row`].

use std::{mem, slice};

use sql_types::{Datum, Error, Result, Type, row};

use super::tally::{Tally, decode_int8};
use super::{AggregateCall, AggregateKind, bits, statistics, sum};

/// The state of a [`Strategy::Additive`](super::Strategy::Additive) call. Counts do not allocate,
/// nor do sums of integers or of small `numeric`s with one scale.
#[derive(Clone, Debug, PartialEq)]
pub enum Accumulator {
    Count(i64),
    Sum(Tally),
    /// The sums of months, days and microseconds.
    Interval(Box<[Tally; 3]>),
    Bits(Box<Tally>),
    /// The sums of x and x².
    Variance(Box<[Tally; 2]>),
    /// The sums of x, y, x², y² and xy.
    Regression(Box<[Tally; 5]>),
}

mod tag {
    pub(super) const COUNT: u8 = 0;
    pub(super) const SUM: u8 = 1;
    pub(super) const INTERVAL: u8 = 2;
    pub(super) const BITS: u8 = 3;
    pub(super) const VARIANCE: u8 = 4;
    pub(super) const REGRESSION: u8 = 5;
}

impl Accumulator {
    /// Returns the state of an empty group, or an internal error if `call` is not additive.
    pub fn new(call: &AggregateCall) -> Result<Self> {
        Ok(match call.kind()? {
            AggregateKind::Count => Self::Count(0),
            AggregateKind::Sum | AggregateKind::Avg if call.ty == Type::Interval => {
                Self::Interval(Box::default())
            }
            AggregateKind::Sum | AggregateKind::Avg => Self::Sum(Tally::default()),
            AggregateKind::Bits(_) => Self::Bits(Box::default()),
            AggregateKind::Variance(_) | AggregateKind::Stddev(_) => Self::Variance(Box::default()),
            AggregateKind::Regression(_) => Self::Regression(Box::default()),
            _ => return Err(call.unexpected("additive")),
        })
    }

    /// Adds input values `weight` times. Only a bug causes an error: a sum that is out of range
    /// fails in [`Self::finish`], so that a retraction can repair it.
    #[inline]
    pub fn add(&mut self, values: &[Datum], weight: i64) -> Result<()> {
        match (self, values) {
            (Self::Count(count), _) => *count = count.wrapping_add(weight),
            (Self::Sum(terms), [value]) => terms.add(&sum::term(value)?, weight),
            (Self::Interval(sums), [Datum::Interval(value)]) => {
                let parts = [i64::from(value.months), i64::from(value.days), value.micros];
                for (terms, part) in sums.iter_mut().zip(parts) {
                    terms.add(&sum::integer_term(part), weight);
                }
            }
            (Self::Bits(counts), [value]) => bits::add(counts, value, weight)?,
            (Self::Variance(sums), [value]) => statistics::add_value(sums, value, weight)?,
            (Self::Regression(sums), [y, x]) => statistics::add_pair(sums, y, x, weight)?,
            _ => return Err(mismatch()),
        }
        Ok(())
    }

    /// Adds all that was added to `other`, an accumulator of the same call.
    pub fn merge(&mut self, other: &Self) -> Result<()> {
        self.combine(other, 1)
    }

    /// Retracts all that was added to `other`, an accumulator of the same call.
    pub fn subtract(&mut self, other: &Self) -> Result<()> {
        self.combine(other, -1)
    }

    fn combine(&mut self, other: &Self, weight: i64) -> Result<()> {
        if mem::discriminant(self) != mem::discriminant(other) {
            return Err(mismatch());
        }
        if let Self::Count(count) = other {
            return self.add(&[], count.wrapping_mul(weight));
        }
        for (own, other) in self.tallies_mut().iter_mut().zip(other.tallies()) {
            for bucket in other.buckets() {
                own.add(bucket, weight);
            }
        }
        Ok(())
    }

    /// Returns whether the state is that of an empty group.
    pub fn is_zero(&self) -> bool {
        match self {
            Self::Count(count) => *count == 0,
            _ => self.tallies().iter().all(|tally| tally.buckets().is_empty()),
        }
    }

    /// Returns the result. While a count is negative, it is unspecified but does not panic.
    pub fn finish(&self, call: &AggregateCall) -> Result<Datum> {
        match (self, call.kind()?) {
            (Self::Count(count), AggregateKind::Count) => Ok(Datum::Int8(*count)),
            (Self::Sum(terms), AggregateKind::Sum) => sum::sum(terms, &call.ty),
            (Self::Sum(terms), AggregateKind::Avg) => sum::average(terms, &call.ty),
            (Self::Interval(sums), AggregateKind::Sum) => Ok(sum::interval_sum(sums)?.into()),
            (Self::Interval(sums), AggregateKind::Avg) => match sum::interval_sum(sums)? {
                Some(total) => total.checked_div(sums[0].count() as f64).map(Datum::Interval),
                None => Ok(Datum::Null),
            },
            (Self::Bits(counts), AggregateKind::Bits(operator)) => {
                Ok(bits::finish(counts, operator, &call.ty))
            }
            (Self::Variance(sums), AggregateKind::Variance(divisor)) => {
                statistics::variance(sums, divisor, false, &call.ty)
            }
            (Self::Variance(sums), AggregateKind::Stddev(divisor)) => {
                statistics::variance(sums, divisor, true, &call.ty)
            }
            (Self::Regression(sums), AggregateKind::Regression(statistic)) => {
                Ok(statistics::regression(sums, statistic)?.into())
            }
            _ => Err(mismatch()),
        }
    }

    /// Appends the state in a stored format, which is self-describing and self-delimiting.
    pub fn encode(&self, bytes: &mut Vec<u8>) {
        bytes.push(match self {
            Self::Count(_) => tag::COUNT,
            Self::Sum(_) => tag::SUM,
            Self::Interval(_) => tag::INTERVAL,
            Self::Bits(_) => tag::BITS,
            Self::Variance(_) => tag::VARIANCE,
            Self::Regression(_) => tag::REGRESSION,
        });
        if let Self::Count(count) = self {
            row::encode(&Datum::Int8(*count), bytes);
        }
        for tally in self.tallies() {
            tally.encode(bytes);
        }
    }

    /// Decodes the first state of `bytes`, and advances `bytes` past it.
    pub fn decode(bytes: &mut &[u8]) -> Result<Self> {
        Self::try_decode(bytes).ok_or_else(|| Error::corrupted("aggregate"))
    }

    fn try_decode(bytes: &mut &[u8]) -> Option<Self> {
        let mut state = match *bytes.split_off_first()? {
            tag::COUNT => Self::Count(decode_int8(bytes)?),
            tag::SUM => Self::Sum(Tally::default()),
            tag::INTERVAL => Self::Interval(Box::default()),
            tag::BITS => Self::Bits(Box::default()),
            tag::VARIANCE => Self::Variance(Box::default()),
            tag::REGRESSION => Self::Regression(Box::default()),
            _ => return None,
        };
        for tally in state.tallies_mut() {
            *tally = Tally::decode(bytes)?;
        }
        Some(state)
    }

    pub fn heap_size(&self) -> usize {
        let boxed = if matches!(self, Self::Sum(_)) { 0 } else { size_of_val(self.tallies()) };
        boxed + self.tallies().iter().map(Tally::heap_size).sum::<usize>()
    }

    fn tallies(&self) -> &[Tally] {
        match self {
            Self::Count(_) => &[],
            Self::Sum(terms) => slice::from_ref(terms),
            Self::Interval(sums) => sums.as_slice(),
            Self::Bits(counts) => slice::from_ref(&**counts),
            Self::Variance(sums) => sums.as_slice(),
            Self::Regression(sums) => sums.as_slice(),
        }
    }

    fn tallies_mut(&mut self) -> &mut [Tally] {
        match self {
            Self::Count(_) => &mut [],
            Self::Sum(terms) => slice::from_mut(terms),
            Self::Interval(sums) => sums.as_mut_slice(),
            Self::Bits(counts) => slice::from_mut(&mut **counts),
            Self::Variance(sums) => sums.as_mut_slice(),
            Self::Regression(sums) => sums.as_mut_slice(),
        }
    }
}

#[cold]
fn mismatch() -> Error {
    Error::internal("the state of an aggregate does not match its call")
}
