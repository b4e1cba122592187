//! The consumer: fetches assigned partitions in the background, gives records out by `poll`.
//!
//! `partitions`, `cursor` and `buffer` hold positions and what was fetched, without I/O; `fetcher` is the task that
//! fetches and finds positions; `membership` is the consumer's side of its group; `rebalance` is the state of a
//! rebalance; `assignor`, `sticky` and `wire` are what consumers of a group agree on. `poll` is the only place where a
//! rebalance takes partitions away: between two polls the assignment stands still.

mod assignor;
mod buffer;
mod buffer_limit;
mod config;
mod cursor;
mod error;
mod fetcher;
mod group_metadata;
mod lease;
mod membership;
mod partitions;
mod poll;
mod positions;
mod rebalance;
mod sticky;
mod streams_group;
mod subscribed;
mod topic_watch;
mod wire;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use protocol::records::Record;
use protocol::{ErrorCode, Str, Uuid};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::cluster::Retry;
use crate::group::commit::{Position, commit};
use crate::group::coordinator::Coordinator;
use crate::group::{Identity, offsets};
use crate::{ApiError, Client, ClientError, GroupMember, TopicPartition};
pub use config::{
    AssignmentStrategy, Assignor, AutoOffsetReset, ConsumerConfig, Isolation, UnknownStrategy,
};
pub use error::{CommitError, ConsumeError};
pub use group_metadata::GroupMetadata;
pub use lease::Lease;
pub(crate) use lease::{ASK_AGAIN, Leave};
use partitions::Partitions;
use rebalance::Rebalance;
pub(crate) use wire::{assignment as encode_assignment, partitions_of as decode_assignment};

/// A record that was read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConsumerRecord {
    /// Its topic.
    pub topic: Str,
    /// Its partition.
    pub partition: i32,
    /// Its offset.
    pub offset: i64,
    /// Milliseconds since 1970.
    pub timestamp_ms: i64,
    /// The key.
    pub key: Option<Bytes>,
    /// The value; `None` is a deletion in a compacted topic.
    pub value: Option<Bytes>,
    /// Headers, in order; names may repeat.
    pub headers: Vec<(Str, Option<Bytes>)>,
}

impl ConsumerRecord {
    fn new(topic: Str, partition: i32, record: Record) -> Self {
        Self {
            topic,
            partition,
            offset: record.offset,
            timestamp_ms: record.timestamp,
            key: record.key,
            value: record.value,
            headers: record.headers,
        }
    }

    /// Its partition.
    pub fn topic_partition(&self) -> TopicPartition {
        TopicPartition { topic: self.topic.clone(), partition: self.partition }
    }
}

/// What a rebalance does to the assignment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RebalanceEvent {
    /// These partitions will be given up at the next `poll`: commit before.
    Revoked(Vec<TopicPartition>),
    /// These partitions are assigned now, all of them.
    Assigned(Vec<TopicPartition>),
    /// These partitions are gone: somebody else may have them, commits will be refused.
    Lost(Vec<TopicPartition>),
}

/// Told of rebalances, from within `poll`. It may call the consumer's `commit`, `seek`, `pause`, but not `poll`.
pub trait RebalanceListener: Send + Sync + std::fmt::Debug + 'static {
    /// Partitions are about to be given up; the member joins again when the future ends.
    fn revoked<'a>(&'a self, partitions: &'a [TopicPartition]) -> BoxFuture<'a, ()>;

    /// Partitions were assigned; no records are given out before the future ends.
    fn assigned<'a>(&'a self, partitions: &'a [TopicPartition]) -> BoxFuture<'a, ()>;

    /// Whether partitions that stay are left alone in a rebalance, with their positions and what the listener holds of them. Then
    /// `revoked` and `assigned` are told only which ones go and come. It needs a group whose coordinator assigns (see
    /// [`Consumer::assigned_by_coordinator`]), or [`AssignmentStrategy::CooperativeSticky`]; in others every rebalance takes all partitions
    /// away, as it does unless this is implemented.
    fn keeps_partitions(&self) -> bool {
        false
    }

    /// Partitions were lost without notice. Unless implemented it is the same as `revoked`.
    fn lost<'a>(&'a self, partitions: &'a [TopicPartition]) -> BoxFuture<'a, ()> {
        self.revoked(partitions)
    }
}

/// Reads records. Clones are handles of the same consumer; it ends, leaving its group, when the last one is dropped.
#[derive(Debug, Clone)]
pub struct Consumer {
    shared: Arc<Shared>,
    _running: Arc<tokio_util::sync::DropGuard>,
}

#[derive(Debug)]
struct Shared {
    client: Client,
    config: ConsumerConfig,
    /// The members of the group assign, and not its coordinator.
    is_classic: bool,
    coordinator: Option<Arc<Coordinator>>,
    state: Mutex<State>,
    /// There may be something to fetch.
    fetch: Notify,
    /// There may be something to give out.
    arrived: Notify,
    /// The subscription is new.
    new_subscription: Notify,
    /// One `poll` at a time.
    polling: tokio::sync::Mutex<()>,
    /// `close` was called: a poll that waits shall end.
    closing: CancellationToken,
    stop: CancellationToken,
}

#[derive(Debug)]
struct State {
    subscription: Vec<Str>,
    strategy: AssignmentStrategy,
    listener: Option<Arc<dyn RebalanceListener>>,
    member: Option<GroupMember>,
    partitions: Partitions,
    /// See [`Consumer::limit_buffer`].
    buffer_limit: Option<usize>,
    rebalance: Rebalance,
    /// The one of a classic group in which the partitions were assigned.
    generation: i32,
    /// Those partitions that the listener was told to have.
    announced: Vec<TopicPartition>,
    /// How often partitions were lost.
    losses: u64,
    /// How often partitions were given up or lost.
    departures: u64,
    events: VecDeque<RebalanceEvent>,
    /// What the next `poll` reports.
    errors: VecDeque<ConsumeError>,
    in_poll: bool,
    last_poll: Instant,
    last_auto_commit: Instant,
    /// What this member looks after as the leader.
    watch: topic_watch::Watch,
    subscribed: subscribed::SubscribedTopics,
}

impl Consumer {
    /// A consumer with nothing assigned. With [`Consumer::subscribe`] it joins its group as [`Consumer::assigned_by_coordinator`] does,
    /// unless `group_instance_id`, `session_timeout_ms` or `heartbeat_interval_ms` is set: then as [`Consumer::classic`] does, where
    /// these count.
    pub fn new(client: &Client, config: ConsumerConfig) -> Self {
        let is_classic = config.needs_classic_protocol();
        Self::start(client, config, is_classic)
    }

    /// As [`Consumer::new`], but always under the classic protocol, Kafka's `group.protocol=classic`: the group's leader assigns the
    /// partitions.
    pub fn classic(client: &Client, config: ConsumerConfig) -> Self {
        Self::start(client, config, true)
    }

    /// As [`Consumer::new`], but under the protocol of KIP-848, Kafka's `group.protocol=consumer`, whatever is set, if the cluster and
    /// the group support it, and else under the classic one. The group's own `consumer.session.timeout.ms` counts, and its
    /// `consumer.heartbeat.interval.ms`. After a crash a static member cannot join before its session is over.
    pub fn assigned_by_coordinator(client: &Client, config: ConsumerConfig) -> Self {
        Self::start(client, config, false)
    }

    /// Spreads the group's partitions so, and not as [`ConsumerConfig::assignor`] says. To be called before [`Consumer::subscribe`].
    #[must_use]
    pub fn with_strategy(self, strategy: AssignmentStrategy) -> Self {
        self.shared.state.lock().strategy = strategy;
        self
    }

    fn start(client: &Client, config: ConsumerConfig, is_classic: bool) -> Self {
        let stop = CancellationToken::new();
        let group = config.group_id.as_deref();
        let shared = Arc::new(Shared {
            client: client.clone(),
            coordinator: group.map(|group| Arc::new(Coordinator::new(client, group))),
            state: Mutex::new(State::new(config.assignor.into(), Instant::now())),
            config,
            is_classic,
            fetch: Notify::new(),
            arrived: Notify::new(),
            new_subscription: Notify::new(),
            polling: tokio::sync::Mutex::new(()),
            closing: CancellationToken::new(),
            stop: stop.clone(),
        });
        tokio::spawn(fetcher::run(Arc::clone(&shared)));
        Self { shared, _running: Arc::new(stop.drop_guard()) }
    }

    /// Shares the topics' partitions with the other members of the group. Rebalances are told by
    /// [`Consumer::take_rebalance_events`].
    pub fn subscribe(&self, topics: Vec<String>) -> Result<(), ConsumeError> {
        self.subscribe_to(topics, None)
    }

    /// As [`Consumer::subscribe`], with somebody to be told of rebalances.
    pub fn subscribe_with(
        &self,
        topics: Vec<String>,
        listener: Arc<dyn RebalanceListener>,
    ) -> Result<(), ConsumeError> {
        self.subscribe_to(topics, Some(listener))
    }

    fn subscribe_to(
        &self,
        topics: Vec<String>,
        listener: Option<Arc<dyn RebalanceListener>>,
    ) -> Result<(), ConsumeError> {
        let coordinator = self.shared.coordinator.as_ref().ok_or(ConsumeError::NoGroup)?;
        let member = {
            let mut state = self.shared.state.lock();
            let topics: Vec<Str> = topics.into_iter().map(Str::from).collect();
            state.subscribed.set(&topics);
            state.subscription = topics;
            state.listener = listener;
            state.announced.clear();
            state.last_poll = Instant::now();
            state.member.clone()
        };
        self.shared.new_subscription.notify_one();
        match member {
            Some(member) => member.rejoin(),
            None => {
                let member = membership::start(&self.shared, coordinator);
                self.shared.state.lock().member = Some(member);
            }
        }
        Ok(())
    }

    /// Reads exactly these partitions, outside any group's assignment. Those that stay keep their positions.
    pub fn assign(&self, partitions: Vec<TopicPartition>) {
        let mut state = self.shared.state.lock();
        state.subscription.clear();
        state.subscribed.set(&[]);
        state.member = None;
        state.rebalance = Rebalance::None;
        state.generation = wire::NO_GENERATION;
        state.partitions.set(&partitions, true);
        drop(state);
        self.shared.fetch.notify_one();
    }

    /// The partitions that are assigned now.
    pub fn assignment(&self) -> Vec<TopicPartition> {
        self.shared.state.lock().partitions.ids()
    }

    /// Rebalances since the last call, oldest first. Only without a [`RebalanceListener`]. After a `Revoked` event
    /// `poll` returns at once, and the partitions are given up with the poll after that. After a `Lost` event it returns
    /// at once, too.
    pub fn take_rebalance_events(&self) -> Vec<RebalanceEvent> {
        self.shared.state.lock().events.drain(..).collect()
    }

    /// Goes on at an offset.
    pub fn seek(&self, partition: &TopicPartition, offset: i64) -> Result<(), ConsumeError> {
        self.seek_behind(partition, offset, -1)
    }

    /// As [`Consumer::seek`], for an offset behind a record that was read before, under the leader epoch of
    /// [`Consumer::leader_epoch`]. If the partition has lost that record since, reading goes on where its log parts from the one
    /// that was read, which may have other records at the same offsets.
    pub fn seek_behind(
        &self,
        partition: &TopicPartition,
        offset: i64,
        leader_epoch: i32,
    ) -> Result<(), ConsumeError> {
        let result = self.shared.state.lock().partitions.seek(partition, offset, leader_epoch);
        self.shared.fetch.notify_one();
        result
    }

    /// The next `poll` goes on where the group has committed, as after an assignment.
    pub fn seek_to_committed(&self, partition: &TopicPartition) -> Result<(), ConsumeError> {
        let result = self.shared.state.lock().partitions.seek_to_committed(partition);
        self.shared.fetch.notify_one();
        result
    }

    /// The offset after the last record that `poll` gave; `None` while it is not known or not assigned.
    pub fn position(&self, partition: &TopicPartition) -> Option<i64> {
        self.shared.state.lock().partitions.position(partition)
    }

    /// How many offsets the position is before the end of the partition, as of the last fetch; `None` before the first. For a consumer
    /// of committed records the partition ends where its oldest open transaction begins.
    pub fn current_lag(&self, partition: &TopicPartition) -> Option<i64> {
        self.shared.state.lock().partitions.lag(partition)
    }

    /// The id of the topic that the partition's last records from `poll` belong to, before the first ones the id of the
    /// topic that is read; `None` when the broker is too old to tell. When a topic is deleted and created again, it
    /// changes in the `poll` that gives the first records of the new one, and not between two polls.
    pub fn topic_id(&self, partition: &TopicPartition) -> Option<Uuid> {
        self.shared.state.lock().partitions.topic_id(partition)
    }

    /// The leader epoch under which the partition's last records from `poll` were written: a `poll` gives records of one epoch
    /// for each partition. Of two records at the same offset, the later one has the higher epoch. Before the first `poll` it is
    /// that of the record before the position, if the group has committed it; `None` when it is not known.
    pub fn leader_epoch(&self, partition: &TopicPartition) -> Option<i32> {
        self.shared.state.lock().partitions.leader_epoch(partition)
    }

    /// Gives out no records of these partitions until they are resumed.
    pub fn pause(&self, partitions: &[TopicPartition]) {
        self.shared.state.lock().partitions.set_paused(partitions, true);
    }

    /// Ends a pause.
    pub fn resume(&self, partitions: &[TopicPartition]) {
        self.shared.state.lock().partitions.set_paused(partitions, false);
        self.shared.fetch.notify_one();
        self.shared.arrived.notify_one();
    }

    /// Commits offsets for the group: of each partition the offset of the *next* record to be read.
    ///
    /// They count for the topics of [`Consumer::topic_id`]. If a topic was deleted since `poll` gave its last records,
    /// its offsets are left out, and say nothing about another topic that has the name now.
    pub async fn commit(&self, offsets: &[(TopicPartition, i64)]) -> Result<(), CommitError> {
        let position = |(partition, offset): &(TopicPartition, i64)| Position {
            partition: partition.clone(),
            topic_id: self.topic_id(partition).unwrap_or(Uuid::ZERO),
            offset: *offset,
            leader_epoch: self.shared.epoch_before(partition, *offset),
        };
        self.shared.commit(offsets.iter().map(position).collect()).await
    }

    /// As [`Consumer::commit`], for a caller that knows itself which topics its offsets belong to: each comes with its
    /// topic's id (zero: whichever topic has the name now).
    pub async fn commit_with_topic_ids(
        &self,
        offsets: &[(TopicPartition, Uuid, i64)],
    ) -> Result<(), CommitError> {
        let position = |(partition, topic_id, offset): &(TopicPartition, Uuid, i64)| Position {
            partition: partition.clone(),
            topic_id: *topic_id,
            offset: *offset,
            leader_epoch: self.shared.epoch_before(partition, *offset),
        };
        self.shared.commit(offsets.iter().map(position).collect()).await
    }

    /// What the group has committed; partitions without are left out.
    pub async fn committed(
        &self,
        partitions: &[TopicPartition],
    ) -> Result<Vec<(TopicPartition, i64)>, CommitError> {
        let coordinator = self.shared.coordinator.as_ref().ok_or(CommitError::NoGroup)?;
        let found = offsets::fetch(coordinator, Some(partitions), true).await?;
        Ok(partitions.iter().filter_map(|p| Some((p.clone(), found.get(p)?.0))).collect())
    }

    /// Whether the consumer's assignment is still its own, as far as it can tell: a member of a group that has not heard
    /// of its coordinator for the session timeout (because the process was stopped, for example) may have lost it to
    /// others without knowing. When it has lost it, and has joined the group again since, its partitions count as lost
    /// until `poll` has reported that. `poll` gives no records then; whoever writes something on behalf of the assignment
    /// should ask before. Always true outside of a group.
    pub fn is_member(&self) -> bool {
        self.shared.is_member()
    }

    /// Whether the coordinator has taken a request that this member of a group sent after `time`: until then another one with the same
    /// `group_instance_id` could have its place. Always true outside of a group.
    pub fn is_confirmed_since(&self, time: Instant) -> bool {
        let member = self.shared.state.lock().member.clone();
        member.is_none_or(|member| member.is_confirmed_since(time))
    }

    /// The id in the group; empty outside of one.
    pub fn member_id(&self) -> Str {
        let member = self.shared.state.lock().member.clone();
        member.map_or(Str::EMPTY, |m| m.member_id())
    }

    /// Gives up the partitions (telling the listener, committing if that is automatic), leaves the group and ends.
    pub async fn close(&self) {
        self.shared.closing.cancel();
        let _one = self.shared.polling.lock().await;
        // Still a member while it hands over, or its commits would be refused.
        let member = self.shared.state.lock().member.clone();
        if self.shared.has_lost() {
            self.shared.lose().await;
        } else if member.is_some() {
            self.shared.hand_over(&[]).await;
        } else if self.shared.config.auto_commit_interval_ms.is_some() {
            self.shared.commit_positions(self.shared.client.config().retry_timeout()).await;
        }
        self.shared.stop.cancel();
        self.shared.arrived.notify_one();
        self.shared.state.lock().member = None;
        if let Some(member) = member {
            member.leave().await;
        }
    }
}

impl State {
    fn new(strategy: AssignmentStrategy, now: Instant) -> Self {
        Self {
            subscription: Vec::new(),
            strategy,
            listener: None,
            member: None,
            partitions: Partitions::default(),
            buffer_limit: None,
            rebalance: Rebalance::None,
            generation: wire::NO_GENERATION,
            announced: Vec::new(),
            losses: 0,
            departures: 0,
            events: VecDeque::new(),
            errors: VecDeque::new(),
            in_poll: false,
            last_poll: now,
            last_auto_commit: now,
            watch: topic_watch::Watch::default(),
            subscribed: subscribed::SubscribedTopics::default(),
        }
    }

    /// Whether these partitions are assigned, and have been since there were so many departures.
    fn has_kept(&self, positions: &[Position], departures: u64) -> bool {
        let assigned = self.partitions.ids();
        self.departures == departures && positions.iter().all(|p| assigned.contains(&p.partition))
    }
}

impl Shared {
    fn is_member(&self) -> bool {
        // The member has locks of its own.
        let member = self.state.lock().member.clone();
        // In this order: the partitions count as lost before the member has its next generation.
        member.as_ref().is_none_or(GroupMember::is_current) && !self.has_lost()
    }

    /// Whether the partitions were lost and `poll` has not given them up yet.
    fn has_lost(&self) -> bool {
        self.state.lock().has_lost()
    }

    fn epoch_before(&self, partition: &TopicPartition, offset: i64) -> i32 {
        self.state.lock().partitions.epoch_before(partition, offset)
    }

    async fn commit(&self, positions: Vec<Position>) -> Result<(), CommitError> {
        self.commit_within(positions, self.client.config().retry_timeout()).await
    }

    /// Commits, and tries again for so long where it may succeed later.
    async fn commit_within(
        &self,
        positions: Vec<Position>,
        patience: Duration,
    ) -> Result<(), CommitError> {
        let coordinator = self.coordinator.as_ref().ok_or(CommitError::NoGroup)?;
        if positions.is_empty() {
            return Ok(());
        }
        let instance = self.config.group_instance_id.as_deref();
        let departures = self.state.lock().departures;
        let mut retry = Retry::within(&self.client, patience);
        let mut refusal = None;
        loop {
            let member = self.state.lock().member.clone();
            let identity = match member.map(|member| member.identity()) {
                // The coordinator would accept it: an empty group takes offsets from anybody, and a member that has joined again
                // since it lost its partitions has a valid generation. Their next owner may have committed later offsets.
                Some(identity) if identity.generation < 0 || self.has_lost() => {
                    let error = ApiError::new(ErrorCode::UNKNOWN_MEMBER_ID);
                    return Err(CommitError::Rebalanced(error));
                }
                identity => identity.unwrap_or(Identity::NOBODY),
            };
            // Under its present epoch the coordinator would take the offsets of a partition that is somebody else's by now. This is asked
            // after the epoch was read: the next one comes only when the partition is given up.
            if let Some(error) = refusal.take()
                && !self.state.lock().has_kept(&positions, departures)
            {
                return Err(error);
            }
            match commit(coordinator, &identity, instance, positions.clone()).await {
                // The answer to a heartbeat or join that brings a higher epoch or generation may be on its way.
                Err(error) if self.may_succeed_later(&error) => {
                    retry.again_later(error.clone()).await?;
                    refusal = Some(CommitError::from(error));
                }
                result => return Ok(result?),
            }
        }
    }

    /// Whether a commit was refused because it was made between two epochs or generations, in both of which the member may have the
    /// partitions.
    fn may_succeed_later(&self, refusal: &ClientError) -> bool {
        match refusal.code() {
            Some(ErrorCode::STALE_MEMBER_EPOCH) => true,
            Some(ErrorCode::ILLEGAL_GENERATION | ErrorCode::REBALANCE_IN_PROGRESS) => {
                self.cooperates()
            }
            _ => false,
        }
    }

    /// Commits what `poll` gave; a failure is only logged, the next commit makes up for it.
    async fn commit_positions(&self, patience: Duration) {
        let positions = self.state.lock().partitions.positions();
        if let Err(error) = self.commit_within(positions, patience).await {
            tracing::warn!(%error, "automatic commit");
        }
    }
}
