//! Arithmetic on dates, times, timestamps and intervals.

use sql_types::{Datum, Interval, Result, Zone};

use super::Moment;
use crate::Args;
use crate::functions::{DATE, FLOAT8, INT4, INTERVAL, TIME, TIMESTAMP, TIMESTAMPTZ};
use crate::table::Category;

pub(super) fn register(category: &mut Category) {
    category
        .add("+", "Adds an interval to a date or a time, or days or a time of day to a date.")
        .example("date '2024-01-31' + interval '1 month'", "2024-02-29 00:00:00")
        .scalar(&[DATE, INT4], DATE, |args| add_days(args[0], args[1].as_integer()?))
        .scalar(&[INT4, DATE], DATE, |args| add_days(args[1], args[0].as_integer()?))
        .scalar(&[DATE, TIME], TIMESTAMP, |args| add_time(args[0], args[1]))
        .scalar(&[TIME, DATE], TIMESTAMP, |args| add_time(args[1], args[0]))
        .scalar(&[DATE, INTERVAL], TIMESTAMP, plus_interval)
        .scalar(&[TIME, INTERVAL], TIME, plus_interval)
        .scalar(&[TIMESTAMP, INTERVAL], TIMESTAMP, plus_interval)
        .scalar(&[TIMESTAMPTZ, INTERVAL], TIMESTAMPTZ, plus_interval)
        .scalar(&[INTERVAL, INTERVAL], INTERVAL, plus_interval)
        .scalar(&[INTERVAL, DATE], TIMESTAMP, interval_plus)
        .scalar(&[INTERVAL, TIME], TIME, interval_plus)
        .scalar(&[INTERVAL, TIMESTAMP], TIMESTAMP, interval_plus)
        .scalar(&[INTERVAL, TIMESTAMPTZ], TIMESTAMPTZ, interval_plus);
    category
        .add("-", "Subtracts an interval, days or an earlier value, or negates an interval.")
        .example("timestamp '2024-03-01 12:00' - timestamp '2024-02-28 06:00'", "2 days 06:00:00")
        .scalar(&[DATE, INT4], DATE, |args| add_days(args[0], -args[1].as_integer()?))
        .scalar(&[DATE, DATE], INT4, |args| {
            Ok(args[0].as_date()?.days_since(args[1].as_date()?)?.into())
        })
        .scalar(&[TIME, TIME], INTERVAL, |args| {
            Ok(Interval::from_micros(args[0].as_time()?.0 - args[1].as_time()?.0).into())
        })
        .scalar(&[TIMESTAMP, TIMESTAMP], INTERVAL, difference)
        .scalar(&[TIMESTAMPTZ, TIMESTAMPTZ], INTERVAL, difference)
        .scalar(&[DATE, INTERVAL], TIMESTAMP, minus_interval)
        .scalar(&[TIME, INTERVAL], TIME, minus_interval)
        .scalar(&[TIMESTAMP, INTERVAL], TIMESTAMP, minus_interval)
        .scalar(&[TIMESTAMPTZ, INTERVAL], TIMESTAMPTZ, minus_interval)
        .scalar(&[INTERVAL, INTERVAL], INTERVAL, minus_interval)
        .scalar(&[INTERVAL], INTERVAL, |args| Ok(args[0].as_interval()?.checked_neg()?.into()));
    category
        .add("*", "Multiplies an interval by a number.")
        .example("interval '1 day' * 1.5", "1 day 12:00:00")
        .scalar(&[INTERVAL, FLOAT8], INTERVAL, |args| multiply(args[0], args[1]))
        .scalar(&[FLOAT8, INTERVAL], INTERVAL, |args| multiply(args[1], args[0]));
    category
        .add("/", "Divides an interval by a number.")
        .example("interval '1 month' / 4", "7 days 12:00:00")
        .scalar(&[INTERVAL, FLOAT8], INTERVAL, |args| {
            Ok(args[0].as_interval()?.checked_div(args[1].as_float8()?)?.into())
        });
}

/// Adds an interval to a value of any of the date and time types.
pub(super) fn add(value: &Datum, interval: Interval, zone: &Zone) -> Result<Datum> {
    Ok(match value {
        Datum::Date(date) => Datum::Timestamp(date.timestamp()?.checked_add(interval)?),
        Datum::Time(time) => time.wrapping_add(interval).into(),
        Datum::Interval(other) => other.checked_add(interval)?.into(),
        _ => {
            let moment = Moment::new(value, zone)?;
            moment.same_type(moment.plus(interval)?)
        }
    })
}

fn plus_interval(args: Args<'_>) -> Result<Datum> {
    add(args[0], args[1].as_interval()?, args.zone())
}

fn interval_plus(args: Args<'_>) -> Result<Datum> {
    add(args[1], args[0].as_interval()?, args.zone())
}

fn minus_interval(args: Args<'_>) -> Result<Datum> {
    let interval = args[1].as_interval()?;
    match args[0] {
        Datum::Time(time) => Ok(time.wrapping_sub(interval).into()),
        Datum::Interval(other) => Ok(other.checked_sub(interval)?.into()),
        value => add(value, interval.checked_neg()?, args.zone()),
    }
}

fn add_days(date: &Datum, days: i64) -> Result<Datum> {
    Ok(date.as_date()?.add_days(days)?.into())
}

fn add_time(date: &Datum, time: &Datum) -> Result<Datum> {
    Ok(Datum::Timestamp(date.as_date()?.timestamp()?.add_micros(time.as_time()?.0)?))
}

fn difference(args: Args<'_>) -> Result<Datum> {
    Ok(args[0].as_timestamp()?.since(args[1].as_timestamp()?)?.into())
}

fn multiply(interval: &Datum, factor: &Datum) -> Result<Datum> {
    Ok(interval.as_interval()?.checked_mul(factor.as_float8()?)?.into())
}
