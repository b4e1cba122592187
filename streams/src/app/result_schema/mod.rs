//! Infers the schema of a sink that has `keySchema: infer` or `valueSchema: infer`.
//!
//! `steps` follows the types of keys and values through the pipelines, and `avro` writes a type as
//! a schema. The sink then treats that text as if the app had declared it.

mod avro;
mod steps;
#[cfg(test)]
mod tests;

use crate::compiler::{Compiler, Flow};
use app_spec::{Operation, Sink, ValueType};

fn is_inferred(schema: &str) -> bool {
    schema.trim() == "infer"
}

/// Records the types of a step's result, if the app infers any schema.
pub(super) fn add_step(
    compiler: &mut Compiler<'_>,
    operation: &Operation,
    input: &Flow,
    output: &Flow,
) {
    let mut sinks = compiler.spec.pipelines.iter().flat_map(|pipeline| &pipeline.to);
    if sinks.any(|to| to.key_schema.iter().chain(&to.value_schema).any(|it| is_inferred(it))) {
        steps::add(compiler, operation, input, output);
    }
}

/// Returns `to` with the text of its inferred schemas. After an error, the schema is unset.
pub(super) fn resolve(compiler: &mut Compiler<'_>, flow: &Flow, to: &Sink, path: &str) -> Sink {
    let (mut to, (key, value)) = (to.clone(), steps::types_of(compiler, flow));
    let parts = [
        ("key", to.key, &mut to.key_schema, key),
        ("value", to.value, &mut to.value_schema, value),
    ];
    for (part, format, schema, ty) in parts {
        if schema.take_if(|schema| is_inferred(schema)).is_none() {
            continue;
        }
        let path = format!("{path}.{part}Schema");
        if format != Some(ValueType::Avro) {
            compiler.report(path, format!("only Avro schemas are inferred: write `{part}: avro`"));
            continue;
        }
        match avro::schema(&ty, part) {
            Ok(text) => *schema = Some(text),
            Err(errors) => {
                errors.iter().for_each(|error| compiler.report(&path, error.to_string()));
            }
        }
    }
    to
}
