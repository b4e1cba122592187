//! Runs an app's embedded tests with the [`TestDriver`].

use super::Diagnostic;
use super::compile::{Compiled, compile_with_topics};
use super::formats::{NO_SCHEMA_FORMATS, SchemaFormats, Schemas};
use super::literal::{as_read, typed};
use crate::driver::{DriverError, TestDriver};
use crate::{Format, ProcessError, Value};
use app_spec::{AppSpec, AppTest};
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
    /// Records that failed processing. They may explain a failure or be intentional.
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
            if !test.passed() {
                for note in &test.notes {
                    writeln!(f, "         note: {note}")?;
                }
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
    let schemas = Schemas { formats, for_tests: true };
    let mut report = TestReport::default();
    for (i, test) in spec.tests.iter().enumerate() {
        let app = match compile_with_topics(spec, schemas) {
            Ok(app) => app,
            Err(diagnostics) => return TestReport { diagnostics, ..report },
        };
        let (name, path) = (test.name.clone(), format!("tests[{i}]"));
        let mut outcome = TestOutcome { name, path, ..TestOutcome::default() };
        if let Err(error) = run(app, test, &mut outcome) {
            outcome.failures.push(error.to_string());
        }
        report.tests.push(outcome);
    }
    if spec.tests.is_empty() {
        report.diagnostics = compile_with_topics(spec, schemas).err().unwrap_or_default();
    }
    report
}

fn run(app: Compiled, test: &AppTest, outcome: &mut TestOutcome) -> Result<(), DriverError> {
    // The compiler has checked names and literals.
    let literal =
        |literal: &Option<_>, format: &Format| typed(literal.as_ref(), format).unwrap_or_default();
    let mut driver = TestDriver::new(app.topology)?;
    for input in &test.input {
        let Some((topic, (key, value))) = app.topics.read.get(&input.from) else { continue };
        let key = key.write(&literal(&input.key, key)).map_err(ProcessError::from)?;
        let value = value.write(&literal(&input.value, value)).map_err(ProcessError::from)?;
        driver.pipe_bytes(topic, key, value, input.timestamp.unwrap_or(0))?;
    }
    for failure in driver.take_failures() {
        outcome.notes.push(format!(
            "{}, record {} ({}), step {}: {}",
            failure.input.topic,
            failure.input.offset + 1,
            shown(failure.input.value.as_ref()),
            failure.step,
            failure.message
        ));
    }
    for (topic, (key, value)) in &app.topics.written {
        let expected = test.expect.iter().filter(|output| output.to == *topic);
        let expected = expected.map(|output| TestRecord {
            key: as_read(literal(&output.key, key), key),
            value: as_read(literal(&output.value, value), value),
            timestamp_ms: output.timestamp,
        });
        let written = written(&driver, topic, (key, value))?;
        compare(topic, &expected.collect::<Vec<_>>(), written, &mut outcome.failures);
    }
    Ok(())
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
        found.timestamp_ms =
            expected.get(i).and_then(|wanted| wanted.timestamp_ms).and(found.timestamp_ms);
    }
    for i in 0..expected.len().max(written.len()) {
        let message = match (expected.get(i), written.get(i)) {
            (Some(wanted), Some(found)) if same(wanted, found) => continue,
            (Some(wanted), Some(found)) => format!("expected {wanted}, got {found}"),
            (Some(wanted), None) => format!("expected {wanted}, but nothing more was written"),
            (None, Some(found)) => format!("got {found}, which was not expected"),
            (None, None) => continue,
        };
        failures.push(format!("{topic}, record {}: {message}", i + 1));
    }
}

fn same(a: &TestRecord, b: &TestRecord) -> bool {
    a.key.equals(&b.key) && a.value.equals(&b.value) && a.timestamp_ms == b.timestamp_ms
}

/// Formats a truncated invalid value for a message.
fn shown(value: Option<&bytes::Bytes>) -> String {
    const MAX_SHOWN: usize = 40;
    let Some(value) = value else { return "null".to_owned() };
    let short = value.get(..MAX_SHOWN).unwrap_or(value);
    let dots = if value.len() > MAX_SHOWN { "…" } else { "" };
    format!("{}{dots}", String::from_utf8_lossy(short))
}
