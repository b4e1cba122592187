//! `date_trunc` and `date_bin`.

use sql_types::datetime::{
    CivilDate, CivilDateTime, MICROS_PER_HOUR, MICROS_PER_MINUTE, MICROS_PER_SECOND, Unit,
    out_of_range,
};
use sql_types::{Datum, Error, Interval, Result, SqlState, Time, Zone};

use super::{Moment, unrecognized_unit, unsupported_unit};
use crate::Args;
use crate::functions::{INTERVAL, TEXT, TIMESTAMP, TIMESTAMPTZ};
use crate::table::Category;

pub(super) fn register(category: &mut Category) {
    category
        .add("date_trunc", "Truncates to a unit, optionally in the given time zone.")
        .example("date_trunc('month', timestamp '2024-07-19 12:30')", "2024-07-01 00:00:00")
        .scalar(&[TEXT, TIMESTAMP], TIMESTAMP, truncate_timestamp)
        .scalar(&[TEXT, TIMESTAMPTZ], TIMESTAMPTZ, truncate_timestamp)
        .scalar(&[TEXT, TIMESTAMPTZ, TEXT], TIMESTAMPTZ, truncate_timestamp)
        .scalar(&[TEXT, INTERVAL], INTERVAL, truncate_interval);
    category
        .add("date_bin", "Truncates a timestamp to a multiple of an interval after an origin.")
        .example(
            "date_bin('15 minutes', timestamp '2024-07-19 12:44', timestamp '2000-01-01')",
            "2024-07-19 12:30:00",
        )
        .scalar(&[INTERVAL, TIMESTAMP, TIMESTAMP], TIMESTAMP, date_bin)
        .scalar(&[INTERVAL, TIMESTAMPTZ, TIMESTAMPTZ], TIMESTAMPTZ, date_bin);
}

/// Returns the length of a unit that is shorter than a day.
fn micros_in(unit: Unit) -> Option<i64> {
    Some(match unit {
        Unit::Microsecond => 1,
        Unit::Millisecond => 1000,
        Unit::Second => MICROS_PER_SECOND,
        Unit::Minute => MICROS_PER_MINUTE,
        Unit::Hour => MICROS_PER_HOUR,
        _ => return None,
    })
}

fn truncate_timestamp(args: Args<'_>) -> Result<Datum> {
    if !args[1].as_timestamp()?.is_finite() {
        return Ok(args[1].clone());
    }
    let given_zone = args.get(2).map(|name| Zone::parse_argument(name.as_text()?)).transpose()?;
    let moment = Moment::new(args[1], given_zone.as_ref().unwrap_or(args.zone()))?;
    let name = args[0].as_text()?;
    let unit = Unit::parse(name).ok_or_else(|| unrecognized_unit(name))?;
    if let Some(length) = micros_in(unit) {
        // The offset is kept, so that a repeated hour stays distinct from its first occurrence.
        let local = moment.value.0 % length + i64::from(moment.offset()) * MICROS_PER_SECOND;
        return Ok(moment.same_type(moment.value.add_micros(-local.rem_euclid(length))?));
    }
    let date = first_day(unit, moment.civil().date);
    let date = date.ok_or_else(|| unsupported_unit(name, "timestamp"))?;
    let start = CivilDateTime { date, time: Time::MIDNIGHT };
    Ok(moment.same_type(start.in_zone(moment.zone_or_utc())?))
}

fn first_day(unit: Unit, date: CivilDate) -> Option<CivilDate> {
    let CivilDate { year, month, .. } = date;
    let (year, month) = match unit {
        Unit::Day => return Some(date),
        Unit::Week => return Some(date.add_days(1 - date.iso_weekday())),
        Unit::Month => (year, month),
        Unit::Quarter => (year, month - (month - 1) % 3),
        Unit::Year => (year, 1),
        Unit::Decade => (year - year.rem_euclid(10), 1),
        Unit::Century => (year - (year - 1).rem_euclid(100), 1),
        Unit::Millennium => (year - (year - 1).rem_euclid(1000), 1),
        _ => return None,
    };
    Some(CivilDate { year, month, day: 1 })
}

fn truncate_interval(args: Args<'_>) -> Result<Datum> {
    let name = args[0].as_text()?;
    let unit = Unit::parse(name).ok_or_else(|| unrecognized_unit(name))?;
    let interval = args[1].as_interval()?;
    let Interval { months, micros, .. } = interval;
    if let Some(length) = micros_in(unit) {
        return Ok(Interval { micros: micros - micros % length, ..interval }.into());
    }
    let length = match unit {
        Unit::Day => return Ok(Interval { micros: 0, ..interval }.into()),
        Unit::Month => 1,
        Unit::Quarter => 3,
        Unit::Year => 12,
        Unit::Decade => 120,
        Unit::Century => 1200,
        Unit::Millennium => 12_000,
        _ => return Err(unsupported_unit(name, "interval")),
    };
    Ok(Interval { months: months - months % length, days: 0, micros: 0 }.into())
}

fn date_bin(args: Args<'_>) -> Result<Datum> {
    let stride = args[0].as_interval()?;
    let moment = Moment::new(args[1], args.zone())?;
    let origin = args[2].as_timestamp()?;
    if !moment.value.is_finite() {
        return Ok(args[1].clone());
    }
    if !origin.is_finite() {
        return Err(out_of_range("origin"));
    }
    if stride.months != 0 {
        return Err(Error::unsupported("a stride with months or years", "use date_trunc"));
    }
    let stride = i64::try_from(stride.span()).map_err(|_| out_of_range("interval"))?;
    if stride <= 0 {
        let message = "stride must be greater than zero";
        return Err(Error::new(SqlState::DatetimeFieldOverflow, message));
    }
    let distance = moment.value.0.checked_sub(origin.0).ok_or_else(|| out_of_range("interval"))?;
    Ok(moment.same_type(moment.value.add_micros(-distance.rem_euclid(stride))?))
}
