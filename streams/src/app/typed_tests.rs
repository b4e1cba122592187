//! Logical types, long numbers and divisions in declared apps.

use super::{check_app, test_app};
use crate::compiler::formats::NO_SCHEMA_FORMATS;
use crate::operators::testing::{assert_passes, spec};

fn app(expression: &str, input: &str, expected: &str) -> String {
    format!(
        r#"
sources: [{{name: in, topic: in, value: json}}]
pipelines:
- {{name: p, from: in, steps: [{{name: m, mapValues: {{value: "{expression}"}}}}], to: {{topic: out, value: json}}}}
tests: [{{name: t, input: [{{from: in, value: {input}}}], expect: [{{to: out, value: {expected}}}]}}]"#
    )
}

#[test]
fn tests_compare_every_digit() {
    let input = "{'@number': '9007199254740993.00'}";
    for (expected, passes) in [
        (input, true),
        ("9007199254740993", true),
        ("9007199254740992.0", false),
        ("{'@number': '9007199254740993.01'}", false),
        ("'9007199254740993.00'", false),
    ] {
        for expression in ["value", "decimal(value)", "int(value)"] {
            let report = test_app(&spec(&app(expression, input, expected)));
            assert_eq!(report.passed(), passes, "{expression} {expected} {report}");
        }
    }
}

#[test]
fn check_reports_divisions_that_depend_on_spelling() {
    for (expression, warnings) in [
        ("value.a / value.b", 1),
        ("[100 / value.a]", 1),
        ("double(value.a / 4)", 1),
        ("int(value.a / value.b * 100)", 1),
        (
            "[value.a / 4.0, decimal(value.a) / value.b, int(value.a) / 4, int(value.a / value.b)]",
            0,
        ),
        ("timestamp(value.a / 1000)", 0),
        ("abs(double(value.a) - value.b) / value.b", 0),
    ] {
        let found = check_app(&spec(&app(expression, "1", "1")), &NO_SCHEMA_FORMATS);
        assert_eq!(found.len(), warnings, "{expression} {found:?}");
    }
    assert_passes(&app("value / 4", "10", "2"));
}

#[test]
fn times_of_different_units_are_combined() {
    let input = "{day: {'@date': 1}, ms: {'@timestamp-millis': 86400001}, \
                 us: {'@timestamp-micros': 86400000000}, time: {'@time-micros': 1000}}";
    for condition in [
        "value.day == value.us && value.us < value.ms && value.day + value.time == value.ms",
        "abs(value.us - value.ms) == duration('1ms')",
        "toJson([value.ms, value.us].sort()) == '[86400000000,86400001]'",
        "value.day + 1 == '1970-01-03' && timestamp(value.day, '+01:00') == timestamp(82800)",
    ] {
        assert_passes(&app(condition, input, "true"));
    }
    for call in ["timestamp(value)", "timestampMillis(value)"] {
        let report = test_app(&spec(&app(call, "{'@date': 2147483647}", "null")));
        assert!(report.to_string().contains("expectError"), "{report}");
    }
}

#[test]
fn int_plus_time_keeps_the_logical_type() {
    let condition = "1 + value == '1970-01-03' && (1 + value).toMillis() == 172800000";
    assert_passes(&app(condition, "{'@date': 1}", "true"));
}

#[test]
fn decimals_are_combined_with_the_text_of_older_state() {
    let expression =
        "[max('10.00', value), ['10.00', value, '9.00'].sort(), ['9.50', value].distinct()]";
    assert_passes(&app(
        expression,
        "{'@decimal': '9.50'}",
        "['10.00', ['9.00', '9.50', '10.00'], ['9.50']]",
    ));
}

#[test]
fn scalar_aggregates_and_formats_take_raw_forms() {
    assert_passes(
        r#"
sources: [{name: in, topic: in, value: json, timestamp: value.at}]
pipelines:
- name: time
  from: in
  steps: [{name: g, groupBy: {key: value.price}}, {name: a, aggregate: {init: '0', add: "max(agg, value.at)"}}]
  to: {topic: time, key: string}
- name: price
  from: in
  steps: [{name: h, groupBy: {key: value.at}}, {name: b, aggregate: {init: "''", add: value.price}}]
  to: {topic: price, key: long}
- {name: long, from: in, steps: [{name: m, mapValues: {value: value.at}}], to: {topic: long, value: long}}
tests:
- name: t
  input: [{from: in, value: {at: {'@timestamp-micros': 1700000000000001}, price: {'@decimal': '9.50'}}}]
  expect:
  - {to: time, key: '9.50', value: 1700000000000001, timestamp: 1700000000000}
  - {to: price, key: 1700000000000001, value: '9.50'}
  - {to: long, value: 1700000000000001}"#,
    );
}
