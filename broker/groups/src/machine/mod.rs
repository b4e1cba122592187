//! The classic group state machine. It has no I/O or clock: time is a parameter, and responses and
//! writes are [`Effect`]s that the coordinator executes.
//!
//! ```text
//!           join                    all (re)joined, or time is up
//!  Empty ───────────▶ PreparingRebalance ───────────▶ CompletingRebalance ──leader's assignment is durable──▶ Stable
//!    ▲                  │          ▲                        │ member left, joined,                              │
//!    └── nobody left ───┘          └────────────────────────┴── changed its subscription, did not sync ─────────┘
//! ```
//!
//! # Invariants
//! - Every request is answered exactly once.
//! - Members receive only durable assignments from the current generation's leader.
//! - All members of a Stable group have the current generation.
//! - A deadline is set whenever a request is pending ([`Group::next_deadline`]).
//!
//! Source: Kafka's `GroupCoordinator` and `ClassicGroup`; KIP-345 (static members), KIP-394
//! (MEMBER_ID_REQUIRED), KIP-134 (initial delay), KIP-814 (skip assignment).

mod join;
mod member;
mod rebalance;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use bytes::Bytes;
use protocol::{ErrorCode, Str};

use crate::subscription::CONSUMER;

pub use join::{Join, JoinAnswer, JoinMember, Leaving};
pub use member::Member;
pub use rebalance::{Sync, SyncAnswer};

/// Identifies a pending request. Assigned by the coordinator and never reused.
pub type RequestId = u64;

/// Timeout for a new member's first join (Kafka's `NewMemberJoinTimeoutMs`).
pub(super) const NEW_MEMBER_JOIN_TIMEOUT_MS: u64 = 5 * 60 * 1000;
/// Maximum number of members that have an id but have not rejoined, to bound memory use.
pub(super) const MAX_PENDING_MEMBERS: usize = 10_000;

/// Kafka's classic group configs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupSettings {
    /// `group.initial.rebalance.delay.ms`
    pub initial_rebalance_delay_ms: u64,
    /// `group.min.session.timeout.ms`
    pub min_session_timeout_ms: i32,
    /// `group.max.session.timeout.ms`
    pub max_session_timeout_ms: i32,
    /// `group.max.size`
    pub max_size: usize,
}

impl GroupSettings {
    pub(crate) fn allows_session(&self, timeout_ms: i32) -> bool {
        (self.min_session_timeout_ms..=self.max_session_timeout_ms).contains(&timeout_ms)
    }
}

/// The current monotonic and wall-clock time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Now {
    /// Monotonic time, for timeouts.
    pub monotonic_ms: u64,
    /// Unix time, for persisted timestamps.
    pub wall_ms: i64,
}

/// A group's state; names as in DescribeGroups.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// No members; may have committed offsets.
    Empty,
    /// Waits for all members to (re)join.
    PreparingRebalance,
    /// Waits for the leader's assignment.
    CompletingRebalance,
    /// Assignments are available to all members.
    Stable,
    /// Deleted. Callers must look the group up again.
    Dead,
}

/// An action for the coordinator to execute.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Answer a JoinGroup.
    Joined(RequestId, JoinAnswer),
    /// Answer a SyncGroup.
    Synced(RequestId, SyncAnswer),
    /// Persist the group, then call [`Group::persisted`].
    Persist(Persist),
}

/// The reason for persisting a group.
#[derive(Debug, Clone, PartialEq)]
pub enum Persist {
    /// The leader's assignment of this generation.
    Assignment { generation: i32 },
    /// A static member rejoined with a new id. Its join completes once that is durable.
    Replaced {
        generation: i32,
        /// The waiting join.
        request: RequestId,
        answer: JoinAnswer,
    },
    /// The group became empty. No request waits for this write.
    Emptied,
}

/// A classic group.
#[derive(Debug)]
pub struct Group {
    id: Str,
    state: State,
    state_since_ms: i64,
    generation: i32,
    protocol_type: Option<Str>,
    protocol_name: Option<Str>,
    leader: Option<Str>,
    members: BTreeMap<Str, Member>,
    /// Group instance id → member id.
    static_members: HashMap<Str, Str>,
    /// Member ids issued with MEMBER_ID_REQUIRED, and their expiry times.
    pending: BTreeMap<Str, u64>,
    rebalance: Option<Rebalance>,
    sync: Option<SyncPhase>,
}

/// Waiting for members to join.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Rebalance {
    deadline: u64,
    /// The first rebalance of an empty group waits for more members.
    initial: Option<InitialDelay>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct InitialDelay {
    /// Remaining time by which the delay may be extended.
    remaining_ms: u64,
    new_member: bool,
}

/// The sync phase, which extends into Stable until every member has synced.
#[derive(Debug)]
struct SyncPhase {
    deadline: u64,
    missing: BTreeSet<Str>,
    /// The leader's assignment, being written.
    assignment: Option<HashMap<Str, Bytes>>,
}

impl Group {
    /// Creates an empty group.
    pub fn new(id: Str, now: Now) -> Self {
        Self {
            id,
            state: State::Empty,
            state_since_ms: now.wall_ms,
            generation: 0,
            protocol_type: None,
            protocol_name: None,
            leader: None,
            members: BTreeMap::new(),
            static_members: HashMap::new(),
            pending: BTreeMap::new(),
            rebalance: None,
            sync: None,
        }
    }

    /// Restores a persisted group as Stable, or as Empty if it has no members. One with members but
    /// no leader must be restarted, see [`Group::needs_rebalance`].
    pub fn restore(
        id: Str,
        generation: i32,
        protocol: (Option<Str>, Option<Str>),
        leader: Option<Str>,
        members: Vec<Member>,
        state_since_ms: i64,
        now: Now,
    ) -> Self {
        let mut group = Self::new(id, now);
        group.generation = generation;
        group.state_since_ms = state_since_ms;
        (group.protocol_type, group.protocol_name) = protocol;
        if members.is_empty() {
            group.protocol_name = None;
            return group;
        }
        group.state = State::Stable;
        for mut member in members {
            // Members get a whole session to find the coordinator again.
            member.touch(now);
            if let Some(instance) = &member.instance_id {
                group.static_members.insert(instance.clone(), member.id.clone());
            }
            group.members.insert(member.id.clone(), member);
        }
        group.leader = leader.and_then(|leader| {
            let first = || group.members.keys().next().cloned();
            Some(leader).filter(|leader| group.members.contains_key(leader)).or_else(first)
        });
        group
    }

    pub fn id(&self) -> &Str {
        &self.id
    }

    pub fn state(&self) -> State {
        self.state
    }

    /// Returns the time of the last state change in Unix milliseconds.
    pub fn state_since_ms(&self) -> i64 {
        self.state_since_ms
    }

    pub fn generation(&self) -> i32 {
        self.generation
    }

    /// `consumer`, `connect`, …; `None` for a group that only stores offsets.
    pub fn protocol_type(&self) -> Option<&Str> {
        self.protocol_type.as_ref()
    }

    /// The protocol (assignor) that this generation voted for.
    pub fn protocol_name(&self) -> Option<&Str> {
        self.protocol_name.as_ref()
    }

    pub fn leader(&self) -> Option<&Str> {
        self.leader.as_ref()
    }

    pub fn members(&self) -> impl ExactSizeIterator<Item = &Member> {
        self.members.values()
    }

    /// Returns the member's pending assignment, or else its current one.
    pub fn assignment_to_write<'a>(&'a self, member: &'a Member) -> &'a Bytes {
        let written = self.sync.as_ref().and_then(|sync| sync.assignment.as_ref());
        written.and_then(|a| a.get(&member.id)).unwrap_or(&member.assignment)
    }

    /// Marks the group as deleted; allowed when it is Empty.
    pub fn kill(&mut self, now: Now) {
        debug_assert!(self.members.is_empty());
        self.enter(State::Dead, now);
    }

    fn enter(&mut self, state: State, now: Now) {
        self.state = state;
        self.state_since_ms = now.wall_ms;
    }

    fn is_leader(&self, member_id: &str) -> bool {
        self.leader.as_deref() == Some(member_id)
    }

    /// Checks that the member exists and, if static, has not been fenced.
    fn check_member(&self, member_id: &str, instance_id: Option<&Str>) -> Result<(), ErrorCode> {
        if let Some(instance) = instance_id {
            match self.static_members.get(instance) {
                None => return Err(ErrorCode::UNKNOWN_MEMBER_ID),
                Some(current_id) if *current_id != *member_id => {
                    return Err(ErrorCode::FENCED_INSTANCE_ID);
                }
                Some(_) => {}
            }
        }
        if self.members.contains_key(member_id) {
            Ok(())
        } else {
            Err(ErrorCode::UNKNOWN_MEMBER_ID)
        }
    }

    /// Creates a downgraded group. Call [`Group::restart`] once it is appended. Its record has no
    /// leader until the members rejoin, so the next coordinator also rebalances it.
    pub(crate) fn reverted(id: Str, generation: i32, members: Vec<Member>, now: Now) -> Self {
        let protocol = (Some(CONSUMER.into()), None);
        let mut group = Self::restore(id, generation, protocol, None, members, now.wall_ms, now);
        group.protocol_name = group.choose_protocol();
        group
    }

    /// Returns whether the group has not rebalanced since a downgrade, leaving the partitions of
    /// departed members unassigned.
    pub(crate) fn needs_rebalance(&self) -> bool {
        self.state == State::Stable && self.leader.is_none()
    }

    pub(crate) fn restart(&mut self, settings: &GroupSettings, now: Now, out: &mut Vec<Effect>) {
        self.rebalance_if_possible(settings, now, out);
    }

    /// Discards the classic group after an upgrade and tells waiting members to rejoin.
    pub(crate) fn dissolve(mut self, out: &mut Vec<Effect>) {
        let error = ErrorCode::REBALANCE_IN_PROGRESS;
        for member in self.members.values_mut() {
            if let Some(request) = member.joining.take() {
                out.push(Effect::Joined(request, JoinAnswer::error(member.id.clone(), error)));
            }
            if let Some(request) = member.syncing.take() {
                out.push(Effect::Synced(request, SyncAnswer::error(error)));
            }
        }
    }

    /// Validates a transactional offset commit. Member metadata is optional, as the producer epoch
    /// provides fencing. Commits are allowed during a rebalance, because the member revokes its
    /// partitions only after the transaction.
    ///
    /// # Errors
    /// If the member may not commit.
    pub fn check_transactional_commit(
        &self,
        member_id: &str,
        instance_id: Option<&Str>,
        generation: i32,
    ) -> Result<(), ErrorCode> {
        if self.state == State::Dead {
            return Err(ErrorCode::COORDINATOR_NOT_AVAILABLE);
        }
        let is_anonymous = member_id.is_empty() && instance_id.is_none();
        if generation < 0 && (is_anonymous || self.state == State::Empty) {
            return Ok(());
        }
        self.check_member(member_id, instance_id)?;
        if generation == self.generation { Ok(()) } else { Err(ErrorCode::ILLEGAL_GENERATION) }
    }
}

impl State {
    /// Returns Kafka's name for the state.
    pub fn name(self) -> &'static str {
        match self {
            State::Empty => "Empty",
            State::PreparingRebalance => "PreparingRebalance",
            State::CompletingRebalance => "CompletingRebalance",
            State::Stable => "Stable",
            State::Dead => "Dead",
        }
    }
}

#[cfg(test)]
mod tests;
