//! Turns the rows of a view into records.
//!
//! The value has all columns of the view. The key is a record of the key's columns in the same
//! format, so the JDBC sink can upsert and delete with `pk.mode=record_key`.

mod key;
mod part;
mod relation;

use connect_api::logical::VIEW_NAMESPACE;
use sql::relation::{Envelope, Format};
use sql_types::{Datum, Error, Field, Result, Type, Zone};

use self::part::{Part, PartEncoder};
use super::options::Options;
use super::registry::Requests;
use super::{Schemas, invalid_data};

/// The key of a view that has at most one row. A table cannot have a primary key without columns.
const SINGLE_ROW_COLUMN: &str = "_row";
const SINGLE_ROW_KEY: [Datum; 1] = [Datum::Int4(1)];

/// A planned sink.
#[derive(Clone, Debug)]
pub struct Sink {
    pub definition: sql::program::Sink,
    /// The view's columns, followed by the number of the copy if only the record's key has that.
    pub columns: Vec<Field>,
    /// The columns of the record's key. An empty key means that the view has at most one row.
    pub key: Option<Vec<usize>>,
    pub is_append_only: bool,
}

impl Sink {
    /// Returns the formats of the key and the value.
    fn formats(&self, schemas: &Schemas) -> (Format, Format) {
        let topic = &self.definition.topic;
        let default = if schemas.registry().is_some() { Format::Avro } else { Format::Json };
        let value_format = topic.value_format.unwrap_or(default);
        let key_format = topic.key_format.unwrap_or(match value_format {
            Format::Bytes => Format::Text,
            format => format,
        });
        (key_format, value_format)
    }

    /// Returns the columns that the record's value has.
    fn value_columns(&self, format: Format) -> Vec<usize> {
        let mut columns: Vec<_> = (0..self.definition.view.columns.len()).collect();
        if matches!(format, Format::Text | Format::Bytes) && columns.len() > 1 {
            columns.retain(|index| !self.key.iter().flatten().any(|key| key == index));
        }
        columns
    }
}

/// The bytes of a record. They are valid until the next row is encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Encoded<'a> {
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
}

#[derive(Clone, Debug)]
pub struct SinkEncoder {
    zone: Zone,
    key: Option<PartEncoder>,
    /// Whether the key is [`SINGLE_ROW_KEY`] instead of a part of the row.
    has_single_row: bool,
    /// The columns that the key has without trailing zeros.
    unscaled_columns: Vec<usize>,
    value: PartEncoder,
    is_append_only: bool,
}

impl SinkEncoder {
    /// Creates an encoder. The default format is Avro with a registry, and otherwise JSON.
    ///
    /// # Errors
    ///
    /// If an option is unknown or invalid, or the format cannot hold the view's columns.
    pub fn new(sink: &Sink, zone: &Zone, schemas: &Schemas) -> Result<Self> {
        Self::plan(sink, zone, schemas).map_err(|error| error.at(sink.definition.location))
    }

    fn plan(sink: &Sink, zone: &Zone, schemas: &Schemas) -> Result<Self> {
        let topic = &sink.definition.topic;
        if topic.envelope != Envelope::None {
            let alternative = "remove it; the sink of an updating view writes rows and tombstones";
            return Err(Error::unsupported("an envelope in a sink", alternative));
        }
        let (key_format, value_format) = sink.formats(schemas);
        let namespace = namespace(&sink.definition.name);
        let mut options =
            Options::new(&topic.options, &["topic", "format", "key.format", "primary_key"]);
        let mut encoder = |format, fields: &[Field], columns: Vec<usize>, role, name: &str| {
            let part = Part {
                fields: columns.iter().map(|&index| fields[index].clone()).collect(),
                columns,
                role,
                subject: format!("{}-{role}", topic.name),
                record_name: format!("{namespace}.{name}"),
            };
            PartEncoder::new(part, format, schemas, &mut options)
        };

        let columns = sink.value_columns(value_format);
        let unscaled_columns = key::unscaled_columns(sink, &columns);
        let value = encoder(value_format, &sink.columns, columns, "value", "Value")?;

        // By this name, the catalog knows whether records replace each other.
        let key_name = if sink.is_append_only { "PartitionKey" } else { "Key" };
        let has_single_row = sink.key.as_ref().is_some_and(Vec::is_empty);
        let single_row = [Field::new(SINGLE_ROW_COLUMN, Type::Int4)];
        let key = match &sink.key {
            None => None,
            Some(_) if has_single_row => {
                Some(encoder(key_format, &single_row, vec![0], "key", key_name)?)
            }
            Some(key) => Some(encoder(key_format, &sink.columns, key.clone(), "key", key_name)?),
        };
        options.finish()?;
        let is_append_only = sink.is_append_only;
        Ok(Self {
            zone: zone.clone(),
            key,
            has_single_row,
            unscaled_columns,
            value,
            is_append_only,
        })
    }

    /// Returns the requests that register the schemas before the first row is encoded.
    pub fn requests(&self) -> Requests {
        Requests {
            key: self.key.as_ref().and_then(PartEncoder::request),
            value: self.value.request(),
        }
    }

    /// Returns a text that changes if the same key would get other bytes. Its hash is persisted.
    pub fn describe_key(&self) -> String {
        let describe = |key: &PartEncoder| key.describe(&self.zone, &self.unscaled_columns);
        self.key.as_ref().map_or_default(describe)
    }

    /// Encodes a row of the sink's columns, or with `is_delete` the tombstone for its key.
    ///
    /// # Errors
    ///
    /// If the format cannot hold a value.
    pub fn encode(&mut self, row: &[Datum], is_delete: bool) -> Result<Encoded<'_>> {
        let single_row = SINGLE_ROW_KEY;
        let trimmed = key::trim_scales(row, &self.unscaled_columns)?;
        let key_row = if self.has_single_row { &single_row } else { &*trimmed };
        let key = match &mut self.key {
            Some(key) => key.encode(key_row, &self.zone)?,
            None => None,
        };
        let value = if is_delete { None } else { self.value.encode(row, &self.zone)? };
        if !self.is_append_only && (key.is_none() || (value.is_none() && !is_delete)) {
            let message = "a null in the format 'text' or 'bytes' would lose or delete its row";
            return Err(invalid_data(message).with_hint("use coalesce(), or the format 'json'"));
        }
        Ok(Encoded { key, value })
    }
}

/// Returns a namespace that is valid in every schema language.
fn namespace(sink: &str) -> String {
    let name = sink.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    let prefix = if name.starts_with(|c: char| c.is_ascii_alphabetic()) { "" } else { "v" };
    format!("{VIEW_NAMESPACE}{prefix}{name}")
}
