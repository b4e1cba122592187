//! Functions that build dates, times, timestamps and intervals from numbers.

use sql_types::datetime::{
    CivilDate, CivilDateTime, MICROS_PER_MINUTE, MICROS_PER_SECOND, out_of_range,
};
use sql_types::{Date, Datum, Interval, Result, Time, Timestamp, Zone};

use crate::Args;
use crate::functions::{DATE, FLOAT8, INT4, INTERVAL, TEXT, TIME, TIMESTAMP, TIMESTAMPTZ};
use crate::table::Category;

pub(super) fn register(category: &mut Category) {
    category
        .add("make_date", "Builds a date from a year, which is negative for BC, a month and a day.")
        .example("make_date(2024, 7, 19)", "2024-07-19")
        .scalar(&[INT4, INT4, INT4], DATE, |args| Ok(Date::from_days(date(&args)?.days())?.into()));
    category
        .add("make_time", "Builds a time from an hour, a minute and seconds.")
        .example("make_time(8, 15, 23.5)", "08:15:23.5")
        .scalar(&[INT4, INT4, FLOAT8], TIME, |args| Ok(time(&args)?.into()));
    let fields = [INT4, INT4, INT4, INT4, INT4, FLOAT8];
    category
        .add("make_timestamp", "Builds a timestamp from the fields of a date and a time.")
        .example("make_timestamp(2024, 7, 19, 8, 15, 23.5)", "2024-07-19 08:15:23.5")
        .scalar(&fields, TIMESTAMP, |args| Ok(Datum::Timestamp(date_time(&args)?.at_offset(0)?)));
    category
        .add("make_timestamptz", "Builds an instant from its fields and an optional time zone.")
        .example("make_timestamptz(2024, 7, 19, 8, 15, 0, 'Asia/Tokyo')", "2024-07-18 23:15:00+00")
        .scalar(&fields, TIMESTAMPTZ, make_timestamptz)
        .scalar(&[INT4, INT4, INT4, INT4, INT4, FLOAT8, TEXT], TIMESTAMPTZ, make_timestamptz);
    let entry = category
        .add(
            "make_interval",
            "Builds an interval from years, months, weeks, days, hours, minutes and seconds.",
        )
        .example("make_interval(0, 1, 0, 10)", "1 mon 10 days");
    let fields = [INT4, INT4, INT4, INT4, INT4, INT4, FLOAT8];
    for count in 0..=fields.len() {
        entry.scalar(&fields[..count], INTERVAL, make_interval);
    }
    category
        .add("to_timestamp", "Converts seconds since 1970-01-01 00:00 UTC to an instant.")
        .example("to_timestamp(1700000000)", "2023-11-14 22:13:20+00")
        .scalar(&[FLOAT8], TIMESTAMPTZ, |args| {
            Ok(Datum::TimestampTz(Timestamp::from_seconds(args[0].as_float8()?)?))
        });
}

fn date(fields: &[&Datum]) -> Result<CivilDate> {
    let year = match fields[0].as_int4()? {
        0 => return Err(out_of_range("date field value")),
        year @ ..0 => year + 1,
        year => year,
    };
    CivilDate::new(year, fields[1].as_int4()?, fields[2].as_int4()?)
}

fn time(fields: &[&Datum]) -> Result<Time> {
    Time::new(fields[0].as_integer()?, fields[1].as_integer()?, micros(fields[2])?)
}

fn date_time(fields: &[&Datum]) -> Result<CivilDateTime> {
    Ok(CivilDateTime { date: date(fields)?, time: time(&fields[3..])? })
}

fn micros(seconds: &Datum) -> Result<i64> {
    let micros = (seconds.as_float8()? * MICROS_PER_SECOND as f64).round_ties_even();
    if !(i64::MIN as f64..i64::MAX as f64).contains(&micros) {
        return Err(out_of_range("seconds"));
    }
    Ok(micros as i64)
}

fn make_timestamptz(args: Args<'_>) -> Result<Datum> {
    let local = date_time(&args)?;
    let zone = args.get(6).map(|name| Zone::parse_iso_argument(name.as_text()?)).transpose()?;
    Ok(Datum::TimestampTz(local.in_zone(zone.as_ref().unwrap_or(args.zone()))?))
}

fn make_interval(args: Args<'_>) -> Result<Datum> {
    let mut fields = [0; 6];
    for (field, arg) in fields.iter_mut().zip(args.values) {
        *field = arg.as_integer()?;
    }
    let [years, months, weeks, days, hours, minutes] = fields;
    let seconds = args.get(6).map_or(Ok(0), |seconds| micros(seconds))?;
    let time = i128::from(hours * 60 + minutes) * i128::from(MICROS_PER_MINUTE);
    Ok(Interval::new(years * 12 + months, weeks * 7 + days, time + i128::from(seconds))?.into())
}
