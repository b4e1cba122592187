//! Value mappings of each schema language, checked by round trips in app tests.

use proptest::prelude::*;
use serde_json::{Value as Json, json};
use streams::app::{TestReport, compile_app_with, test_app_with};
use streams_formats::AppFormats;

use crate::spec;

fn copy(language: &str, schema: &str, written: &Json, read: &Json) -> TestReport {
    let app = json!({
        "schemaRegistry": {"url": "http://demo-registry:8081"},
        "sources": [{"name": "in", "topic": "in", "value": language}],
        "pipelines": [
            {"name": "p", "from": "in", "to": {"topic": "loop", "value": language, "valueSchema": schema}},
            {"name": "q", "from": "back", "to": {"topic": "out"}}],
        "tables": [{"name": "back", "topic": "loop", "value": language}],
        "tests": [{"name": "t", "input": [{"from": "in", "key": "k", "value": written}], "expect": [
            {"to": "loop", "key": "k", "value": read}, {"to": "out", "key": "k", "value": read}]}]
    });
    test_app_with(&serde_json::from_value(app).unwrap(), &AppFormats)
}

fn avro(type_: Json) -> (&'static str, String) {
    let fields = json!([{"name": "f", "type": type_}]);
    ("avro", json!({"type": "record", "name": "R", "fields": fields}).to_string())
}

fn protobuf(fields: &str) -> (&'static str, String) {
    let other = "enum E { A = 0; B = 1; } message Inner { int64 n = 1; }";
    ("protobuf", format!(r#"syntax = "proto3"; package shop; message M {{ {fields} }} {other}"#))
}

fn json_schema() -> (&'static str, String) {
    let properties = json!({"f": {"type": "integer"}, "g": {"type": "string"}});
    (
        "jsonSchema",
        json!({"type": "object", "properties": properties, "required": ["f"]}).to_string(),
    )
}

fn decimal() -> Json {
    json!({"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2})
}

fn equivalent_values() -> Json {
    let record =
        |name| json!({"type": "record", "name": name, "fields": [{"name": "n", "type": "int"}]});
    json!(["null", "string", record("a.Paid"), record("a.Refunded")])
}

#[test]
fn values_round_trip_as_documented() {
    let f = |value: Json| json!({"f": value});
    let same = |schema, value: Json| (schema, f(value.clone()), f(value));
    let time = json!({"type": "long", "logicalType": "timestamp-millis"});
    let oneof = || protobuf("oneof how { string f = 1; Inner g = 2; }");
    for ((language, schema), written, read) in [
        same(avro(json!("bytes")), json!("AP8=")),
        same(avro(json!({"type": "fixed", "name": "F", "size": 2})), json!("AP8=")),
        same(avro(json!("float")), json!(1.5)),
        same(avro(json!({"type": "enum", "name": "E", "symbols": ["A", "B"]})), json!("B")),
        same(
            avro(json!({"type": "map", "values": {"type": "array", "items": "boolean"}})),
            json!({"a": [true]}),
        ),
        same(avro(equivalent_values()), json!({"a.Refunded": {"n": 1}})),
        same(avro(equivalent_values()), json!({"string": "a"})),
        (avro(equivalent_values()), json!({}), f(Json::Null)),
        (avro(decimal()), f(json!(-12.5)), f(json!("-12.50"))),
        (avro(time.clone()), f(json!({"@timestamp-micros": 2000})), f(json!(2))),
        (avro(time), f(json!("1970-01-01T00:00:01Z")), f(json!(1000))),
        (("avro", r#""string""#.to_owned()), json!("a"), json!("a")),
        same(protobuf("map<int32, E> f = 1;"), json!({"-1": "B"})),
        same(protobuf("repeated Inner f = 1;"), json!([{"n": 1}, {"n": 0}])),
        same(protobuf("optional int32 f = 1;"), Json::Null),
        (protobuf("string f = 1;"), json!({}), f(json!(""))),
        (oneof(), json!({"g": {"n": 2}}), json!({"f": null, "g": {"n": 2}})),
        (oneof(), json!({}), json!({"f": null, "g": null})),
        (json_schema(), json!({"f": 1, "other": [1]}), json!({"f": 1, "other": [1]})),
    ] {
        let report = copy(language, &schema, &written, &read);
        assert!(report.passed(), "{schema}\n{report}");
    }
}

#[test]
fn schema_mismatch_names_the_field() {
    let oneof = protobuf("oneof how { string f = 1; string g = 2; }");
    for ((language, schema), written, message) in [
        (avro(json!("int")), json!({"f": 1_i64 << 31}), "the number is out of the range of int32"),
        (avro(json!("int")), json!({"f": "1"}), "it is string, and the schema has int32"),
        (avro(json!("int")), json!({}), "it is null or missing"),
        (avro(json!(["null", "int"])), json!({"f": 1.5}), "it is double"),
        (avro(json!("bytes")), json!({"f": "?"}), "the text for bytes is not Base64"),
        (avro(decimal()), json!({"f": 0.125}), "it is not a number with at most 2 digits"),
        (avro(equivalent_values()), json!({"f": {}}), "a union is a map with one entry"),
        (protobuf("int32 g = 1;"), json!({"f": 1}), "the schema has no such field"),
        (protobuf("E f = 1;"), json!({"f": "C"}), "the string is not one of the enum's names"),
        (oneof, json!({"f": "a", "g": "b"}), "\"g\" of the same oneof is set too"),
        (json_schema(), json!({"g": "a"}), "it is missing"),
    ] {
        let failures = &copy(language, &schema, &written, &written).tests[0].failures;
        assert!(failures[0].contains(&format!("field \"f\": {message}")), "{failures:?}");
    }
}

#[test]
fn detects_errors_without_registry() {
    let registry = "schemaRegistry: {url: 'http://demo-registry:8081'}";
    for (registry, sink, message) in [
        ("", "value: avro", "pipelines[0].to.value: avro needs a schema registry"),
        (
            "schemaRegistry: {url: 'me:secret@host'}",
            "value: avro",
            "schemaRegistry.url: a URL must",
        ),
        (registry, "key: avro, keySchema: '{'", "pipelines[0].to.key: the schema cannot be used"),
        (registry, "value: protobuf, valueSchema: message", "to.value: the schema cannot be used"),
    ] {
        let app = spec(&format!(
            "{registry}
sources: [{{name: in, topic: in}}]
pipelines: [{{name: p, from: in, to: {{topic: a, route: {{by: key, topics: [b]}}, {sink}}}}}]"
        ));
        let found = compile_app_with(&app, &AppFormats).unwrap_err();
        assert!(matches!(&found[..], [only] if only.to_string().contains(message)), "{found:?}");
        assert!(!found[0].message.contains("secret"));
    }
}

#[test]
fn documented_apps_pass_their_tests() {
    let page = include_str!("../../../../docs/guides/process/formats.md");
    let apps: Vec<_> =
        page.split("```yaml").skip(1).filter_map(|rest| rest.split("```").next()).collect();
    assert!(apps.iter().any(|app| app.contains("schemaRegistry")));
    for app in apps {
        let report = test_app_with(&spec(app), &AppFormats);
        assert!(report.passed() && !report.tests.is_empty(), "{report}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn preserves_strings_and_numbers(map: std::collections::BTreeMap<String, i64>) {
        let value = json!({"f": map});
        for (language, schema) in
            [avro(json!({"type": "map", "values": "long"})), protobuf("map<string, sint64> f = 1;")]
        {
            let report = copy(language, &schema, &value, &value);
            prop_assert!(report.passed(), "{}", report);
        }
    }
}
