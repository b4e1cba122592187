use super::{compile_app as compile, test_app as run_tests};
use crate::compiler::Diagnostic;
use app_spec::AppSpec;
use serde_json::json;

fn spec(json: serde_json::Value) -> AppSpec {
    serde_json::from_value(json).unwrap()
}

fn part<T: serde::de::DeserializeOwned>(json: serde_json::Value) -> T {
    serde_json::from_value(json).unwrap()
}

/// An app with `steps` from a stream `in` of strings (and a table `rows`) to the topic `out`.
fn with_steps(from: &str, steps: serde_json::Value) -> AppSpec {
    spec(json!({
        "sources": [{"name": "in", "topic": "in", "key": "string", "value": "string"},
                    {"name": "orders", "topic": "orders", "key": "string", "value": "json"}],
        "tables": [{"name": "rows", "topic": "rows", "key": "string", "value": "long"}],
        "pipelines": [{"name": "p", "from": from, "steps": steps, "to": {"topic": "out"}}],
    }))
}

fn problems(spec: &AppSpec) -> Vec<String> {
    compile(spec).unwrap_err().iter().map(Diagnostic::to_string).collect()
}

fn example(path: &str) -> AppSpec {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples").join(path);
    let text = std::fs::read_to_string(path).unwrap();
    let object: serde_json::Value = serde_saphyr::from_str(&text).unwrap();
    serde_json::from_value(object["spec"].clone()).unwrap()
}

#[test]
fn examples_pass_embedded_tests() {
    for path in ["wordcount/app.yaml", "users-per-region/app.yaml"] {
        let report = run_tests(&example(path));
        assert!(report.passed() && !report.tests.is_empty(), "{path}:\n{report}");
    }
}

#[test]
fn word_count_matches_tutorial() {
    let mut word_count = example("wordcount/app.yaml");
    let lines = [
        "Hello Kafka Streams",
        "All streams lead to Kafka",
        "Join Kafka Summit",
        "И теперь пошли русские слова",
    ];
    let input = lines.map(|line| json!({"from": "lines", "value": line}));
    let expect = [
        ("hello", 1),
        ("kafka", 1),
        ("streams", 1),
        ("all", 1),
        ("streams", 2),
        ("lead", 1),
        ("to", 1),
        ("kafka", 2),
        ("join", 1),
        ("kafka", 3),
        ("summit", 1),
        ("и", 1),
        ("теперь", 1),
        ("пошли", 1),
        ("русские", 1),
        ("слова", 1),
    ]
    .map(|(word, count)| json!({"to": "word-counts", "key": word, "value": count}));
    word_count.tests = serde_json::from_value(json!([
        {"name": "tutorial", "input": input, "expect": expect}
    ]))
    .unwrap();
    let report = run_tests(&word_count);
    assert!(report.passed(), "{report}");
}

#[test]
fn ids_beyond_i64_form_distinct_groups_and_pass_through() {
    let ids = [12_345_678_901_234_567_890_u64, 12_345_678_901_234_567_891];
    let app = spec(json!({
        "sources": [{"name": "in", "topic": "in", "key": "string", "value": "json"}],
        "pipelines": [
            {"name": "count", "from": "in", "to": {"topic": "out", "key": "string", "value": "long"},
             "steps": [{"name": "by-id", "groupBy": {"key": "string(value.id)"}}, {"name": "number", "count": {}}]},
            {"name": "pass", "from": "in", "to": {"topic": "passed", "key": "string", "value": "json"},
             "steps": [{"name": "all", "filter": {"where": "value.id != null"}}]},
        ],
        "tests": [{
            "name": "two ids are two",
            "input": ids.map(|id| json!({"from": "in", "value": {"id": id}})),
            "expect": ids.iter().flat_map(|id| [
                json!({"to": "out", "key": id.to_string(), "value": 1}),
                json!({"to": "passed", "value": {"id": id}}),
            ]).collect::<Vec<_>>(),
        }],
    }));
    let report = run_tests(&app);
    assert!(report.passed(), "{report}");
}

/// The row under the rounded key is deleted only once it has a replacement.
#[test]
fn legacy_aggregate_survives_failed_record() {
    let rounded = 12_345_678_901_234_567_000_f64;
    let whole = 12_345_678_901_234_567_890_u64;
    let app = spec(json!({
        "sources": [{"name": "in", "topic": "in", "key": "json", "value": "json"}],
        "pipelines": [{"name": "sum", "from": "in", "to": {"topic": "out", "key": "json", "value": "long"}, "steps": [
            {"name": "by-key", "groupByKey": {}},
            {"name": "sums", "aggregate": {"init": "0", "add": "agg + int(value.amount)"}},
        ]}],
        "tests": [{
            "name": "sums",
            "input": [
                {"from": "in", "key": rounded, "value": {"amount": 5}},
                {"from": "in", "key": whole, "value": {}, "expectError": "no field"},
                {"from": "in", "key": whole, "value": {"amount": 1}},
            ],
            "expect": [
                {"to": "out", "key": rounded, "value": 5},
                {"to": "out", "key": rounded, "value": null},
                {"to": "out", "key": whole, "value": 6},
            ],
        }],
    }));
    let report = run_tests(&app);
    assert!(report.passed(), "{report}");
}

#[test]
fn failed_test_reports_difference() {
    let mut app =
        with_steps("in", json!([{"name": "up", "mapValues": {"value": "value.upper()"}}]));
    app.tests = serde_json::from_value(json!([
        {"name": "wrong", "input": [{"from": "in", "key": "k", "value": "a"}, {"from": "in", "value": "b"}],
         "expect": [{"to": "out", "key": "k", "value": "a"}]},
        {"name": "missing", "input": [{"from": "in", "value": null}],
         "expect": [{"to": "out", "value": "X"}]},
        {"name": "right", "input": [{"from": "in", "value": "x", "timestamp": 5}],
         "expect": [{"to": "out", "value": "X"}]},
    ]))
    .unwrap();
    let report = run_tests(&app);
    assert!(!report.passed());
    assert_eq!(
        report.tests[0].failures,
        [
            "out, record 1: expected \"k\" = \"a\", got \"k\" = \"A\"",
            "out, record 2: got null = \"B\", which was not expected",
        ]
    );
    assert_eq!(
        report.tests[1].failures[1..],
        ["out, record 1: expected null = \"X\", but nothing more was written"]
    );
    let error = &report.tests[1].failures[0];
    assert!(error.starts_with("in, record 1 (null), step up: "), "{error}");
    assert!(report.tests[2].passed());
    assert!(report.to_string().ends_with("1 passed, 2 failed\n"));
}

#[test]
fn each_operation_produces_expected_output() {
    let sum = json!([
        {"name": "valid", "filter": {"where": "has(value.amount) && value.amount > 0"}},
        {"name": "by-user", "groupBy": {"key": "string(value.user)", "value": "double(value.amount)"}},
        {"name": "totals", "aggregate": {"init": "0.0", "add": "agg + value"}},
        {"name": "big", "filter": {"where": "value > 10.0"}},
        {"name": "text", "mapValues": {"value": "'%s: %.1f'.format([key, value])"}},
    ]);
    let mut app = with_steps("orders", sum);
    app.tests = serde_json::from_value(json!([{"name": "sum", "input": [
        {"from": "orders", "value": {"user": "a", "amount": 4}},
        {"from": "orders", "value": {"user": "a", "amount": 7.5}},
        {"from": "orders", "value": {"user": "b"}},
        {"from": "orders", "value": {"user": "a", "amount": -3}},
    ], "expect": [
        {"to": "out", "key": "a", "value": null},
        {"to": "out", "key": "a", "value": "a: 11.5"},
    ]}]))
    .unwrap();
    let report = run_tests(&app);
    // The first total fails the filter and has no previous row, so nothing is written.
    assert_eq!(report.tests[0].failures.len(), 2, "{report}");
    app.tests[0].expect.remove(0);
    let report = run_tests(&app);
    assert!(report.passed(), "{report}");

    let tables = json!([
        {"name": "by-initial", "groupBy": {"key": "key.substring(0, 1)"}},
        {"name": "sums", "reduce": {"add": "agg + value", "subtract": "agg - value"}},
        {"name": "events", "toStream": {}},
        {"name": "swap", "map": {"key": "string(value)", "value": "key"}},
        {"name": "again", "selectKey": {"key": "value + '!'"}},
        {"name": "latest", "toTable": {}},
    ]);
    let mut app = with_steps("rows", tables);
    app.tests = serde_json::from_value(json!([{"name": "moves", "input": [
        {"from": "rows", "key": "anna", "value": 1},
        {"from": "rows", "key": "adam", "value": 2},
        {"from": "rows", "key": "anna", "value": 5},
        {"from": "rows", "key": "adam", "value": null},
    ], "expect": [
        {"to": "out", "key": "a!", "value": "a"},
        {"to": "out", "key": "a!", "value": "a"},
        {"to": "out", "key": "a!", "value": "a"},
        {"to": "out", "key": "a!", "value": "a"},
    ]}]))
    .unwrap();
    let report = run_tests(&app);
    assert!(report.passed(), "{report}");
}

#[test]
fn rejects_invalid_spec_with_location() {
    let cases: Vec<(AppSpec, &str)> = vec![
        (
            with_steps("in", json!([{"name": "m", "mapValues": {"value": "value + 1"}}])),
            "pipelines[0].steps[0].mapValues.value (1:1): value is string here; `value + 1` needs int: use int(value) + 1",
        ),
        (
            with_steps("in", json!([{"name": "a b", "filter": {"where": "true"}}])),
            "pipelines[0].steps[0].name: `a b` cannot be a name",
        ),
        (
            with_steps("in", json!([{"name": "rows", "filter": {"where": "true"}}])),
            "pipelines[0].steps[0].name: the name `rows` is used at tables[0] already",
        ),
        (
            with_steps("inn", json!([])),
            "pipelines[0].from: there is no source, table or pipeline `inn`; did you mean `in`?",
        ),
        (with_steps("order", json!([])), "did you mean `orders`?"),
    ];
    for (spec, message) in cases {
        let found = problems(&spec);
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(found[0].contains(message), "\n{}\n  not: {message}", found[0]);
    }
}

#[test]
fn sinks_and_tests_must_match_output_types() {
    let count = json!([{"name": "g", "groupBy": {"key": "value"}}, {"name": "c", "count": {}}]);
    let mut app = with_steps("in", count);
    app.pipelines[0].to = part(json!({"topic": "out", "key": "long", "value": "string"}));
    let found = problems(&app);
    assert_eq!(
        found,
        [
            "pipelines[0].to.key: the key is string here and long needs int: declare it as string, or make it a long with int(key) in a step",
            "pipelines[0].to.value: the value is int here and string needs string: declare it as long, or make it a string with string(value) in a step",
        ]
    );
    app.pipelines[0].to = part(json!({"topic": "out"}));
    app.tests = serde_json::from_value(json!([{"name": "t",
        "input": [{"from": "nobody", "value": "x"}, {"from": "in", "value": 1}],
        "expect": [{"to": "results", "key": "a"}, {"to": "out", "key": "a", "value": "1"}]}]))
    .unwrap();
    assert_eq!(
        problems(&app),
        [
            "tests[0].input[0].from: there is no source or table `nobody`, there are in, orders, rows",
            "tests[0].input[1].value: 1 is not a string; write \"1\"",
            "tests[0].expect[0].to: there is no written topic `results`, there is only `out`",
            "tests[0].expect[1].value: \"1\" is not a long",
        ]
    );
}

#[test]
fn pipelines_read_each_other() {
    let mut app = spec(json!({
        "sources": [{"name": "in", "topic": "in"}],
        "pipelines": [
            {"name": "words", "from": "in",
             "steps": [{"name": "split", "flatMapValues": {"value": "value.split(' ')"}}]},
            {"name": "long", "from": "words", "to": {"topic": "long-words"},
             "steps": [{"name": "only-long", "filter": {"where": "size(value) > 3"}}]},
            {"name": "all", "from": "words", "to": {"topic": "all-words"}},
        ],
        "tests": [{"name": "both", "input": [{"from": "in", "value": "a bbbb"}],
            "expect": [{"to": "all-words", "value": "a"}, {"to": "all-words", "value": "bbbb"},
                       {"to": "long-words", "value": "bbbb"}]}],
    }));
    let report = run_tests(&app);
    assert!(report.passed(), "{report}");
    app.pipelines.swap(0, 1);
    assert_eq!(
        problems(&app),
        ["pipelines[0].from: the pipeline `words` comes later: move it before this one"]
    );
    app.pipelines.clear();
    assert!(problems(&app).iter().any(|p| p.contains("the app does nothing")));
    app.sources.clear();
    assert!(problems(&app).iter().any(|p| p.contains("the app reads nothing")));
}

#[test]
fn reports_each_independent_error_once() {
    let app = with_steps(
        "in",
        json!([
            {"name": "a", "map": {"key": "nokey", "value": "novalue"}},
            {"name": "b", "filter": {"where": "value.follows"}},
        ]),
    );
    let found = problems(&app);
    assert_eq!(found.len(), 2, "{found:?}");
    assert!(found[0].starts_with("pipelines[0].steps[0].map.key (1:1)"), "{}", found[0]);
    assert!(found[1].starts_with("pipelines[0].steps[0].map.value (1:1)"), "{}", found[1]);
}

#[test]
fn rejects_unknown_field_or_type() {
    let parse =
        |json: serde_json::Value| serde_json::from_value::<AppSpec>(json).unwrap_err().to_string();
    let error = parse(json!({"sources": [{"name": "a", "topic": "a", "value": "text"}]}));
    assert!(error.contains("unknown variant `text`, expected one of `string`, `long`"), "{error}");
    let error = parse(
        json!({"pipelines": [{"name": "p", "from": "a", "steps": [{"name": "x", "counts": {}}]}]}),
    );
    assert!(error.contains("the step `x` has an unknown field `counts`"), "{error}");
}

#[test]
fn dead_letters_need_a_dedicated_topic() {
    let mut app = with_steps("in", json!([]));
    app.processing = part(json!({"deadLetterTopic": "in"}));
    assert!(problems(&app)[0].starts_with("processing.deadLetterTopic: the app reads `in`"));
    app.processing = part(json!({"commitIntervalMs": 100, "deadLetterTopic": "broken"}));
    let topology = compile(&app).unwrap();
    app.processing = part(json!({"maxRecordBytes": i32::MAX}));
    assert!(problems(&app)[0].starts_with("processing.maxRecordBytes: it must be between"));
    assert_eq!(topology.dead_letter_topic().map(protocol::Str::as_str), Some("broken"));
}
