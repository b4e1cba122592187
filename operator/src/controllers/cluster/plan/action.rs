//! Actions that the plan can request.

use crds::Scaling;

use crate::clients::safety::Command;

/// A planned action. At most one runs per reconcile.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Action {
    /// Only record this intent in the status.
    RecordIntent(Box<Scaling>),
    /// Create volumes and StatefulSets.
    Create(Vec<i32>),
    /// Update StatefulSets, restarting their pods. Any subset of them may safely stop together.
    Restart(Vec<i32>),
    Command(Command),
    /// Unregister a broker that is empty, then delete its StatefulSet.
    Decommission(i32),
    /// Unregister a removed broker and optionally delete its volume.
    CleanUp {
        id: i32,
        delete_volume: bool,
    },
    /// Delete a broker's volume and pod so that both are recreated, or only the pod if the volume
    /// is gone and has no UID. The flag discards the whole cluster and allows a new bootstrap.
    DeleteVolume {
        id: i32,
        claim_uid: String,
        rebootstrap: bool,
    },
}

impl Action {
    pub(super) fn stopped_nodes(&self) -> &[i32] {
        match self {
            Self::Restart(ids) => ids,
            Self::Decommission(id) | Self::DeleteVolume { id, .. } => std::slice::from_ref(id),
            _ => &[],
        }
    }

    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::RecordIntent(_) => "intend",
            Self::Create(_) => "create",
            Self::Restart(_) => "replace",
            Self::Command(Command::Evacuate(_)) => "evacuate",
            Self::Command(Command::Drain(_)) => "drain",
            Self::Command(Command::Resize { .. }) => "resize",
            Self::Command(Command::Spread) => "spread",
            Self::Command(Command::SetThrottle(_)) => "limit",
            Self::Command(Command::RaiseFeatures) => "raise-features",
            Self::Command(Command::CancelMoves(_)) => "stop-moves",
            Self::Command(Command::AddVoter { .. }) => "add-voter",
            Self::Command(Command::RemoveVoter { .. }) => "remove-voter",
            Self::Command(Command::Unregister(_)) => "unregister",
            Self::Decommission(_) => "retire",
            Self::CleanUp { .. } => "forget",
            Self::DeleteVolume { .. } => "empty",
        }
    }
}
