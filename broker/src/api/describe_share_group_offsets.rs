//! DescribeShareGroupOffsets (KIP-932): start offsets from the share coordinator, and the lag
//! (KIP-1226), which also needs the end offsets from the partition leaders.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::time::Duration;

use futures_util::future::join_all;
use futures_util::{StreamExt as _, stream};
use groups::share::ShareError;
use protocol::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestTopic as RequestTopic;
use protocol::messages::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponseGroup as ResponseGroup,
    DescribeShareGroupOffsetsResponsePartition as ResponsePartition,
    DescribeShareGroupOffsetsResponseTopic as ResponseTopic,
};
use protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use protocol::messages::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, ListOffsetsRequest,
};
use protocol::{ErrorCode, Str, Uuid};
use quorum::MetadataImage;

use super::list_offsets::LATEST;
use crate::cluster::{Cluster, call_node};
use crate::group::ShareGroups;
use crate::peers::Channel;
use crate::session::RequestContext;
use crate::share::StateSummary;

/// First version with the lag.
const LAG_VERSION: i16 = 1;
const LIST_OFFSETS_VERSION: i16 = 5;
/// How long an unavailable share coordinator is retried.
const SUMMARY_TIMEOUT: Duration = Duration::from_secs(10);
/// The same without the lag. The lag metrics use that version, and prefer a partial result to a late one.
const SHORT_SUMMARY_TIMEOUT: Duration = Duration::from_secs(1);
const MAX_CONCURRENT_GROUPS: usize = 100;
/// The replica id with which ListOffsets returns the high watermark.
const CONSUMER_REPLICA_ID: i32 = -1;

pub(crate) async fn handle(
    groups: &ShareGroups,
    cluster: &Cluster,
    _ctx: &RequestContext,
    mut request: DescribeShareGroupOffsetsRequest,
    version: i16,
) -> DescribeShareGroupOffsetsResponse {
    // A small request must not copy a large group without limit.
    let mut seen = HashSet::new();
    request.groups.retain(|group| seen.insert(group.group_id.clone()));
    let described = stream::iter(request.groups).map(|group| async move {
        let group_id = group.group_id;
        match describe(groups, cluster, &group_id, group.topics, version).await {
            Ok(topics) => ResponseGroup { group_id, topics, ..Default::default() },
            Err(error) => failed_group(group_id, error),
        }
    });
    let groups = described.buffered(MAX_CONCURRENT_GROUPS).collect().await;
    DescribeShareGroupOffsetsResponse { groups, ..Default::default() }
}

async fn describe(
    groups: &ShareGroups,
    cluster: &Cluster,
    group_id: &Str,
    topics: Option<Vec<RequestTopic>>,
    version: i16,
) -> Result<Vec<ResponseTopic>, ShareError> {
    groups.check(group_id)?;
    let image = cluster.image();
    let topics = match topics {
        Some(topics) => topics,
        None => initialized_topics(groups, &image, group_id)?,
    };
    let keys = existing_partitions(&image, &topics);
    let timeout = if version >= LAG_VERSION { SUMMARY_TIMEOUT } else { SHORT_SUMMARY_TIMEOUT };
    let summaries = groups.state.with_timeout(timeout).read_summary(group_id, &keys).await;
    let mut ends = BTreeMap::new();
    if version >= LAG_VERSION {
        ends = end_offsets(cluster, &image, &keys).await;
    }
    let summaries: BTreeMap<_, _> = keys.into_iter().zip(summaries).collect();
    let described = topics.into_iter().map(|RequestTopic { topic_name, partitions }| {
        let topic_id = image.topic(&topic_name).map_or(Uuid::ZERO, |topic| topic.id);
        let partitions =
            partitions.into_iter().map(|index| match summaries.get(&(topic_id, index)) {
                Some(Ok(summary)) => ResponsePartition {
                    start_offset: summary.start_offset,
                    leader_epoch: summary.leader_epoch,
                    lag: ends
                        .get(&(topic_id, index))
                        .and_then(|end| lag(summary, *end))
                        .unwrap_or(-1),
                    ..without_offset(index, None)
                },
                Some(Err(error)) => without_offset(index, Some(*error)),
                None => without_offset(index, None),
            });
        ResponseTopic { topic_name, topic_id, partitions: partitions.collect() }
    });
    Ok(described.collect())
}

fn initialized_topics(
    groups: &ShareGroups,
    image: &MetadataImage,
    group_id: &str,
) -> Result<Vec<RequestTopic>, ErrorCode> {
    let topics = groups.partitions(group_id)?.into_iter().filter_map(|(id, partitions)| {
        let topic_name = image.topic_by_id(&id)?.name.clone();
        Some(RequestTopic { topic_name, partitions: partitions.into_iter().collect() })
    });
    Ok(topics.collect())
}

fn existing_partitions(image: &MetadataImage, topics: &[RequestTopic]) -> Vec<(Uuid, i32)> {
    let mut keys = BTreeSet::new();
    for requested in topics {
        let Some(topic) = image.topic(&requested.topic_name) else { continue };
        let known = requested.partitions.iter().filter(|index| topic.partition(**index).is_some());
        keys.extend(known.map(|index| (topic.id, *index)));
    }
    keys.into_iter().collect()
}

fn lag(summary: &StateSummary, end_offset: i64) -> Option<i64> {
    let completed = i64::from(summary.delivery_complete_count);
    let is_known = summary.start_offset >= 0 && completed >= 0;
    is_known
        .then(|| end_offset.saturating_sub(summary.start_offset.saturating_add(completed)).max(0))
}

/// Returns the high watermarks of the partitions whose leader is available.
async fn end_offsets(
    cluster: &Cluster,
    image: &MetadataImage,
    keys: &[(Uuid, i32)],
) -> BTreeMap<(Uuid, i32), i64> {
    let mut by_leader: BTreeMap<i32, BTreeMap<Str, Vec<_>>> = BTreeMap::new();
    for &(topic_id, partition_index) in keys {
        if let Some(topic) = image.topic_by_id(&topic_id)
            && let Some(state) = topic.partition(partition_index).filter(|state| state.leader >= 0)
        {
            let topics = by_leader.entry(state.leader).or_default();
            let latest =
                ListOffsetsPartition { partition_index, timestamp: LATEST, ..Default::default() };
            topics.entry(topic.name.clone()).or_default().push(latest);
        }
    }
    let calls = by_leader.into_iter().map(|(leader, topics)| async move {
        let topics =
            topics.into_iter().map(|(name, partitions)| ListOffsetsTopic { name, partitions });
        let request = ListOffsetsRequest {
            replica_id: CONSUMER_REPLICA_ID,
            topics: topics.collect(),
            ..Default::default()
        };
        call_node(cluster, leader, Channel::Control, LIST_OFFSETS_VERSION, &request).await
    });
    let responses = join_all(calls).await;
    let mut ends = BTreeMap::new();
    for listed in responses.into_iter().flatten().flat_map(|response| response.topics) {
        let Some(topic) = image.topic(&listed.name) else { continue };
        let found = listed.partitions.iter().filter(|it| it.error_code == ErrorCode::NONE.0);
        ends.extend(found.map(|it| ((topic.id, it.partition_index), it.offset)));
    }
    ends
}

pub(super) fn without_offset(partition_index: i32, error: Option<ErrorCode>) -> ResponsePartition {
    ResponsePartition {
        partition_index,
        start_offset: -1,
        error_code: error.unwrap_or(ErrorCode::NONE).0,
        error_message: error.map(|error| error.message().into()),
        ..Default::default()
    }
}

pub(super) fn failed_group(group_id: Str, error: ShareError) -> ResponseGroup {
    ResponseGroup {
        group_id,
        topics: Vec::new(),
        error_code: error.code.0,
        error_message: Some(error.message.into()),
    }
}
