//! `extract` and `date_part`.

use sql_types::datetime::{
    CivilDate, DAYS_PER_MONTH, EPOCH_JULIAN_DAY, MICROS_PER_DAY, MICROS_PER_HOUR,
    MICROS_PER_MINUTE, MICROS_PER_SECOND, SECONDS_PER_DAY, Unit,
};
use sql_types::{Date, Datum, Interval, Numeric, Result, Time, Zone};

use super::{Moment, unrecognized_unit, unsupported_unit};
use crate::Args;
use crate::functions::{DATE, FLOAT8, INTERVAL, NUMERIC, TEXT, TIME, TIMESTAMP, TIMESTAMPTZ};
use crate::table::Category;

/// The length of a year in the `epoch` of an interval: 365.25 days.
const SECONDS_PER_YEAR: i64 = 31_557_600;

pub(super) fn register(category: &mut Category) {
    let entry = category
        .add("extract", "Returns a field, such as `year`, `dow` or `epoch`, as a `numeric`.")
        .example("extract(hour FROM timestamp '2024-07-01 12:30')", "12");
    for ty in [DATE, TIME, TIMESTAMP, TIMESTAMPTZ, INTERVAL] {
        entry.scalar(&[TEXT, ty], NUMERIC, extract);
    }
    let entry = category
        .add("date_part", "Returns a field, as `extract` does, as a `double precision`.")
        .example("date_part('month', interval '2 years 3 months')", "3");
    for ty in [DATE, TIME, TIMESTAMP, TIMESTAMPTZ, INTERVAL] {
        entry.scalar(&[TEXT, ty], FLOAT8, date_part);
    }
}

fn extract(args: Args<'_>) -> Result<Datum> {
    Ok(field(args[0].as_text()?, args[1], args.zone())?.numeric()?.into())
}

fn date_part(args: Args<'_>) -> Result<Datum> {
    let name = args[0].as_text()?;
    let value = match args[1] {
        Datum::Date(date) => field(name, &Datum::Timestamp(date.timestamp()?), args.zone())?,
        other => field(name, other, args.zone())?,
    };
    Ok(value.float().into())
}

/// The exact value of a field. Each kind has its own scale, and its own rounding as a float.
#[derive(Clone, Copy)]
enum Value {
    Null,
    Infinite { is_negative: bool },
    Integer(i64),
    Milliseconds { micros: i64 },
    Seconds { micros: i64 },
    Epoch { micros: i64 },
    IntervalEpoch(Interval),
    Julian { day: i64, time: Time },
}

impl Value {
    fn numeric(self) -> Result<Option<Numeric>> {
        Ok(Some(match self {
            Self::Null => return Ok(None),
            Self::Infinite { is_negative: true } => Numeric::NEG_INFINITY,
            Self::Infinite { is_negative: false } => Numeric::INFINITY,
            Self::Integer(value) => value.into(),
            Self::Milliseconds { micros } => Numeric::from_scaled(micros, 3),
            Self::Seconds { micros } | Self::Epoch { micros } => Numeric::from_scaled(micros, 6),
            Self::IntervalEpoch(interval) => {
                let seconds: i64 = calendar_seconds(interval).iter().sum();
                let micros = i128::from(seconds) * i128::from(MICROS_PER_SECOND);
                Numeric::from_scaled_i128(micros + i128::from(interval.micros), 6)
            }
            Self::Julian { day, time } => {
                let fraction = Numeric::from(time.0).checked_div(&MICROS_PER_DAY.into())?;
                fraction.checked_add(&day.into())?
            }
        }))
    }

    fn float(self) -> Option<f64> {
        let whole = |micros: i64| (micros / MICROS_PER_SECOND) as f64;
        let fraction = |micros: i64| (micros % MICROS_PER_SECOND) as f64;
        let seconds = |micros: i64| whole(micros) + fraction(micros) / 1e6;
        Some(match self {
            Self::Null => return None,
            Self::Infinite { is_negative: true } => f64::NEG_INFINITY,
            Self::Infinite { is_negative: false } => f64::INFINITY,
            Self::Integer(value) => value as f64,
            Self::Milliseconds { micros } => whole(micros) * 1e3 + fraction(micros) / 1e3,
            Self::Seconds { micros } => seconds(micros),
            Self::Epoch { micros } => micros as f64 / 1e6,
            Self::IntervalEpoch(interval) => {
                let time = interval.micros as f64 / 1e6;
                calendar_seconds(interval).iter().fold(time, |sum, &part| sum + part as f64)
            }
            Self::Julian { day, time } => day as f64 + seconds(time.0) / SECONDS_PER_DAY as f64,
        })
    }
}

/// Returns the seconds in the years, in the remaining months, and in the days of an interval.
fn calendar_seconds(interval: Interval) -> [i64; 3] {
    let months = i64::from(interval.months);
    [
        months / 12 * SECONDS_PER_YEAR,
        months % 12 * DAYS_PER_MONTH * SECONDS_PER_DAY,
        i64::from(interval.days) * SECONDS_PER_DAY,
    ]
}

fn field(name: &str, datum: &Datum, zone: &Zone) -> Result<Value> {
    let unit = Unit::parse_field(name).ok_or_else(|| unrecognized_unit(name))?;
    let (value, type_name) = match datum {
        Datum::Date(date) => (of_date(unit, *date), "date"),
        Datum::Time(time) => (of_time(unit, *time), "time"),
        Datum::Interval(interval) => (of_interval(unit, *interval), "interval"),
        _ => (of_timestamp(unit, Moment::new(datum, zone)?), "timestamp"),
    };
    value.ok_or_else(|| unsupported_unit(name, type_name))
}

fn of_date(unit: Unit, date: Date) -> Option<Value> {
    let value = match unit {
        Unit::Epoch => i64::from(date.0) * SECONDS_PER_DAY,
        Unit::Julian => i64::from(date.0) + EPOCH_JULIAN_DAY,
        _ => of_calendar(unit, date.civil())?,
    };
    Some(if date.is_finite() { Value::Integer(value) } else { of_infinity(unit, date.0 < 0) })
}

fn of_time(unit: Unit, time: Time) -> Option<Value> {
    if unit == Unit::Epoch { Some(Value::Epoch { micros: time.0 }) } else { of_clock(unit, time.0) }
}

fn of_timestamp(unit: Unit, moment: Moment<'_>) -> Option<Value> {
    if !moment.value.is_finite() {
        return Some(of_infinity(unit, moment.value.0 < 0));
    }
    let offset = || moment.zone.map(|_| i64::from(moment.offset()));
    Some(match unit {
        Unit::Epoch => Value::Epoch { micros: moment.value.0 },
        Unit::Timezone => Value::Integer(offset()?),
        Unit::TimezoneHour => Value::Integer(offset()? / 3600),
        Unit::TimezoneMinute => Value::Integer(offset()? / 60 % 60),
        Unit::Julian => {
            let local = moment.civil();
            Value::Julian { day: local.date.days() + EPOCH_JULIAN_DAY, time: local.time }
        }
        _ => {
            let local = moment.civil();
            return of_clock(unit, local.time.0)
                .or_else(|| of_calendar(unit, local.date).map(Value::Integer));
        }
    })
}

fn of_interval(unit: Unit, interval: Interval) -> Option<Value> {
    let months = i64::from(interval.months);
    Some(Value::Integer(match unit {
        Unit::Epoch => return Some(Value::IntervalEpoch(interval)),
        Unit::Day => interval.days.into(),
        Unit::Month => months % 12,
        Unit::Quarter => months % 12 / 3 + 1,
        Unit::Year => months / 12,
        Unit::Decade => months / 120,
        Unit::Century => months / 1200,
        Unit::Millennium => months / 12_000,
        _ => return of_clock(unit, interval.micros),
    }))
}

/// Returns infinity for a field that grows with time, and null for one that repeats.
fn of_infinity(unit: Unit, is_negative: bool) -> Value {
    match unit {
        Unit::Year
        | Unit::IsoYear
        | Unit::Decade
        | Unit::Century
        | Unit::Millennium
        | Unit::Julian
        | Unit::Epoch => Value::Infinite { is_negative },
        _ => Value::Null,
    }
}

fn of_clock(unit: Unit, micros: i64) -> Option<Value> {
    Some(match unit {
        Unit::Microsecond => Value::Integer(micros % MICROS_PER_MINUTE),
        Unit::Millisecond => Value::Milliseconds { micros: micros % MICROS_PER_MINUTE },
        Unit::Second => Value::Seconds { micros: micros % MICROS_PER_MINUTE },
        Unit::Minute => Value::Integer(micros / MICROS_PER_MINUTE % 60),
        Unit::Hour => Value::Integer(micros / MICROS_PER_HOUR),
        _ => return None,
    })
}

fn of_calendar(unit: Unit, date: CivilDate) -> Option<i64> {
    let year = i64::from(date.year);
    Some(match unit {
        Unit::Day => date.day.into(),
        Unit::Week => date.iso_week().1,
        Unit::Month => date.month.into(),
        Unit::Quarter => i64::from(date.month + 2) / 3,
        Unit::Year => ordinal(year, 1),
        Unit::IsoYear => ordinal(date.iso_week().0.into(), 1),
        Unit::Decade => year.div_euclid(10),
        Unit::Century => ordinal(year, 100),
        Unit::Millennium => ordinal(year, 1000),
        Unit::DayOfWeek => date.iso_weekday() % 7,
        Unit::IsoDayOfWeek => date.iso_weekday(),
        Unit::DayOfYear => date.day_of_year(),
        _ => return None,
    })
}

/// Numbers periods of `length` years from 1 AD forwards, and from 1 BC backwards. None has 0.
pub(in crate::functions) fn ordinal(year: i64, length: i64) -> i64 {
    (year - 1).div_euclid(length) + i64::from(year > 0)
}
