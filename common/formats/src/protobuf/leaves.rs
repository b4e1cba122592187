//! Connect's schemas for scalars, wrappers and enums.

use bytes::Bytes;
use connect_api::{SchemaBuilder, Type, Value};
use protocol::Str;
use protox::prost::encoding::WireType;
use protox::prost_reflect::{EnumDescriptor, FieldDescriptor, Kind};

use super::binary::Raw;
use super::decode::{Message, ReadPlan, Slot, Step};
use super::{Protobuf, compile, names, scalars};
use crate::format::FormatError;
use crate::limits::ValueBudget;

pub(super) fn scalar(
    kind: &Kind,
    field: Option<&FieldDescriptor>,
) -> Result<SchemaBuilder, FormatError> {
    let (type_, name) =
        scalars::connect_type(kind).ok_or_else(|| FormatError::schema("it is not a scalar"))?;
    let declared = field.and_then(|field| compile::meta(field, "connect.type"));
    Ok(match (type_, declared.as_deref(), name) {
        (Type::Int32, Some("int8"), _) => SchemaBuilder::new(Type::Int8),
        (Type::Int32, Some("int16"), _) => SchemaBuilder::new(Type::Int16),
        (_, _, Some(name)) => SchemaBuilder::new(type_).parameter(names::TYPE, name),
        (_, _, None) => SchemaBuilder::new(type_),
    })
}

pub(super) fn wrapper(
    kind: &Kind,
    field: Option<&FieldDescriptor>,
) -> Result<(SchemaBuilder, Step), FormatError> {
    let builder = scalar(kind, field)?;
    let value = ReadPlan { schema: builder.clone().build(), step: Step::Scalar(kind.clone()) };
    let absent = zero(&value, kind);
    let slots = vec![("value".to_owned(), Slot::One(value, absent))];
    Ok((builder, Step::Wrapper(Message { slots, numbers: vec![(1, 0, 0)] })))
}

pub(super) fn enumeration(format: &Protobuf, values: &EnumDescriptor) -> (SchemaBuilder, Step) {
    let mut builder = SchemaBuilder::new(if format.int_enums { Type::Int32 } else { Type::String })
        .name(format.display_name(values.full_name()))
        .parameter(names::ENUM, values.name());
    let mut symbols = std::collections::HashMap::new();
    for value in &values.enum_descriptor_proto().value {
        let parameter = format!("{}.{}", names::ENUM, value.name());
        builder = builder.parameter(parameter, value.number().to_string());
        // The first alias of a number wins.
        symbols.entry(value.number()).or_insert_with(|| Str::copy(value.name()));
    }
    (builder, if format.int_enums { Step::Scalar(Kind::Int32) } else { Step::Enum(symbols) })
}

/// Returns the implicit default: 0, false, empty, or the first enum value.
pub(super) fn zero(plan: &ReadPlan, kind: &Kind) -> Value {
    let raw = match kind.wire_type() {
        WireType::LengthDelimited => Raw::Bytes(Bytes::new()),
        wire => Raw::Number(wire, 0),
    };
    plan.read(raw, &ValueBudget::for_bytes(0)).unwrap_or_default()
}
