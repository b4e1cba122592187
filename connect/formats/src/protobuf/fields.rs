//! Converts a field descriptor to a Connect schema and a read plan.

use connect_api::{Schema, SchemaBuilder, Value};
use protox::prost_reflect::{FieldDescriptor, Kind};

use super::decode::{Reading, Slot, Step};
use super::interpret::{Interpreter, Read, tagged};
use super::logical::Logical;
use super::{compile, leaves, names, scalars};
use crate::model;

impl Interpreter<'_> {
    pub(super) fn field(&mut self, field: &FieldDescriptor) -> Read<(Schema, Slot)> {
        if let Some((pair, parts)) = names::map_parts(field) {
            self.visited.enter(self.path.len())?;
            let (schemas, plan) = self.fields(&pair, parts.into())?;
            let builder = SchemaBuilder::map(schemas[0].clone(), schemas[1].clone());
            let builder = builder.name(names::map_name(self.format.shown(pair.full_name())));
            return Ok((tagged(builder.optional(), field), Slot::Map(plan)));
        }
        let (builder, step) = self.value(field)?;
        let kind = field.kind();
        if field.is_list() {
            let item = Reading { schema: builder.optional().build(), step };
            let schema = tagged(SchemaBuilder::array(item.schema.clone()).optional(), field);
            return Ok((schema, Slot::List(item, kind.wire_type())));
        }
        let nullable = field.supports_presence() && !field.is_required();
        let exact = self.format.optional_labels || self.format.wrappers;
        let optional = nullable || !exact || matches!(kind, Kind::Enum(_) | Kind::Message(_));
        let schema = tagged(if optional { builder.optional() } else { builder }, field);
        let reading = Reading { schema: schema.clone(), step };
        let absent =
            if field.supports_presence() { Value::Null } else { leaves::zero(&reading, &kind) };
        Ok((schema, Slot::One(reading, absent)))
    }

    /// Interprets a single value of a field, regardless of cardinality.
    pub(super) fn value(&mut self, field: &FieldDescriptor) -> Read<(SchemaBuilder, Step)> {
        self.visited.enter(self.path.len())?;
        self.visited.add_text(field.name().len())?;
        if let Some(logical) = Logical::of_field(field) {
            let builder = match compile::meta(field, "precision") {
                Some(digits) => logical.builder().parameter(model::PRECISION, digits),
                None => logical.builder(),
            };
            return Ok((builder, Step::Logical(logical)));
        }
        match field.kind() {
            Kind::Message(message) => match scalars::wrapped(&message) {
                Some(kind) if self.format.wrappers => leaves::wrapper(&kind, Some(field)),
                _ => self.message(&message),
            },
            Kind::Enum(values) => {
                values.values().try_for_each(|one| self.visited.add(1 + one.name().len() / 256))?;
                Ok(leaves::enumeration(self.format, &values))
            }
            kind => Ok((leaves::scalar(&kind, Some(field))?, Step::Scalar(kind))),
        }
    }
}
