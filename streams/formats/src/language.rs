//! Schema languages and their type mappings.

use connect_formats::avro::Avro;
use connect_formats::format::Format;
use connect_formats::json::JsonSchema;
use connect_formats::protobuf::Protobuf;

/// A schema language and its encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Language {
    Avro,
    Protobuf,
    JsonSchema,
}

impl Language {
    pub(crate) const ALL: [Language; 3] =
        [Language::Avro, Language::Protobuf, Language::JsonSchema];

    /// Returns the name used in a `StreamsApp`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Language::Avro => "avro",
            Language::Protobuf => "protobuf",
            Language::JsonSchema => "jsonSchema",
        }
    }

    /// Preserves nulls and full type names, so that values round-trip.
    pub(crate) fn format(self) -> Box<dyn Format> {
        match self {
            Language::Avro => {
                Box::new(Avro { enhanced: true, keep_nulls: true, ..Avro::default() })
            }
            Language::Protobuf => {
                Box::new(Protobuf { full_names: true, keep_nulls: true, ..Protobuf::default() })
            }
            Language::JsonSchema => {
                Box::new(JsonSchema { optional_unless_required: true, ..JsonSchema::default() })
            }
        }
    }
}
