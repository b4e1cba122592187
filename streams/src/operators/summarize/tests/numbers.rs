//! Exactness and types of results.

use super::*;

#[test]
fn results_are_exact() {
    let hundred: Vec<String> = (1..=100).map(|number| number.to_string()).collect();
    for (function, values, expected) in [
        ("sum: value.x", "9007199254740993 2", "9007199254740995"),
        ("sum: value.x", "9223372036854775807 9223372036854775807", "18446744073709551614"),
        ("sum: value.x", "9223372036854775807 1 -2", "9223372036854775806"),
        ("sum: value.x", "0.1 0.2", "0.3"),
        ("sum: value.x", "1e300 1 -1e300", "1.0"),
        ("sum: value.x", "null", "null"),
        ("sum: decimal(value.x)", "12345678901234567890.10 0.20", "12345678901234567890.30"),
        ("avg: value.x", "1 null 2", "1.5"),
        ("avg: decimal(value.x)", "0.10 0.30", "0.20"),
        ("median: decimal(value.x)", "0.10 0.15", "0.125"),
        ("median: value.x", "-1.7e308 1.7e308", "0.0"),
        ("percentile: value.x, fraction: 0.07, discrete: true", &hundred.join(" "), "7"),
        ("percentile: value.x, fraction: 0, discrete: true", "2 1", "1"),
        ("percentile: value.x, fraction: 1", "2 1", "2.0"),
        ("max: value.x", "9007199254740993 9007199254740992", "9007199254740993"),
        ("min: decimal(value.x)", "10.00 9.50", "9.50"),
        ("max: timestampMillis(value.x)", "123 0", r#""1970-01-01T00:00:00.123Z""#),
        ("max: duration(value.x)", r#""90m" "15m""#, r#""5400s""#),
        ("countDistinct: value.x", r#"1 1.0 1e0 "1" [1] [1.0] null"#, "3"),
        ("count: '*', where: value.x", "true false null", "1"),
        ("first: '1', orderBy: value.x", "null", "null"),
    ] {
        for grouping in [Grouping::Stream, Grouping::Table] {
            let mut driver = driver(grouping, &format!("{{name: r, {function}}}"));
            values.split(' ').enumerate().for_each(|(key, x)| send(&mut driver, key, x, 0));
            assert!(driver.take_failures().is_empty(), "{function}");
            assert_eq!(latest(&driver), format!(r#"{{"r":{expected}}}"#), "{function}");
        }
    }
}

#[test]
fn retracted_doubles_leave_no_residue() {
    let mut driver = driver(Grouping::Table, "{name: r, sum: value.x}");
    for (key, x) in [(0, "3"), (1, "1.7e308"), (2, "1.7e308"), (1, "0.1"), (2, "-"), (1, "-")] {
        send(&mut driver, key, x, 0);
    }
    assert_eq!(latest(&driver), r#"{"r":3}"#);
}
