//! The definition of a global table, and the conversion of its records to rows.

use crate::{Format, FormatError, Serde};
use bytes::Bytes;
use protocol::Str;

#[derive(Debug, Clone)]
pub(crate) struct GlobalTable {
    /// Name of the store.
    pub name: Str,
    pub topic: Str,
    /// Key and value formats in the store.
    pub formats: (Format, Format),
    /// Key and value formats in the topic, if they need conversion.
    pub topic_formats: (Option<Format>, Option<Format>),
    pub logs_record_data: bool,
}

impl GlobalTable {
    /// JSON keys are also converted, because lookups compare bytes and JSON text is not canonical.
    pub(crate) fn new(
        name: &str,
        topic: &str,
        (key, value): (Format, Format),
        stored: (Format, Format),
    ) -> GlobalTable {
        let converts_keys = key != stored.0 || key.serde() == Serde::Json;
        let topic_formats = (converts_keys.then_some(key), (value != stored.1).then_some(value));
        GlobalTable {
            name: Str::copy(name),
            topic: Str::copy(topic),
            formats: stored,
            topic_formats,
            logs_record_data: false,
        }
    }

    /// Returns a fingerprint of the record-to-row conversion.
    pub(crate) fn conversion(&self) -> String {
        let describe = |read: &Option<Format>, stored: &Format| {
            read.as_ref().map_or(String::new(), |read| format!("{read} as {stored}"))
        };
        let (key, value) = &self.topic_formats;
        // Release 0.2 stored `7.0` and `7` as different keys.
        let version = if self.formats.0.serde() == Serde::Json { "canonical " } else { "" };
        format!("{version}{};{}", describe(key, &self.formats.0), describe(value, &self.formats.1))
    }

    pub(crate) fn uses_registry(&self) -> bool {
        let (key, value) = &self.topic_formats;
        key.iter().chain(value).any(Format::uses_registry)
    }

    pub(crate) fn stored_key(&self, key: Option<&Bytes>) -> Result<Option<Bytes>, FormatError> {
        let Some(format) = &self.topic_formats.0 else { return Ok(key.cloned()) };
        self.formats.0.write_canonical_key(&format.read(key)?)
    }

    pub(crate) fn stored_value(&self, value: Option<&Bytes>) -> Result<Option<Bytes>, FormatError> {
        let Some(format) = &self.topic_formats.1 else { return Ok(value.cloned()) };
        self.formats.1.write(&format.read(value)?)
    }
}
