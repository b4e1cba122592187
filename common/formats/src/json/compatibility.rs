//! Checks that an external schema accepts all values of a Connect schema.

use connect_api::{Schema, Type, logical};

use super::decode::{ReadPlan, Step};
use super::{JsonSchema, is_union};
use crate::format::FormatError;
use crate::{model, recursion};

type CheckResult = Result<(), FormatError>;

/// Ignores top-level nullability, since a null key or value has no payload.
pub(super) fn check_compatible(
    format: &JsonSchema,
    target: &ReadPlan,
    source: &Schema,
) -> CheckResult {
    if is_union(source) {
        return source
            .fields()
            .iter()
            .try_for_each(|member| check_compatible(format, target, &member.schema));
    }
    let is_compatible = match &target.step {
        Step::Union(members) => {
            members.iter().any(|member| check_compatible(format, member, source).is_ok())
        }
        Step::Placeholder | Step::AnyValue => true,
        Step::AnyObject => {
            source.type_() == Type::Struct || source.key_schema().is_some_and(model::is_text)
        }
        _ => accepts_type(&target.schema, source),
    };
    if !is_compatible {
        let reason =
            format!("{} cannot be written as its {}", source.type_(), target.schema.type_());
        return Err(FormatError::schema(reason));
    }
    match &target.step {
        Step::Placeholder => Err(recursion::too_shallow()),
        Step::Primitive | Step::AnyValue | Step::AnyObject | Step::Union(_) => Ok(()),
        Step::Array(item) | Step::Object(item) => check_nested(format, item, model::items(source)?),
        Step::Pairs(pair) => {
            check_nested(format, &pair.0, model::keys(source)?)?;
            check_nested(format, &pair.1, model::items(source)?)
        }
        Step::Struct { fields, field_indexes, required, is_closed } => {
            let mut required_fields = target
                .schema
                .fields()
                .iter()
                .zip(required)
                .filter(|(_, is_required)| **is_required);
            if let Some((field, _)) =
                required_fields.find(|(field, _)| source.field(&field.name).is_none())
            {
                let reason = "it is required there, and missing here";
                return Err(FormatError::schema(reason).in_field(&field.name));
            }
            source.fields().iter().try_for_each(|source_field| {
                let result = match field_indexes.get(source_field.name.as_str()) {
                    Some(index) => check_nested(format, &fields[*index], &source_field.schema),
                    None if *is_closed => Err(FormatError::schema(
                        "the registered schema allows no further properties",
                    )),
                    None => Ok(()),
                };
                result.map_err(|error| error.in_field(&source_field.name))
            })
        }
    }
}

/// Null is written as `null`, which a non-required property does not necessarily allow.
fn check_nested(format: &JsonSchema, target: &ReadPlan, source: &Schema) -> CheckResult {
    let writes_null =
        source.is_optional() && (format.keep_nulls || source.default_value().is_none());
    if writes_null && !target.schema.is_optional() {
        return Err(FormatError::schema(
            "it is optional, and the registered schema does not allow null",
        ));
    }
    check_compatible(format, target, source)
}

fn accepts_type(target: &Schema, source: &Schema) -> bool {
    use Type::{Float32, Float64, Int8, Int16, Int32, Int64};
    let width =
        |type_| [Int8, Int16, Int32, Int64, Float32, Float64].iter().position(|t| *t == type_);
    match (width(target.type_()), width(source.type_())) {
        (Some(target), Some(source)) => target >= source,
        _ => {
            target.type_() == source.type_()
                && logical::decimal_scale(target) == logical::decimal_scale(source)
        }
    }
}
