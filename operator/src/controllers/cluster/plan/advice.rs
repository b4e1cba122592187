//! Recovery commands suggested for data with one remaining copy or none.

use super::{ClusterState, NodeState};
use crate::kubernetes::labels::REPLACE_VOLUME;
use crate::names::cluster as names;

/// Returns the command that accepts the loss of a broker's unreplicated data. It annotates the
/// claim, or the pod if the claim is gone.
pub(super) fn force_command(observed: &ClusterState, broker: &NodeState) -> String {
    let object = match broker.volume {
        Some(_) => format!("pvc {}", observed.claim(broker)),
        None => format!("pod {}", observed.pod(broker.id)),
    };
    format!("kubectl annotate --overwrite {object} {REPLACE_VOLUME}=force")
}

pub(super) fn partitions_of(topics: &[String]) -> String {
    match topics {
        [] => "some partitions".to_owned(),
        [topic] => format!("partitions of topic {topic}"),
        [topic, rest @ ..] => format!("partitions of topic {topic} and {} more", rest.len()),
    }
}

/// Explains how to elect leaders for partitions with no complete replica.
pub(super) fn unclean_election_hint(topics: &[String]) -> String {
    format!(
        "{} have no leader: an unclean election (kafka-leader-election.sh --election-type UNCLEAN) gives them one, with what is left of \
         their records",
        partitions_of(topics)
    )
}

/// Explains how to reset a single-broker cluster.
pub(super) fn reset_single_broker(observed: &ClusterState, broker: &NodeState) -> String {
    let command = force_command(observed, broker);
    format!("to start over, without any topic or record: {command}")
}

/// Explains how to reset a multi-broker cluster.
pub(super) fn reset_cluster(observed: &ClusterState) -> String {
    let identity = names::identity(&observed.name);
    format!(
        "to start over, without any topic or record: delete the Cluster, all its \
         PersistentVolumeClaims and ConfigMap {identity}, and apply it again"
    )
}
