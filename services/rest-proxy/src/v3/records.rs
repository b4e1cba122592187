//! Produces a batch or a chunk of a stream, with an outcome per record.

use std::collections::HashSet;
use std::sync::Arc;

use axum::body::Body;
use bytes::Bytes;
use client::ProducerRecord;
use connect_api::Role;
use protocol::Str;
use serde::Deserialize;

use super::entries::{Data, Encoding, Entry};
use super::reports::{Pending, Shape};
use super::resource::Cluster;
use crate::embedded::{Encoder, base64};
use crate::error::{Code, Refusal};
use crate::http::{Answer, AtMost, Received, parse, respond};
use crate::produce::{self, Sent};
use crate::schemas::{Schema, Wanted};

const MAX_ENTRIES: usize = 100_000;

#[derive(Deserialize)]
struct Batch<'a> {
    #[serde(borrow)]
    entries: AtMost<Entry<'a>, MAX_ENTRIES>,
}

pub(super) async fn batch(cluster: Cluster, body: Body) -> Answer {
    let settings = &cluster.app.settings;
    let body = Received::new(&cluster.app, body, settings.request_bytes).await?;
    let mut entries = parse::<Batch<'_>>(&body.bytes)?.entries.0;
    let ids: Vec<String> =
        entries.iter_mut().filter_map(|entry| Some(entry.id.take()?.0)).collect();
    if !(1..=settings.batch_entries).contains(&entries.len()) {
        return Err(
            Code::InvalidBatch.with(format!("a batch has 1 to {} entries", settings.batch_entries))
        );
    }
    if ids.iter().collect::<HashSet<_>>().len() != entries.len() {
        return Err(Code::InvalidBatch.with("each entry needs a unique id"));
    }
    let pending = send(&cluster, &body.bytes, entries.into_iter().map(Ok).collect()).await;
    Ok(respond(207, pending.batch_report(&cluster, &ids).await))
}

/// Sends the entries, which are slices of `body`, to the producer in order.
pub(super) async fn send<'a>(
    cluster: &Cluster,
    body: &'a Bytes,
    entries: Vec<Result<Entry<'a>, Refusal>>,
) -> Pending {
    let topic = Str::copy(cluster.name("topic"));
    let highest = entries.iter().flatten().filter_map(|entry| Some(entry.partition_id?.0)).max();
    let found = match entries.iter().any(Result::is_ok) {
        true => produce::topic(&cluster.session, &topic, highest).await.map(drop),
        false => Ok(()),
    };
    let encoder = Encoder::new(body, cluster);
    let mut writer = Writer { cluster, topic, encoder, registry_failure: None };
    let (mut records, mut shapes) =
        (Vec::with_capacity(entries.len()), Vec::with_capacity(entries.len()));
    for entry in entries {
        let made = match entry.and_then(|entry| found.clone().map(|()| entry)) {
            Ok(entry) => writer.record(entry).await,
            Err(why) => Err(why),
        };
        // v3 uses one code for all invalid entry data.
        let made = made.map_err(|why| {
            why.recoded(Code::Unprocessable, Code::BadRequest)
                .recoded(Code::Conversion, Code::BadRequest)
        });
        shapes.push(made.map(|(record, shapes)| {
            records.push(record);
            shapes
        }));
    }
    Pending { shapes, sent: Sent::new(&cluster.session, &records).await }
}

struct Writer<'c, 'a> {
    cluster: &'c Cluster,
    topic: Str,
    encoder: Encoder<'c, 'a>,
    /// Cached to avoid waiting for an unavailable registry once per record.
    registry_failure: Option<Refusal>,
}

impl<'a> Writer<'_, 'a> {
    async fn record(
        &mut self,
        entry: Entry<'a>,
    ) -> Result<(ProducerRecord, [Option<Shape>; 2]), Refusal> {
        let headers = entry.headers.into_iter().flat_map(|all| all.0).map(|header| {
            let value = header
                .value
                .map(base64)
                .transpose()
                .map_err(|why| why.at(&header.name).at("headers"))?;
            Ok((header.name.into(), value))
        });
        let headers = headers.collect::<Result<_, Refusal>>()?;
        let (key, of_key) = self.data(entry.key, Role::Key).await.map_err(|why| why.at("key"))?;
        let (value, of_value) =
            self.data(entry.value, Role::Value).await.map_err(|why| why.at("value"))?;
        let (partition, timestamp_ms) =
            (entry.partition_id.map(|it| it.0), entry.timestamp.map(|it| it.0));
        let record = ProducerRecord {
            topic: self.topic.clone(),
            partition,
            key,
            value,
            headers,
            timestamp_ms,
        };
        Ok((record, [of_key, of_value]))
    }

    async fn data(
        &mut self,
        given: Option<Data<'a>>,
        role: Role,
    ) -> Result<(Option<Bytes>, Option<Shape>), Refusal> {
        let Some(given) = given else { return Ok((None, None)) };
        let (format, schema) = match given.encoding(role)? {
            Encoding::Plain(format) => (format, None),
            Encoding::Schema(wanted) => {
                self.schema(&wanted).await.map(|it| (it.format, Some(it)))?
            }
        };
        let bytes = self.encoder.encode(format, schema.as_deref(), given.data).await?;
        let schema = schema.map(|it| Arc::clone(&it.registration));
        let size = bytes.as_ref().map_or(0, Bytes::len);
        Ok((bytes, Some(Shape { size, format, schema })))
    }

    async fn schema(&mut self, wanted: &Wanted) -> Result<Arc<Schema>, Refusal> {
        self.registry_failure.clone().map_or(Ok(()), Err)?;
        let found = self.cluster.session.schemas.writer(&self.topic, wanted).await;
        self.registry_failure = found.as_ref().err().filter(|why| why.is(Code::Retriable)).cloned();
        found
    }
}
