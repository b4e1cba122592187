//! The static type of an aggregate.
//!
//! The fields of a map or list aggregate can have any type that its expressions put there. Release
//! 0.1 gave them the type of `init`. Types determine default formats, so an app whose formats depend
//! on that difference keeps the types of 0.1, which its state and its consumers may expect.

use super::compile::{Compiled, build};
use super::compiler::Compiler;
use super::formats::Schemas;
use super::{Diagnostic, Fate, StepCompiler, state_changes};
use crate::Type;
use crate::cel::{Expression, Scope};
use app_spec::AppSpec;

impl StepCompiler<'_, '_> {
    /// Returns a type that covers `init` and the results of `updates`, whose scopes lack `agg`. A
    /// scalar keeps its type unless it becomes a decimal. The caller reports invalid expressions.
    pub(crate) fn aggregate_type<'e>(
        &mut self,
        init: Type,
        updates: impl IntoIterator<Item = (&'e str, Scope)>,
    ) -> Type {
        let wide = match &init {
            Type::List(_) => Type::list(Type::Dyn),
            Type::Map(_) => Type::map(Type::Dyn),
            _ => Type::Dyn,
        };
        for (source, scope) in updates.into_iter().filter(|_| wide != init) {
            match Expression::compile(source, &scope.with_agg(init.clone())) {
                Ok(update) if init.join(update.type_of()).as_ref() == Some(&init) => {}
                Ok(update) if update.has_decimals() => return wide.clone(),
                Ok(update) if init == Type::Int && *update.type_of() == Type::Dyn => {
                    let message = format!(
                        "`{source}` can have a fraction, which fails the record because the aggregate is int: \
                         begin with 0.0 or decimal(0), or convert whole numbers with int(…)"
                    );
                    self.warn("init", message);
                }
                _ if wide == Type::Dyn || self.compiler.types_aggregates_by_init => {}
                _ => {
                    let path = self.path("");
                    self.compiler.widened_aggregates.push((self.name().to_owned(), path));
                    return wide.clone();
                }
            }
        }
        init
    }
}

/// Compiles `spec`. If its aggregates must keep the types of `init`, also returns the reasons.
pub(super) fn build_compatible(
    spec: &AppSpec,
    schemas: Schemas<'_>,
) -> Result<(Compiled, Vec<Diagnostic>), Vec<Diagnostic>> {
    let widened = build(Compiler::new(spec, schemas))
        .and_then(|app| check_formats(spec, schemas, &app).map(|()| app));
    match widened {
        Ok(app) => Ok((app, Vec::new())),
        Err(reasons) => match build_by_init(spec, schemas) {
            Some(app) => Ok((app, reasons)),
            None => Err(reasons),
        },
    }
}

fn build_by_init(spec: &AppSpec, schemas: Schemas<'_>) -> Option<Compiled> {
    let mut compiler = Compiler::new(spec, schemas);
    compiler.types_aggregates_by_init = true;
    build(compiler).ok()
}

/// Fails if typing the aggregates of `app` by `init` is also valid and gives other formats.
fn check_formats(
    spec: &AppSpec,
    schemas: Schemas<'_>,
    app: &Compiled,
) -> Result<(), Vec<Diagnostic>> {
    let Some((_, path)) = app.widened_aggregates.first() else { return Ok(()) };
    let mut spec = spec.clone();
    spec.tests.clear();
    let Some(by_init) = build_by_init(&spec, schemas) else { return Ok(()) };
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
