//! Connect's schemas for scalars, wrappers and enums.

use bytes::Bytes;
use connect_api::{SchemaBuilder, Type, Value, logical};
use protocol::Str;
use protox::prost::encoding::WireType;
use protox::prost_reflect::{EnumDescriptor, FieldDescriptor, Kind};

use super::binary::Raw;
use super::decode::{Message, ReadPlan, Slot, Step};
use super::{Mapping, Protobuf, compile, names, scalars};
use crate::format::{FormatError, LOGICAL_TYPE};
use crate::limits::ValueBudget;
use crate::model;

const UINT64_DIGITS: &str = "20";

pub(super) fn scalar(
    kind: &Kind,
    field: Option<&FieldDescriptor>,
    mapping: Mapping,
) -> Result<(SchemaBuilder, Step), FormatError> {
    let (type_, name) =
        scalars::connect_type(kind).ok_or_else(|| FormatError::schema("it is not a scalar"))?;
    let declared = field.and_then(|field| compile::meta(field, "connect.type"));
    let builder = match (type_, declared.as_deref(), name) {
        (Type::Int32, Some("int8"), _) => SchemaBuilder::new(Type::Int8),
        (Type::Int32, Some("int16"), _) => SchemaBuilder::new(Type::Int16),
        (_, _, Some(name)) => SchemaBuilder::new(type_).parameter(names::TYPE, name),
        (_, _, None) => SchemaBuilder::new(type_),
    };
    if !matches!(kind, Kind::Uint64 | Kind::Fixed64) {
        return Ok((builder, Step::Scalar(kind.clone())));
    }
    let builder = match mapping {
        Mapping::Checked | Mapping::Signed => builder,
        Mapping::Decimal => logical::decimal(0).parameter(model::PRECISION, UINT64_DIGITS),
        Mapping::Lossless => builder.parameter(LOGICAL_TYPE, "uint64"),
    };
    Ok((builder, Step::Unsigned(kind.wire_type(), mapping)))
}

pub(super) fn wrapper(
    kind: &Kind,
    field: Option<&FieldDescriptor>,
    mapping: Mapping,
) -> Result<(SchemaBuilder, Step), FormatError> {
    let (builder, step) = scalar(kind, field, mapping)?;
    let value = ReadPlan { schema: builder.clone().build(), step };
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
