//! Schemas of the three formats: parsing, the forms in which they are stored, and which can read the data of which.
//!
//! It knows nothing of subjects or versions: whoever parses a schema brings the texts that it refers to.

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

/// A name, or a path of names. Parsers keep a copy of it for each thing inside.
const MAX_NAME_BYTES: usize = 1_024;

/// Why a text is not a schema, and where.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(crate) struct InvalidSchema(String);

impl InvalidSchema {
    fn at(path: &str, what: impl std::fmt::Display) -> Self {
        Self(format!("at {}: {what}", walk::shown(path)))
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

/// A valid schema.
#[derive(Debug)]
pub(crate) struct Parsed {
    /// The same for texts that differ in spaces, or in how they spell the same thing.
    pub(crate) canonical: String,
    /// The same also for texts that differ in an order that means nothing.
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
    /// Each of `imports` comes behind those that it refers to itself.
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

    /// A fault for which a new schema is refused, though one that is stored already stays usable.
    pub(crate) fn flaw(&self) -> Option<InvalidSchema> {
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

    /// Why a reader with this schema cannot read all that is written with `writer`; empty when it can.
    pub(crate) fn read(&self, writer: &Parsed) -> Vec<Incompatibility> {
        match (&self.model, &writer.model) {
            (Model::Avro(reader), Model::Avro(writer)) => avro::compare(reader, writer),
            (Model::Json(reader), Model::Json(writer)) => json::compare(reader, writer),
            (Model::Protobuf(reader), Model::Protobuf(writer)) => protobuf::compare(reader, writer),
            _ => vec![Incompatibility::new("SCHEMA_TYPE_CHANGED", "", "the formats differ")],
        }
    }
}
