//! Tests of `summarize` in whole apps.

mod declared;
mod model;
mod numbers;
mod state;
mod typed;

use crate::app::compile_app;
use crate::operators::testing::spec;
use crate::{TestDriver, Value};
use app_spec::AppSpec;

/// The input of the step.
#[derive(Clone, Copy, Debug)]
enum Grouping<'a> {
    Stream,
    Table,
    /// The fields of `windowedBy`.
    Windows(&'a str),
}

/// Groups the JSON of `in` by its field `g`, summarizes it in the step `s`, and writes to `out`.
fn app(grouping: Grouping<'_>, fields: &str) -> AppSpec {
    let (input, windows) = match grouping {
        Grouping::Stream => ("sources", String::new()),
        Grouping::Table => ("tables", String::new()),
        Grouping::Windows(windows) => {
            ("sources", format!("{{name: w, windowedBy: {{{windows}}}}},"))
        }
    };
    let fields = fields.replace('\n', " ");
    spec(&format!(
        "
{input}: [{{name: in, topic: in, value: json}}]
pipelines:
- name: p
  from: in
  steps: [{{name: g, groupBy: {{key: 'value.?g.orValue(0)'}}}}, {windows} {{name: s, query: true, summarize: {{fields: [{fields}]}}}}]
  to: {{topic: out}}"
    ))
}

fn driver(grouping: Grouping<'_>, fields: &str) -> TestDriver {
    TestDriver::new(compile_app(&app(grouping, fields)).unwrap()).unwrap()
}

/// Returns the text of the latest result.
fn latest(driver: &TestDriver) -> &str {
    let record = driver.written("out").last().unwrap();
    str::from_utf8(record.value.as_deref().unwrap_or(b"null")).unwrap()
}

fn accumulator_rows(driver: &TestDriver) -> Vec<(Value, Value)> {
    driver.rows("s-accumulators", usize::MAX).unwrap()
}

/// Sends the record `{"x": x}`, or a tombstone if `x` is `-`.
fn send(driver: &mut TestDriver, key: usize, x: &str, timestamp_ms: i64) {
    let value = (x != "-").then(|| format!(r#"{{"x":{x}}}"#).into());
    driver.pipe_bytes("in", Some(key.to_string().into()), value, timestamp_ms).unwrap();
}
