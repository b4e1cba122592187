//! Whether somebody else's schema holds all values of ours.

use connect_api::{Schema, Type, logical};

use super::is_union;
use crate::format::FormatError;

/// Leaves out whether the value itself may be null: a null key or value has no payload.
pub(super) fn holds(theirs: &Schema, ours: &Schema) -> Result<(), FormatError> {
    if is_union(ours) {
        return ours.fields().iter().try_for_each(|member| holds(theirs, &member.schema));
    }
    let fits = if is_union(theirs) {
        theirs.fields().iter().any(|member| holds(&member.schema, ours).is_ok())
    } else {
        type_holds(theirs, ours)
    };
    if !fits {
        let why = format!("{} cannot be written as its {}", ours.type_(), theirs.type_());
        return Err(FormatError::schema(why));
    }
    let parts = [Schema::key_schema, Schema::value_schema];
    let mut parts = parts.iter().filter_map(|part| part(theirs).zip(part(ours)));
    parts.try_for_each(|(theirs, ours)| part_holds(theirs, Some(ours)))?;
    let fields = if is_union(theirs) { &[] } else { theirs.fields() };
    fields.iter().try_for_each(|field| {
        let own = ours.field(&field.name).map(|(_, schema)| schema);
        part_holds(&field.schema, own).map_err(|error| error.in_field(&field.name))
    })
}

fn part_holds(theirs: &Schema, ours: Option<&Schema>) -> Result<(), FormatError> {
    let may_lack = ours.is_none_or(|ours| ours.is_optional() && ours.default_value().is_none());
    if may_lack && !theirs.is_optional() && theirs.default_value().is_none() {
        return Err(FormatError::schema("it is required there, and here optional or missing"));
    }
    ours.map_or(Ok(()), |ours| holds(theirs, ours))
}

fn type_holds(theirs: &Schema, ours: &Schema) -> bool {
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
