use crate::Guarantee;
use crate::app::{compile_app, test_app};
use crate::operators::testing::{assert_passes, assert_rejected, spec};

fn app(before: &str, tests: &str) -> String {
    format!(
        "sources: [{{name: in, topic: in}}]
tables: [{{name: all, topic: all, global: true}}]
pipelines:
- name: p
  from: in
  steps: [{before} {{name: l, lookup: {{http: {{url: 'http://a.test/{{x}}'}}, params: {{x: value}}, value: result}}}}]
  to: {{topic: out}}
tests: [{tests}]"
    )
}

#[test]
fn documented_apps_pass_their_tests() {
    let page = include_str!("../../../../docs/guides/process/lookups.md");
    let apps = page.split("```yaml").skip(1).filter_map(|rest| rest.split("```").next());
    assert_eq!(apps.map(assert_passes).count(), 2);
}

#[test]
fn tests_use_only_declared_responses() {
    assert_passes(&app(
        "",
        "{name: t, lookups: [{step: l, params: {x: a}, error: down}],
  input: [{from: in, value: a, expectError: down}, {from: in, value: b, expectError: has no response},
    {from: in, value: '..', expectError: another path}, {from: in, key: null-finds-nothing}],
  expect: [{to: out, key: null-finds-nothing}]}",
    ));
    for (response, message) in [
        ("{step: k}", "there is no lookup step `k`"),
        ("{step: l, params: {z: 1}}", "the parameters of `l` are [x]"),
        ("{step: l, params: {x: 1}, result: 1, error: e}", "either `result` or `error`"),
    ] {
        let test = format!("{{name: t, lookups: [{response}], input: [{{from: in}}]}}");
        let report = test_app(&spec(&app("", &test))).to_string();
        assert!(report.contains(message), "{report}");
    }
}

#[test]
fn repartitions_only_records_that_depend_on_state() {
    for (before, subtopologies) in [
        ("{name: s, selectKey: {key: value}}, {name: f, peek: {message: value}},", 1),
        ("{name: d, deduplicate: {within: 1m}},", 2),
        ("{name: j, leftJoin: {with: all, value: left}},", 2),
    ] {
        let topology = compile_app(&spec(&app(before, ""))).unwrap();
        assert_eq!(topology.subtopologies().len(), subtopologies, "{before}");
        assert_eq!(topology.initial_guarantee(), Guarantee::ExactlyOnceV2);
    }
}

#[test]
fn repartitioning_keeps_records_without_a_key() {
    assert_passes(&app(
        "{name: j, leftJoin: {with: all, foreignKey: value, value: left}},",
        "{name: t, lookups: [{step: l, params: {x: a}, result: 1}],
  input: [{from: in, value: a}], expect: [{to: out, value: 1}]}",
    ));
}

#[test]
fn rejects_invalid_settings() {
    for (fields, message) in [
        ("params: {}", "either `http` or `sql`"),
        ("http: {url: 'http://{x}.test/'}, params: {x: key}", "host must be constant"),
        ("http: {url: 'http://me:pw@a.test/'}", "use credentialsSecret"),
        ("http: {url: 'ftp://a.test/'}", "must look like"),
        ("http: {url: 'http://a.test/{x}'}", "there is no parameter `x`"),
        ("http: {url: 'http://a.test'}, params: {x: key}", "is unused"),
        ("http: {url: 'http://a.test', body: bytes(key)}", "has bytes"),
        ("http: {url: 'http://a.test', headers: {Authorization: x}}", "is confidential"),
        ("http: {url: 'http://a.test'}, concurrency: 0", "between 1 and 256"),
        ("http: {url: 'http://a.test'}, timeout: 0s", "between 1ms"),
    ] {
        let steps = format!("[{{name: l, lookup: {{{fields}, value: result}}}}]");
        assert_rejected("events", &steps, message);
    }
    assert_rejected("rows", "[{name: l, lookup: {value: result}}]", "needs a stream");
}

#[test]
fn unwraps_unions_in_parameters_but_not_in_the_body() {
    assert_passes(
        "sources: [{name: in, topic: in, value: json}]
pipelines:
- name: p
  from: in
  steps:
  - name: l
    lookup:
      http: {url: 'http://a.test/{id}/{at}', body: value.id}
      params: {id: value.id, at: timestamp(0)}
      value: result
  to: {topic: out}
tests:
- name: t
  lookups: [{step: l, params: {id: 7, at: '1970-01-01T00:00:00Z', body: {long: 7}}, result: 1}]
  input: [{from: in, value: {id: {long: 7}}}]
  expect: [{to: out, value: 1}]",
    );
}
