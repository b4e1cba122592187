//! Collects the groups' committed offsets and assignments in the partitions that this broker leads.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use futures_util::{StreamExt as _, stream};
use groups::OFFSETS_TOPIC;
use parking_lot::Mutex;
use protocol::messages::list_groups_response::ListedGroup;
use protocol::{ErrorCode, Str};

use super::Sources;
use super::coordinator::{Coordinator, Offsets, Owner, Owners, QueryError, has_members};
use crate::partition::Partition;

const GROUPS_PER_REQUEST: usize = 100;
const CONCURRENT_COORDINATORS: usize = 8;
/// Groups with longer ids are omitted, because every series repeats the id.
const MAX_GROUP_ID_BYTES: usize = 512;

/// A group's position in a partition.
pub(super) struct Position {
    pub(super) group: Str,
    pub(super) partition: Arc<Partition>,
    /// The offsets from the log start to the high watermark.
    pub(super) log: Range<i64>,
    pub(super) committed: Option<i64>,
    pub(super) owner: Option<Owner>,
    pub(super) has_members: bool,
}

#[derive(Default)]
pub(super) struct Positions {
    pub(super) kept: Vec<Position>,
    /// Number of positions that exceeded a limit, plus one for each failed query.
    pub(super) omitted: usize,
}

impl Positions {
    /// Adds the partitions in which a group has a committed offset or an owner.
    fn add(
        &mut self,
        sources: &Sources,
        listed: &ListedGroup,
        offsets: Vec<(Str, i32, Result<i64, ErrorCode>)>,
        mut owners: BTreeMap<(Str, i32), Owner>,
    ) {
        self.omitted += offsets.iter().filter(|(_, _, offset)| offset.is_err()).count();
        let view = sources.partitions.view();
        // A view into the response would keep all of it in memory.
        let group = Str::copy(&listed.group_id);
        let mut push = |(topic, index): (Str, i32), committed, owner| {
            let Some(Ok(partition)) = view.by_name(&topic).map(|topic| topic.partition(index))
            else {
                return;
            };
            let Some(log) = partition.consumable() else { return };
            if group.len() > MAX_GROUP_ID_BYTES {
                self.omitted += 1;
                return;
            }
            self.kept.push(Position {
                group: group.clone(),
                partition: Arc::clone(partition),
                log,
                committed,
                owner,
                has_members: has_members(listed),
            });
        };
        for (topic, index, offset) in offsets {
            let key = (topic, index);
            let owner = owners.remove(&key);
            match offset {
                Ok(offset @ 0..) => push(key, Some(offset), owner),
                Ok(_) if owner.is_some() => push(key, None, owner),
                _ => {}
            }
        }
        for (key, owner) in owners {
            push(key, None, Some(owner));
        }
        if self.kept.len() / 2 > sources.limit {
            self.truncate(sources.limit);
        }
    }

    /// Keeps groups with members first, so that abandoned groups cannot displace them, and then the
    /// largest lags.
    fn truncate(&mut self, limit: usize) {
        self.kept.sort_by_key(|position| {
            let lag = position.committed.map_or(0, |offset| (position.log.end - offset).max(0));
            Reverse((position.has_members, lag))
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
            if let Err(error) = collect_from(sources, node, shared).await {
                tracing::debug!(node, %error, "cannot fetch committed offsets for the lag metrics");
                shared.lock().omitted += 1;
            }
        })
        .await;
    let mut positions = positions.into_inner();
    positions.truncate(sources.limit);
    positions
}

async fn collect_from(
    sources: &Sources,
    node: i32,
    positions: &Mutex<Positions>,
) -> Result<(), QueryError> {
    let coordinator = Coordinator { cluster: &sources.cluster, node };
    let mut groups = coordinator.list().await?;
    let share_groups: Vec<_> = groups.extract_if(.., |group| group.group_type == "share").collect();
    for listed in groups.chunks(GROUPS_PER_REQUEST) {
        let offsets = coordinator.offsets(listed).await?;
        add_groups(sources, &coordinator, listed, offsets, positions).await;
    }
    // These come last, so that an unavailable share coordinator does not hide the other groups.
    for listed in share_groups.chunks(GROUPS_PER_REQUEST) {
        let offsets = coordinator.share_offsets(listed).await?;
        add_groups(sources, &coordinator, listed, offsets, positions).await;
    }
    Ok(())
}

async fn add_groups(
    sources: &Sources,
    coordinator: &Coordinator<'_>,
    listed: &[ListedGroup],
    mut offsets: Offsets,
    positions: &Mutex<Positions>,
) {
    let mut owners = coordinator.owners(listed).await.unwrap_or_else(|error| {
        let node = coordinator.node;
        tracing::debug!(node, %error, "cannot fetch assignments for the lag metrics");
        positions.lock().omitted += 1;
        Owners::new()
    });
    for group in listed {
        let owners = owners.remove(&group.group_id).unwrap_or_default();
        match offsets.remove(&group.group_id) {
            Some(offsets) => positions.lock().add(sources, group, offsets, owners),
            // After an error, every assigned partition would appear to have no commit.
            None => positions.lock().omitted += 1,
        }
    }
}
