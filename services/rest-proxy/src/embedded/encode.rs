//! Encodes request JSON into key and value bytes.

use std::borrow::Cow;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use bytes::Bytes;
use connect_formats::wire;
use serde_json::value::RawValue;
use tokio::sync::OwnedSemaphorePermit;

use super::{Format, TimeSlice};
use crate::error::{Code, RestError};
use crate::http::{RequestContext, reserve_space};
use crate::json_text::{compact, normalize_escapes};
use crate::schemas::Schema;

/// Maximum JSON size as a multiple of the record size, since JSON with a schema is parsed into a
/// tree.
const JSON_PER_BYTE: usize = 4;

/// Encodes the keys and values of one body.
pub(crate) struct Encoder<'c, 'a> {
    cx: &'c RequestContext,
    body: &'a Bytes,
    /// Remaining output budget in bytes. Schema defaults can greatly expand the input.
    remaining_bytes: usize,
    /// Memory reserved for output that is larger than its JSON.
    memory: Option<OwnedSemaphorePermit>,
    time_slice: TimeSlice,
}

impl<'c, 'a> Encoder<'c, 'a> {
    pub(crate) fn new(body: &'a Bytes, cx: &'c RequestContext) -> Self {
        let remaining_bytes = cx.app.settings.request_bytes.saturating_mul(2);
        Encoder { cx, body, remaining_bytes, memory: None, time_slice: TimeSlice::new() }
    }

    /// `data` is a slice of the body. JSON without whitespace is not copied.
    pub(crate) async fn encode(
        &mut self,
        format: Format,
        schema: Option<&Schema>,
        data: Option<&'a RawValue>,
    ) -> Result<Option<Bytes>, RestError> {
        let Some(data) = data else { return Ok(None) };
        let to_bytes = |text: Cow<'a, str>| match text {
            Cow::Borrowed(text) => self.body.slice_ref(text.as_bytes()),
            Cow::Owned(text) => Bytes::from(text),
        };
        Ok(Some(match (schema, format) {
            (Some(schema), _) => {
                let json = to_bytes(normalize_escapes(compact(data.get())));
                self.with_schema(schema, &json).await?
            }
            (None, Format::Binary) => base64(data)?,
            (None, Format::String) => to_bytes(string(data)?),
            (None, _) => to_bytes(normalize_escapes(compact(data.get()))),
        }))
    }

    async fn with_schema(&mut self, schema: &Schema, json: &Bytes) -> Result<Bytes, RestError> {
        self.time_slice.yield_if_expired().await;
        let RequestContext { app, session, .. } = self.cx;
        let too_large = || Code::TooLarge.with("the data are too large for a record or a request");
        let max_json_bytes = app.settings.producer.max_request_bytes.saturating_mul(JSON_PER_BYTE);
        if json.len() > max_json_bytes || self.remaining_bytes == 0 {
            return Err(too_large());
        }
        let mut out = Vec::with_capacity(json.len() / 2 + 16);
        out.extend(wire::prefix(schema.registration.id));
        let encoded = session.schemas.threads.encode(&schema.codec, json, &mut out).await;
        self.remaining_bytes = self.remaining_bytes.saturating_sub(out.len());
        encoded.map_err(|error| Code::Conversion.with(error))?;
        if out.len() > json.len() {
            let permit = reserve_space(app, out.len() - json.len())?;
            match &mut self.memory {
                Some(memory) => memory.merge(permit),
                None => self.memory = Some(permit),
            }
        }
        Ok(out.into())
    }
}

fn string(data: &RawValue) -> Result<Cow<'_, str>, RestError> {
    match data.get().strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(plain) if !plain.contains('\\') => Ok(Cow::Borrowed(plain)),
        _ => serde_json::from_str(data.get())
            .map_err(|_| Code::Unprocessable.with("expected a string")),
    }
}

/// Decodes base64, ignoring the line breaks that `base64` emits.
pub(crate) fn base64(data: &RawValue) -> Result<Bytes, RestError> {
    let text = string(data)?;
    let decode = |text: &str| BASE64_STANDARD_NO_PAD.decode(text.trim_end_matches('='));
    let decoded = decode(&text).or_else(|_| decode(&text.split_whitespace().collect::<String>()));
    decoded.map(Bytes::from).map_err(|_| Code::Unprocessable.with("expected base64"))
}
