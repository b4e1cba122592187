//! How a worker joins and leaves its group, under either protocol.

use super::error::SessionError;
use super::group_topology;
use super::plan::Plan;
use super::thread::StreamThread;
use crate::topology::GroupProtocol;
use client::{
    AssignmentStrategy, AutoOffsetReset, ConfigOp, ConsumeError, Consumer, ConsumerConfig,
    GroupError, Isolation, StreamsMember,
};
use protocol::{ErrorCode, Str, Uuid};

/// Few enough to be still in the processor's cache when they are processed.
const MAX_POLL_RECORDS: usize = 500;
/// In a classic group, a static member keeps its partitions this long while it restarts.
const SESSION_TIMEOUT_MS: u32 = 10_000;
/// The loop does not poll while it writes a lost changelog again, or waits for a schema registry.
const MAX_POLL_INTERVAL_MS: u32 = 3_600_000;
const STANDBY_REPLICAS: &str = "streams.num.standby.replicas";

impl StreamThread {
    pub(super) fn is_in_streams_group(&self) -> bool {
        self.workshop.topology.group_protocol() == GroupProtocol::Streams
    }

    /// A consumer that has not joined yet.
    pub(super) fn new_consumer(&self) -> Consumer {
        let config = ConsumerConfig {
            group_id: Some(self.workshop.application_id.to_string()),
            auto_offset_reset: AutoOffsetReset::Earliest,
            isolation: Isolation::ReadCommitted,
            max_poll_records: MAX_POLL_RECORDS,
            max_poll_interval_ms: MAX_POLL_INTERVAL_MS,
            ..ConsumerConfig::default()
        };
        if self.is_in_streams_group() {
            return Consumer::new(&self.workshop.client, config);
        }
        // As a static member, a worker that has crashed gets its partitions back at once, and one with a copied state directory joins.
        let (group_instance_id, session_timeout_ms) = (Some(self.name()), SESSION_TIMEOUT_MS);
        let config = ConsumerConfig { group_instance_id, session_timeout_ms, ..config };
        // A task reads the same partition of several topics, so that one worker must have them.
        Consumer::classic(&self.workshop.client, config)
            .with_strategy(AssignmentStrategy::OnlyRange)
    }

    pub(super) fn join(&self, consumer: &Consumer, plan: &Plan) -> Result<(), SessionError> {
        if !self.is_in_streams_group() {
            return Ok(consumer.subscribe(plan.inputs.keys().map(ToString::to_string).collect())?);
        }
        self.set_standby_replicas()?;
        let (topology, application_id) = (&self.workshop.topology, &self.workshop.application_id);
        let known = self.carried.lock().member_id.clone();
        let mut who = StreamsMember::new(
            known
                .clone()
                .unwrap_or_else(|| Uuid::from_random(fastrand::u128(..)).to_string().into()),
            Str::copy(&self.process_id),
            group_topology::describe(topology, application_id, &plan.inputs),
        );
        if known.is_none() {
            who.previous_member_id = self.replace_member_id(&who.member_id);
            who.previous_instance_id = Some(self.previous_name()?.into());
            self.carried.lock().member_id = Some(who.member_id.clone());
        }
        Ok(consumer.join_streams_group(who)?)
    }

    /// A worker whose session has failed keeps its tasks for the next one, as a static member does: its states may be the only ones that are
    /// whole. One that the group has refused has none to keep. Nothing of this arrives if the cluster is gone.
    pub(super) fn close_consumer(&self, consumer: &Consumer, outcome: &Result<(), SessionError>) {
        let stays = match outcome {
            Ok(()) | Err(SessionError::Stopped | SessionError::Consume(ConsumeError::Group(_))) => {
                false
            }
            Err(_) => self.is_in_streams_group(),
        };
        if stays {
            let _ = self.workshop.wait(consumer.close_without_leaving());
        } else {
            self.carried.lock().member_id = None;
            let _ = self.workshop.wait(consumer.close());
        }
    }

    /// Leaves the streams group after a failed session that no other one follows.
    pub(super) fn leave_group(&self) {
        let Some(member_id) = self.carried.lock().member_id.take() else { return };
        let (admin, group) = (&self.workshop.admin, &self.workshop.application_id);
        if let Ok(Err(error)) = self.workshop.wait(admin.remove_streams_member(group, member_id)) {
            tracing::warn!(app = %group, %error, "the worker stays in its group until its session is over");
        }
    }

    /// Streams groups have no static members. So that the tasks of a worker that has crashed need not wait for the end of its session, the
    /// next one in its state directory removes it from the group.
    fn replace_member_id(&self, member_id: &str) -> Option<Str> {
        let previous = std::fs::read_to_string(&self.member_file).ok();
        if let Err(error) = std::fs::write(&self.member_file, member_id) {
            tracing::warn!(%error, path = %self.member_file.display(), "the member id is not saved");
        }
        previous.filter(|id| id.parse::<Uuid>().is_ok()).map(Str::from)
    }

    /// The app runs also if the brokers refuse the number.
    fn set_standby_replicas(&self) -> Result<(), SessionError> {
        let (workshop, group) = (&self.workshop, &self.workshop.application_id);
        let Some(replicas) = workshop.topology.standby_replicas() else { return Ok(()) };
        let change = (STANDBY_REPLICAS.to_owned(), ConfigOp::Set(replicas.to_string()));
        match workshop.wait(workshop.admin.alter_group_configs(group, vec![change]))? {
            Err(error) if !error.is_retriable() => {
                let notice = format!(
                    "the group's {STANDBY_REPLICAS} cannot be set to {replicas}, and stays as it is: {error}"
                );
                tracing::warn!(app = %group, notice);
                workshop.board.set_notice(notice);
                Ok(())
            }
            set => Ok(set?),
        }
    }

    /// Says what to do about a refusal that is due to the protocol.
    pub(super) fn explain_refusal(&self, error: SessionError) -> SessionError {
        let SessionError::Consume(ConsumeError::Group(GroupError::Refused { error: why, .. })) =
            &error
        else {
            return error;
        };
        match (self.is_in_streams_group(), why.code) {
            (true, ErrorCode::UNSUPPORTED_VERSION) => SessionError::NoStreamsGroups(why.clone()),
            (true, ErrorCode::GROUP_ID_NOT_FOUND)
            | (false, ErrorCode::INCONSISTENT_GROUP_PROTOCOL) => {
                SessionError::OtherProtocol(why.clone())
            }
            _ => error,
        }
    }
}
