//! The three conditions of every resource, and their reasons.
//!
//! Conditions follow kstatus. `Ready` is always present and defaults to `Unknown` until the first
//! reconcile. `Reconciling=True` means that the operator will converge without intervention.
//! `Stalled=True` means that user action is required.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A standard Kubernetes condition.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Condition {
    /// `Ready`, `Reconciling`, `Stalled`, `Paused` or `Archiving`.
    #[serde(rename = "type")]
    pub type_: String,
    /// `True`, `False` or `Unknown`.
    pub status: String,
    /// Machine-readable CamelCase reason, from a documented list.
    pub reason: String,
    /// Human-readable details.
    pub message: String,
    /// The `metadata.generation` that this condition reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// When `status` last changed.
    #[schemars(schema_with = "date_time")]
    pub last_transition_time: Time,
}

fn date_time(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({"type": "string", "format": "date-time"})
}

/// The condition types that every object has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ConditionType {
    /// The object matches its spec and is serving.
    Ready,
    /// The operator is making progress or waiting on a transient state.
    Reconciling,
    /// Progress requires user action.
    Stalled,
}

impl ConditionType {
    /// Returns the serialized name.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Ready => "Ready",
            Self::Reconciling => "Reconciling",
            Self::Stalled => "Stalled",
        }
    }
}

/// A condition's status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ConditionStatus {
    /// The condition holds.
    True,
    /// The condition does not hold.
    False,
    /// Not known yet.
    Unknown,
}

impl ConditionStatus {
    /// Returns the serialized name.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::True => "True",
            Self::False => "False",
            Self::Unknown => "Unknown",
        }
    }
}

macro_rules! reasons {
    ($($(#[doc = $doc:literal])+ $name:ident),+ $(,)?) => {
        /// A condition reason. Retired reasons are never reused.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum Reason { $($(#[doc = $doc])+ $name),+ }

        impl Reason {
            /// All reasons, for generating and testing the documentation.
            pub const ALL: &[Reason] = &[$(Reason::$name),+];

            /// Returns the serialized name.
            #[must_use]
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$name => stringify!($name)),+ }
            }

            /// Returns a short explanation and remedy.
            #[must_use]
            pub fn explanation(self) -> &'static str {
                match self { $(Self::$name => concat!($($doc),+).trim_ascii()),+ }
            }
        }
    };
}

reasons! {
    /// The operator has not reconciled the object yet. If this persists, check that the operator is
    /// running and watches this namespace.
    NotReconciled,
    /// The object matches its spec and is serving.
    Ready,
    /// Nothing is in progress.
    Done,
    /// Nothing is blocking progress.
    NotStalled,
    /// Child objects are being created or changed.
    Applying,
    /// Pods are starting or being replaced. The message lists what each is waiting for.
    PodsNotReady,
    /// A pod keeps failing or its image cannot be pulled. Check the message and the pod's log, then
    /// correct the spec.
    PodFailing,
    /// A rolling restart is applying a spec change, or cluster-wide features are being enabled
    /// after an upgrade. The message reports progress.
    Rolling,
    /// Partitions are moving to new brokers. The message reports progress.
    ScalingUp,
    /// Brokers are being drained before removal. The message reports progress.
    ScalingDown,
    /// Some topics cannot move off the brokers being removed. The message lists them and the
    /// required changes.
    ScaleDownBlocked,
    /// A broker's volume is being replaced and replicated from the other brokers. The message
    /// reports progress.
    ReplacingVolume,
    /// A volume cannot be replaced because it holds the only copy of some data, or because volumes
    /// of former brokers block it. The message gives the cause and remedy.
    ReplaceBlocked,
    /// A broker's volume no longer exists, or will be deleted when its pod stops. Restore or
    /// replace it as described in the message.
    VolumeLost,
    /// The brokers did not report whether the next step is safe. Restarts and removals are paused
    /// until they do.
    SafetyUnknown,
    /// The cluster's identity is missing. Restore the object named in the message.
    IdentityLost,
    /// The pods are ready, but the service is not responding yet.
    EndpointNotReady,
    /// The spec is invalid. The message names the field and the fix.
    InvalidSpec,
    /// The spec uses a feature that this version does not support.
    Unsupported,
    /// The referenced Cluster or RemoteCluster does not exist in this namespace; create it or
    /// correct `clusterRef`.
    ClusterNotFound,
    /// The referenced Cluster exists and is not ready yet.
    ClusterNotReady,
    /// The referenced Connect does not exist in this namespace; create it or correct `connectRef`.
    ConnectNotFound,
    /// The referenced Connect, or a Connector's dedicated Connect, is not ready.
    ConnectNotReady,
    /// A topic that the application uses does not exist and has no Topic object. Create a Topic.
    TopicNotFound,
    /// A Topic object that the application needs is not ready yet.
    WaitingForTopic,
    /// The broker rejected the change. The message contains its error.
    BrokerRefused,
    /// The broker or worker is unreachable. The operator will retry.
    Unreachable,
    /// The topic has more partitions than specified, and Kafka cannot remove partitions. Increase
    /// `partitions` or create a new topic.
    PartitionsReduced,
    /// The specified replication factor cannot be reached. The message gives the cause.
    ReplicationFactorDiffers,
    /// The topic's replication factor is changing. The message reports progress.
    Reassigning,
    /// The rebalance plan is ready. Set `spec.approved` to true to execute it.
    ProposalReady,
    /// Partitions are being moved. The message reports progress.
    Rebalancing,
    /// Another object, named in the message, manages the same resource or has a name that this
    /// resource needs.
    Conflict,
    /// The Connect worker rejected the connector's configuration. The message contains its error.
    ConnectorRefused,
    /// The connector or one of its tasks failed, or is retrying without moving data. The message
    /// contains the error.
    ConnectorFailed,
    /// The connector's tasks are starting.
    ConnectorStarting,
    /// The connector is paused or stopped, or its Connect is scaled to zero, as specified.
    ConnectorSuspended,
    /// The application's workers are starting, restoring state or taking over partitions.
    AppStarting,
    /// The application failed. The message contains the worker's error.
    AppFailed,
    /// The object is being deleted. The message lists the remaining steps.
    Deleting,
    /// A Kubernetes API request failed. The operator will retry.
    ApiError,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reasons_are_single_words_and_documented() {
        for reason in Reason::ALL {
            let word = reason.as_str();
            assert!(word.chars().all(|c| c.is_ascii_alphabetic()), "{word}");
            assert!(reason.explanation().ends_with('.'), "{word} has no explanation");
        }
    }
}
