//! Membership of a group: of a classic one, with a protocol of the caller's, or of one whose coordinator assigns (`heartbeats`).
//!
//! `member` is the task that joins, keeps the membership by heartbeats and joins again; `join` is one round of
//! JoinGroup and SyncGroup; `kept` is about members that work on meanwhile; `lost` is what follows when the group goes on
//! without the member; `coordinator` finds the broker in charge; `commit` writes the group's committed offsets, `offsets` and
//! `fetch_by_id` read them.

pub(crate) mod commit;
pub(crate) mod coordinator;
pub(crate) mod fetch_by_id;
pub(crate) mod heartbeats;
mod join;
mod kept;
mod lost;
mod member;
pub(crate) mod offsets;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use protocol::{ErrorCode, Str};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::{ApiError, Client, ClientError};
use coordinator::Coordinator;

/// Settings of a member; the defaults are those of Kafka's Java consumer.
#[derive(Debug, Clone)]
pub struct GroupConfig {
    /// The group.
    pub group_id: String,
    /// A name that survives restarts of the member (static membership, KIP-345).
    pub group_instance_id: Option<String>,
    /// The coordinator drops a member that it has not heard of for this long. Default 45 000.
    pub session_timeout_ms: u32,
    /// The coordinator waits this long for members to join again. Default 300 000.
    pub rebalance_timeout_ms: u32,
    /// Default 3 000.
    pub heartbeat_interval_ms: u32,
}

impl GroupConfig {
    /// Defaults for a group.
    pub fn new(group_id: impl Into<String>) -> Self {
        Self {
            group_id: group_id.into(),
            group_instance_id: None,
            session_timeout_ms: 45_000,
            rebalance_timeout_ms: 300_000,
            heartbeat_interval_ms: 3_000,
        }
    }
}

/// A member as the group's leader sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JoinedMember {
    /// Given by the coordinator.
    pub member_id: Str,
    /// The member's own lasting name, if it has one.
    pub instance_id: Option<Str>,
    /// What the member said under the chosen protocol.
    pub metadata: Bytes,
}

/// What a member got in a generation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assigned {
    /// This member.
    pub member_id: Str,
    /// The generation.
    pub generation: i32,
    /// The member that assigned.
    pub leader_id: Str,
    /// The protocol that was chosen.
    pub protocol: Str,
    /// What the leader assigned; empty when it assigned nothing to this member.
    pub data: Bytes,
}

impl Assigned {
    /// Whether this member assigned.
    pub fn is_leader(&self) -> bool {
        self.member_id == self.leader_id
    }
}

/// Why an assignment ended without being given up in order: somebody else may have it already.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LostReason {
    /// The coordinator no longer knows this member or its generation, or knows another one by its instance id.
    Expelled(ErrorCode),
    /// No heartbeat reached the coordinator for the session timeout.
    SessionTimeout,
    /// [`GroupProtocol::is_alive`] said no; the member left the group.
    NotAlive,
}

/// Why a member cannot be in the group; it tries again only when told to.
#[derive(Debug, Clone, thiserror::Error)]
pub enum GroupError {
    /// The coordinator refuses the member.
    #[error("group {group}: {error}")]
    Refused {
        /// The group.
        group: String,
        /// Why.
        error: ApiError,
    },
    /// The coordinator cannot be asked.
    #[error("group {group}: {error}")]
    Client {
        /// The group.
        group: String,
        /// Why.
        error: ClientError,
    },
}

impl GroupError {
    /// Whether another member has joined with this one's `group_instance_id`, and has its place.
    pub fn is_replaced(&self) -> bool {
        matches!(self, Self::Refused { error, .. } if error.code == ErrorCode::FENCED_INSTANCE_ID)
    }
}

/// What members of a group agree on. All methods are called from one task.
pub trait GroupProtocol: Send + Sync + std::fmt::Debug + 'static {
    /// The kind of group, such as `consumer` or `connect`.
    fn protocol_type(&self) -> Str;

    /// Comes before every JoinGroup, which waits for it.
    fn before_join(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Protocols that this member can follow, best first, each with what it has to say. Asked at every join.
    fn protocols(&self) -> Vec<(Str, Bytes)>;

    /// Assigns work to all members; asked of the leader. Members that are left out get empty bytes.
    fn assign<'a>(
        &'a self,
        protocol: &'a str,
        members: &'a [JoinedMember],
    ) -> BoxFuture<'a, Result<Vec<(Str, Bytes)>, ClientError>>;

    /// This member has come back, soon enough to lead a generation that it assigned before (KIP-814): nothing is to be
    /// assigned, but nobody else looks after what the assignment depends on.
    fn leads_again(&self, _members: &[JoinedMember]) {}

    /// A new generation begins: give up what is assigned. Heartbeats go on until the future ends, and only then the
    /// member joins again. Must end within the rebalance timeout, or the member is expelled.
    fn revoke(&self) -> BoxFuture<'_, ()>;

    /// Whether the member keeps what it has while it joins the next generation, and works on (KIP-429). Then `revoke` need not give up
    /// everything, and [`GroupProtocol::protocols`] says what is kept. The leader must not assign that to others before they
    /// have seen it go.
    fn keeps_while_joining(&self) -> bool {
        false
    }

    /// What was assigned is no longer this member's.
    fn lost(&self, reason: LostReason);

    /// The coordinator has answered the SyncGroup that was sent at `sent`; [`GroupProtocol::assigned`] follows.
    fn synced(&self, _sent: Instant) {}

    /// The coordinator has accepted the heartbeat that was sent at `sent`, and says whether the group is rebalancing.
    fn heartbeat_accepted(&self, _sent: Instant, _is_rebalancing: bool) {}

    /// A generation has begun.
    fn assigned(&self, assigned: Assigned);

    /// The member cannot join; see [`GroupMember::rejoin`].
    fn failed(&self, error: GroupError);

    /// Whether the member still does its work. If not, it leaves the group until it does.
    fn is_alive(&self) -> bool {
        true
    }
}

/// Who a member is now, for requests in its name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Identity {
    pub(crate) member_id: Str,
    pub(crate) generation: i32,
}

impl Identity {
    /// Nobody in particular: how offsets are committed from outside the group.
    pub(crate) const NOBODY: Self = Self { member_id: Str::EMPTY, generation: -1 };
}

/// Membership of a group, kept by a task of its own. Clones are handles of one membership; it ends, with a word to
/// the coordinator, when the last one is dropped.
#[derive(Debug, Clone)]
pub struct GroupMember {
    shared: Arc<Shared>,
    _running: Arc<tokio_util::sync::DropGuard>,
}

#[derive(Debug)]
struct Shared {
    config: GroupConfig,
    coordinator: Arc<Coordinator>,
    /// The same on a connection for the joins of a member that works on meanwhile, and for the farewell of one that does not.
    joins: Coordinator,
    protocol: Arc<dyn GroupProtocol>,
    identity: Mutex<Identity>,
    /// When the last request was sent that the coordinator took from this member: its session lasts from then on.
    session_from: Mutex<Instant>,
    /// How long its session lasts.
    session: Mutex<Duration>,
    /// In a streams group: the id of each one's subtopology, and its partition.
    standby_tasks: Mutex<Vec<(Str, i32)>>,
    rejoin: Notify,
    stop: CancellationToken,
    /// A static member does not come back.
    for_good: AtomicBool,
    /// A member of a streams group comes back under its id, and does not leave.
    stays: AtomicBool,
    ended: CancellationToken,
}

impl Shared {
    fn heard_of_coordinator(&self, sent: Instant) {
        let mut from = self.session_from.lock();
        *from = sent.max(*from);
    }

    /// Longest wait for the answer to a heartbeat.
    fn heartbeat_timeout(&self) -> Duration {
        let session = *self.session.lock();
        session.min(self.coordinator.client.config().request_timeout())
    }

    fn is_expired(&self) -> bool {
        let session = *self.session.lock();
        self.session_from.lock().elapsed() > session
    }
}

impl GroupMember {
    /// Starts to join.
    pub fn start(client: &Client, config: GroupConfig, protocol: Arc<dyn GroupProtocol>) -> Self {
        let coordinator = Arc::new(Coordinator::new(client, &config.group_id));
        Self::start_at(coordinator, config, protocol)
    }

    pub(crate) fn start_at(
        coordinator: Arc<Coordinator>,
        config: GroupConfig,
        protocol: Arc<dyn GroupProtocol>,
    ) -> Self {
        let (member, shared) = Self::prepare(coordinator, config, protocol);
        tokio::spawn(member::run(shared));
        member
    }

    /// As [`GroupMember::start_at`], for a consumer. Under the classic protocol only where the coordinator does not assign itself.
    pub(crate) fn start_consumer(
        coordinator: Arc<Coordinator>,
        config: GroupConfig,
        consumer: Arc<dyn heartbeats::AssignedConsumer>,
    ) -> Self {
        let (member, shared) = Self::prepare(coordinator, config, Arc::clone(&consumer) as _);
        tokio::spawn(heartbeats::run(shared, consumer));
        member
    }

    pub(crate) fn start_in_streams_group(
        coordinator: Arc<Coordinator>,
        config: GroupConfig,
        consumer: Arc<dyn heartbeats::AssignedConsumer>,
        who: heartbeats::streams::StreamsMember,
    ) -> Self {
        let (member, shared) = Self::prepare(coordinator, config, Arc::clone(&consumer) as _);
        tokio::spawn(heartbeats::streams::run(shared, consumer, who));
        member
    }

    fn prepare(
        coordinator: Arc<Coordinator>,
        config: GroupConfig,
        protocol: Arc<dyn GroupProtocol>,
    ) -> (Self, Arc<Shared>) {
        let stop = CancellationToken::new();
        let session = Duration::from_millis(config.session_timeout_ms.into());
        let joins = Coordinator::new(&coordinator.client, &coordinator.group);
        let shared = Arc::new(Shared {
            config,
            coordinator,
            joins,
            protocol,
            identity: Mutex::new(Identity::NOBODY),
            session_from: Mutex::new(Instant::now()),
            session: Mutex::new(session),
            standby_tasks: Mutex::default(),
            rejoin: Notify::new(),
            stop: stop.clone(),
            for_good: AtomicBool::new(false),
            stays: AtomicBool::new(false),
            ended: CancellationToken::new(),
        });
        let member = Self { shared: Arc::clone(&shared), _running: Arc::new(stop.drop_guard()) };
        (member, shared)
    }

    /// Begins a new generation, for example because what this member has to say has changed. Also ends the pause
    /// after [`GroupProtocol::failed`] and when [`GroupProtocol::is_alive`] is true again.
    pub fn rejoin(&self) {
        self.shared.rejoin.notify_one();
    }

    /// The id that the coordinator gave; empty before the first join.
    pub fn member_id(&self) -> Str {
        self.shared.identity.lock().member_id.clone()
    }

    /// The generation; -1 while there is none.
    pub fn generation(&self) -> i32 {
        self.shared.identity.lock().generation
    }

    /// Whether the coordinator has answered this member within the session timeout. If not, it may have given what the
    /// member had to others, and the member has not heard of it yet: after a long pause of the process, for example.
    pub fn is_current(&self) -> bool {
        self.generation() >= 0 && !self.shared.is_expired()
    }

    /// Whether the coordinator has taken a request that the member sent after `time`.
    pub(crate) fn is_confirmed_since(&self, time: Instant) -> bool {
        self.generation() >= 0 && *self.shared.session_from.lock() > time
    }

    pub(crate) fn stay_in_streams_group(&self) {
        self.shared.stays.store(true, Ordering::Relaxed);
    }

    pub(crate) fn standby_tasks(&self) -> Vec<(Str, i32)> {
        self.shared.standby_tasks.lock().clone()
    }

    pub(crate) fn identity(&self) -> Identity {
        self.shared.identity.lock().clone()
    }

    /// As [`GroupMember::leave`], also for a static member, which is expected back otherwise: its place is free at once.
    pub async fn leave_for_good(&self) {
        self.shared.for_good.store(true, Ordering::Relaxed);
        self.leave().await;
    }

    /// Leaves the group and waits until the coordinator knows, or cannot be told.
    pub async fn leave(&self) {
        self.shared.stop.cancel();
        self.shared.ended.cancelled().await;
    }
}
