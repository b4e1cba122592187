//! The Kafka client used throughout the project: producer, consumer and admin.
//!
//! It must not depend on Connect, Streams, Kubernetes or record formats.
//!
//! * [`Client`]: shared connections and metadata. Connects lazily and reconnects automatically.
//! * [`Producer`]: batches records per partition and writes them idempotently.
//! * [`TransactionalProducer`]: writes records and consumed offsets in transactions.
//! * [`Consumer`]: fetches assigned partitions, alone or in a group.
//! * [`ShareConsumer`]: receives and acknowledges single records, as a worker of a queue.
//! * [`GroupMember`]: classic group membership with a custom protocol, also used by the consumer.
//! * [`Admin`]: topics, configs, offsets, groups.
//! * [`ClientSecurity`]: TLS and authentication from Kafka's config keys, read with [`properties`].
//! * [`secret`]: identifies config values that must be redacted.
//!
//! These build on `cluster` (metadata, routing, retries), which builds on `connection` (one task
//! per connection: pipelining, correlation, limits, timeouts).
//!
//! Invariants:
//!
//! * Every wait ends with a result, a configured timeout or the client closing.
//! * An idempotent producer writes a record once or reports an unknown outcome. Records in a
//!   partition follow the order of their `send` calls.
//! * Every queue has a limit: the producer's in bytes, a connection's in requests, the consumer's
//!   in bytes.
//!
//! # Reading, writing and committing in one transaction
//!
//! This example copies each record exactly once, even across crashes:
//!
//! ```no_run
#![doc = include_str!("../tests/it/copy.rs")]
//! ```

mod admin;
mod cluster;
mod config;
mod connection;
mod consumer;
mod error;
mod group;
mod producer;
pub mod properties;
pub mod secret;
mod share;
mod types;

pub use admin::{
    Admin, AlterOptions, ClusterDescription, ConfigEntry, ConfigOp, ConfigResourceType,
    DescribeConfigsOptions, GroupDescription, GroupListing, GroupMemberDescription, ListedOffset,
    LogDirDescription, NewPartitions, NewTopic, OffsetSpec, OffsetWithEpoch, PartitionInfo,
    PartitionReassignment, QuorumDescription, QuorumInfo, RaftVoter, ReplicaInfo, ShareOffset,
    TopicConfigs, TopicDescription, TopicListing, TopicQuery, TopicSpec, config_source_name,
    same_config_value,
};
pub use cluster::{Client, Node, PartitionMetadata, TopicMetadata};
pub use config::{ClientConfig, ConfigError};
pub use connection::{CallError, Connection, ConnectionConfig};
pub use consumer::{
    AssignmentStrategy, Assignor, AutoOffsetReset, CommitError, ConsumeError, Consumer,
    ConsumerConfig, ConsumerRecord, EncodedPartition, GroupMetadata, Isolation, Lease,
    RebalanceEvent, RebalanceListener, UnknownStrategy,
};
pub use error::{ApiError, ClientError};
pub use group::heartbeats::streams::StreamsMember;
pub use group::offsets::CommittedOffset;
pub use group::{
    Assigned, GroupConfig, GroupError, GroupMember, GroupProtocol, JoinedMember, LostReason,
};
pub use producer::{
    Acks, Deliveries, Delivery, ProduceError, Producer, ProducerConfig, ProducerRecord,
    RecordMetadata, TransactionCause, TransactionConfig, TransactionError, TransactionalProducer,
    partition_for_key,
};
pub use share::{AcknowledgeType, ShareConsumer, ShareRecord};
pub use transport::{ClientSecurity, Properties, SecurityProtocol, SettingsError};

/// Future type of the traits that callers implement.
pub use futures_util::future::BoxFuture;
/// A topic name and partition index.
pub use protocol::TopicPartition;
pub use protocol::records::Compression;
#[doc(hidden)]
pub use protocol::suggest;
