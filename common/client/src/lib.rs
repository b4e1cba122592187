//! A Kafka client: producer, consumer with groups, admin. Everything in the project that speaks to a broker uses it.
//!
//! It knows the protocol and sockets; it must not know Connect, Streams, Kubernetes, or what records mean.
//!
//! * [`Client`]: connections and metadata, shared by all that is made from it. Lazy: it connects when used, and
//!   reconnects by itself.
//! * [`Producer`]: batches records per partition and writes them idempotently.
//! * [`TransactionalProducer`]: the same in transactions, with the offsets of what the records were made of.
//! * [`Consumer`]: fetches assigned partitions, alone or in a group.
//! * [`GroupMember`]: membership of a classic group with a protocol of the caller's; the consumer is one user.
//! * [`Admin`]: topics, configs, offsets, groups.
//! * [`ClientSecurity`]: TLS and the login, from Kafka's keys; [`properties`] reads the files that hold them.
//! * [`secret`]: which values of a configuration nobody may show.
//!
//! Inside: `connection` (one task a connection: pipelining, correlation, limits, timeouts) ← `cluster` (which
//! connection to use: metadata, leaders, coordinators, retries) ← the four above.
//!
//! Invariants:
//!
//! * Every wait ends: by a result, by a timeout from the configuration, or because the client was closed.
//! * An idempotent producer writes a record once or reports that it cannot tell; records of a partition that are
//!   written are in the order of their `send` calls.
//! * Every queue has a limit: the producer's in bytes, a connection's in requests, the consumer's in bytes.
//!
//! # Reading, writing and committing in one transaction
//!
//! Each record is copied exactly once, also when the program is killed and started again:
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
mod types;

pub use admin::{
    Admin, ClusterDescription, ConfigEntry, ConfigOp, GroupDescription, GroupListing,
    GroupMemberDescription, ListedOffset, NewTopic, OffsetSpec, OffsetWithEpoch, PartitionInfo,
    QuorumDescription, RaftVoter, TopicConfigs, TopicDescription, TopicListing,
};
pub use cluster::{Client, Node, PartitionMetadata, TopicMetadata};
pub use config::{ClientConfig, ConfigError};
pub use connection::{CallError, Connection, ConnectionConfig};
pub use consumer::{
    AssignmentStrategy, Assignor, AutoOffsetReset, CommitError, ConsumeError, Consumer,
    ConsumerConfig, ConsumerRecord, GroupMetadata, Isolation, Lease, RebalanceEvent,
    RebalanceListener, UnknownStrategy,
};
pub use error::{ApiError, ClientError};
pub use group::heartbeats::streams::StreamsMember;
pub use group::{
    Assigned, GroupConfig, GroupError, GroupMember, GroupProtocol, JoinedMember, LostReason,
};
pub use producer::{
    Acks, Deliveries, Delivery, ProduceError, Producer, ProducerConfig, ProducerRecord,
    RecordMetadata, TransactionCause, TransactionConfig, TransactionError, TransactionalProducer,
    partition_for_key,
};
pub use transport::{ClientSecurity, Properties, SecurityProtocol, SettingsError};

/// Future type of the traits that callers implement.
pub use futures_util::future::BoxFuture;
/// Kinds of compression a producer can use.
pub use protocol::TopicPartition;
pub use protocol::records::Compression;
