//! `suppress` in a declared app.

use super::{BufferLimits, Suppression, WhenFull};
use crate::compiler::{Flow, Operator, Shape, StepCompiler};
use crate::{Format, Serde};
use app_spec::operations::{self, Suppress};

impl Operator for Suppress {
    const EXAMPLE: &'static str = "
tables: [{name: prices, topic: prices, value: long}]
pipelines:
- name: calm-prices
  from: prices
  steps:
  - {name: calmed, suppress: {untilTimeLimit: 30s, maxRecords: 10000}}
  to: {topic: calm-prices}
tests:
- name: only the latest price of half a minute is written
  input:
  - {from: prices, key: tea, value: 5, timestamp: 0}
  - {from: prices, key: tea, value: 6, timestamp: 20000}
  - {from: prices, key: rice, value: 2, timestamp: 30000}
  expect: [{to: calm-prices, key: tea, value: 6, timestamp: 20000}]
";

    fn compile(&self, step: &mut StepCompiler<'_, '_>, flow: Flow) -> Option<Flow> {
        if !flow.is_table() {
            let what = flow.shape.describe();
            let message = format!(
                "suppress needs a table, and this is {what}: put it after an aggregation or toTable"
            );
            return step.reject("", message);
        }
        let max_records = limit(step, self.max_records, "maxRecords")?;
        let limits =
            BufferLimits { max_records, max_bytes: limit(step, self.max_bytes, "maxBytes")? };
        let windowed = step.graph().windowing(flow.node).zip(flow.key_in_window.as_ref());
        let key = match windowed {
            Some((windowing, key)) => windowing.format(Serde::for_type(key).into()),
            None => Serde::for_type(&flow.key).into(),
        };
        let formats = (key, Format::for_values(&flow.value));
        let suppression = match (
            &self.until_time_limit,
            self.until_window_closes == Some(true),
            windowed,
        ) {
            (Some(wait), false, _) => {
                let should_fail = self.when_full == Some(operations::WhenFull::Fail);
                let when_full = if should_fail { WhenFull::Fail } else { WhenFull::EmitEarly };
                Suppression::until_time_limit(
                    step.duration(wait, "untilTimeLimit")?,
                    limits,
                    when_full,
                    formats,
                )
            }
            (None, true, _) if self.when_full == Some(operations::WhenFull::EmitEarly) => {
                let message = "a result that is emitted early is not final: remove whenFull, or use untilTimeLimit";
                return step.reject("whenFull", message);
            }
            (None, true, Some((windowing, _))) => {
                Suppression::until_window_closes(windowing.final_after_ms(), limits, formats)
            }
            (None, true, None) => {
                let message = "the table has no windows: put a step with windowedBy before its aggregation, or use untilTimeLimit";
                return step.reject("untilWindowCloses", message);
            }
            _ => return step.reject("", "give either untilTimeLimit or `untilWindowCloses: true`"),
        };
        let name = step.name();
        let node = suppression.node(step.graph(), name, flow.node);
        Some(Flow { node, shape: Shape::Table, ..flow })
    }
}

/// `Some(None)` for no limit.
fn limit(
    step: &mut StepCompiler<'_, '_>,
    configured: Option<i64>,
    field: &str,
) -> Option<Option<u64>> {
    configured
        .map(u64::try_from)
        .transpose()
        .map_or_else(|_| step.reject(field, "a limit is 0 or more"), Some)
}
