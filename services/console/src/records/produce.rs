//! Produces one record.

use axum::extract::Path;
use axum::response::Response;
use bytes::Bytes;
use client::{ProduceError, Producer, ProducerConfig, ProducerRecord};
use protocol::Str;

use super::decoder::Part;
use super::payload::Format;
use super::registry;
use crate::topics::{self, metadata};
use crate::{Context, Error, Params, Result};

const DELIVERY_TIMEOUT_MS: u32 = 10_000;

pub(super) async fn send(cx: Context, Path(name): Path<String>, form: Params) -> Result<Response> {
    // The producer would auto-create a missing topic, and its cache may lack new partitions.
    let topic = metadata::topic(cx.client(), &name).await?.name;
    cx.client().refresh_topics(std::slice::from_ref(&topic)).await;
    let header = |(name, value): (&str, &str)| (Str::copy(name), Some(value.to_owned().into()));
    let record = ProducerRecord {
        topic,
        partition: form.parse("partition")?,
        key: encode(&cx, &name, &form, Part::Key).await?,
        value: encode(&cx, &name, &form, Part::Value).await?,
        headers: form.assignments("headers")?.into_iter().map(header).collect(),
        timestamp_ms: None,
    };
    let config = ProducerConfig {
        delivery_timeout_ms: DELIVERY_TIMEOUT_MS,
        max_block_ms: DELIVERY_TIMEOUT_MS,
        ..ProducerConfig::default()
    };
    let producer = Producer::new(cx.client(), config);
    let written = producer.send(record).await.map_err(failure)?.await.map_err(failure)?;
    let notice =
        format!("Produced to partition {} at offset {}.", written.partition, written.offset);
    Ok(cx.redirect_with_notice(&format!("{}/records", topics::url(&name)), &notice))
}

async fn encode(cx: &Context, topic: &str, form: &Params, part: Part) -> Result<Option<Bytes>> {
    let (name, format) = (part.name(), part.format(form)?.unwrap_or_default());
    let text = match (form.get(name), part) {
        (None, Part::Key) => return Ok(None),
        (text, _) => text.unwrap_or_default(),
    };
    let encoded = match (format, cx.registry()) {
        (Format::Schema, Some(api)) => {
            registry::encode(&api, &format!("{topic}-{name}"), text).await.map(Some)
        }
        _ => format.encode(text).map_err(Error::invalid),
    };
    encoded
        .map_err(|error| Error { message: format!("Cannot encode the {name}: {error}"), ..error })
}

fn failure(error: ProduceError) -> Error {
    match error {
        ProduceError::Metadata(error) => error.into(),
        ProduceError::Refused { error, .. } => error.into(),
        ProduceError::RecordTooLarge { .. } | ProduceError::UnknownPartition(_) => {
            Error::invalid(error)
        }
        _ => Error::unavailable(error)
            .with_remedy("Check whether the record was written before you retry."),
    }
}
