use connect_api::{Schema, SchemaBuilder, Struct, Type};

use super::*;
use crate::Compatibility::{Backward, Forward, Full, None as Unchecked};
use crate::Fit;

fn order(version: i32, fields: &[(&str, Schema, Value)]) -> SchemaAndValue {
    let builder = SchemaBuilder::structure().name("order").version(version);
    let schema = fields.iter().fold(builder, |b, (name, s, _)| b.field(*name, s.clone())).build();
    let values = fields.iter().map(|(.., value)| value.clone()).collect();
    SchemaAndValue::new(schema.clone(), Value::Struct(Struct::new(schema, values).unwrap()))
}

#[test]
fn schema_version_selects_projection_or_rotation() {
    let note = SchemaBuilder::new(Type::String).default_value(Value::string("none")).build();
    let id = ("id", Schema::int32(), Value::Int32(7));
    let old = order(1, std::slice::from_ref(&id));
    let new = order(2, &[id, ("note", note, Value::string("none"))]);
    for (compatibility, file, value, is_projected) in [
        (Unchecked, &new, &old, false),
        (Backward, &new, &old, true),
        (Full, &new, &old, true),
        (Backward, &old, &new, false),
        (Forward, &old, &new, true),
        (Forward, &new, &old, false),
    ] {
        let expected = if is_projected { Fit::Projected(file.clone()) } else { Fit::NewFile };
        assert_eq!(compatibility.fit(file.schema.as_ref(), value), expected);
        assert_eq!(compatibility.fit(file.schema.as_ref(), file), Fit::Same);
    }
}

#[test]
fn widens_numbers_and_rotates_on_incompatible_value() {
    let old = order(1, &[("id", Schema::optional_int32(), Value::Int32(7))]);
    let wide = order(2, &[("id", Schema::int64(), Value::Int64(7))]);
    assert_eq!(Backward.fit(wide.schema.as_ref(), &old), Fit::Projected(wide.clone()));
    assert_eq!(Forward.fit(old.schema.as_ref(), &wide), Fit::NewFile);
    let null = order(1, &[("id", Schema::optional_int32(), Value::Null)]);
    assert_eq!(Backward.fit(wide.schema.as_ref(), &null), Fit::NewFile);
    assert_eq!(Backward.fit(wide.schema.as_ref(), &order(1, &[])), Fit::NewFile);
    assert_eq!(Backward.fit(None, &old), Fit::NewFile);
}
