//! The controller state machine, which turns requests into metadata records without I/O, a clock or
//! threads.
//!
//! A [`Command`] reads the image and returns a [`Decision`]: records, and the response to send once
//! they are durable. Topics and resources in a batch succeed or fail independently.

mod acls;
mod alter_configs;
mod alter_partition;
mod alter_quotas;
mod archive;
mod balance_leaders;
mod brokers;
mod client_metrics;
mod comparison;
mod create_partitions;
mod create_topics;
mod credentials;
mod delete_topics;
mod drain_leaders;
mod elect_by_logs;
mod elect_leaders;
mod election;
mod eligible;
mod endpoints;
mod fence_brokers;
mod fencing;
mod heartbeat;
mod log_report;
mod names;
mod partition_edit;
mod placement;
mod producer_ids;
mod read_barrier;
mod reassign;
mod rules;
mod schema;
mod sessions;
mod standby;
mod tokens;
mod unregister_broker;
mod update_features;
mod withdrawal;

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;

use protocol::Uuid;

pub use acls::{AclError, CreateAcls, DeleteAcls};
pub use alter_configs::{AlterConfigs, ConfigOp, ConfigsAnswer, ResourceChange};
pub use alter_partition::{AlterPartition, IsrChange, IsrError, StaleBrokerEpoch};
pub use alter_quotas::{AlterQuotas, QuotaChange};
#[doc(hidden)]
pub use archive::{
    ArchiveRowEdit, EditArchiveRows, RestoreError, RestoreTopics, RestoredTopic,
    UpdateArchiveFeature,
};
pub use balance_leaders::{BalanceLeaders, ElectMissingLeaders, MAX_ELECTIONS_PER_ROUND};
pub use brokers::{RegisterBroker, RegisterError};
pub use client_metrics::AlterClientMetrics;
#[doc(hidden)]
pub use comparison::Blocked;
pub use create_partitions::{CreatePartitions, MorePartitions, PartitionsError};
pub use create_topics::{CreateTopicError, CreateTopics, CreatedTopic, NewTopic};
pub use credentials::{AddInitialUsers, AlterCredentials, CredentialChange, CredentialError};
pub use delete_topics::{DeleteTopicError, DeleteTopics, TopicRef};
pub use drain_leaders::{DrainLeaders, Drained};
#[doc(hidden)]
pub use elect_by_logs::{ElectByLogs, ElectionOutcome, PartitionReports, ReadImage, ReplicaReport};
pub use elect_leaders::{ElectError, ElectLeaders, Elections};
pub use endpoints::RegisterWithEndpoints;
pub use fence_brokers::{FenceBroker, FenceDeadBrokers, FenceSilentBrokers};
pub use heartbeat::{BrokerHeartbeat, HeartbeatAnswer, HeartbeatError};
#[doc(hidden)]
pub use log_report::{Integrity, LogReport};
pub use names::{NameError, check_topic_name};
pub use placement::PlacementError;
pub use producer_ids::{AllocateProducerIds, ProducerIdBlock, ProducerIdError};
pub use read_barrier::ReadBarrier;
pub use reassign::{AlterReassignments, ReassignError, Reassignment};
pub use schema::{ConfigError, ConfigSchema};
#[doc(hidden)]
pub use standby::{
    AssignLeaders, EditRoleRows, FollowPoint, FollowedTopic, ReadyReplicas, StandbyError,
    WithdrawLeaders,
};
pub use tokens::{ChangeToken, CreateToken, RemoveExpiredTokens};
pub use unregister_broker::{UnregisterBroker, UnregisterError};
pub use update_features::{FeatureError, FeatureUpdate, UpdateFeatures, UpdateFeaturesUnsafely};

use self::sessions::Sessions;
use crate::image::MetadataImage;
use crate::record::MetadataRecord;

/// Maximum partitions created per request (Kafka's limit).
pub const MAX_PARTITIONS_PER_REQUEST: usize = 10_000;
/// Maximum partitions per cluster. Bounds the image, snapshots and Metadata responses.
pub const MAX_PARTITIONS: usize = 1_000_000;

/// A requested metadata change.
pub trait Command {
    /// The response, sent once the records are durable.
    type Answer;

    /// Evaluates the command against the current image.
    fn decide(
        self,
        controller: &mut Controller,
        entropy: &mut dyn Entropy,
    ) -> Decision<Self::Answer>;
}

/// The records and response produced by a command.
#[derive(Debug, Clone, PartialEq)]
pub struct Decision<A> {
    /// One frame of the log; empty when nothing changes.
    pub records: Vec<MetadataRecord>,
    /// To be sent only after the records are durable.
    pub answer: A,
}

impl<A> Decision<A> {
    /// Creates a decision without records.
    fn rejection(answer: A) -> Self {
        Self { records: Vec::new(), answer }
    }
}

/// A source of randomness that simulations can replace.
pub trait Entropy {
    /// Returns sixteen random bytes.
    fn bytes(&mut self) -> [u8; 16];

    /// Returns a random version 4 UUID that is neither zero nor reserved by Kafka.
    fn uuid(&mut self) -> Uuid {
        let mut bytes = self.bytes();
        bytes[6] = (bytes[6] & 0x0f) | 0x40;
        bytes[8] = (bytes[8] & 0x3f) | 0x80;
        Uuid(bytes)
    }
}

/// Controller settings from the broker configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ControllerSettings {
    /// `num.partitions`: the default for new topics.
    pub num_partitions: i32,
    /// `default.replication.factor`: the default for new topics.
    pub default_replication_factor: i16,
    /// `delete.topic.enable`.
    pub delete_topic_enable: bool,
    /// `min.insync.replicas`: used if there is no topic override or dynamic cluster default.
    pub min_insync_replicas: usize,
    /// `unclean.leader.election.enable`: the default for topics.
    pub unclean_leader_election_enable: bool,
    /// `broker.session.timeout.ms`: time without a heartbeat after which a broker is fenced.
    pub session_timeout_ms: u64,
}

impl Default for ControllerSettings {
    fn default() -> Self {
        Self {
            num_partitions: 1,
            default_replication_factor: 1,
            delete_topic_enable: true,
            min_insync_replicas: 1,
            unclean_leader_election_enable: false,
            session_timeout_ms: 9_000,
        }
    }
}

/// The controller's metadata image and settings.
#[derive(Debug, Clone)]
pub struct Controller {
    image: Arc<MetadataImage>,
    settings: ControllerSettings,
    schema: Arc<dyn ConfigSchema>,
    sessions: Sessions,
    /// Whether the ELR has been revised under this controller's minimum ISR.
    is_elr_reviewed: bool,
    /// Brokers that were starting during the last election round.
    starting: BTreeSet<i32>,
}

impl Controller {
    /// Creates a controller from an image.
    pub fn new(
        image: Arc<MetadataImage>,
        settings: ControllerSettings,
        schema: Arc<dyn ConfigSchema>,
    ) -> Self {
        let sessions = Sessions::new(settings.session_timeout_ms);
        Self {
            image,
            settings,
            schema,
            sessions,
            is_elr_reviewed: false,
            starting: BTreeSet::new(),
        }
    }

    /// Returns the image that commands are evaluated against.
    pub fn image(&self) -> &Arc<MetadataImage> {
        &self.image
    }

    /// Starts a term as the active controller and discards stale broker sessions.
    pub fn begin_term(&mut self) {
        self.sessions.clear();
        self.is_elr_reviewed = false;
        self.starting.clear();
    }

    /// Evaluates a command. The image is unchanged until [`Controller::advance`].
    pub fn decide<C: Command>(
        &mut self,
        command: C,
        entropy: &mut dyn Entropy,
    ) -> Decision<C::Answer> {
        command.decide(self, entropy)
    }

    /// Returns whether a broker is inactive but was seen within a session, so is loading logs or
    /// restarting.
    fn is_starting(&self, broker: i32) -> bool {
        let is_fenced = self.image.broker(broker).is_some_and(|broker| broker.fenced);
        is_fenced && self.sessions.has_recent_contact(broker)
    }

    /// Installs the image that results from the decided records.
    pub fn advance(&mut self, image: Arc<MetadataImage>) {
        self.image = image;
    }
}

/// A command's working image, in which later batch items see earlier changes.
struct Draft {
    image: MetadataImage,
    records: Vec<MetadataRecord>,
}

impl Draft {
    fn of(controller: &Controller) -> Self {
        Self { image: (*controller.image).clone(), records: Vec::new() }
    }

    /// Adds records that the command has just checked against `self.image`.
    fn add(&mut self, records: Vec<MetadataRecord>) {
        for record in &records {
            let applied = self.image.apply(record);
            debug_assert!(applied.is_ok(), "{record:?}: {applied:?}");
        }
        self.records.extend(records);
    }

    fn decision<A>(self, validate_only: bool, answer: A) -> Decision<A> {
        Decision { records: if validate_only { Vec::new() } else { self.records }, answer }
    }
}

#[cfg(test)]
mod tests;
