//! Helpers for the tests of operators, and the test of their examples.

use crate::app::{compile_app, test_app};
use crate::compiler::Operator;
use crate::{Serde, StreamsBuilder, TestDriver, Value};
use app_spec::operations::TypeVisitor;
use app_spec::{AppSpec, Operation};

pub(crate) fn spec(yaml: &str) -> AppSpec {
    serde_json::from_value(serde_saphyr::from_str(yaml).unwrap()).unwrap()
}

/// Asserts that the app has tests, and passes them.
#[track_caller]
pub(crate) fn assert_passes(yaml: &str) {
    let report = test_app(&spec(yaml));
    assert!(report.passed() && !report.tests.is_empty(), "{yaml}\n{report}");
}

/// Asserts that the YAML list `steps` has exactly one error, which contains `message`. `from` is
/// `events` (string stream), `orders` (JSON stream) or `rows` (table of longs).
#[track_caller]
pub(crate) fn assert_rejected(from: &str, steps: &str, message: &str) {
    let yaml = format!(
        "
sources: [{{name: events, topic: events}}, {{name: orders, topic: orders, value: json}}]
tables: [{{name: rows, topic: rows, value: long}}]
pipelines: [{{name: p, from: {from}, steps: {steps}, to: {{topic: out}}}}]"
    );
    let found = compile_app(&spec(&yaml)).unwrap_err();
    assert!(matches!(&found[..], [only] if only.to_string().contains(message)), "{found:?}");
}

/// Runs a topology whose topics all have strings as keys and values. Records are written
/// `key=value@timestamp`, where `-` is null; those of `input` begin with `topic:` unless they go to
/// `in`. Returns what was written to `out`. No record may fail.
#[track_caller]
pub(crate) fn run(builder: StreamsBuilder, input: &[&str]) -> Vec<String> {
    let mut driver = TestDriver::new(builder.build().unwrap()).unwrap();
    pipe(&mut driver, input);
    let failures = driver.take_failures();
    assert!(failures.is_empty(), "{failures:?}");
    written(&driver, "out")
}

/// Runs one declared operation, named `step`, with a restart after each record. See [`run`].
pub(crate) fn run_with_restarts(operation: &str, input: &[&str]) -> TestDriver {
    let app = spec(&format!(
        "sources: [{{name: in, topic: in}}]
pipelines: [{{name: p, from: in, steps: [{{name: step, {operation}}}], to: {{topic: out}}}}]"
    ));
    let mut driver = TestDriver::new(compile_app(&app).unwrap()).unwrap();
    for record in input {
        pipe(&mut driver, &[record]);
        driver.restart().unwrap();
    }
    driver
}

/// See [`run`].
pub(crate) fn pipe(driver: &mut TestDriver, input: &[&str]) {
    let text = |text| (Serde::String, if text == "-" { Value::Null } else { Value::text(text) });
    for record in input {
        let (topic, record) = record.split_once(':').unwrap_or(("in", record));
        let (key, rest) = record.split_once('=').unwrap();
        let (value, timestamp) = rest.split_once('@').unwrap();
        driver.pipe(topic, text(key), text(value), timestamp.parse().unwrap()).unwrap();
    }
}

/// See [`run`].
pub(crate) fn written(driver: &TestDriver, topic: &str) -> Vec<String> {
    let text = |bytes: &Option<bytes::Bytes>| {
        String::from_utf8_lossy(bytes.as_deref().unwrap_or(b"-")).into_owned()
    };
    let records = driver.written(topic).iter();
    records.map(|r| format!("{}={}@{}", text(&r.key), text(&r.value), r.timestamp_ms)).collect()
}

struct Examples;

impl<T: Operator> TypeVisitor<T> for Examples {
    fn visit(&mut self, name: &'static str) {
        let example = spec(T::EXAMPLE);
        let mut steps = example.pipelines.iter().flat_map(|pipeline| &pipeline.steps);
        assert!(steps.any(|step| step.operation.name() == name), "the example does not use {name}");
        assert_passes(T::EXAMPLE);
        T::EXTRA_EXAMPLES.iter().for_each(|(_, example)| assert_passes(example));
    }
}

#[test]
fn every_example_uses_its_operation_and_passes_its_test() {
    Operation::for_each_type(&mut Examples);
}
