//! A file descriptor as text: without comments, and with the full names of types.
//!
//! Normalization preserves message order, because records identify messages by index.

use protox::prost_reflect::{
    DynamicMessage, EnumDescriptor, ExtensionDescriptor, FileDescriptor, Kind, ServiceDescriptor,
};

use super::options::{self, bracketed, quoted};

/// With `normalize`, imports are sorted by name, and fields and values of enums by number.
pub(super) fn text(file: &FileDescriptor, normalize: bool) -> String {
    let proto = file.file_descriptor_proto();
    let is_proto3 = proto.syntax() == "proto3";
    let mut printer = Printer { text: String::new(), depth: 0, normalize, is_proto3 };
    printer.line(format!("syntax = \"proto{}\";", if is_proto3 { 3 } else { 2 }));
    if !file.package_name().is_empty() {
        printer.line(format!("package {};", file.package_name()));
    }
    let mut imports: Vec<_> = proto.dependency.iter().zip(0..).collect();
    if normalize {
        imports.sort();
    }
    for (name, index) in imports {
        let public = if proto.public_dependency.contains(&index) { "public " } else { "" };
        printer.line(format!("import {public}{};", quoted(name.as_bytes())));
    }
    printer.options(&file.options());
    file.messages().for_each(|message| printer.message(&message));
    file.enums().for_each(|values| printer.enum_(&values));
    file.extensions().for_each(|extension| printer.extension(&extension));
    file.services().for_each(|service| printer.service(&service));
    printer.text
}

pub(super) struct Printer {
    text: String,
    depth: usize,
    pub(super) normalize: bool,
    pub(super) is_proto3: bool,
}

impl Printer {
    pub(super) fn line(&mut self, line: String) {
        self.text.extend([&"  ".repeat(self.depth), &line, "\n"]);
    }

    pub(super) fn block(&mut self, head: String, body: impl FnOnce(&mut Self)) {
        if self.depth == 0 {
            self.text.push('\n');
        }
        self.line(format!("{head} {{"));
        self.depth += 1;
        body(self);
        self.depth -= 1;
        self.line("}".to_owned());
    }

    pub(super) fn options(&mut self, options: &DynamicMessage) {
        options::list(options)
            .into_iter()
            .for_each(|option| self.line(format!("option {option};")));
    }

    /// `ranges` are inclusive.
    pub(super) fn reserved(&mut self, ranges: impl Iterator<Item = (i64, i64)>, names: &[String]) {
        ranges.for_each(|(first, last)| self.line(format!("reserved {first} to {last};")));
        names.iter().for_each(|name| self.line(format!("reserved {};", quoted(name.as_bytes()))));
    }

    pub(super) fn enum_(&mut self, values: &EnumDescriptor) {
        let proto = values.enum_descriptor_proto();
        let mut all: Vec<_> =
            proto.value.iter().filter_map(|v| values.get_value_by_name(v.name())).collect();
        // The first value is the default.
        if let (true, Some(others)) = (self.normalize, all.get_mut(1..)) {
            others.sort_by_key(|value| value.number());
        }
        self.block(format!("enum {}", values.name()), |printer| {
            printer.options(&values.options());
            let ranges = proto.reserved_range.iter().map(|r| (r.start().into(), r.end().into()));
            printer.reserved(ranges, &proto.reserved_name);
            for value in all {
                let options = bracketed(options::list(&value.options()));
                printer.line(format!("{} = {}{options};", value.name(), value.number()));
            }
        });
    }

    pub(super) fn extension(&mut self, extension: &ExtensionDescriptor) {
        self.block(format!("extend .{}", extension.containing_message().full_name()), |printer| {
            let proto = extension.field_descriptor_proto();
            let type_ = format!("{}{}", printer.label(proto), type_name(&extension.kind()));
            printer.declare(&type_, proto, &extension.options());
        });
    }

    fn service(&mut self, service: &ServiceDescriptor) {
        self.block(format!("service {}", service.name()), |printer| {
            printer.options(&service.options());
            for method in service.methods() {
                let stream = |streams| if streams { "stream " } else { "" };
                let head = format!(
                    "rpc {}({}.{}) returns ({}.{})",
                    method.name(),
                    stream(method.is_client_streaming()),
                    method.input().full_name(),
                    stream(method.is_server_streaming()),
                    method.output().full_name(),
                );
                match method.method_descriptor_proto().options {
                    Some(_) => printer.block(head, |printer| printer.options(&method.options())),
                    None => printer.line(format!("{head};")),
                }
            }
        });
    }
}

pub(super) fn type_name(kind: &Kind) -> String {
    match kind {
        Kind::Message(message) => format!(".{}", message.full_name()),
        Kind::Enum(values) => format!(".{}", values.full_name()),
        // The debug form of a scalar is its keyword.
        scalar => format!("{scalar:?}"),
    }
}
