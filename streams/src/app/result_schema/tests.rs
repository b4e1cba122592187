use crate::app::{Environment, SchemaFormats, SchemaUse, compile_app_in, compile_app_with};
use crate::operators::testing::spec;
use crate::{Format, Serde};
use serde_json::Value as Json;
use std::cell::RefCell;

/// Keeps the last schema of a sink.
#[derive(Default)]
struct Recorder(RefCell<String>);

impl SchemaFormats for Recorder {
    fn check_url(&self, _url: &str) -> Result<(), String> {
        Ok(())
    }

    fn format(&self, usage: &SchemaUse<'_>) -> Result<Format, String> {
        self.0.replace(usage.schema.unwrap_or_default().to_owned());
        Ok(Serde::Json.into())
    }
}

fn abbreviate(schema: &Json) -> String {
    let field = |it: &Json| format!("{}: {}", abbreviate(&it["name"]), abbreviate(&it["type"][1]));
    match (schema["type"].as_str(), schema["fields"].as_array()) {
        (_, Some(fields)) => format!("{{{}}}", Vec::from_iter(fields.iter().map(field)).join(", ")),
        (Some("array"), _) => format!("[{}]", abbreviate(&schema["items"][1])),
        (Some("map"), _) => format!("map({})", abbreviate(&schema["values"][1])),
        (Some("bytes"), _) => format!("decimal({})", schema["scale"]),
        (Some("long"), _) => "timestamp".to_owned(),
        _ => schema.as_str().unwrap().to_owned(),
    }
}

/// Returns the schema after `operations`, or the errors. Their input has the fields `n`, `price`,
/// `at` and the untyped `raw`.
fn inferred(operations: &[&str]) -> String {
    let steps = operations.iter().zip(0..).map(|(it, i)| format!("{{name: s{i}, {it}}}"));
    let app = spec(&format!(
        r#"schemaRegistry: {{url: unused}}
sources: [{{name: in, topic: in, value: json}}]
pipelines:
- name: typed
  from: in
  steps:
  - name: convert
    mapValues:
      value: "{{'n': int(value.n), 'price': math.round(decimal(value.p), 2), 'at': timestamp(value.t), 'raw': value}}"
  - {{name: split, split: {{branches: [{{name: branch, where: value.n > 0}}]}}}}
- {{name: p, from: branch, steps: [{}], to: {{topic: out, value: avro, valueSchema: infer}}}}"#,
        Vec::from_iter(steps).join(", ")
    ));
    let recorder = Recorder::default();
    match compile_app_with(&app, &recorder) {
        Ok(_) => abbreviate(&serde_json::from_str(&recorder.0.take()).unwrap()),
        Err(errors) => Vec::from_iter(errors.into_iter().map(|it| it.message)).join("\n"),
    }
}

fn map(expression: &str) -> String {
    format!("mapValues: {{value: \"{expression}\"}}")
}

#[test]
fn expressions_keep_the_types_of_earlier_fields() {
    for (expression, expected) in [
        ("value.omit('raw').merge({'n': key})", "{n: string, price: decimal(2), at: timestamp}"),
        ("value.price * value.n * decimal('1.215') + 1", "decimal(5)"),
        ("{'a': value.n / 2, 'b': value.n * 0.5, 'c': offset}", "{a: long, b: double, c: long}"),
        (
            "has(value.raw.x) ? {'a': value.?n.orValue(0)} : {'b': null, 'c': 1}.omit('b')",
            "{a: long, c: long}",
        ),
        ("value.raw.items.map(x, {'id': string(x.id)}).filter(x, x.id != '')", "[{id: string}]"),
        ("cel.bind(value, value['at'], {key: value.substring(0, 4)})", "map(string)"),
        ("timestamp(value.at) + duration('1h')", "timestamp"),
        ("'%d'.format([value.n]).split(',')", "[string]"),
    ] {
        assert_eq!(inferred(&[&map(expression)]), expected, "{expression}");
    }
}

#[test]
fn types_pass_through_joins_windows_and_aggregates() {
    let steps = [
        "merge: {with: [typed]}",
        r#"leftJoin: {with: typed, within: 1m, value: "{'n': left.n, 'price': right.?price}"}"#,
        r#"groupBy: {key: "{'n': value.n, 'k': key}"}"#,
        "windowedBy: {tumbling: 1m}",
        r#"aggregate: {init: "{'sum': decimal(0), 'all': []}", add: "{'sum': agg.sum + value.price, 'all': agg.all + [value.n]}"}"#,
        "toStream: {}",
        &map("key.merge(value).merge({'start': timestampMillis(window.start)})"),
    ];
    assert_eq!(
        inferred(&steps),
        "{n: long, k: string, sum: decimal(2), all: [long], start: timestamp}"
    );
}

#[test]
fn reports_every_field_that_needs_a_change() {
    let errors =
        inferred(&[&map("{'a': [{'b': value.raw.x}], 'c': value.price / 3, 'd': null, 'e-f': 1}")]);
    for part in
        ["`value.a[].b` is unknown", "decimal `value.c`", "`value.d` is always", "`value.e-f`"]
    {
        assert!(errors.contains(part), "{errors}");
    }
    assert!(inferred(&[&map("value.raw.merge({'a': 1})")]).contains("list its fields"));
}

#[test]
fn types_that_keep_growing_are_unknown() {
    let nested = r#"aggregate: {init: "{'a': dyn(null)}", add: "{'a': agg, 'b': agg}"}"#;
    assert!(inferred(&["groupByKey: {}", nested]).contains("is unknown"));
    assert!(inferred(&[&*map("{'a': value, 'b': value}"); 40]).contains("is unknown"));
}

#[test]
fn built_in_aggregates_follow_the_types_of_their_arguments() {
    let summarize = "summarize: {fields: [{name: a, count: '*'}, {name: b, sum: value.price}, \
        {name: c, avg: value.n}, {name: d, max: value.at}, {name: e, collect: value.n, limit: 2}, \
        {name: f, median: value.n, discrete: true}]}";
    let steps =
        ["setTimestamp: {timestamp: value.at}", "sort: {grace: 1s}", "groupByKey: {}", summarize];
    let expected = "{a: long, b: decimal(2), c: double, d: timestamp, e: [long], f: long}";
    assert_eq!(inferred(&steps), expected);
}

#[test]
fn uses_the_result_types_of_functions() {
    let app = spec(
        "schemaRegistry: {url: unused}
functions: [{name: all, returns: 'list({price: decimal(2), at: timestamp})', body: unused}]
sources: [{name: in, topic: in}]
pipelines:
- name: p
  from: in
  steps: [{name: s, flatMapValues: {value: all()}}]
  to: {topic: out, value: avro, valueSchema: infer}",
    );
    let recorder = Recorder::default();
    compile_app_in(&app, Environment::new(&recorder).with_signatures_only()).unwrap();
    let schema = serde_json::from_str(&recorder.0.take()).unwrap();
    assert_eq!(abbreviate(&schema), "{price: decimal(2), at: timestamp}");
}
