//! Chooses how to decode the keys and values of a topic.

use bytes::Bytes;
use protocol::records::Record;
use serde::Deserialize;

use super::payload::{Format, Payload};
use super::registry::Registry;
use crate::upstream::Upstream;
use crate::{Params, Result};

/// The key or the value of a record.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Part {
    Key,
    Value,
}

impl Part {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }

    pub(super) fn bytes_in(self, record: &Record) -> Option<&Bytes> {
        match self {
            Self::Key => record.key.as_ref(),
            Self::Value => record.value.as_ref(),
        }
    }

    /// Returns the format that the user selected for this part.
    pub(super) fn format(self, params: &Params) -> Result<Option<Format>> {
        params.choice(&format!("{}_format", self.name()))
    }
}

/// A decoder for one request.
pub(crate) struct Decoder {
    /// The selected format of each [`Part`]. Without one, the format is detected per record.
    formats: [Option<Format>; 2],
    registry: Registry,
}

impl Decoder {
    pub(crate) fn new(registry: Option<Upstream>, query: &Params) -> Result<Self> {
        let formats = [Part::Key.format(query)?, Part::Value.format(query)?];
        Ok(Self { formats, registry: Registry::new(registry) })
    }

    /// Fetches the schemas that [`Decoder::decode`] needs for `records`.
    pub(crate) async fn prepare(&self, records: &[Record]) {
        for part in [Part::Key, Part::Value] {
            if self.formats[part as usize].is_none() {
                self.registry.prepare(records, part).await;
            }
        }
    }

    pub(crate) fn decode(&self, record: &Record, part: Part) -> Payload {
        let format = self.formats[part as usize];
        let plain = || Payload::decode(part.bytes_in(record).map(|bytes| &**bytes), format);
        match format.is_none().then(|| self.registry.decode(record, part)).flatten() {
            None => plain(),
            Some(Ok(payload)) => payload,
            Some(Err(error)) => match plain() {
                // A long also starts with the wire format's zero byte.
                long @ Payload { format: Format::Long, .. } if error.is_not_found() => long,
                payload => Payload { problem: Some(error.message), ..payload },
            },
        }
    }
}
