//! The operator: turns the objects of [`crds`] into StatefulSets, Services, ConfigMaps and volumes,
//! and, through Kafka's and Connect's own protocols, into topics and connectors.
//!
//! **Contents.** Each module depends only on those above it.
//!
//! | Module | Contents |
//! |---|---|
//! | [`kubernetes`] | API access, labels, ownership, conditions, Events and watches |
//! | [`workload`], [`names`] | Builders of pods and Services, and the names of each kind's objects |
//! | [`config`], [`metrics`] | The operator's own settings and metrics |
//! | [`pki`] | Cluster CAs and the webhook's certificate |
//! | [`cluster_info`] | A cluster's identity, pools, security stage and defaults |
//! | [`clients`] | Clients of brokers and Connect workers |
//! | [`leader_election`] | The leader lease, and arbitration between installations |
//! | [`reconciler`] | The generic controller loop, its shared state and steps common to all kinds |
//! | [`controllers`] | One controller per kind; start here |
//! | [`webhook`] | Validation, edit previews and eviction checks |
//! | [`mod@run`] | Startup, the health port and the wiring of watches |
//!
//! **Must not depend on** broker or worker internals. It uses their APIs.
//!
//! # Invariants
//!
//! ## Reconciles
//!
//! - A reconcile never waits. It sets `Reconciling=True` with a reason and requeues.
//! - Volumes, topics and backups are deleted only on an explicit request in the object.
//! - `Ready` requires an observed generation, ready pods of the current template, and a responding
//!   service.
//! - Pod templates never contain the operator's version, so upgrading it restarts nothing.
//! - An invalid object gets an error status and does not affect others.
//! - The operator can be killed at any point. It records its intent in `status.scaling` before it
//!   acts, and every action is idempotent.
//! - A reconcile acts only while the operator holds the leader lease.
//!
//! ## Rollouts
//!
//! - A missing response to a safety check means "unsafe".
//! - A pod on an unreachable node is not treated as broken.
//! - A StatefulSet is applied only when the user's spec changes (`vltava.dev/spec-hash`). An
//!   upgrade of the operator changes it only if the chart's `upgradeWorkloads` is set.
//! - An edit reaches only one pod until that pod is ready (`controllers::rollout`, and
//!   `controllers::cluster::plan::repair`).
//! - A broker's `OnDelete` strategy records that its template has worked. Workers below their
//!   StatefulSet's partition keep the previous template.
//! - Each version of a broker's or a Connect's configuration file has its own ConfigMap.
//! - A certificate renewal restarts Java workers and external apps. It is not an edit, so no trial,
//!   maintenance window or pause delays it.
//!
//! ## Clusters
//!
//! - Brokers, the operator and workers use only the built-in listeners. Their pod ports are chosen
//!   when the cluster is created (`cluster_info::ports`), so no edit of `spec.listeners` can affect
//!   the quorum.
//! - A node id stays in its pool while any object refers to it (`cluster_info::members`).
//! - A dedicated controller votes only after every node has its address, which the metadata log
//!   does not store.
//!
//! ## Users' code and credentials
//!
//! - Java plugins load in a trial pod before any worker gets them. The operator itself never runs
//!   or parses users' code.
//! - For a RemoteCluster, the operator uses only that resource's credentials, so the brokers
//!   enforce a tenant's prefix. The exception is a tenant's terminating RemoteCluster: the operator
//!   then checks the prefix itself, and deletes topics with its own credentials.
//! - Settings from a user's Secret never make the operator read its own files.
//!
//! # Persistent state
//!
//! - The ConfigMap `<cluster>-identity` has the cluster id, the initial voters, the metadata
//!   progress and the dynamic defaults that the operator owns. Responses from a node with older
//!   metadata are ignored.
//! - Brokers span at most two adjacent security modes. The ConfigMap records them before any
//!   StatefulSet changes, so every operator replica can connect.
//! - A volume is removed only after its broker is configured to join with an empty one.
//! - Connectors carry the config key `vltava.dev/object`, so that orphans can be deleted. A request
//!   in a Connector's annotation is recorded in the status first, so it runs at most once.
//! - Principals of Users carry a marker ACL, so that orphans can be revoked.
//! - `status.recovery` of a Cluster holds back every resource that refers to it, until the brokers
//!   report that the recovery has ended.
//! - `status.standby` holds them back unless the Cluster is the primary. A failover must name its
//!   number, so that an outdated manifest cannot cause one.
//! - A Connect receives its NetworkPolicy before its pods mount Secrets.

mod clients;
mod cluster_info;
mod config;
mod controllers;
mod kubernetes;
mod leader_election;
mod metrics;
mod names;
mod pki;
mod reconciler;
mod run;
#[cfg(test)]
mod testing;
mod webhook;
mod workload;

pub use config::app_library::{AppLibrary, AppTopics, ResetFailure};
pub use config::extensions::{BrokerConfigCheck, Extensions};
pub use config::{AppCheck, AppProblem, OperatorConfig, WebhookConfig};
pub use kubernetes::redact::Redactor;
pub use run::{RunError, run, run_until, run_with_extensions, run_with_library};
pub use workload::properties::text as properties_text;
