//! The expected values are PostgreSQL's: the text of a result, or the SQLSTATE of an error.

use std::fmt::Display;

use super::*;
use crate::Result;

fn outcome(result: Result<impl Display>) -> String {
    result.map_or_else(|error| error.state().code().to_owned(), |value| value.to_string())
}

fn text_in(timestamp: Timestamp, zone: &Zone) -> Result<String> {
    let mut text = String::new();
    timestamp.write_tz(zone, &mut text)?;
    Ok(text)
}

fn prague() -> Zone {
    Zone::parse("europe/prague").unwrap()
}

#[test]
fn parses_dates() {
    for (text, expected) in [
        ("2024-02-29", "2024-02-29"),
        ("2023-02-29", "22008"),
        ("January 8, 1999", "1999-01-08"),
        ("8 jan 99", "1999-01-08"),
        ("1/8/1999", "1999-01-08"),
        ("13/1/1999", "22008"),
        ("1999-Jan-08", "1999-01-08"),
        ("08-Jan-1999", "1999-01-08"),
        ("19990108", "1999-01-08"),
        ("990108", "1999-01-08"),
        ("1999.008", "1999-01-08"),
        ("0044-03-15 BC", "0044-03-15 BC"),
        ("4714-11-23 BC", "22008"),
        ("5874897-12-31", "5874897-12-31"),
        ("5874898-01-01", "22008"),
        ("0000-01-01", "22008"),
        ("2024-01-02 24:00", "2024-01-02"),
        ("epoch", "1970-01-01"),
        ("-infinity", "-infinity"),
        ("2024-01", "22007"),
        ("", "22007"),
    ] {
        assert_eq!(outcome(Date::parse(text)), expected, "{text}");
    }
}

#[test]
fn parses_times() {
    for (text, expected) in [
        ("04:05:06.789", "04:05:06.789"),
        ("4:05 PM", "16:05:00"),
        ("12:00 am", "00:00:00"),
        ("13:00 pm", "22008"),
        ("040506", "04:05:06"),
        ("04:05:06-08", "04:05:06"),
        ("04:05 PST", "04:05:00"),
        ("04:05 Europe/Prague", "22007"),
        ("2003-04-12 04:05:06 America/New_York", "04:05:06"),
        ("24:00:00", "24:00:00"),
        ("24:00:01", "22008"),
        ("23:59:60", "24:00:00"),
        ("05:06.5", "00:05:06.5"),
        ("00:00:00.0000015", "00:00:00.000002"),
        ("allballs", "00:00:00"),
        ("12", "22007"),
    ] {
        assert_eq!(outcome(Time::parse(text)), expected, "{text}");
    }
}

#[test]
fn parses_timestamps_in_a_zone() {
    let zone = prague();
    for (text, expected) in [
        ("2024-01-02T03:04:05.678Z", "2024-01-02 04:04:05.678+01"),
        ("2024-01-02 03:04:05.123456789+05:30", "2024-01-01 22:34:05.123457+01"),
        ("2024-01-02T03:04-0800", "2024-01-02 12:04:00+01"),
        ("20240102T030405", "2024-01-02 03:04:05+01"),
        ("2024-03-31 02:30", "2024-03-31 03:30:00+02"),
        ("2024-10-27 02:30", "2024-10-27 02:30:00+01"),
        ("2024-07-01 12:00 america/new_york", "2024-07-01 18:00:00+02"),
        ("2024-07-01 12:00 EST", "2024-07-01 19:00:00+02"),
        ("2024-07-01 12:00 UTC+3", "2024-07-01 17:00:00+02"),
        ("Tue Jan 2 03:04:05 2024 PST", "2024-01-02 12:04:05+01"),
        ("1800-01-01", "1800-01-01 00:00:00+00:57:44"),
        ("0001-01-01 BC", "0001-01-01 00:00:00+00:57:44 BC"),
        ("200000-07-01 12:00Z", "200000-07-01 14:00:00+02"),
        ("294277-01-02", "22008"),
        ("2024-01-02 03:04+16", "22009"),
        ("2024-01-02 03:04 Mars/Base", "22023"),
        ("2024-01-02 03:04 nowhere", "22007"),
        ("epoch", "1970-01-01 01:00:00+01"),
        ("infinity", "infinity"),
    ] {
        let parsed = Timestamp::parse_tz(text, &zone);
        assert_eq!(outcome(parsed.and_then(|value| text_in(value, &zone))), expected, "{text}");
    }
}

#[test]
fn rejects_unsupported_timestamps() {
    for text in ["now", "today", "J2451187", "2024-01-02 03:04 MSK", "294250-01-01"] {
        assert_eq!(outcome(Timestamp::parse(text)), "0A000", "{text}");
    }
}

#[test]
fn parses_intervals() {
    for (text, expected) in [
        ("0", "00:00:00"),
        ("1.5", "00:00:01.5"),
        ("1 year 2 mons 3 days 04:05:06.7", "1 year 2 mons 3 days 04:05:06.7"),
        ("@ 1 day 2 hours ago", "-1 days -02:00:00"),
        ("-1 day +2 hours", "-1 days +02:00:00"),
        ("1 mon -1 day 1 s", "1 mon -1 days +00:00:01"),
        ("1.5 months", "1 mon 15 days"),
        ("1.5 years", "1 year 6 mons"),
        ("2.5 weeks", "17 days 12:00:00"),
        ("1h30m", "01:30:00"),
        ("1-2", "1 year 2 mons"),
        ("-1-2 3 -4:05:06", "-1 years -2 mons +3 days -04:05:06"),
        ("1-12", "22015"),
        ("100:00", "100:00:00"),
        ("1:60", "22015"),
        ("1 day 1 day", "22007"),
        ("1 ago", "22007"),
        ("2147483648 days", "22015"),
        ("178956971 years", "22008"),
        ("-9223372036854775808 us", "-2562047788:00:54.775808"),
        ("P1Y2M3DT4H5M6.5S", "1 year 2 mons 3 days 04:05:06.5"),
        ("P-1.5W", "-10 days -12:00:00"),
        ("P0001-02-03T04:05:06", "1 year 2 mons 3 days 04:05:06"),
        ("P00010203T040506", "1 year 2 mons 3 days 04:05:06"),
        ("P1X", "22007"),
        ("", "22007"),
    ] {
        assert_eq!(outcome(Interval::parse(text)), expected, "{text}");
    }
}

#[test]
fn interval_fields_give_the_unit_and_the_precision() {
    use IntervalField::{Day, Hour, Minute, Month, Second, Year};
    for (text, leading, last, expected) in [
        ("10", Second, None, "00:00:10"),
        ("1.9", Day, None, "1 day"),
        ("1-2", Year, None, "1 year"),
        ("1-2", Year, Some(Month), "1 year 2 mons"),
        ("1 2", Day, Some(Hour), "1 day 02:00:00"),
        ("1 2:03:04", Day, Some(Minute), "1 day 02:03:00"),
        ("1:02", Minute, Some(Second), "00:01:02"),
    ] {
        assert_eq!(outcome(Interval::parse_with_fields(text, leading, last)), expected, "{text}");
    }
}

#[test]
fn converts_to_the_zone_of_an_argument() {
    for (name, text, expected) in [
        ("Asia/Kathmandu", "2024-07-01", "2024-07-01 05:45:00"),
        ("cet", "2024-07-01", "2024-07-01 01:00:00"),
        ("+02:00", "2024-07-01", "2024-06-30 22:00:00"),
        ("UTC-3", "2024-07-01", "2024-07-01 03:00:00"),
        ("AAA5BBB", "2024-07-01", "2024-06-30 20:00:00"),
        ("+0530", "2024-07-01", "22023"),
        ("nowhere", "2024-07-01", "22023"),
    ] {
        let instant = Timestamp::parse(text).unwrap();
        let local = Zone::parse_argument(name).and_then(|zone| instant.to_local(&zone));
        assert_eq!(outcome(local), expected, "{name}");
    }
}

#[test]
fn adds_intervals_in_a_zone() {
    let zone = prague();
    for (start, interval, expected) in [
        ("2024-01-31", "1 month", "2024-02-29 00:00:00+01"),
        ("2024-03-30 12:00", "1 day", "2024-03-31 12:00:00+02"),
        ("2024-03-30 12:00", "24 hours", "2024-03-31 13:00:00+02"),
        ("2024-02-29", "-1 year -1 day", "2023-02-27 00:00:00+01"),
        ("infinity", "1 day", "infinity"),
        ("2024-01-01", "178000000 years", "22008"),
    ] {
        let start = Timestamp::parse_tz(start, &zone).unwrap();
        let sum = start.checked_add_in(Interval::parse(interval).unwrap(), &zone);
        assert_eq!(outcome(sum.and_then(|sum| text_in(sum, &zone))), expected, "{interval}");
    }
}

#[test]
fn multiplies_intervals() {
    for (text, factor, expected) in [
        ("1 month", "0.3333333333333333", "10 days"),
        ("1 mon 1 day 1 hour", "-2.5", "-2 mons -17 days -14:30:00"),
        ("1 day", "1e10", "22008"),
        ("1 hour", "NaN", "22008"),
    ] {
        let product = Interval::parse(text).unwrap().checked_mul(factor.parse().unwrap());
        assert_eq!(outcome(product), expected, "{text}");
    }
}

#[test]
fn justifies_intervals() {
    for (text, expected) in [
        ("1 mon -1 hour", "29 days 23:00:00"),
        ("-1 mon 45 days -25 hours", "13 days 23:00:00"),
        ("29 days 24 hours", "1 mon"),
        ("-30 days 1 us", "-29 days -23:59:59.999999"),
    ] {
        assert_eq!(outcome(Interval::parse(text).unwrap().justify()), expected, "{text}");
    }
}

#[test]
fn calendar_agrees_with_jiff() {
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..10_000 {
        let days = rng.i64(-2_000_000..2_000_000);
        let instant = jiff::Timestamp::from_second(days * SECONDS_PER_DAY).unwrap();
        let expected = jiff::tz::Offset::UTC.to_datetime(instant).date();
        let date = CivilDate::from_days(days);
        let month = expected.month().into();
        let day = expected.day().into();
        assert_eq!(date, CivilDate { year: expected.year().into(), month, day });
        assert_eq!(date.days(), days);
        let week = expected.iso_week_date();
        assert_eq!(date.iso_week(), (i32::from(week.year()), i64::from(week.week())));
    }
}

#[test]
fn text_round_trips() {
    let mut rng = fastrand::Rng::with_seed(2);
    let zone = prague();
    for _ in 0..5000 {
        let timestamp = Timestamp(rng.i64(-(1 << 57)..1 << 62) >> rng.u32(0..16));
        assert_eq!(Timestamp::parse(&timestamp.to_string()), Ok(timestamp));
        let text = text_in(timestamp, &zone).unwrap();
        assert_eq!(Timestamp::parse_tz(&text, &zone), Ok(timestamp), "{text}");
        // The space makes the decoder read the text instead of the fast path.
        assert_eq!(Timestamp::parse_tz(&format!(" {text}"), &zone), Ok(timestamp), "{text}");
        let interval = Interval { months: rng.i32(..), days: rng.i32(..), micros: rng.i64(..) };
        assert_eq!(Interval::parse(&interval.to_string()), Ok(interval));
    }
}

#[test]
fn arbitrary_text_does_not_panic() {
    let parts: Vec<_> =
        "0|1|12|366|2024|2147483647|9223372036854775807|-|+|:|.|/| | |T|P|Y|jan|bc|pm|day|ago|<|é"
            .split('|')
            .collect();
    let mut rng = fastrand::Rng::with_seed(3);
    let zone = prague();
    for _ in 0..20_000 {
        let text: String = (0..rng.usize(..10)).map(|_| parts[rng.usize(..parts.len())]).collect();
        outcome(Date::parse(&text));
        outcome(Time::parse(&text));
        outcome(Timestamp::parse_tz(&text, &zone));
        outcome(Interval::parse(&text));
        outcome(Zone::parse(&text).map(|zone| zone.offset_at(Timestamp(0))));
    }
}
