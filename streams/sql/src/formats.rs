//! The formats of a topic's node in a topology. They fetch schemas, and leave the bytes unchanged.

use bytes::Bytes;
use sql_codec::{Request, Requests};
use streams::{Codec, Fetch, Format, FormatError, Purpose, Serde, Value};

/// Returns the formats of the key and the value.
pub(crate) fn formats(Requests { key, value }: Requests) -> (Format, Format) {
    (format(key), format(value))
}

fn format(request: Option<Request>) -> Format {
    request.map_or_else(|| Serde::Bytes.into(), |request| Format::new(Prefetch(request)))
}

#[derive(Debug)]
struct Prefetch(Request);

impl Codec for Prefetch {
    fn name(&self) -> String {
        "registry".to_owned()
    }

    fn type_of(&self) -> streams::Type {
        Serde::Bytes.type_of()
    }

    fn read(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        Ok(Value::Bytes(bytes.clone()))
    }

    fn write(&self, value: &Value) -> Result<Bytes, FormatError> {
        Ok(Serde::Bytes.write(value)?.unwrap_or_default())
    }

    fn uses_registry(&self) -> bool {
        true
    }

    fn fetch(&self, purpose: Purpose<'_>) -> Option<Fetch<'_>> {
        match purpose {
            Purpose::Reading(bytes) => self.0.fetch(bytes),
            Purpose::Writing => self.0.register(),
        }
    }

    fn subject(&self) -> Option<(&str, Option<&str>)> {
        self.0.subject().map(|(subject, schema)| (subject, Some(schema)))
    }
}
