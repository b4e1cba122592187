//! The operator: turns the objects of [`crds`] into StatefulSets, Services, ConfigMaps and volumes, and, through
//! Kafka's and Connect's own protocols, into topics and connectors.
//!
//! **Contents.** One folder a kind ([`cluster`], [`topic`], [`rebalance`], [`connect`], [`connector`], [`schema_registry`], [`streams_app`], [`user`]), each in
//! the same four steps: *dereference* (reads), *validate* (pure), *build* or *plan* (pure), *apply*; then
//! *status*. Around them: [`drive`] runs the steps for a kind and writes its status, [`verdict`] turns an
//! outcome into conditions, [`events`] publishes it, [`api`] is server-side apply, [`patience`] its client, [`workload`] is what all pods have in
//! common, [`claim_owner`] keeps two objects from having one volume, [`volumes`] corrects claims that have none yet, [`causes`] finds out why a pod does not come, [`stuck_pods`] replaces those that Kubernetes leaves, [`kafka`],
//! [`safety`] and [`connect_rest`] are the doors to the running system, [`lease`] and [`tenure`] let one operator lead, and [`installation`] one installation,
//! [`webhook`] answers the API server, over TLS by [`pki`]: [`eviction`] whether a node may be drained of a broker, and
//! [`preview`] what an edit would do,
//! [`health`] and [`metrics`] are its own HTTP port, [`run`] wires everything, [`definitions`] looks which kinds are installed, [`watches`] is what it reacts to; [`fail_point`] lets a test end the
//! operator at each step.
//!
//! **Must not know**: what is inside a broker or a worker. It asks them.
//!
//! **Invariants**
//! - Nothing waits inside a reconcile: waiting is a state (`Reconciling=True` and a reason), then requeue.
//! - Volumes and topics are never deleted, but by a person's explicit word in the object.
//! - `Ready` is never early: generation observed, pods of the current template ready, the service answers.
//! - The operator's own version is in no pod template: upgrading it restarts nothing.
//! - A bad object gets a status and harms no other.

mod api;
mod app_library;
mod backoff;
mod causes;
mod claim_owner;
mod config;
mod connect_rest;
mod context;
mod definitions;
mod drive;
mod events;
mod eviction;
mod fail_point;
mod finalizer;
mod guarded;
mod hash;
mod health;
mod installation;
mod kafka;
mod labels;
mod lease;
mod metrics;
mod other_release;
mod patience;
mod pki;
mod preview;
mod properties;
mod references;
mod run;
mod safety;
mod stuck_pods;
mod tenure;
#[cfg(test)]
mod testing;
mod verdict;
mod volumes;
mod watch_backoff;
mod watches;
mod webhook;
mod workload;

mod cluster;
mod connect;
mod connector;
mod rebalance;
mod schema_registry;
mod streams_app;
mod topic;
mod user;

pub use app_library::{AppLibrary, ResetFailure};
pub use config::{AppCheck, AppProblem, OperatorConfig, WebhookConfig};
pub use properties::text as properties_text;
pub use run::{RunError, run, run_until, run_with_library};
