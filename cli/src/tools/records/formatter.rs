//! The output format of `kafka-console-consumer`.

use std::io::Write;

use anyhow::{Context, bail};
use bytes::Bytes;
use client::ConsumerRecord;
use connect::api::Role;
use connect::api::number_text::{float32, float64};

use super::schemas::{Decoder, SchemaFormat};
use crate::format::Format;
use crate::tools::settings::Settings;

/// Converts bytes to text. Returns `None` if they are invalid.
type Deserializer = fn(&[u8]) -> Option<String>;

fn deserializer(settings: &mut Settings, key: &str) -> anyhow::Result<Option<Deserializer>> {
    let Some(class) = settings.take(key) else { return Ok(None) };
    let name = class.trim().strip_prefix("org.apache.kafka.common.serialization.");
    Ok(Some(match name.and_then(|name| name.strip_suffix("Deserializer")) {
        Some("ByteArray") => return Ok(None),
        Some("String" | "UUID") => |bytes| Format::String.try_decode(bytes),
        Some("Integer") => |bytes| Format::Int.try_decode(bytes),
        Some("Long") => |bytes| Format::Long.try_decode(bytes),
        Some("Short") => |bytes| Some(i16::from_be_bytes(bytes.try_into().ok()?).to_string()),
        Some("Float") => |bytes| Some(float32(f32::from_be_bytes(bytes.try_into().ok()?))),
        Some("Double") => |bytes| Some(float64(f64::from_be_bytes(bytes.try_into().ok()?))),
        Some("Boolean") => |bytes| matches!(bytes, [0 | 1]).then(|| (bytes == [1]).to_string()),
        Some("Bytes") => |bytes| Some(bytes.iter().copied().map(escape).collect()),
        _ => bail!("{key} {class} is not supported; use one of Kafka's for text, numbers or bytes"),
    }))
}

fn escape(byte: u8) -> String {
    match byte {
        b' '..=b'~' if byte != b'\\' => char::from(byte).to_string(),
        _ => format!("\\x{byte:02X}"),
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Column {
    Timestamp,
    Partition,
    Offset,
    Delivery,
    Epoch,
    Headers,
    Key,
    Value,
}

const COLUMNS: [(&str, Column); 8] = [
    ("print.timestamp", Column::Timestamp),
    ("print.partition", Column::Partition),
    ("print.offset", Column::Offset),
    ("print.delivery", Column::Delivery),
    ("print.epoch", Column::Epoch),
    ("print.headers", Column::Headers),
    ("print.key", Column::Key),
    ("print.value", Column::Value),
];

/// The kind of output that a formatter class selects.
#[derive(Clone, Copy)]
pub(crate) enum Layout {
    Plain,
    /// JSON, decoded with the schemas of a registry.
    Schemas,
    Nothing,
}

impl Layout {
    pub(super) fn of_class(class: &str) -> anyhow::Result<Self> {
        let packages = ["org.apache.kafka.tools.consumer.", "kafka.tools."];
        match packages.iter().find_map(|package| class.strip_prefix(package)).unwrap_or(class) {
            "DefaultMessageFormatter" => Ok(Self::Plain),
            "NoOpMessageFormatter" => Ok(Self::Nothing),
            _ if SchemaFormat::of_class(class, "Formatter").is_some() => Ok(Self::Schemas),
            _ => bail!("--formatter {class} is not supported; use DefaultMessageFormatter"),
        }
    }
}

#[derive(Default)]
pub(super) struct Formatter {
    columns: Vec<Column>,
    /// Set if records name their schemas in a registry.
    decoder: Option<Decoder>,
    column_separator: String,
    line_separator: String,
    headers_separator: String,
    null_literal: String,
    keys: Option<Deserializer>,
    values: Option<Deserializer>,
    headers: Option<Deserializer>,
}

impl Formatter {
    pub(super) fn new(layout: Layout, mut settings: Settings) -> anyhow::Result<Self> {
        let formatter = match layout {
            Layout::Plain => Self::configure(None, &mut settings)?,
            Layout::Schemas => Self::configure(Some(Decoder::new(&mut settings)?), &mut settings)?,
            Layout::Nothing => Self::default(),
        };
        // Kafka ignores other properties, and tutorials often pass some, such as `parse.key`.
        settings.warn_unused();
        Ok(formatter)
    }

    fn configure(decoder: Option<Decoder>, settings: &mut Settings) -> anyhow::Result<Self> {
        let mut columns = Vec::new();
        for (key, column) in COLUMNS {
            if settings.parse(key)?.unwrap_or(column == Column::Value) {
                columns.push(column);
            }
        }
        Ok(Self {
            columns,
            decoder,
            column_separator: settings.take_or("key.separator", "\t"),
            line_separator: settings.take_or("line.separator", "\n"),
            headers_separator: settings.take_or("headers.separator", ","),
            null_literal: settings.take_or("null.literal", "null"),
            keys: deserializer(settings, "key.deserializer")?,
            values: deserializer(settings, "value.deserializer")?,
            headers: deserializer(settings, "headers.deserializer")?,
        })
    }

    pub(super) fn prints_timestamps(&self) -> bool {
        self.columns.contains(&Column::Timestamp)
    }

    /// Fetches the schemas that [`Self::line`] needs for these records.
    pub(super) async fn fetch_schemas(
        &mut self,
        records: impl Iterator<Item = &ConsumerRecord>,
    ) -> anyhow::Result<()> {
        match &mut self.decoder {
            Some(decoder) => decoder.fetch_schemas(records).await,
            None => Ok(()),
        }
    }

    pub(super) fn line(
        &self,
        record: &ConsumerRecord,
        timestamp_type: &str,
        delivery_count: Option<i16>,
    ) -> anyhow::Result<Vec<u8>> {
        let mut line = Vec::new();
        for (at, column) in self.columns.iter().enumerate() {
            match column {
                Column::Timestamp => write!(line, "{timestamp_type}:{}", record.timestamp_ms)?,
                Column::Partition => write!(line, "Partition:{}", record.partition)?,
                Column::Offset => write!(line, "Offset:{}", record.offset)?,
                Column::Delivery => match delivery_count {
                    Some(count) => write!(line, "Delivery:{count}")?,
                    None => line.extend(b"Delivery:NOT_PRESENT"),
                },
                // Kafka's console consumers never have a value for it.
                Column::Epoch => line.extend(b"Epoch:NOT_PRESENT"),
                Column::Headers if record.headers.is_empty() => line.extend(b"NO_HEADERS"),
                Column::Headers => {
                    for (at, (key, value)) in record.headers.iter().enumerate() {
                        write!(
                            line,
                            "{}{key}:",
                            if at == 0 { "" } else { &self.headers_separator }
                        )?;
                        self.append(&mut line, self.headers, value.as_ref())
                            .context("a header does not match headers.deserializer")?;
                    }
                }
                Column::Key => match self.decoder.as_ref().filter(|it| it.decodes(Role::Key)) {
                    Some(decoder) => decoder
                        .append(&mut line, record, Role::Key, &self.null_literal)
                        .context("cannot decode the key")?,
                    None => self
                        .append(&mut line, self.keys, record.key.as_ref())
                        .context("the key does not match key.deserializer")?,
                },
                Column::Value => match &self.decoder {
                    Some(decoder) => decoder
                        .append(&mut line, record, Role::Value, &self.null_literal)
                        .context("cannot decode the value")?,
                    None => self
                        .append(&mut line, self.values, record.value.as_ref())
                        .context("the value does not match value.deserializer")?,
                },
            }
            let is_last = at + 1 == self.columns.len();
            line.extend(
                if is_last { &self.line_separator } else { &self.column_separator }.as_bytes(),
            );
        }
        Ok(line)
    }

    fn append(
        &self,
        line: &mut Vec<u8>,
        deserializer: Option<Deserializer>,
        field: Option<&Bytes>,
    ) -> Option<()> {
        match (field, deserializer) {
            (None, _) => line.extend(self.null_literal.as_bytes()),
            (Some(bytes), None) => line.extend_from_slice(bytes),
            (Some(bytes), Some(deserialize)) => line.extend(deserialize(bytes)?.as_bytes()),
        }
        Some(())
    }
}
