//! The API v2: metadata, records by topic, and consumer instances.

mod instances;
mod metadata;
mod offsets;
mod outcomes;
mod produce;
mod records;

use axum::routing::{delete, get, post};
use client::{OffsetSpec, TopicPartition};
use serde::Deserialize;
use serde_json::json;

use crate::error::RestError;
use crate::http::{AtMost, Lenient, RequestContext, Routes, ok};

/// Maximum topics or partitions per consumer request. The cost is quadratic.
const MAX_LISTED: usize = 10_000;

type Listed<T> = AtMost<T, MAX_LISTED>;

pub(crate) fn routes() -> Routes {
    let partition = "/topics/{topic}/partitions/{partition}";
    let instance = |rest| format!("/consumers/{{group}}/instances/{{instance}}{rest}");
    let subscription =
        get(instances::subscription).post(instances::subscribe).delete(instances::unsubscribe);
    Routes::new()
        .route("/", get(async || ok(json!({}))).post(async || ok(json!({}))))
        .route("/brokers", get(metadata::brokers))
        .route("/topics", get(metadata::topics))
        .route("/topics/{topic}", get(metadata::topic).post(produce::produce))
        .route("/topics/{topic}/partitions", get(metadata::partitions))
        .route(partition, get(metadata::partition).post(produce::produce))
        .route(&format!("{partition}/offsets"), get(metadata::offsets))
        .route("/consumers/{group}", post(instances::create))
        .route(&instance(""), delete(instances::delete))
        .route(&instance("/subscription"), subscription)
        .route(&instance("/assignments"), get(instances::assignments).post(instances::assign))
        .route(&instance("/records"), get(records::records))
        .route(&instance("/offsets"), get(offsets::committed).post(offsets::commit))
        .route(&instance("/positions"), post(offsets::seek))
        .route(&instance("/positions/beginning"), post(offsets::seek_to_beginning))
        .route(&instance("/positions/end"), post(offsets::seek_to_end))
}

#[derive(Deserialize)]
struct Partitions {
    partitions: Listed<Partition>,
}

#[derive(Deserialize)]
struct Partition {
    topic: String,
    partition: Lenient<i32>,
}

impl Partitions {
    /// Returns the partitions, sorted and deduplicated.
    fn into_ids(self) -> Vec<TopicPartition> {
        let ids =
            self.partitions.0.into_iter().map(|it| TopicPartition::new(it.topic, it.partition.0));
        ids.collect::<std::collections::BTreeSet<_>>().into_iter().collect()
    }
}

/// Returns offsets in request order.
pub(crate) async fn list_offsets(
    cx: &RequestContext,
    specs: &[(TopicPartition, OffsetSpec)],
) -> Result<Vec<i64>, RestError> {
    let listed = cx.admin().list_offsets(specs).await.into_iter();
    listed
        .map(|(id, found)| Ok(found.map_err(|error| RestError::from(error).at(id))?.offset))
        .collect()
}

/// Returns a partition's start and end offsets.
pub(crate) async fn offset_range(
    cx: &RequestContext,
    id: &TopicPartition,
) -> Result<[Option<i64>; 2], RestError> {
    let list_offset =
        async |spec| Ok::<_, RestError>(list_offsets(cx, &[(id.clone(), spec)]).await?.pop());
    Ok([list_offset(OffsetSpec::Earliest).await?, list_offset(OffsetSpec::Latest).await?])
}
