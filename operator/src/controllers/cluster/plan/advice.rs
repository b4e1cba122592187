//! Recovery commands suggested for data with one remaining copy or none.

use super::{Seen, Situation};
use crate::kubernetes::labels::REPLACE_VOLUME;
use crate::names::cluster as names;

/// Returns the command that accepts the loss of a broker's unreplicated data. It annotates the
/// claim, or the pod if the claim is gone.
pub(super) fn give_up(situation: &Situation, broker: &Seen) -> String {
    let object = match broker.volume {
        Some(_) => format!("pvc {}", situation.claim(broker)),
        None => format!("pod {}", situation.pod(broker.id)),
    };
    format!("kubectl annotate --overwrite {object} {REPLACE_VOLUME}=force")
}

pub(super) fn partitions_of(topics: &[String]) -> String {
    match topics {
        [] => "some partitions".to_owned(),
        [topic] => format!("partitions of topic {topic}"),
        [topic, more @ ..] => format!("partitions of topic {topic} and {} more", more.len()),
    }
}

/// Explains how to elect leaders for partitions with no complete replica.
pub(super) fn elect(topics: &[String]) -> String {
    format!(
        "{} have no leader: an unclean election (kafka-leader-election.sh --election-type UNCLEAN) gives them one, with what is left of \
         their records",
        partitions_of(topics)
    )
}

/// Explains how to reset a single-broker cluster.
pub(super) fn start_over(situation: &Situation, broker: &Seen) -> String {
    let command = give_up(situation, broker);
    format!("to start over, without any topic or record: {command}")
}

/// Explains how to reset a multi-broker cluster.
pub(super) fn start_all_over(situation: &Situation) -> String {
    let identity = names::identity(&situation.name);
    format!(
        "to start over, without any topic or record: delete the Cluster, all its \
         PersistentVolumeClaims and ConfigMap {identity}, and apply it again"
    )
}
