//! Checks before partitions are added: the confirmation for keyed topics, and a tenant's limit.

use std::time::Duration;

use client::{AutoOffsetReset, Client, Consumer, ConsumerConfig, OffsetSpec, TopicPartition};
use crds::Topic;
use crds::topic::CONFIRM_PARTITIONS;
use kube::ResourceExt as _;

use super::plan::Change;
use crate::clients::kafka::{self, KafkaError, LiveTopic};
use crate::kubernetes::Health;
use crate::reconciler::Context;
use crate::reconciler::references::ResolvedCluster;

/// Number of non-empty partitions whose oldest and newest records are inspected.
const SAMPLED_PARTITIONS: usize = 3;
/// More than one, because the last offsets can be transaction markers.
const NEWEST_OFFSETS: i64 = 20;
const SAMPLE_BYTES: u32 = 64 << 10;
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns a health status if the change must not be made.
pub(super) async fn check(
    object: &Topic,
    (change, live): (&Change, Option<&LiveTopic>),
    cluster: &ResolvedCluster,
    ctx: &Context,
) -> Result<Option<Health>, KafkaError> {
    let (from, to) = match *change {
        Change::Create { partitions, .. } => (0, partitions),
        Change::Grow { from, to } => (from, to),
        Change::Configure(_) => return Ok(None),
    };
    let client = ctx.kafka.client(&cluster.address);
    if let Some(tenant) = cluster.tenant()
        && let Some(max) = tenant.max_partitions
    {
        let total =
            kafka::partitions(&client.admin(), &tenant.prefix).await?.saturating_add(to - from);
        if total > max {
            let text = format!(
                "spec.partitions: the tenant would have {total} partitions, and its limit is {max}"
            );
            return Ok(Some(Health::invalid_spec(text)));
        }
    }
    let confirmed = object.annotations().get(CONFIRM_PARTITIONS);
    let is_confirmed = confirmed.is_some_and(|value| value.trim().parse() == Ok(to));
    if let Some(live) = live
        && !is_confirmed
        && may_have_keys(&client, object.kafka_name(), live).await?
    {
        let text = format!(
            "growing from {from} to {to} partitions would move keys to other partitions, which \
             breaks their order, compaction and joins: revert spec.partitions, or confirm with \
             the annotation {CONFIRM_PARTITIONS}={to}"
        );
        return Ok(Some(Health::invalid_spec(text)));
    }
    Ok(None)
}

/// Returns whether the topic has records, unless a sample shows that they have no keys.
async fn may_have_keys(client: &Client, name: &str, live: &LiveTopic) -> Result<bool, KafkaError> {
    let admin = client.admin();
    let offsets = async |spec| {
        let all =
            (0..live.partitions).map(|index| (TopicPartition::new(name.to_owned(), index), spec));
        let found = admin.list_offsets(&all.collect::<Vec<_>>()).await.into_iter();
        found.map(|(id, found)| Ok((id, found?.offset))).collect::<Result<Vec<_>, KafkaError>>()
    };
    let starts = kafka::with_timeout(offsets(OffsetSpec::Earliest)).await?;
    let ends = kafka::with_timeout(offsets(OffsetSpec::Latest)).await?;
    let non_empty = starts.into_iter().zip(ends).filter(|(start, end)| start.1 < end.1);
    let (oldest, newest): (Vec<_>, Vec<_>) = non_empty
        .take(SAMPLED_PARTITIONS)
        .map(|((id, start), (_, end))| ((id.clone(), start), (id, start.max(end - NEWEST_OFFSETS))))
        .unzip();
    if oldest.is_empty() {
        return Ok(false);
    }
    Ok(!is_unkeyed(client, newest).await || !is_unkeyed(client, oldest).await)
}

/// Returns whether records can be read from the positions, and none of them has a key.
async fn is_unkeyed(client: &Client, positions: Vec<(TopicPartition, i64)>) -> bool {
    let config = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        max_partition_fetch_bytes: SAMPLE_BYTES,
        ..ConsumerConfig::default()
    };
    let consumer = Consumer::new(client, config);
    consumer.assign(positions.iter().map(|(id, _)| id.clone()).collect::<Vec<_>>());
    let is_positioned = positions.iter().all(|(id, offset)| consumer.seek(id, *offset).is_ok());
    let records = consumer.poll(SAMPLE_TIMEOUT).await.unwrap_or_default();
    consumer.close().await;
    is_positioned && !records.is_empty() && records.iter().all(|record| record.key.is_none())
}
