//! Access to the Kubernetes API: server-side apply, watches, ownership, conditions and Events.

pub(crate) mod api;
pub(crate) mod client;
pub(crate) mod cluster_changes;
pub(crate) mod conditions;
pub(crate) mod definitions;
pub(crate) mod events;
pub(crate) mod finalizer;
pub(crate) mod guarded;
pub(crate) mod inherit;
pub(crate) mod labels;
pub(crate) mod ownership;
pub(crate) mod redact;
pub(crate) mod watch_backoff;
pub(crate) mod watches;

pub(crate) use self::api::{KubeError, Namespaced};
pub(crate) use self::conditions::Health;
pub(crate) use self::guarded::Guarded;
