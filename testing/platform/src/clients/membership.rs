//! A consumer's membership and offsets. Classic members are static and rebalance eagerly; members
//! of a streams group keep the tasks that stay assigned.

use std::collections::BTreeMap;

use client::{ApiError, CommitError, CommittedOffset, ConsumeError, RebalanceEvent, StreamsMember};
use protocol::{ErrorCode, Str, TopicPartition, Uuid};

use super::consumer::State;
use super::{Consumer, LEADER_EPOCH};
use crate::cluster::committed_offset;
use crate::cluster::group::{Group, Subtopology};
use crate::process::{RETRY, is_offline};
use crate::time::{Instant, elapsed_ms, sleep};
use crate::{Cluster, PARTITIONS, Process, Request, cluster, trace};

#[derive(Debug, Default)]
pub(super) struct Membership {
    name: String,
    is_classic: bool,
    subscription: Vec<Subtopology>,
    id: Option<usize>,
    /// The generation of the current assignment.
    generation: usize,
    /// The partitions that remain when the next poll completes a revocation.
    staying: Option<Vec<TopicPartition>>,
    standbys: Vec<(Str, i32)>,
    events: Vec<RebalanceEvent>,
    losses: u32,
}

impl Membership {
    pub(super) fn new(instance_id: Option<String>) -> Membership {
        let is_classic = instance_id.is_some();
        Membership { is_classic, name: instance_id.unwrap_or_default(), ..Membership::default() }
    }

    fn is_expired(&self, group: &Group) -> bool {
        self.id.is_some_and(|id| !group.members.contains_key(&id))
    }
}

impl State {
    /// Takes the next step of a rebalance, and returns whether it has an event.
    pub(super) fn rebalance(&mut self, group: &mut Group) -> bool {
        let Some(event) = self.next_event(group) else { return false };
        trace(format_args!("{event:?}"));
        self.membership.events.push(event);
        true
    }

    fn next_event(&mut self, group: &mut Group) -> Option<RebalanceEvent> {
        let member = &mut self.membership;
        if member.subscription.is_empty() {
            return None;
        }
        if member.is_expired(group) {
            member.id = None;
            member.staying = None;
            member.losses += 1;
            let lost: Vec<_> = std::mem::take(&mut self.cursors).into_keys().collect();
            return (!lost.is_empty()).then_some(RebalanceEvent::Lost(lost));
        }
        let id =
            *member.id.get_or_insert_with(|| group.join(member.name.clone(), Process::current()));
        if member.generation == group.generation {
            return None;
        }
        if let Some(staying) = member.staying.take() {
            self.cursors.retain(|partition, _| staying.contains(partition));
            group.acquire(id, &staying);
        }
        let target = group.target(id, &member.subscription);
        let (staying, revoked): (Vec<_>, Vec<_>) = self
            .cursors
            .keys()
            .cloned()
            .partition(|of| !member.is_classic && target.active.contains(of));
        if !revoked.is_empty() {
            member.staying = Some(staying);
            return Some(RebalanceEvent::Revoked(revoked));
        }
        if !group.acquire(id, &target.active) {
            return None;
        }
        member.generation = group.generation;
        member.standbys = target.standbys;
        self.assign(&target.active);
        Some(RebalanceEvent::Assigned(target.active))
    }
}

#[derive(Debug, Clone)]
pub struct Lease {
    consumer: Consumer,
    losses: u32,
}

impl Lease {
    pub fn has_ended(&self) -> bool {
        let member = &self.consumer.0.lock().membership;
        member.losses != self.losses || cluster(|cluster| member.is_expired(&cluster.group))
    }
}

#[derive(Debug)]
pub struct GroupMetadata {
    member: Option<usize>,
    metadata: BTreeMap<TopicPartition, Str>,
}

impl GroupMetadata {
    pub fn set_leader_epoch(&mut self, _: TopicPartition, _: i32) {}

    pub fn set_offset_metadata(&mut self, id: TopicPartition, metadata: Str) {
        self.metadata.insert(id, metadata);
    }

    pub(super) fn offset(&self, id: &TopicPartition, offset: i64) -> CommittedOffset {
        committed_offset(offset, LEADER_EPOCH, self.metadata.get(id).cloned().unwrap_or_default())
    }

    pub(super) fn check(&self, cluster: &Cluster) -> Result<(), ApiError> {
        let member = self.member.filter(|id| cluster.group.members.contains_key(id));
        member.map(drop).ok_or(ApiError::new(ErrorCode::UNKNOWN_MEMBER_ID))
    }
}

/// A topic can be missing while another worker recreates it for a rebuild.
fn with_partition_count(topic: Str) -> (Str, i32) {
    let count = cluster(|cluster| cluster.partition_count(&topic)).unwrap_or(PARTITIONS);
    (topic, count)
}

impl Consumer {
    pub fn subscribe(&self, topics: Vec<String>) -> Result<(), ConsumeError> {
        let topics = topics.into_iter().map(Str::from).map(with_partition_count).collect();
        self.0.lock().membership.subscription =
            vec![Subtopology { id: Str::EMPTY, topics, has_standby: false }];
        Ok(())
    }

    pub fn join_streams_group(&self, who: StreamsMember) -> Result<(), ConsumeError> {
        let member = &mut self.0.lock().membership;
        member.name = who.member_id.to_string();
        for part in who.topology.subtopologies {
            let mut topics = part.source_topics;
            topics.extend(part.repartition_source_topics.into_iter().map(|topic| topic.name));
            let topics = topics.into_iter().map(with_partition_count).collect();
            let has_standby = !part.state_changelog_topics.is_empty();
            member.subscription.push(Subtopology { id: part.subtopology_id, topics, has_standby });
        }
        Ok(())
    }

    pub fn take_rebalance_events(&self) -> Vec<RebalanceEvent> {
        std::mem::take(&mut self.0.lock().membership.events)
    }

    pub fn standby_tasks(&self) -> Vec<(Str, i32)> {
        self.0.lock().membership.standbys.clone()
    }

    pub fn lease(&self) -> Lease {
        Lease { consumer: self.clone(), losses: self.0.lock().membership.losses }
    }

    pub fn is_member(&self) -> bool {
        self.group_metadata().is_ok()
    }

    pub fn is_confirmed_since(&self, _: Instant) -> bool {
        self.is_member() && !is_offline()
    }

    pub fn group_metadata(&self) -> Result<GroupMetadata, CommitError> {
        let group =
            GroupMetadata { member: self.0.lock().membership.id, metadata: BTreeMap::new() };
        cluster(|cluster| group.check(cluster)).map_err(CommitError::Rebalanced)?;
        Ok(group)
    }

    pub async fn commit_with_metadata(
        &self,
        offsets: Vec<(TopicPartition, Uuid, i64, Str)>,
    ) -> Result<(), CommitError> {
        if offsets.is_empty() {
            return Ok(());
        }
        let group = self.group_metadata()?;
        let offsets = offsets
            .into_iter()
            .map(|(id, _, offset, metadata)| (id, committed_offset(offset, LEADER_EPOCH, metadata)))
            .collect();
        let commit =
            |cluster: &mut Cluster| group.check(cluster).map(|()| cluster.commit_offsets(offsets));
        Request::CommitOffsets.send(commit).await.map_err(CommitError::Rebalanced)
    }

    pub async fn committed_with_metadata(
        &self,
        ids: &[TopicPartition],
    ) -> Result<Vec<(TopicPartition, CommittedOffset)>, CommitError> {
        let stable = |cluster: &mut Cluster| {
            let found =
                ids.iter().filter_map(|id| Some((id.clone(), cluster.offsets.get(id)?.clone())));
            (!cluster.has_pending_offsets(ids)).then(|| found.collect())
        };
        loop {
            match Request::FetchOffsets.send(stable).await {
                Some(offsets) => return Ok(offsets),
                None => sleep(RETRY).await,
            }
        }
    }

    pub async fn close_without_leaving(&self) {
        let member = &mut self.0.lock().membership;
        member.losses += 1;
        if let Some(id) = member.id.take() {
            cluster(|cluster| cluster.group.detach(id, elapsed_ms()));
        }
    }

    pub async fn close_permanently(&self) {
        self.close_without_leaving().await;
        if !is_offline() {
            cluster(|cluster| cluster.group.remove(&self.0.lock().membership.name));
        }
    }

    pub async fn close(&self) {
        self.close_without_leaving().await;
        let member = &self.0.lock().membership;
        if !member.is_classic && !is_offline() {
            cluster(|cluster| cluster.group.remove(&member.name));
        }
    }
}
