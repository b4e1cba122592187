//! Runs an app's embedded tests with the [`TestDriver`].

use super::compile::{Compiled, compile_with_topics};
use super::literal::{matches, round_trip, typed};
use crate::compiler::formats::{NO_SCHEMA_FORMATS, SchemaFormats};
use crate::compiler::{Diagnostic, Environment};
use crate::driver::{DriverError, TestDriver};
use crate::{ErrorHandlers, Failure, Format, ProcessError, Value};
use app_spec::{AppSpec, AppTest, TestInput};
use std::fmt;

/// Results of all tests.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TestReport {
    /// Compile errors. If there are any, no test was run.
    pub diagnostics: Vec<Diagnostic>,
    pub tests: Vec<TestOutcome>,
}

/// Result of one test.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TestOutcome {
    pub name: String,
    /// Path in the spec, such as `tests[0]`.
    pub path: String,
    /// Differences between actual and expected output. Empty if the test passed.
    pub failures: Vec<String>,
    /// Records that failed without failing the test, and that it did not expect to fail.
    pub notes: Vec<String>,
}

impl TestOutcome {
    pub fn passed(&self) -> bool {
        self.failures.is_empty()
    }
}

impl TestReport {
    pub fn passed(&self) -> bool {
        self.diagnostics.is_empty() && self.tests.iter().all(TestOutcome::passed)
    }
}

impl fmt::Display for TestReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for diagnostic in &self.diagnostics {
            writeln!(f, "error: {diagnostic}")?;
        }
        for test in &self.tests {
            writeln!(f, "{} {}", if test.passed() { "ok    " } else { "FAILED" }, test.name)?;
            for failure in &test.failures {
                writeln!(f, "         {failure}")?;
            }
            for note in &test.notes {
                writeln!(f, "         note: {note}")?;
            }
        }
        let failed = self.tests.iter().filter(|test| !test.passed()).count();
        writeln!(f, "{} passed, {failed} failed", self.tests.len() - failed)
    }
}

/// Compiles the app and runs every test of it, each from an empty state.
pub fn test_app(spec: &AppSpec) -> TestReport {
    test_app_with(spec, &NO_SCHEMA_FORMATS)
}

/// Like [`test_app`], with schema registry formats. Does not contact the registry.
pub fn test_app_with(spec: &AppSpec, formats: &dyn SchemaFormats) -> TestReport {
    test_app_in(spec, Environment::new(formats))
}

/// Like [`test_app`], with the formats and the function engine of `environment`.
pub fn test_app_in(spec: &AppSpec, environment: Environment<'_>) -> TestReport {
    // A failed row is absent from the results, so the output shows whether its successor repairs it.
    run_all(spec, environment, &|input, later| {
        spec.tables.iter().any(|table| *table.name == *input.from)
            && later.iter().any(|next| next.from == input.from && next.key == input.key)
    })
}

/// Like [`test_app`], but any record may fail. The 0.1 types have no `expectError`.
pub(crate) fn test_output(spec: &AppSpec) -> TestReport {
    run_all(spec, Environment::default(), &|_, _| true)
}

/// Decides from an input and its successors whether it may fail without `expectError`.
type MayFail<'a> = &'a dyn Fn(&TestInput, &[TestInput]) -> bool;

fn run_all(spec: &AppSpec, environment: Environment<'_>, may_fail: MayFail<'_>) -> TestReport {
    let environment = Environment { for_tests: true, ..environment };
    let mut report = TestReport::default();
    for (i, test) in spec.tests.iter().enumerate() {
        let app = match compile_with_topics(spec, environment) {
            Ok(app) => app,
            Err(diagnostics) => return TestReport { diagnostics, ..report },
        };
        let name = test.name.clone();
        let path = format!("tests[{i}]");
        let mut outcome = TestOutcome { name, path, ..TestOutcome::default() };
        if let Err(error) = run(app, test, may_fail, &mut outcome) {
            outcome.failures.push(error.to_string());
        }
        report.tests.push(outcome);
    }
    if spec.tests.is_empty() {
        report.diagnostics = compile_with_topics(spec, environment).err().unwrap_or_default();
    }
    report
}

fn run(
    app: Compiled,
    test: &AppTest,
    may_fail: MayFail<'_>,
    outcome: &mut TestOutcome,
) -> Result<(), DriverError> {
    // The compiler has checked names and literals.
    let literal =
        |literal: &Option<_>, format: &Format| typed(literal.as_ref(), format).unwrap_or_default();
    // The driver reports only dead letters, so `skip` would hide failures.
    let mut driver = TestDriver::new(app.topology.with_error_handlers(ErrorHandlers::default()))?;
    driver.declare_responses(&super::lookups::responses(driver.topology(), &test.lookups));
    let mut clock_ms = 0;
    for (i, input) in test.input.iter().enumerate() {
        // Views can read the clock with `now()`.
        if driver.topology().has_views()
            && let Some(time_ms) = input.timestamp.filter(|time_ms| *time_ms > clock_ms)
        {
            driver.advance_wall_clock(time_ms - clock_ms)?;
            clock_ms = time_ms;
        }
        let Some((topic, (key, value))) = app.topics.read.get(&input.from) else { continue };
        let key = key.write(&literal(&input.key, key)).map_err(ProcessError::from)?;
        let value = value.write(&literal(&input.value, value)).map_err(ProcessError::from)?;
        driver.pipe_bytes(topic, key, value, input.timestamp.unwrap_or(0))?;
        let failed = driver.take_failures();
        let described = failed.iter().map(describe);
        match &input.expect_error {
            Some(part) if failed.is_empty() => outcome.failures.push(format!(
                "input[{i}]: expected the error {part:?}, but the record did not fail"
            )),
            Some(part) if failed.iter().any(|failure| failure.message.contains(part)) => {}
            Some(part) => outcome
                .failures
                .extend(described.map(|failure| format!("{failure}; expected the error {part:?}"))),
            None if may_fail(input, &test.input[i + 1..]) => outcome.notes.extend(described),
            None => outcome.failures.extend(described.map(|failure| {
                format!("{failure}; if this is intended, set input[{i}].expectError")
            })),
        }
    }
    for (topic, (key, value)) in &app.topics.written {
        let expected = test.expect.iter().filter(|output| output.to == *topic);
        let expected = expected.map(|output| TestRecord {
            key: round_trip(literal(&output.key, key), key),
            value: round_trip(literal(&output.value, value), value),
            timestamp_ms: output.timestamp,
        });
        let written = written(&driver, topic, (key, value))?;
        compare(topic, &expected.collect::<Vec<_>>(), written, &mut outcome.failures);
    }
    Ok(())
}

fn describe(Failure { step, message, input }: &Failure) -> String {
    let value = display_invalid(input.value.as_ref());
    if input.topic.is_empty() {
        return format!("row {value}, step {step}: {message}");
    }
    let number = input.offset + 1;
    format!("{}, record {number} ({value}), step {step}: {message}", input.topic)
}

/// A record that was written, or is expected.
struct TestRecord {
    key: Value,
    value: Value,
    timestamp_ms: Option<i64>,
}

impl fmt::Display for TestRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} = {}", self.key, self.value)?;
        self.timestamp_ms.map_or(Ok(()), |timestamp| write!(f, " at {timestamp}"))
    }
}

fn written(
    driver: &TestDriver,
    topic: &str,
    (key, value): (&Format, &Format),
) -> Result<Vec<TestRecord>, DriverError> {
    let [key, value] = [key, value].map(|format| format.clone().with_exact_numbers());
    let read = |output: &crate::Output| {
        let key = key.read(output.key.as_ref()).map_err(ProcessError::from)?;
        let value = value.read(output.value.as_ref()).map_err(ProcessError::from)?;
        Ok(TestRecord { key, value, timestamp_ms: Some(output.timestamp_ms) })
    };
    driver.written(topic).iter().map(read).collect()
}

fn compare(
    topic: &str,
    expected: &[TestRecord],
    mut written: Vec<TestRecord>,
    failures: &mut Vec<String>,
) {
    for (i, found) in written.iter_mut().enumerate() {
        // A timestamp is compared and shown only where one is expected.
        found.timestamp_ms = expected
            .get(i)
            .and_then(|expected_record| expected_record.timestamp_ms)
            .and(found.timestamp_ms);
    }
    for i in 0..expected.len().max(written.len()) {
        let message = match (expected.get(i), written.get(i)) {
            (Some(expected_record), Some(found)) if records_match(expected_record, found) => {
                continue;
            }
            (Some(expected_record), Some(found)) => {
                format!("expected {expected_record}, got {found}")
            }
            (Some(expected_record), None) => {
                format!("expected {expected_record}, but nothing more was written")
            }
            (None, Some(found)) => format!("got {found}, which was not expected"),
            (None, None) => continue,
        };
        failures.push(format!("{topic}, record {}: {message}", i + 1));
    }
}

fn records_match(a: &TestRecord, b: &TestRecord) -> bool {
    matches(&a.key, &b.key) && matches(&a.value, &b.value) && a.timestamp_ms == b.timestamp_ms
}

/// Formats a truncated invalid value for a message.
fn display_invalid(value: Option<&bytes::Bytes>) -> String {
    const MAX_DISPLAYED_BYTES: usize = 40;
    let Some(value) = value else { return "null".to_owned() };
    let short = value.get(..MAX_DISPLAYED_BYTES).unwrap_or(value);
    let ellipsis = if value.len() > MAX_DISPLAYED_BYTES { "…" } else { "" };
    format!("{}{ellipsis}", String::from_utf8_lossy(short))
}
