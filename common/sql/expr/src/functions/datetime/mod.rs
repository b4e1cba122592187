//! Functions and operators on dates, times, timestamps and intervals.

mod clock;
mod construct;
mod extract;
mod operators;
mod periods;
mod truncate;

use sql_types::datetime::{CivilDateTime, MICROS_PER_SECOND};
use sql_types::{Datum, Error, Interval, Result, SqlState, Timestamp, Zone};

use super::{BOOL, DATE, INTERVAL, TEXT, TIMESTAMP, TIMESTAMPTZ};
use crate::Args;
use crate::table::Category;

pub(super) use self::extract::ordinal;

pub(super) fn register(category: &mut Category) {
    operators::register(category);
    extract::register(category);
    truncate::register(category);
    construct::register(category);
    periods::register(category);
    clock::register(category);
    category
        .add("timezone", "Converts between an instant and the local time of a time zone.")
        .example("timestamptz '2024-07-01 12:00Z' AT TIME ZONE 'Asia/Tokyo'", "2024-07-01 21:00:00")
        .scalar(&[TEXT, TIMESTAMP], TIMESTAMPTZ, at_time_zone)
        .scalar(&[TEXT, TIMESTAMPTZ], TIMESTAMP, at_time_zone)
        .scalar(&[INTERVAL, TIMESTAMP], TIMESTAMPTZ, at_time_zone)
        .scalar(&[INTERVAL, TIMESTAMPTZ], TIMESTAMP, at_time_zone);
    category
        .add("date", "Returns the date of a timestamp.")
        .example("date(timestamp '2024-07-01 12:00')", "2024-07-01")
        .scalar(&[TIMESTAMP], DATE, date)
        .scalar(&[TIMESTAMPTZ], DATE, date);
    category
        .add("isfinite", "Returns whether a value is neither `infinity` nor `-infinity`.")
        .example("isfinite(date 'infinity')", "f")
        .scalar(&[DATE], BOOL, |args| Ok(args[0].as_date()?.is_finite().into()))
        .scalar(&[TIMESTAMP], BOOL, |args| Ok(args[0].as_timestamp()?.is_finite().into()))
        .scalar(&[TIMESTAMPTZ], BOOL, |args| Ok(args[0].as_timestamp()?.is_finite().into()))
        .scalar(&[INTERVAL], BOOL, |_| Ok(true.into()));
    category
        .add("justify_hours", "Converts each 24 hours of an interval to a day.")
        .example("justify_hours(interval '27 hours')", "1 day 03:00:00")
        .scalar(&[INTERVAL], INTERVAL, |args| Ok(args[0].as_interval()?.justify_hours()?.into()));
    category
        .add("justify_days", "Converts each 30 days of an interval to a month.")
        .example("justify_days(interval '35 days')", "1 mon 5 days")
        .scalar(&[INTERVAL], INTERVAL, |args| Ok(args[0].as_interval()?.justify_days()?.into()));
    category
        .add("justify_interval", "Converts hours to days and days to months, all with one sign.")
        .example("justify_interval(interval '1 month -1 hour')", "29 days 23:00:00")
        .scalar(&[INTERVAL], INTERVAL, |args| Ok(args[0].as_interval()?.justify()?.into()));
}

/// A `timestamp`, or a `timestamptz` with its zone, so that one function can serve both types.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment<'a> {
    pub(super) value: Timestamp,
    pub(super) zone: Option<&'a Zone>,
}

impl<'a> Moment<'a> {
    pub(super) fn new(datum: &Datum, zone: &'a Zone) -> Result<Self> {
        let zone = matches!(datum, Datum::TimestampTz(_)).then_some(zone);
        Ok(Self { value: datum.as_timestamp()?, zone })
    }

    pub(super) fn offset(self) -> i32 {
        self.zone.map_or(0, |zone| zone.offset_at(self.value))
    }

    pub(super) fn civil(self) -> CivilDateTime {
        self.value.civil(self.offset())
    }

    fn zone_or_utc(self) -> &'a Zone {
        self.zone.unwrap_or(Zone::utc())
    }

    fn plus(self, interval: Interval) -> Result<Timestamp> {
        self.value.checked_add_in(interval, self.zone_or_utc())
    }

    /// Returns `value` as a datum of this moment's type.
    fn same_type(self, value: Timestamp) -> Datum {
        if self.zone.is_some() { Datum::TimestampTz(value) } else { Datum::Timestamp(value) }
    }
}

fn date(args: Args<'_>) -> Result<Datum> {
    let moment = Moment::new(args[0], args.zone())?;
    Ok(moment.value.to_local(moment.zone_or_utc())?.date()?.into())
}

fn at_time_zone(args: Args<'_>) -> Result<Datum> {
    let value = args[1].as_timestamp()?;
    let zone = match args[0] {
        _ if !value.is_finite() => Zone::default(),
        Datum::Interval(offset) => fixed_zone(*offset)?,
        name => Zone::parse_argument(name.as_text()?)?,
    };
    Ok(match args[1] {
        Datum::TimestampTz(_) => Datum::Timestamp(value.to_local(&zone)?),
        _ => Datum::TimestampTz(value.to_utc(&zone)?),
    })
}

fn fixed_zone(offset: Interval) -> Result<Zone> {
    if offset.months != 0 || offset.days != 0 {
        let message = "an interval that is a time zone must not include months or days";
        return Err(Error::new(SqlState::InvalidParameterValue, message));
    }
    let seconds = i32::try_from(offset.micros / MICROS_PER_SECOND).map_err(|_| {
        Error::unsupported("a time zone offset of more than 68 years", "add the interval instead")
    })?;
    Ok(Zone::fixed(seconds))
}

#[cold]
fn unrecognized_unit(unit: &str) -> Error {
    Error::new(SqlState::InvalidParameterValue, "unit not recognized")
        .with_hint("use a unit such as 'hour', 'day' or 'month'")
        .with_value(unit)
}

#[cold]
fn unsupported_unit(unit: &str, type_name: &str) -> Error {
    let message = format!("unit not supported for type {type_name}");
    Error::new(SqlState::FeatureNotSupported, message).with_value(unit)
}
