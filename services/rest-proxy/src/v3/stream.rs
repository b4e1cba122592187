//! `POST .../records`. The body is one record or an unbounded stream. The response streams one line
//! per record, in order.

use std::sync::Arc;

use axum::body::{Body, BodyDataStream};
use bytes::{Bytes, BytesMut};
use futures_util::{StreamExt as _, stream};
use http_server::BodyDeadline;
use tokio::sync::OwnedSemaphorePermit;

use super::records::send;
use super::reports::Pending;
use super::resource::Cluster;
use crate::error::{Code, RestError};
use crate::http::{HandlerResult, parse, reserve_space, respond};
use crate::json_text::{NoObject, Splitter};
use crate::produce::Sent;

/// Maximum records passed to the producer at a time.
const MAX_GROUP: usize = 500;
/// Maximum groups waiting for the brokers or the client before backpressure applies.
const MAX_GROUPS: usize = 16;

pub(super) async fn produce(cluster: Cluster, body: Body) -> HandlerResult {
    let cluster = Arc::new(cluster);
    let chunks = body.into_data_stream();
    let memory = reserve_space(&cluster.app, 0)?;
    let task_token = cluster.app.streams.token();
    let mut reader = Reader {
        cluster: Arc::clone(&cluster),
        chunks,
        buffer: BytesMut::new(),
        splitter: Splitter::default(),
        memory,
        has_failed: false,
    };
    // Read before responding, because the client may be waiting for `100 Continue`.
    let first =
        reader.next().await.ok_or_else(|| Code::InvalidPayload.with("the body has no record"))?;
    let rest = stream::unfold(reader, async |mut reader| Some((reader.next().await?, reader)));
    let responses = stream::iter([first]).chain(rest).map(move |(pending, memory): Group| {
        let cluster = Arc::clone(&cluster);
        async move {
            let _memory = memory;
            pending.stream_report(&cluster).await
        }
    });
    let responses = responses.buffered(MAX_GROUPS).map(move |lines| {
        let _running = &task_token;
        Ok::<_, !>(lines)
    });
    Ok(respond(200, Body::from_stream(responses)))
}

/// Pending records and their memory reservation.
type Group = (Pending, Option<OwnedSemaphorePermit>);

struct Reader {
    cluster: Arc<Cluster>,
    chunks: BodyDataStream,
    buffer: BytesMut,
    splitter: Splitter,
    /// Memory reservation for the buffer.
    memory: OwnedSemaphorePermit,
    has_failed: bool,
}

impl Reader {
    /// Sends the next records to the producer. A fatal error becomes the last response line.
    async fn next(&mut self) -> Option<Group> {
        if self.has_failed {
            return None;
        }
        match self.objects().await.transpose()? {
            Ok((bytes, ends)) => {
                let starts = std::iter::once(0).chain(ends.iter().copied());
                let entries =
                    starts.zip(&ends).map(|(start, end)| parse(&bytes[start..*end])).collect();
                Some((send(&self.cluster, &bytes, entries).await, self.memory.split(bytes.len())))
            }
            Err(error) => {
                self.has_failed = true;
                Some((Pending { data_infos: vec![Err(error)], sent: Sent::default() }, None))
            }
        }
    }

    /// Returns complete objects and their end positions, or `None` at the end of the body.
    async fn objects(&mut self) -> Result<Option<(Bytes, Vec<usize>)>, RestError> {
        let app = &self.cluster.app;
        let request = &self.cluster.request;
        request.extensions.get::<BodyDeadline>().inspect(|deadline| deadline.renew());
        loop {
            let mut ends = Vec::new();
            let mut end = 0;
            while ends.len() < MAX_GROUP {
                match self.splitter.first(&self.buffer[end..]) {
                    Ok(Some(length)) => end += length,
                    Err(NoObject) if ends.is_empty() => {
                        let error = "the body must be JSON objects, one after another";
                        return Err(Code::BadRequest.with(error));
                    }
                    _ => break,
                }
                ends.push(end);
            }
            let limit = app.settings.request_bytes;
            if ends.first().copied().unwrap_or(self.buffer.len()) > limit {
                return Err(Code::TooLarge.with(format!("a record has more than {limit} bytes")));
            }
            if !ends.is_empty() {
                // Reauthenticate so that revoking a password ends the stream.
                app.sessions.user(request).await?;
                return Ok(Some((self.buffer.split_to(end).freeze(), ends)));
            }
            let chunk = app.stopping.run_until_cancelled(self.chunks.next()).await;
            match chunk.ok_or_else(|| {
                Code::ShuttingDown.with("the proxy is stopping; resend the remaining records")
            })? {
                Some(chunk) => {
                    let chunk = chunk.map_err(|error| Code::BadRequest.with(error))?;
                    self.memory.merge(reserve_space(app, chunk.len())?);
                    self.buffer.extend_from_slice(&chunk);
                }
                None if self.splitter.is_inside_object() => {
                    return Err(Code::BadRequest.with("the body ends inside a record"));
                }
                None => return Ok(None),
            }
        }
    }
}
