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
//! **Invariants**
//! - A reconcile never waits. It sets `Reconciling=True` with a reason and requeues.
//! - Volumes, topics and backups are deleted only on an explicit request in the object.
//! - `Ready` requires an observed generation, ready pods of the current template, and a responding
//!   service.
//! - Pod templates never contain the operator's version, so upgrading it restarts nothing.
//! - An invalid object gets an error status and does not affect others.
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

pub use config::app_library::{AppLibrary, ResetFailure};
pub use config::extensions::{BrokerConfigCheck, Extensions};
pub use config::{AppCheck, AppProblem, OperatorConfig, WebhookConfig};
pub use kubernetes::redact::Redactor;
pub use run::{RunError, run, run_until, run_with_extensions, run_with_library};
pub use workload::properties::text as properties_text;
