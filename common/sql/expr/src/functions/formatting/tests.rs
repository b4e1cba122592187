//! The expected values are PostgreSQL's: the text of a result, or the SQLSTATE of an error.

use sql_types::{Interval, Numeric, Timestamp, Zone};

use super::*;

fn outcome(result: Result<String>) -> String {
    result.unwrap_or_else(|error| error.state().code().to_owned())
}

fn to_timestamp(text: &str, template: &str) -> Result<String> {
    let (local, zone) = read::parse(text, template)?;
    let mut out = String::new();
    local.in_zone(&zone.unwrap_or_default())?.write_tz(Zone::utc(), &mut out)?;
    Ok(out)
}

#[test]
fn formats_timestamps() {
    let zone = Zone::parse("Europe/Prague").unwrap();
    let value = Timestamp::parse_tz("2021-01-03 15:04:05.678901", &zone).unwrap();
    let moment = Moment { value, zone: Some(&zone) };
    for (template, expected) in [
        ("YYYY-MM-DD\"T\"HH24:MI:SS.MS", "2021-01-03T15:04:05.678"),
        ("FMDay, FMDDth FMMonth Y,YYY BC", "Sunday, 3rd January 2,021 AD"),
        ("DAY MONTH dy mon", "SUNDAY    JANUARY   sun jan"),
        ("HH12 a.m. SSSS US FF2", "03 p.m. 54245 678901 67"),
        ("IYYY IW ID IDDD DDD D WW W Q CC J RM", "2020 53 7 371 003 1 01 1 1 21 2459218 I   "),
        ("TZ tz OF TZH:TZM", "CET cet +01 +01:00"),
        ("\"YYYY\" \\\"YY\\\"", "YYYY \"21\""),
    ] {
        assert_eq!(outcome(write::timestamp(moment, template)), expected, "{template}");
    }
}

#[test]
fn formats_intervals() {
    for (text, template, expected) in [
        ("1 year 2 mons 3 days 28:05:06", "YY MM DD HH24 HH MI SS", "01 02 03 28 04 05 06"),
        ("-3 days -04:05:06.7", "DD HH24:MI:SS.MS", "-3 -04:-05:-06.-700"),
        ("1 day", "Month", "22007"),
    ] {
        let interval = Interval::parse(text).unwrap();
        assert_eq!(outcome(write::interval(interval, template)), expected, "{template}");
    }
}

#[test]
fn formats_numbers() {
    for (text, template, expected) in [
        ("12", "9999", "   12"),
        ("-12", "9999", "  -12"),
        ("12", "0000", " 0012"),
        ("12", "9099", "  012"),
        ("0", "999", "   0"),
        ("0.5", "99.99", "   .50"),
        ("-0.5", "99.99", "  -.50"),
        ("0.5", "90.99", "  0.50"),
        ("0", "FM99.99", "0."),
        ("0.5", "FM99.99", ".5"),
        ("1.5", "FM99.900", "1.500"),
        ("1234.567", "9,999.99", " 1,234.57"),
        ("12", "9G999", "    12"),
        ("1234", "99.9", " ##.#"),
        ("0.5", ".99", " .##"),
        ("12", "S999", " +12"),
        ("-12", "999S", " 12-"),
        ("1.5", "FM9.99S", "1.5+"),
        ("-12", "999MI", " 12-"),
        ("12", "MI999", "  12"),
        ("12", "PL999", "+  12"),
        ("12", "SG999", "+ 12"),
        ("-12", "999PR", " <12>"),
        ("12", "999PR", "  12 "),
        ("12", "FM999PR", "12"),
        ("22", "99th", " 22nd"),
        ("12", "L99", "  12"),
        ("12", "999.", "  12"),
        ("12", "\"no. \"99", "no.  12"),
        ("1", "9.9.9", "42601"),
        ("1", "S9MI", "42601"),
    ] {
        let value = Datum::Numeric(Numeric::parse(text).unwrap());
        assert_eq!(outcome(number::format(&value, template)), expected, "{text} as {template}");
    }
}

#[test]
fn parses_timestamps() {
    for (text, template, expected) in [
        ("2024-07-19 17:05:06.5", "YYYY-MM-DD HH24:MI:SS.MS", "2024-07-19 17:05:06.5+00"),
        ("20240719170506", "YYYYMMDDHH24MISS", "2024-07-19 17:05:06+00"),
        ("19th  july 24", "DDth Month YY", "2024-07-19 00:00:00+00"),
        ("2024/7/9", "YYYY-MM-DD", "2024-07-09 00:00:00+00"),
        ("2024", "YYYY-MM-DD", "2024-01-01 00:00:00+00"),
        ("12:30 AM", "HH:MI AM", "0001-01-01 00:30:00+00 BC"),
        ("13:30", "HH:MI", "22007"),
        ("2024-02-30", "YYYY-MM-DD", "22008"),
        ("2024 060", "YYYY DDD", "2024-02-29 00:00:00+00"),
        ("2021-01-3", "IYYY-IW-ID", "2021-01-06 00:00:00+00"),
        ("2021-01", "IYYY-MM", "22007"),
        ("2024-07-19T01 -05:30", "YYYY-MM-DD\"T\"HH24 TZH:TZM", "2024-07-19 06:30:00+00"),
        ("44 BC", "YYYY BC", "0044-01-01 00:00:00+00 BC"),
        ("2451187", "J", "1999-01-08 00:00:00+00"),
        ("2024x", "YYYYMM", "22007"),
        ("2024 UTC", "YYYY TZ", "0A000"),
    ] {
        assert_eq!(outcome(to_timestamp(text, template)), expected, "{text} as {template}");
    }
}

#[test]
fn arbitrary_templates_do_not_panic() {
    let patterns = "YYYY|IYYY|IW|MM|Mon|DDD|J|HH|MS|TZH|BC|FM|FX|TH|S|9|0|.|,|-| |\"|\\|é";
    let inputs = "0|1|31|2147483647|-|+| |jan|bc|é";
    let mut rng = fastrand::Rng::with_seed(1);
    let mut generate = |parts: &str| -> String {
        let parts: Vec<_> = parts.split('|').collect();
        (0..rng.usize(..8)).map(|_| parts[rng.usize(..parts.len())]).collect()
    };
    for _ in 0..10_000 {
        let template = generate(patterns);
        outcome(to_timestamp(&generate(inputs), &template));
        outcome(write::timestamp(Moment { value: Timestamp(-1 << 57), zone: None }, &template));
        outcome(write::interval(Interval::from_micros(i64::MIN), &template));
        outcome(number::format(&Datum::Float8(-0.25), &template));
    }
}
