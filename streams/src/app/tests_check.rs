//! Validates the names and literals of an app's embedded tests.

use super::literal::typed;
use crate::Format;
use crate::compiler::{Compiler, unknown};
use serde_json::Value as Json;

pub(super) fn check(compiler: &mut Compiler<'_>) {
    for (i, test) in compiler.spec.tests.iter().enumerate() {
        for (j, input) in test.input.iter().enumerate() {
            let path = format!("tests[{i}].input[{j}]");
            let read = &compiler.topics.read;
            if let Some((_, formats)) = read.get(&input.from).cloned() {
                check_literals(compiler, &path, (&input.key, &input.value), formats);
            } else {
                let message =
                    unknown("source or table", &input.from, read.keys().map(String::as_str));
                compiler.report(format!("{path}.from"), message);
            }
        }
        for (j, output) in test.expect.iter().enumerate() {
            let path = format!("tests[{i}].expect[{j}]");
            let written = &compiler.topics.written;
            if let Some(formats) = written.get(&output.to).cloned() {
                check_literals(compiler, &path, (&output.key, &output.value), formats);
            } else {
                let message =
                    unknown("written topic", &output.to, written.keys().map(String::as_str));
                compiler.report(format!("{path}.to"), message);
            }
        }
    }
}

fn check_literals(
    compiler: &mut Compiler<'_>,
    path: &str,
    (key, value): (&Option<Json>, &Option<Json>),
    formats: (Format, Format),
) {
    for (field, literal, format) in [("key", key, formats.0), ("value", value, formats.1)] {
        let checked = typed(literal.as_ref(), &format).and_then(|value| {
            // The schema may be unknown here, so mismatches are caught when the test runs.
            if format.uses_registry() {
                return Ok(());
            }
            Ok(format.write(&value).map(drop)?)
        });
        if let Err(error) = checked {
            compiler.report(format!("{path}.{field}"), error.to_string());
        }
    }
}
