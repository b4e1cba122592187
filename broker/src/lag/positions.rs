//! Collects the committed offsets in the partitions that this broker leads.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use groups::{OFFSETS_TOPIC, State};
use parking_lot::Mutex;
use protocol::Str;
use protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use protocol::messages::{ListGroupsRequest, OffsetFetchRequest};

use super::Sources;
use crate::partition::Partition;
use crate::peers::{Channel, PeerError};

const LIST_GROUPS_VERSION: i16 = 4;
const OFFSET_FETCH_VERSION: i16 = 8;
const TIMEOUT: Duration = Duration::from_secs(2);
const GROUPS_PER_REQUEST: usize = 100;
const CONCURRENT_COORDINATORS: usize = 8;
/// Groups with longer ids are omitted, because every series repeats the id.
const MAX_GROUP_ID_BYTES: usize = 512;

/// A group's position in a partition.
pub(super) struct Position {
    pub(super) group: Str,
    pub(super) partition: Arc<Partition>,
    /// The retained offsets that the group has not committed.
    pub(super) remaining: Range<i64>,
    has_members: bool,
}

#[derive(Default)]
pub(super) struct Positions {
    pub(super) kept: Vec<Position>,
    /// Number of positions that exceeded a limit.
    pub(super) omitted: usize,
}

impl Positions {
    /// Adds a group's offsets in one topic, given as partition index and offset.
    fn add(
        &mut self,
        sources: &Sources,
        (group, state): (&str, &str),
        topic: &str,
        offsets: impl Iterator<Item = (i32, i64)>,
    ) {
        let view = sources.partitions.view();
        let Some(topic) = view.by_name(topic) else { return };
        // A view into the response would keep all of it in memory.
        let group = Str::copy(group);
        for (index, offset) in offsets.filter(|(_, offset)| *offset >= 0) {
            let Ok(partition) = topic.partition(index) else { continue };
            let Some(log) = partition.consumable() else { continue };
            if group.len() > MAX_GROUP_ID_BYTES {
                self.omitted += 1;
                continue;
            }
            self.kept.push(Position {
                group: group.clone(),
                partition: Arc::clone(partition),
                remaining: offset.max(log.start).min(log.end)..log.end,
                has_members: state != State::Empty.name(),
            });
        }
        if self.kept.len() / 2 > sources.limit {
            self.truncate(sources.limit);
        }
    }

    /// Keeps groups with members first, so that abandoned groups cannot displace them, and then the
    /// largest lags.
    fn truncate(&mut self, limit: usize) {
        self.kept.sort_by_key(|position| {
            Reverse((position.has_members, position.remaining.end - position.remaining.start))
        });
        self.omitted += self.kept.len().saturating_sub(limit);
        self.kept.truncate(limit);
    }
}

/// Queries all coordinators. The groups of an unavailable coordinator are missing from the result.
pub(super) async fn collect(sources: &Sources) -> Positions {
    let image = sources.cluster.image();
    let partitions = image.topic(OFFSETS_TOPIC).into_iter().flat_map(|topic| topic.iter());
    let coordinators: BTreeSet<i32> =
        partitions.map(|(_, partition)| partition.leader).filter(|id| *id >= 0).collect();
    let positions = Mutex::new(Positions::default());
    let shared = &positions;
    stream::iter(coordinators)
        .for_each_concurrent(CONCURRENT_COORDINATORS, |node| async move {
            if node == sources.cluster.node_id {
                collect_local(sources, shared).await;
            } else if let Err(error) = collect_remote(sources, node, shared).await {
                tracing::debug!(node, %error, "cannot fetch committed offsets for the lag metrics");
            }
        })
        .await;
    let mut positions = positions.into_inner();
    positions.truncate(sources.limit);
    positions
}

async fn collect_local(sources: &Sources, positions: &Mutex<Positions>) {
    for group in sources.groups.list().1 {
        let topics = sources.groups.fetch(&group.group_id, None, false).unwrap_or_default();
        for (topic, offsets) in topics {
            let offsets = offsets.iter().map(|partition| (partition.partition, partition.offset));
            positions.lock().add(sources, (&group.group_id, group.state), &topic, offsets);
        }
        tokio::task::yield_now().await;
    }
}

async fn collect_remote(
    sources: &Sources,
    node: i32,
    positions: &Mutex<Positions>,
) -> Result<(), PeerError> {
    let (peers, list) = (&sources.cluster.peers, ListGroupsRequest::default());
    let listed = peers.call(node, Channel::Lag, LIST_GROUPS_VERSION, &list, TIMEOUT).await?;
    for listed in listed.groups.chunks(GROUPS_PER_REQUEST) {
        let mut request = OffsetFetchRequest::default();
        request.groups.extend(listed.iter().map(|group| OffsetFetchRequestGroup {
            group_id: group.group_id.clone(),
            topics: None,
            ..Default::default()
        }));
        let fetched =
            peers.call(node, Channel::Lag, OFFSET_FETCH_VERSION, &request, TIMEOUT).await?;
        for (fetched, listed) in fetched.groups.iter().zip(listed) {
            let group = (&*fetched.group_id, &*listed.group_state);
            for topic in &fetched.topics {
                let offsets = topic
                    .partitions
                    .iter()
                    .map(|partition| (partition.partition_index, partition.committed_offset));
                positions.lock().add(sources, group, &topic.name, offsets);
            }
        }
    }
    Ok(())
}
