//! Parsing, canonical forms and compatibility checks for the three schema formats.
//!
//! This module is independent of subjects and versions. Callers supply referenced schemas.

mod avro;
mod json;
mod json_text;
mod level;
mod protobuf;
#[cfg(test)]
mod testing;
mod walk;

pub(crate) use level::Level;
pub(crate) use walk::Incompatibility;

pub(crate) const AVRO: &str = "AVRO";
pub(crate) const JSON: &str = "JSON";
pub(crate) const PROTOBUF: &str = "PROTOBUF";

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(crate) struct InvalidSchema(String);

impl InvalidSchema {
    fn at(path: &str, message: impl std::fmt::Display) -> Self {
        Self(format!("at {}: {message}", walk::display_path(path)))
    }

    fn in_import(self, name: &str) -> Self {
        Self(format!("in the reference '{name}' {self}"))
    }
}

/// A schema that another one refers to.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Import<'a> {
    /// Avro's full name of a type, JSON Schema's `$ref`, or Protobuf's file name.
    pub(crate) name: &'a str,
    pub(crate) text: &'a str,
}

#[derive(Debug)]
pub(crate) struct Parsed {
    /// Form that is independent of whitespace and equivalent spellings.
    pub(crate) canonical: String,
    /// Form that is also independent of insignificant ordering.
    pub(crate) normalized: String,
    model: Model,
}

#[derive(Debug)]
enum Model {
    Avro(avro::Schema),
    Json(json::Schema),
    Protobuf(protobuf::Schema),
}

impl Parsed {
    /// Parses a schema. `imports` must be in dependency order.
    pub(crate) fn new(
        schema_type: &str,
        text: &str,
        imports: &[Import<'_>],
    ) -> Result<Parsed, InvalidSchema> {
        let text = text.trim_start_matches('\u{feff}').trim();
        if text.is_empty() {
            return Err(InvalidSchema("the schema is empty".to_owned()));
        }
        match schema_type {
            AVRO => avro::parse(text, imports),
            JSON => json::parse(text, imports),
            PROTOBUF => protobuf::parse(text, imports),
            other => Err(InvalidSchema(format!(
                "the schemaType '{other}' is none of {AVRO}, {JSON} and {PROTOBUF}"
            ))),
        }
    }

    pub(crate) fn form(&self, normalize: bool) -> &str {
        if normalize { &self.normalized } else { &self.canonical }
    }

    /// Returns a defect that is rejected in new schemas but tolerated in stored ones.
    pub(crate) fn defect(&self) -> Option<InvalidSchema> {
        match &self.model {
            Model::Avro(schema) => schema.invalid_default(),
            Model::Json(schema) => schema.dangling_reference(),
            Model::Protobuf(_) => None,
        }
    }

    /// Protobuf's file descriptor in base64; other formats have no such form.
    pub(crate) fn serialized(&self) -> Option<String> {
        match &self.model {
            Model::Protobuf(schema) => Some(schema.serialized()),
            _ => None,
        }
    }

    /// Returns the incompatibilities that prevent this schema from reading `writer`'s data.
    pub(crate) fn read(&self, writer: &Parsed) -> Vec<Incompatibility> {
        match (&self.model, &writer.model) {
            (Model::Avro(reader), Model::Avro(writer)) => avro::compare(reader, writer),
            (Model::Json(reader), Model::Json(writer)) => json::compare(reader, writer),
            (Model::Protobuf(reader), Model::Protobuf(writer)) => protobuf::compare(reader, writer),
            _ => vec![Incompatibility::new("SCHEMA_TYPE_CHANGED", "", "the formats differ")],
        }
    }
}
