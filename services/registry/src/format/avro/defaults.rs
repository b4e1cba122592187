//! Validates field defaults against their types.

use serde_json::Value;

use super::{Body, Schema, Type};
use crate::format::InvalidSchema;

/// Maximum values visited per schema. Unions of records can make a short default expensive.
const MAX_STEPS: usize = 1_000_000;

impl Schema {
    pub(in crate::format) fn invalid_default(&self) -> Option<InvalidSchema> {
        let mut steps = MAX_STEPS;
        for named in &self.named[self.imported..] {
            let Body::Record { fields, .. } = &named.body else { continue };
            for field in fields {
                if let Some(default) = &field.default
                    && !self.holds(&field.type_, default, &mut steps)
                {
                    let type_ = Schema::describe(&self.named, &field.type_);
                    let what = match steps {
                        0 => format!("checking the defaults takes more than {MAX_STEPS} steps"),
                        _ => format!("the default {default} is not a value of the type {type_}"),
                    };
                    return Some(InvalidSchema::at(
                        &format!("{}.{}", named.name, field.name),
                        what,
                    ));
                }
            }
        }
        None
    }

    fn holds(&self, type_: &Type, value: &Value, steps: &mut usize) -> bool {
        let Some(left) = steps.checked_sub(1) else { return false };
        *steps = left;
        match (type_, value) {
            (Type::Primitive(name, _), _) => is_primitive(name, value),
            (Type::Array(item, _), Value::Array(all)) => {
                all.iter().all(|value| self.holds(item, value, steps))
            }
            (Type::Map(item, _), Value::Object(all)) => {
                all.values().all(|value| self.holds(item, value, steps))
            }
            (Type::Union(branches), _) => branches.iter().any(|b| self.holds(b, value, steps)),
            (Type::Named(index), _) => match (&self.named[*index].body, value) {
                (Body::Record { fields, .. }, Value::Object(given)) => {
                    fields.iter().all(|field| match given.get(&field.name) {
                        Some(value) => self.holds(&field.type_, value, steps),
                        None => field.default.is_some(),
                    })
                }
                (Body::Enum { symbols, .. }, Value::String(symbol)) => symbols.contains(symbol),
                (Body::Fixed { .. }, Value::String(_)) => true,
                _ => false,
            },
            _ => false,
        }
    }
}

fn is_primitive(name: &str, value: &Value) -> bool {
    match name {
        "null" => value.is_null(),
        "boolean" => value.is_boolean(),
        "int" => value.as_i64().is_some_and(|number| i32::try_from(number).is_ok()),
        "long" => value.is_i64(),
        // JSON has no number for NaN and the infinities.
        "float" | "double" => {
            value.is_number() || value.as_str().is_some_and(|text| text.parse::<f64>().is_ok())
        }
        _ => value.is_string(),
    }
}
