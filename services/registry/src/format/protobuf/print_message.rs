//! Messages and their fields as text.

use std::collections::HashSet;

use protox::prost_reflect::prost_types::FieldDescriptorProto;
use protox::prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use protox::prost_reflect::{DynamicMessage, FieldDescriptor, MessageDescriptor};

use super::compare::oneof_of;
use super::options::{self, bracketed, quoted};
use super::print::{Printer, type_name};

impl Printer {
    pub(super) fn message(&mut self, message: &MessageDescriptor) {
        let proto = message.descriptor_proto();
        self.block(format!("message {}", message.name()), |printer| {
            printer.options(&message.options());
            let ranges =
                proto.reserved_range.iter().map(|r| (r.start().into(), i64::from(r.end()) - 1));
            printer.reserved(ranges, &proto.reserved_name);
            for range in &proto.extension_range {
                printer.line(format!(
                    "extensions {} to {};",
                    range.start(),
                    i64::from(range.end()) - 1
                ));
            }
            printer.members(message);
            message.child_enums().for_each(|values| printer.enum_(&values));
            message.child_extensions().for_each(|extension| printer.extension(&extension));
        });
    }

    /// Fields and inner messages. A map counts as an inner message, and keeps its position among
    /// them.
    fn members(&mut self, message: &MessageDescriptor) {
        let declared = message.descriptor_proto().field.iter();
        let mut fields: Vec<_> =
            declared.filter_map(|f| message.get_field_by_name(f.name())).collect();
        if self.normalize {
            sort_keeping_maps(&mut fields);
        }
        let mut inner = message.child_messages();
        let mut printed = HashSet::new();
        for field in &fields {
            if field.is_map() {
                let before = inner.by_ref().take_while(|inner| !inner.is_map_entry());
                before.for_each(|inner| self.message(&inner));
            }
            match oneof_of(field) {
                None => self.field(field),
                Some(oneof) if printed.insert(oneof.name().to_owned()) => {
                    self.block(format!("oneof {}", oneof.name()), |printer| {
                        printer.options(&oneof.options());
                        let mut members: Vec<_> = oneof.fields().collect();
                        if printer.normalize {
                            members.sort_by_key(FieldDescriptor::number);
                        }
                        members.iter().for_each(|field| printer.field(field));
                    });
                }
                Some(_) => {}
            }
        }
        inner.for_each(|inner| self.message(&inner));
    }

    fn field(&mut self, field: &FieldDescriptor) {
        let (proto, kind) = (field.field_descriptor_proto(), field.kind());
        let type_ = match kind.as_message() {
            Some(entry) if field.is_map() => {
                let (key, value) = (entry.map_entry_key_field(), entry.map_entry_value_field());
                format!("map<{}, {}>", type_name(&key.kind()), type_name(&value.kind()))
            }
            // Not a type: a group is encoded unlike a message, and must not be read back as one.
            _ if field.is_group() => "optional group".to_owned(),
            _ if oneof_of(field).is_some() => type_name(&kind),
            _ => format!("{}{}", self.label(proto), type_name(&kind)),
        };
        self.declare(&type_, proto, &field.options());
    }

    pub(super) fn label(&self, field: &FieldDescriptorProto) -> &'static str {
        match field.label() {
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if self.is_proto3 && !field.proto3_optional() => "",
            Label::Optional => "optional ",
        }
    }

    pub(super) fn declare(
        &mut self,
        type_: &str,
        field: &FieldDescriptorProto,
        options: &DynamicMessage,
    ) {
        let mut all = Vec::new();
        if let Some(default) = &field.default_value {
            all.push(match field.r#type() {
                Type::String => format!("default = {}", quoted(default.as_bytes())),
                // Byte defaults are already escaped in the descriptor.
                Type::Bytes => format!("default = \"{default}\""),
                _ => format!("default = {default}"),
            });
        }
        if let Some(name) =
            field.json_name.as_ref().filter(|name| **name != camel_case(field.name()))
        {
            all.push(format!("json_name = {}", quoted(name.as_bytes())));
        }
        all.extend(options::list(options));
        self.line(format!("{type_} {} = {}{};", field.name(), field.number(), bracketed(all)));
    }
}

/// Sorts by number, preserving the relative order of map fields.
fn sort_keeping_maps(fields: &mut [FieldDescriptor]) {
    let maps: Vec<_> = fields.iter().filter(|field| field.is_map()).cloned().collect();
    fields.sort_by_key(FieldDescriptor::number);
    fields
        .iter_mut()
        .filter(|field| field.is_map())
        .zip(maps)
        .for_each(|(place, map)| *place = map);
}

/// Returns a field's default JSON name.
fn camel_case(name: &str) -> String {
    let mut words = name.split('_');
    let mut result = words.next().unwrap_or_default().to_owned();
    for word in words {
        let mut letters = word.chars();
        result.extend(
            letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters),
        );
    }
    result
}
