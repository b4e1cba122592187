//! Actions that the plan can request.

use crds::Scaling;

use crate::clients::safety::Order;

/// A planned action. At most one runs per reconcile.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Action {
    /// Only record this intent in the status.
    Intend(Box<Scaling>),
    /// Create volumes and StatefulSets.
    Create(Vec<i32>),
    /// Update StatefulSets, restarting their pods. Any subset of them may safely stop together.
    Replace(Vec<i32>),
    Order(Order),
    /// Unregister a broker that is empty, then delete its StatefulSet.
    Retire(i32),
    /// Unregister a removed broker and optionally delete its volume.
    Forget {
        id: i32,
        delete_volume: bool,
    },
    /// Delete a broker's volume and pod so that both are recreated, or only the pod if the volume
    /// is gone and has no UID. The flag discards the whole cluster and allows a new bootstrap.
    Empty {
        id: i32,
        claim_uid: String,
        anew: bool,
    },
}

impl Action {
    pub(super) fn stops(&self) -> &[i32] {
        match self {
            Self::Replace(ids) => ids,
            Self::Retire(id) | Self::Empty { id, .. } => std::slice::from_ref(id),
            _ => &[],
        }
    }

    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Intend(_) => "intend",
            Self::Create(_) => "create",
            Self::Replace(_) => "replace",
            Self::Order(Order::Evacuate(_)) => "evacuate",
            Self::Order(Order::Drain(_)) => "drain",
            Self::Order(Order::Resize { .. }) => "resize",
            Self::Order(Order::Spread) => "spread",
            Self::Order(Order::Limit(_)) => "limit",
            Self::Order(Order::RaiseFeatures) => "raise-features",
            Self::Order(Order::StopMoves(_)) => "stop-moves",
            Self::Order(Order::AddVoter { .. }) => "add-voter",
            Self::Order(Order::RemoveVoter { .. }) => "remove-voter",
            Self::Order(Order::Unregister(_)) => "unregister",
            Self::Retire(_) => "retire",
            Self::Forget { .. } => "forget",
            Self::Empty { .. } => "empty",
        }
    }
}
