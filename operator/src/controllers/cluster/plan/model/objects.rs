//! Model objects and operator crash points.

use super::super::Request;

/// The point in a reconcile at which the operator crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kill {
    /// After planning, before acting.
    Before,
    /// Halfway through a two-part action.
    Within,
    /// After acting, before writing the status.
    After,
}

/// A broker's StatefulSet and pod.
#[derive(Clone, Debug)]
pub(crate) struct Pod {
    pub(crate) version: u32,
    /// The dedicated controllers whose addresses it has.
    pub(crate) addresses: Vec<i32>,
    /// Whether Kubernetes replaces the pod as soon as its template changes.
    pub(crate) is_rolling: bool,
    /// Whether the pod differs from its template.
    pub(crate) outdated: bool,
    /// Passes until it is ready.
    pub(crate) starting: u8,
    pub(crate) crashing: bool,
    /// Whether the broker reports log recovery.
    pub(crate) recovering: bool,
    pub(crate) evicted: bool,
    /// Whether the pod is scheduled and therefore holds its volume.
    pub(crate) holds_volume: bool,
    /// Whether it joins the cluster if it begins with an empty volume.
    pub(crate) joins: bool,
    /// Whether a user has accepted the loss of its data.
    pub(crate) accepts_data_loss: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Claim {
    /// Number of earlier claims.
    pub(crate) generation: u32,
    pub(crate) lost: bool,
    pub(crate) deleted: bool,
    /// Whether the claim is deleted and not yet recreated.
    pub(crate) gone: bool,
    pub(crate) request: Option<Request>,
}
