//! Encodes the key or the value of a record.

use std::sync::Arc;

use connect_formats::format::{Definition, Encoder, Fit, FormatError};
use serde_json::json;
use sql::relation::Format;
use sql_types::{Datum, Error, Field, Result, SqlState, Type, Zone, text};

use super::key::describe_field;
use crate::connect::{Mapping, RecordWriter};
use crate::csv::Csv;
use crate::invalid_data;
use crate::json::{ObjectWriter, describe_schema};
use crate::options::Options;
use crate::registry::{Request, Schemas, Subject, language};

/// Writes as `JsonConverter` does by default, but keeps nulls.
const CONNECT_JSON: connect_api::json::Encoder =
    connect_api::json::Encoder { numeric_decimals: false, replace_null: false };

/// The description of a key or a value.
#[derive(Clone, Debug)]
pub(super) struct Part {
    /// The indexes of its columns in a row.
    pub(super) columns: Vec<usize>,
    pub(super) fields: Vec<Field>,
    /// `key` or `value`.
    pub(super) role: &'static str,
    pub(super) subject: String,
    pub(super) record_name: String,
}

#[derive(Clone, Debug)]
enum Writer {
    Json(ObjectWriter),
    /// JSON in Connect's envelope. `prefix` is the text before the payload.
    Envelope {
        record: RecordWriter,
        prefix: String,
    },
    Csv(Csv),
    Text,
    Bytes,
    Framed {
        record: RecordWriter,
        encoder: Arc<dyn Encoder>,
        subject: Arc<Subject>,
    },
}

#[derive(Clone, Debug)]
pub(super) struct PartEncoder {
    part: Part,
    format: Format,
    writer: Writer,
    /// The output of the writers that produce text, and of the others.
    text: String,
    bytes: Vec<u8>,
}

impl PartEncoder {
    pub(super) fn new(
        part: Part,
        format: Format,
        schemas: &Schemas,
        options: &mut Options<'_>,
    ) -> Result<Self> {
        // This also rejects a format that needs a registry which the app lacks.
        let is_replaced = schemas.resolve(format)? != format;
        let writer = match (format, part.fields.as_slice()) {
            (Format::Json, fields) => {
                // Tests expect plain JSON.
                if options.flag("schemas.enable")? && !matches!(schemas, Schemas::Test) {
                    envelope_writer(&part)
                } else {
                    Writer::Json(ObjectWriter::new(fields))
                }
            }
            (Format::Csv, _) => Writer::Csv(Csv::for_writing(options)?),
            (Format::Text, [_]) => Writer::Text,
            (Format::Bytes, [Field { ty: Type::Bytea, .. }]) => Writer::Bytes,
            (Format::Text | Format::Bytes, _) => return Err(not_one_column(&part, format)),
            (_, fields) if is_replaced => Writer::Json(ObjectWriter::new(fields)),
            _ => framed_writer(&part, format, schemas)?,
        };
        Ok(Self { part, format, writer, text: String::new(), bytes: Vec::new() })
    }

    /// Returns everything except the values that decides the bytes. `trimmed` has the row's
    /// columns that are written without trailing zeros.
    pub(super) fn describe(&self, zone: &Zone, trimmed: &[usize]) -> String {
        let (settings, zone) = match &self.writer {
            Writer::Json(_) | Writer::Text | Writer::Bytes => (json!([]), Some(zone)),
            Writer::Csv(csv) => (csv.describe(), Some(zone)),
            Writer::Envelope { .. } | Writer::Framed { .. } => {
                (json!([self.part.record_name]), None)
            }
        };
        let fields: Vec<_> = self.part.fields.iter().map(|it| describe_field(it, zone)).collect();
        let is_trimmed: Vec<_> = self.part.columns.iter().map(|it| trimmed.contains(it)).collect();
        json!([self.format.name(), settings, fields, is_trimmed]).to_string()
    }

    pub(super) fn request(&self) -> Option<Request> {
        match &self.writer {
            Writer::Framed { subject, .. } => Some(Request::Writing(Arc::clone(subject))),
            _ => None,
        }
    }

    /// Returns the bytes, or `None` for a null in a format that has only one column.
    pub(super) fn encode(&mut self, row: &[Datum], zone: &Zone) -> Result<Option<&[u8]>> {
        let Self { part, writer, text, bytes, .. } = self;
        let mut values = part.columns.iter().map(|&index| &row[index]);
        text.clear();
        bytes.clear();
        match writer {
            Writer::Json(object) => object.write(values, zone, text)?,
            Writer::Csv(csv) => csv.write(values, zone, text)?,
            Writer::Text => match values.next() {
                None | Some(Datum::Null) => return Ok(None),
                Some(value) => text::write(value, zone, text)?,
            },
            Writer::Bytes => match values.next() {
                None | Some(Datum::Null) => return Ok(None),
                Some(value) => bytes.extend_from_slice(value.as_bytea()?),
            },
            Writer::Envelope { record, prefix } => {
                let value = record.write(values)?;
                bytes.extend_from_slice(prefix.as_bytes());
                CONNECT_JSON.write(bytes, Some(record.schema()), &value).map_err(invalid_data)?;
                bytes.push(b'}');
            }
            Writer::Framed { record, encoder, subject } => {
                bytes.extend(subject.prefix()?);
                encoder.encode(&record.write(values)?, bytes).map_err(invalid_data)?;
            }
        }
        Ok(Some(if bytes.is_empty() { text.as_bytes() } else { bytes.as_slice() }))
    }
}

fn envelope_writer(part: &Part) -> Writer {
    let record = RecordWriter::new(&part.record_name, &part.fields, Mapping::Debezium);
    let prefix = format!("{{\"schema\":{},\"payload\":", describe_schema(record.schema()));
    Writer::Envelope { record, prefix }
}

fn framed_writer(part: &Part, format: Format, schemas: &Schemas) -> Result<Writer> {
    let Some((language, registry)) = language(format).zip(schemas.registry()) else {
        return Err(Error::internal("a format without a registry has a schema"));
    };
    let inexpressible = |error: FormatError| {
        let message = format!("cannot derive a schema for the {}: {error}", part.role);
        let error = Error::new(SqlState::InvalidObjectDefinition, message);
        error.with_hint("rename the column with AS, or cast it to jsonb with to_jsonb()")
    };
    let mapping = if format == Format::Protobuf { Mapping::ConnectOnly } else { Mapping::Debezium };
    let record = RecordWriter::new(&part.record_name, &part.fields, mapping);
    let schema = Some(record.schema());
    let definition = Definition::new(language.describe(schema).map_err(inexpressible)?);
    let encoder = language.encoder(schema, &definition, Fit::Own).map_err(inexpressible)?;
    let subject = Subject::new(registry, &*language, part.subject.clone(), definition.text)?;
    Ok(Writer::Framed { record, encoder: encoder.into(), subject: Arc::new(subject) })
}

fn not_one_column(part: &Part, format: Format) -> Error {
    let Part { role, fields, .. } = part;
    let (name, column) = match format {
        Format::Bytes => ("bytes", "one column of type bytea"),
        _ => ("text", "one column"),
    };
    let columns: Vec<_> =
        fields.iter().map(|field| format!("{} {}", field.name, field.ty)).collect();
    let message =
        format!("the format '{name}' needs {column}, but the {role} has ({})", columns.join(", "));
    let error = Error::new(SqlState::InvalidObjectDefinition, message);
    error.with_hint(format!("set WITH ('{role}.format' = 'json')"))
}
