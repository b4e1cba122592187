//! Functions on the period between two times.

use std::cmp::Ordering;
use std::iter;

use sql_types::datetime::MICROS_PER_DAY;
use sql_types::{Datum, Error, Interval, Result, SqlState};

use super::{Moment, clock, operators};
use crate::functions::{BOOL, INTERVAL, TIME, TIMESTAMP, TIMESTAMPTZ};
use crate::table::Category;
use crate::{Args, Rows, Volatility};

pub(super) fn register(category: &mut Category) {
    let entry = category
        .add("age", "Subtracts in years, months and days, from today if one timestamp is given.")
        .example("age(timestamp '2024-04-10', timestamp '1990-06-13')", "33 years 9 mons 27 days");
    for ty in [TIMESTAMP, TIMESTAMPTZ] {
        entry.scalar(&[ty.clone(), ty.clone()], INTERVAL, |args| {
            age(Moment::new(args[0], args.zone())?, Moment::new(args[1], args.zone())?)
        });
        entry.scalar(&[ty], INTERVAL, age_today).volatility(Volatility::Clock);
    }
    let entry = category
        .add("overlaps", "Returns whether two periods, each with an end or a length, overlap.")
        .example("(time '08:00', time '10:00') OVERLAPS (time '09:00', interval '2 hours')", "t");
    for ty in [TIME, TIMESTAMP, TIMESTAMPTZ] {
        let ends = [ty.clone(), INTERVAL];
        for first_end in &ends {
            for second_end in &ends {
                let params = [ty.clone(), first_end.clone(), ty.clone(), second_end.clone()];
                entry.scalar(&params, BOOL, overlaps).accepts_null();
            }
        }
    }
    category
        .add("generate_series", "Returns the timestamps from a start to an end, in steps.")
        .example(
            "generate_series(timestamp '2024-01-01', timestamp '2024-01-02', interval '1 day')",
            "2024-01-01 00:00:00, 2024-01-02 00:00:00",
        )
        .set(&[TIMESTAMP, TIMESTAMP, INTERVAL], TIMESTAMP, generate_series)
        .set(&[TIMESTAMPTZ, TIMESTAMPTZ, INTERVAL], TIMESTAMPTZ, generate_series);
}

fn age_today(args: Args<'_>) -> Result<Datum> {
    let start = Moment::new(args[0], args.zone())?;
    let midnight = clock::local_now(args)?.date()?.timestamp()?.to_utc(start.zone_or_utc())?;
    age(Moment { value: midnight, ..start }, start)
}

/// Subtracts field by field. A month that is borrowed has the length of the earlier month.
fn age(end: Moment<'_>, start: Moment<'_>) -> Result<Datum> {
    if !end.value.is_finite() || !start.value.is_finite() {
        return Err(Error::unsupported("the age of an infinite timestamp", "check isfinite first"));
    }
    let is_negative = end.value < start.value;
    let (later, earlier) =
        if is_negative { (start.civil(), end.civil()) } else { (end.civil(), start.civil()) };
    let micros = later.time.0 - earlier.time.0;
    let days = i64::from(later.date.day - earlier.date.day) + micros.div_euclid(MICROS_PER_DAY);
    let month_length = i64::from(earlier.date.days_in_month());
    let months = (later.date.year - earlier.date.year) * 12 + later.date.month - earlier.date.month;
    let age = Interval::new(
        i64::from(months) + days.div_euclid(month_length).min(0),
        if days < 0 { days.rem_euclid(month_length) } else { days },
        micros.rem_euclid(MICROS_PER_DAY).into(),
    )?;
    Ok(if is_negative { age.checked_neg()? } else { age }.into())
}

fn overlaps(args: Args<'_>) -> Result<Datum> {
    let first = period(args[0], args[1], args)?;
    let second = period(args[2], args[3], args)?;
    if first.start.is_null() || second.start.is_null() {
        return Ok(Datum::Null);
    }
    let order = first.start.sql_cmp(&second.start);
    let (earlier, later) = if order.is_gt() { (second, first) } else { (first, second) };
    if earlier.end.is_null() {
        return Ok(Datum::Null);
    }
    if order.is_ne() && later.start.sql_cmp(&earlier.end).is_lt() {
        return Ok(true.into());
    }
    // An unknown endpoint of the later period could be its start.
    Ok(if later.end.is_null() { Datum::Null } else { order.is_eq().into() })
}

/// Endpoints in order. If only one is known, it is the start.
struct Period {
    start: Datum,
    end: Datum,
}

fn period(start: &Datum, end: &Datum, args: Args<'_>) -> Result<Period> {
    let end = match end {
        Datum::Interval(_) if start.is_null() => Datum::Null,
        Datum::Interval(length) => operators::add(start, *length, args.zone())?,
        _ => end.clone(),
    };
    let start = start.clone();
    Ok(if start.sql_cmp(&end).is_gt() {
        Period { start: end, end: start }
    } else {
        Period { start, end }
    })
}

fn generate_series(args: Args<'_>) -> Result<Rows> {
    let end = args[1].clone();
    let step = args[2].as_interval()?;
    let zone = args.zone().clone();
    let past_end = step.span().cmp(&0);
    if past_end == Ordering::Equal {
        return Err(Error::new(SqlState::InvalidParameterValue, "step size cannot equal zero"));
    }
    let values = iter::successors(Some(Ok(args[0].clone())), move |previous: &Result<Datum>| {
        Some(operators::add(previous.as_ref().ok()?, step, &zone))
    });
    Ok(Box::new(values.take_while(move |value| {
        !value.as_ref().is_ok_and(|value| value.sql_cmp(&end) == past_end)
    })))
}
