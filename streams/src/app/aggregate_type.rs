//! Keeps the aggregate types of release 0.1 where formats depend on them.
//!
//! The fields of a map or list aggregate can have any type that its expressions put there. Release
//! 0.1 gave them the type of `init`. Types determine default formats, so an app whose formats depend
//! on that difference keeps the types of 0.1, which its state and its consumers may expect.

use super::compile::{Compiled, build};
use super::{Fate, state_changes};
use crate::compiler::{Compiler, Diagnostic, Environment};
use app_spec::AppSpec;

/// Compiles `spec`. If its aggregates must keep the types of `init`, also returns the reasons.
pub(super) fn build_compatible(
    spec: &AppSpec,
    environment: Environment<'_>,
) -> Result<(Compiled, Vec<Diagnostic>), Vec<Diagnostic>> {
    let widened = build(Compiler::new(spec, environment))
        .and_then(|app| check_formats(spec, environment, &app).map(|()| app));
    match widened {
        Ok(app) => Ok((app, Vec::new())),
        Err(reasons) => match build_by_init(spec, environment) {
            Some(app) => Ok((app, reasons)),
            None => Err(reasons),
        },
    }
}

fn build_by_init(spec: &AppSpec, environment: Environment<'_>) -> Option<Compiled> {
    let mut compiler = Compiler::new(spec, environment);
    compiler.types_aggregates_by_init = true;
    build(compiler).ok()
}

/// Fails if typing the aggregates of `app` by `init` is also valid and gives other formats.
fn check_formats(
    spec: &AppSpec,
    environment: Environment<'_>,
    app: &Compiled,
) -> Result<(), Vec<Diagnostic>> {
    let Some((_, path)) = app.widened_aggregates.first() else { return Ok(()) };
    let mut spec = spec.clone();
    spec.tests.clear();
    let Some(by_init) = build_by_init(&spec, environment) else { return Ok(()) };
    let topics = by_init.topics.written.iter().filter_map(|(topic, (key, value))| {
        let (new_key, new_value) = app.topics.written.get(topic)?;
        let (field, narrow) = if key == new_key { ("value", value) } else { ("key", key) };
        ((key, value) != (new_key, new_value)).then(|| {
            format!(
                "topic `{topic}` is ambiguous: set to.{field} to json for any type, or to {narrow}"
            )
        })
    });
    let changes = state_changes(&by_init.topology, &app.topology).into_iter();
    let state = changes.filter(|change| change.fate != Fate::Kept).map(|change| {
        format!(
            "{} `{}` is ambiguous: convert the field where it is read, with dyn(…) for any type or with a function such as int(…)",
            change.kind, change.name
        )
    });
    let names: Vec<&str> = app.widened_aggregates.iter().map(|(name, _)| name.as_str()).collect();
    let names = names.join("` or `");
    let report = |what| {
        Diagnostic::new(
            path,
            format!(
                "a field of `{names}` can have another type than its initial value, so the format of the {what}"
            ),
        )
    };
    let diagnostics: Vec<Diagnostic> = topics.chain(state).map(report).collect();
    if diagnostics.is_empty() { Ok(()) } else { Err(diagnostics) }
}
