//! Keys and values inside JSON: the embedded formats.

mod decode;
mod encode;
mod time_slice;

use connect_formats::avro::Avro;
use connect_formats::format::{Definition, Format as _};
use connect_formats::json::JsonSchema;
use connect_formats::protobuf::Protobuf;

pub(crate) use self::decode::write_record;
pub(crate) use self::encode::{Encoder, base64};
pub(crate) use self::time_slice::TimeSlice;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    /// Base64.
    Binary,
    Json,
    /// Text as UTF-8. Only v3 has it.
    String,
    Avro,
    JsonSchema,
    Protobuf,
}

impl Format {
    const ALL: [Format; 6] =
        [Self::Binary, Self::Json, Self::String, Self::Avro, Self::JsonSchema, Self::Protobuf];

    /// Returns the v3 name.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Binary => "BINARY",
            Self::Json => "JSON",
            Self::String => "STRING",
            Self::Avro => "AVRO",
            Self::JsonSchema => "JSONSCHEMA",
            Self::Protobuf => "PROTOBUF",
        }
    }

    pub(crate) fn from_name(name: &str) -> Option<Format> {
        Self::ALL.into_iter().find(|format| format.name().eq_ignore_ascii_case(name.trim()))
    }

    pub(crate) fn media_type(self) -> String {
        format!("application/vnd.kafka.{}.v2+json", self.name().to_ascii_lowercase())
    }

    pub(crate) fn from_media_type(text: &str) -> Option<Format> {
        let bare = text.split(';').next()?.trim().to_ascii_lowercase();
        let name = bare.strip_prefix("application/vnd.kafka.")?.strip_suffix(".v2+json")?;
        Format::from_name(name).filter(|format| *format != Format::String)
    }

    /// Returns the registry's schema type, if the format uses schemas.
    pub(crate) fn schema_type(self) -> Option<&'static str> {
        match self {
            Self::Avro => Some("AVRO"),
            Self::JsonSchema => Some("JSON"),
            Self::Protobuf => Some("PROTOBUF"),
            Self::Binary | Self::Json | Self::String => None,
        }
    }

    pub(crate) fn from_schema_type(name: &str) -> Option<Format> {
        Self::ALL.into_iter().find(|format| format.schema_type() == Some(name))
    }

    pub(crate) fn record_name(self, definition: &Definition) -> Option<String> {
        match self {
            Self::Avro => Avro::default().record_name(definition),
            Self::JsonSchema => JsonSchema::default().record_name(definition),
            Self::Protobuf => Protobuf::default().record_name(definition),
            Self::Binary | Self::Json | Self::String => None,
        }
    }
}
