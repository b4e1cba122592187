use crate::app::{SchemaFormats, SchemaUse, compile_app, compile_app_with, test_app};
use crate::operators::testing::{assert_passes, spec};
use crate::{Format, Serde, TestDriver, topology::NodeKind};

#[test]
fn documented_apps_without_registry_pass_their_tests() {
    let page = include_str!("../../../../docs/guides/process/formats.md");
    let apps = page.split("```yaml").skip(1).filter_map(|rest| rest.split("```").next());
    let apps: Vec<_> = apps.filter(|app| !app.contains("schemaRegistry")).collect();
    assert!(!apps.is_empty());
    apps.into_iter().for_each(assert_passes);
}

#[test]
fn schema_mismatch_fails_record() {
    let report = test_app(&spec(
        "
sources: [{name: in, topic: in, key: void, value: long}]
pipelines: [{name: p, from: in, to: {topic: out, key: void, value: short}}]
tests: [{name: t, input: [{from: in, value: 40000, expectError: 'out of the range of short: write it as long'}, {from: in, value: 4}], expect: [{to: out, value: 4}]}]",
    ));
    assert!(report.passed(), "{report}");
}

#[test]
fn detects_errors_at_compile_time() {
    for (read, written, literal, message) in [
        ("float", "value: int", "1", "to.value: the value is double here and int needs int"),
        (
            "list(uuid)",
            "value: list(int)",
            "[]",
            "is list(string) here and list(int) needs list(int)",
        ),
        ("int", "value: void", "1", "the value is int here and void needs null"),
        ("short", "", "40000", "input[0].value: 40000 is out of the range of short"),
        ("list(int)", "", "[a]", "input[0].value: \"a\" is not an int"),
        ("uuid", "", "abc", "input[0].value: the text is not a uuid"),
        ("json", "valueSchema: x", "1", "to.valueSchema: only avro, protobuf and jsonSchema have"),
        ("long, key: list(bytes)", "", "1", "sources[0].key: keys that are lists are kept as JSON"),
        ("avro", "", "1", "sources[0].value: this format uses a schema registry"),
    ] {
        let found = compile_app(&spec(&format!(
            "
sources: [{{name: in, topic: in, value: {read}}}]
pipelines: [{{name: p, from: in, to: {{topic: out, {written}}}}}]
tests: [{{name: t, input: [{{from: in, value: {literal}}}]}}]"
        )))
        .unwrap_err();
        assert!(matches!(&found[..], [only] if only.to_string().contains(message)), "{found:?}");
    }
}

/// Returns the key formats of the repartition topics, or the first error.
fn repartitioned(from: &str, steps: &str) -> Result<Vec<String>, String> {
    let app = spec(&format!(
        "
sources: [{{name: ints, topic: a, key: int}}, {{name: longs, topic: b, key: long}}, {{name: lists, topic: c, key: list(int)}}]
tables: [{{name: rows, topic: d, key: int}}, {{name: names, topic: e}}]
pipelines:
- {{name: named, from: rows, steps: [{{name: fk, join: {{with: names, foreignKey: value, value: right}}}}], to: {{topic: f}}}}
- {{name: p, from: {from}, steps: [{steps}], to: {{topic: out}}}}"
    ));
    let topology = compile_app(&app).map_err(|found| found[0].to_string())?;
    let nodes = topology.subtopologies().iter().flat_map(|part| &part.nodes);
    let sinks = nodes.filter(|id| {
        let node = topology.node(**id);
        matches!(node.kind, NodeKind::Sink(_)) && node.name.starts_with('x')
    });
    Ok(sinks.map(|id| topology.details(*id).key.to_string()).collect())
}

#[test]
fn equal_keys_of_different_formats_are_copartitioned() {
    let count = "{name: x, groupByKey: {}}, {name: c, count: {}}";
    for table in ["rows", "named"] {
        let join = format!("{{name: x, join: {{with: {table}, value: right}}}}");
        assert_eq!(repartitioned("ints", &join), Ok(vec![]));
        assert!(repartitioned("longs", &join).unwrap_err().contains("as long here and as int in"));
        let rekeyed = format!("{{name: k, selectKey: {{key: key}}}}, {join}");
        assert_eq!(repartitioned("longs", &rekeyed).unwrap(), ["int"]);
    }
    assert_eq!(repartitioned("ints", count), Ok(vec![]));
    assert_eq!(repartitioned("lists", count).unwrap(), ["json"]);
    let merged = format!("{{name: m, merge: {{with: [longs]}}}}, {count}");
    assert_eq!(repartitioned("ints", &merged).unwrap(), ["long"]);
    let cogroup = "{name: g, groupByKey: {}}, {name: x, cogroup: {init: '0', add: agg, with: [{from: longs, add: agg}]}}";
    assert_eq!(repartitioned("ints", cogroup).unwrap(), ["int"]);
}

#[test]
fn table_keeps_list_of_bytes() {
    let app = spec(
        "
tables: [{name: rows, topic: rows, value: list(bytes)}]
pipelines: [{name: p, from: rows, to: {topic: out, value: list(bytes)}}]",
    );
    let mut driver = TestDriver::new(compile_app(&app).unwrap()).unwrap();
    let list = bytes::Bytes::from_static(b"\x01\0\0\0\x01\0\0\0\x01\xff");
    driver.pipe_bytes("rows", Some("k".into()), Some(list.clone()), 0).unwrap();
    assert_eq!(driver.written("out")[0].value, Some(list));
}

#[test]
fn sinks_of_one_topic_require_same_schemas() {
    struct AsJson;
    impl SchemaFormats for AsJson {
        fn check_url(&self, _: &str) -> Result<(), String> {
            Ok(())
        }
        fn format(&self, _: &SchemaUse<'_>) -> Result<Format, String> {
            Ok(Serde::Json.into())
        }
    }
    let compile = |first: &str| {
        let app = spec(&format!(
            "
schemaRegistry: {{url: 'http://registry'}}
sources: [{{name: in, topic: in}}]
pipelines:
- {{name: p, from: in, to: {{topic: out, value: avro, {first}}}}}
- {{name: q, from: in, to: {{topic: out, value: avro, valueSchema: a}}}}"
        ));
        compile_app_with(&app, &AsJson).map(drop).map_err(|found| found[0].to_string())
    };
    assert_eq!(compile("valueSchema: a"), Ok(()));
    for other in ["", "valueSchema: b"] {
        assert!(compile(other).unwrap_err().contains("writes `out` with other schemas"));
    }
}
