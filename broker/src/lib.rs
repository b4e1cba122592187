//! The broker: a listener for Kafka's protocol over partitions, groups and the cluster's metadata.
//!
//! A record goes one way: [`listener`] → [`connection`] (frame) → [`dispatch`] → `api` → [`partition`] → `storage`, and back
//! as segments that the connection writes.
//!
//! | module | what |
//! |---|---|
//! | [`start`] | [`Broker::start`]: opens the ports and the data folder, and puts the parts together |
//! | [`broker_config`] | [`BrokerConfig`]: what it is started with |
//! | [`config`] | Kafka's broker and topic configs: types, defaults, validation |
//! | [`context`] | what every handler may use |
//! | [`roles`], [`voters`] | this node's roles and the configured voters |
//! | [`session`], [`fetch_sessions`] | state of a connection and of incremental fetches |
//! | [`image_cell`], [`broker_epoch`], [`clock`] | the metadata, the registration and the time as of now |
//! | [`listener`], [`connection`] | sockets, frames, pipelining, writing |
//! | [`dispatch`] | the table of APIs; which request goes where |
//! | [`authorization`] | whether a request may be handled; the audit log |
//! | [`login`] | SASL: who a client is, before anything is dispatched |
//! | `api` | one file an API |
//! | [`partition`] | partitions: decisions without I/O, and the log under them |
//! | [`peers`] | requests to other brokers |
//! | [`replication`] | fetching from leaders, in-sync replicas |
//! | [`throttle`] | how fast replicas that are not in sync are filled |
//! | [`group`] | the group coordinator: a state machine, and its log |
//! | [`transactions`] | the transaction coordinator, likewise |
//! | [`cluster`] | this broker as one of a cluster: quorum, registration, what goes to the active controller |
//! | [`producer_ids`] | ids for idempotent producers |
//! | [`traffic`] | bytes in and out of each partition, as averages |
//! | [`compaction`] | compacts the logs of compacted topics, one at a time |
//! | [`housekeeping`] | retention, expiry, checkpoints by the clock |
//! | [`safety`] | what an operator asks before it touches brokers |
//! | [`admin`], [`metrics`] | probes and figures |
//!
//! Top-level modules depend in one direction. Only `api`, `dispatch`, `admin` and `start` use [`Broker`]; a service sends a
//! request to its own node through `cluster::Loopback`.
//!
//! It must not know Kubernetes, YAML, or who its clients are.
//!
//! Invariants: nothing is acknowledged before it is as durable as was asked for; a bad request costs its own connection at
//! most; handlers take one metadata image and see one state throughout; decisions take time as a parameter.

mod admin;
mod api;
mod authorization;
mod broker_config;
mod broker_epoch;
mod clock;
mod cluster;
mod compaction;
pub mod config;
mod connection;
mod context;
mod descriptors;
mod dispatch;
mod entropy;
mod fetch_sessions;
mod group;
mod housekeeping;
mod image_cell;
mod internal_topics;
mod listener;
mod login;
mod metrics;
mod partition;
mod peers;
mod producer_ids;
mod quotas;
mod replication;
mod roles;
mod safety;
mod session;
mod start;
mod throttle;
mod traffic;
mod transactions;
mod voters;

pub use broker_config::BrokerConfig;
pub use context::Broker;
pub use listener::{ListenError, listen_address};
pub use login::jaas_file::add_jaas_file;
pub use start::{BrokerHandle, StartError};
