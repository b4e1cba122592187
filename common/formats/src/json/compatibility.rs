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
    theirs: &ReadPlan,
    ours: &Schema,
) -> CheckResult {
    if is_union(ours) {
        return ours
            .fields()
            .iter()
            .try_for_each(|member| check_compatible(format, theirs, &member.schema));
    }
    let fits = match &theirs.step {
        Step::Union(members) => {
            members.iter().any(|member| check_compatible(format, member, ours).is_ok())
        }
        Step::Placeholder | Step::AnyValue => true,
        Step::AnyObject => {
            ours.type_() == Type::Struct || ours.key_schema().is_some_and(model::is_text)
        }
        _ => accepts_type(&theirs.schema, ours),
    };
    if !fits {
        let reason = format!("{} cannot be written as its {}", ours.type_(), theirs.schema.type_());
        return Err(FormatError::schema(reason));
    }
    match &theirs.step {
        Step::Placeholder => Err(recursion::too_shallow()),
        Step::Primitive | Step::AnyValue | Step::AnyObject | Step::Union(_) => Ok(()),
        Step::Array(item) | Step::Object(item) => check_nested(format, item, model::items(ours)?),
        Step::Pairs(pair) => {
            check_nested(format, &pair.0, model::keys(ours)?)?;
            check_nested(format, &pair.1, model::items(ours)?)
        }
        Step::Struct { fields, places, required, closed } => {
            let mut needed = theirs.schema.fields().iter().zip(required).filter(|(_, is)| **is);
            if let Some((field, _)) = needed.find(|(field, _)| ours.field(&field.name).is_none()) {
                let reason = "it is required there, and missing here";
                return Err(FormatError::schema(reason).in_field(&field.name));
            }
            ours.fields().iter().try_for_each(|own| {
                let held = match places.get(own.name.as_str()) {
                    Some(site) => check_nested(format, &fields[*site], &own.schema),
                    None if *closed => Err(FormatError::schema(
                        "the registered schema allows no further properties",
                    )),
                    None => Ok(()),
                };
                held.map_err(|error| error.in_field(&own.name))
            })
        }
    }
}

/// Null is written as `null`, which a non-required property does not necessarily allow.
fn check_nested(format: &JsonSchema, theirs: &ReadPlan, ours: &Schema) -> CheckResult {
    let writes_null = ours.is_optional() && (format.keep_nulls || ours.default_value().is_none());
    if writes_null && !theirs.schema.is_optional() {
        return Err(FormatError::schema(
            "it is optional, and the registered schema does not allow null",
        ));
    }
    check_compatible(format, theirs, ours)
}

fn accepts_type(theirs: &Schema, ours: &Schema) -> bool {
    use Type::{Float32, Float64, Int8, Int16, Int32, Int64};
    let width =
        |type_| [Int8, Int16, Int32, Int64, Float32, Float64].iter().position(|t| *t == type_);
    match (width(theirs.type_()), width(ours.type_())) {
        (Some(theirs), Some(ours)) => theirs >= ours,
        _ => {
            theirs.type_() == ours.type_()
                && logical::decimal_scale(theirs) == logical::decimal_scale(ours)
        }
    }
}
