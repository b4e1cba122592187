//! Windows in YAML.

use crate::TestDriver;
use crate::app::compile_app;
use crate::operators::testing::{assert_passes, assert_rejected, pipe, spec};

#[test]
fn sessions_are_aggregated_suppressed_and_rekeyed() {
    assert_passes(
        "
sources: [{name: clicks, topic: clicks, value: long}]
pipelines:
- name: visits
  from: clicks
  steps:
  - {name: by-user, groupByKey: {}}
  - {name: sessions, windowedBy: {session: 500ms, grace: 1s}}
  - {name: sums, aggregate: {init: '0', add: agg + value, merge: agg + value}}
  - {name: final, suppress: {untilWindowCloses: true}}
  - {name: events, toStream: {}}
  - {name: table, toTable: {}}
  - {name: again, toStream: {}}
  - {name: lengths, map: {key: key + '!', value: window.end - window.start + value}}
  - {name: plain, filter: {where: key == 'anna!'}}
  to: {topic: visits}
tests:
- name: one visit
  input:
  - {from: clicks, key: anna, value: 1, timestamp: 0}
  - {from: clicks, key: anna, value: 2, timestamp: 1000}
  - {from: clicks, key: anna, value: 4, timestamp: 500}
  - {from: clicks, key: boris, value: 8, timestamp: 2501}
  expect: [{to: visits, key: anna!, value: 1007, timestamp: 1000}]
",
    );
}

#[test]
fn reports_spec_errors() {
    let steps = |windows: &str, then: &str| {
        format!(
            "[{{name: g, groupBy: {{key: key}}}}, {{name: w, windowedBy: {{{windows}}}}}, {{name: a, {then}}}]"
        )
    };
    for (windows, message) in [
        ("grace: 1s", "steps[1].windowedBy: give exactly one of tumbling, hopping"),
        ("tumbling: 1s, session: 1s", "give exactly one of"),
        ("sliding: 1 minute", "windowedBy.sliding: `1 minute` is not a duration"),
        ("tumbling: 0s", "windowedBy.tumbling: a window is at least 1 ms long"),
        ("session: 1s, grace: -1s", "windowedBy.grace: `-1s` is not a duration"),
        (
            "hopping: {size: 1s, advance: 1m}",
            "windowedBy.hopping: windows of 1000 ms advance by 1 to 1000 ms",
        ),
        ("hopping: {size: 1d, advance: 1s}", "a record would be in 86400 windows"),
    ] {
        assert_rejected("events", &steps(windows, "count: {}"), message);
    }
    assert_rejected(
        "rows",
        &steps("tumbling: 1s", "count: {}"),
        "a table has no events to put into windows",
    );
    assert_rejected(
        "events",
        &steps("tumbling: 1s", "windowedBy: {tumbling: 1s}"),
        "have windows already",
    );
    assert_rejected(
        "events",
        &steps("session: 1s", "aggregate: {init: '0', add: agg}"),
        "add aggregate.merge",
    );
    assert_rejected("events", "[{name: w, windowedBy: {tumbling: 1s}}]", "windowedBy needs groups");
    assert_rejected(
        "events",
        "[{name: f, filter: {where: window.end > 0}}]",
        "there is no variable `window`",
    );
}

#[test]
fn documented_apps_pass_their_tests() {
    let page = include_str!("../../../../../docs/concepts/streams-time.md");
    let apps: Vec<_> =
        page.split("```yaml").skip(1).filter_map(|rest| rest.split("```").next()).collect();
    assert!(!apps.is_empty());
    apps.into_iter().for_each(assert_passes);
}

#[test]
fn keys_are_written_in_json_or_kafka_format() {
    let compiled = |windows: &str, to: &str| {
        compile_app(&spec(&format!(
            "
sources: [{{name: in, topic: in}}]
pipelines:
- {{name: p, from: in, steps: [{{name: g, groupByKey: {{}}}}, {windows} {{name: c, count: {{}}}}], to: {{topic: out, {to}}}}}"
        )))
    };
    let windows = "{name: w, windowedBy: {tumbling: 5ms}},";
    for (to, key) in
        [("", r#"{"end":10,"key":"k","start":5}"#), ("windowedKeys: kafka", "k\0\0\0\0\0\0\0\x05")]
    {
        let mut driver = TestDriver::new(compiled(windows, to).unwrap()).unwrap();
        pipe(&mut driver, &["k=a@7"]);
        assert_eq!(driver.written("out")[0].key.as_deref(), Some(key.as_bytes()));
    }
    for (windows, to, message) in [
        (windows, "key: string", "to.key: windowed keys are written as JSON"),
        (windows, "key: long, windowedKeys: kafka", "to.key: the key is string here"),
        ("", "windowedKeys: kafka", "to.windowedKeys: the keys have no windows here"),
    ] {
        let found = compiled(windows, to).unwrap_err();
        assert!(found[0].to_string().contains(message), "{found:?}");
    }
}
