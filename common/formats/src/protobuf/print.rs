//! The parts of a Protobuf schema as text.

use std::collections::BTreeSet;

use connect_api::{Schema, Type};

use super::logical::Logical;
use super::{names, scalars};
use crate::format::FormatError;
use crate::{identifier, model};

#[derive(Default)]
pub(super) struct Body {
    pub(super) fields: String,
    /// The name, the schema and the text of each type that it defines.
    types: Vec<(String, Schema, String)>,
    /// Number of automatically numbered fields.
    numbered: u32,
}

impl Body {
    /// Returns the field's original Protobuf number, or assigns the next one.
    pub(super) fn number(&mut self, schema: &Schema) -> Result<u32, FormatError> {
        let Some(declared) = schema.parameters().get(names::TAG) else {
            self.numbered += 1;
            return Ok(self.numbered);
        };
        declared.trim().parse().map_err(|_| FormatError::schema("its tag must be a number"))
    }

    pub(super) fn define(
        &mut self,
        name: &str,
        schema: &Schema,
        text: String,
    ) -> Result<(), FormatError> {
        // The texts of equal structs can differ in generated names.
        let is_same_struct =
            |first: &Schema| first.type_() == Type::Struct && first.fields() == schema.fields();
        match self.types.iter().find(|(existing, ..)| existing == name) {
            None => self.types.push((name.to_owned(), schema.clone(), text)),
            Some((_, first, existing)) if *existing == text || is_same_struct(first) => {}
            Some(_) => return Err(FormatError::name_taken(name)),
        }
        Ok(())
    }

    pub(super) fn message(self, name: &str) -> String {
        let types = self.types.iter().fold(self.fields, |all, (.., text)| all + "\n" + text);
        block("message", name, &types)
    }
}

pub(super) fn block(keyword: &str, name: &str, lines: &str) -> String {
    let indent = |line: &str| format!("{}{line}\n", if line.is_empty() { "" } else { "  " });
    format!("{keyword} {name} {{\n{}}}\n", lines.lines().map(indent).collect::<String>())
}

pub(super) fn file(package: &str, imports: &BTreeSet<&str>, messages: &str) -> String {
    let mut lines = vec!["syntax = \"proto3\";".to_owned()];
    lines.extend((!package.is_empty()).then(|| format!("package {package};")));
    lines.extend(imports.iter().map(|name| format!("import \"{name}\";")));
    format!("{}\n\n{messages}", lines.join("\n"))
}

/// The schema of primitives that are a whole key or value.
pub(super) fn wrappers() -> String {
    let all = scalars::WRAPPERS
        .map(|(name, scalar)| block("message", name, &format!("{scalar} value = 1;")));
    file("google.protobuf", &BTreeSet::new(), &all.concat())
}

pub(super) fn enumeration(name: &str, schema: &Schema) -> Result<String, FormatError> {
    let mut values = Vec::new();
    for symbol in model::symbols(schema, names::ENUM) {
        let number = schema.parameters().get(&format!("{}.{symbol}", names::ENUM));
        let number = number.and_then(|text| text.trim().parse::<i32>().ok());
        let number =
            number.ok_or_else(|| FormatError::schema(format!("{symbol} has no number")))?;
        values.push((number, identifier::simple(symbol, false)?));
    }
    // Zero has to be first.
    values.sort_by_key(|(number, _)| (*number != 0, *number));
    let has_aliases = values.windows(2).any(|pair| pair[0].0 == pair[1].0);
    let option = has_aliases.then(|| "option allow_alias = true;\n".to_owned());
    let values = values.iter().map(|(number, symbol)| format!("{symbol} = {number};\n"));
    Ok(block("enum", name, &option.into_iter().chain(values).collect::<String>()))
}

/// Returns the field options for metadata that Protobuf cannot express. May be empty.
pub(super) fn options(schema: &Schema) -> String {
    let mut parameters = Vec::new();
    if let Some(Logical::Decimal(scale)) = Logical::of_schema(schema) {
        let digits = schema.parameters().get(model::PRECISION).and_then(|text| text.parse().ok());
        parameters.extend(digits.map(|digits: u32| ("precision", digits.to_string())));
        parameters.push(("scale", scale.to_string()));
    } else if matches!(schema.type_(), Type::Int8 | Type::Int16) {
        parameters.push(("connect.type", schema.type_().to_string()));
    } else {
        return String::new();
    }
    let pairs =
        parameters.iter().map(|(key, value)| format!("{{ key: \"{key}\", value: \"{value}\" }}"));
    format!(" [(confluent.field_meta) = {{ params: [{}] }}]", pairs.collect::<Vec<_>>().join(", "))
}
