//! What a person may do about records that are on one volume alone, or on none, as commands.

use super::{Seen, Situation};
use crate::cluster::names;
use crate::labels::REPLACE_VOLUME;

/// The command by which whatever only this broker's volume has, or had, is given up. What is asked for is on the claim, or on the pod where
/// the claim is gone.
pub(super) fn give_up(situation: &Situation, broker: &Seen) -> String {
    let object = match broker.volume {
        Some(_) => format!("pvc {}", names::volume(&situation.name, broker.id)),
        None => format!("pod {}", situation.pod(broker.id)),
    };
    format!("kubectl annotate --overwrite {object} {REPLACE_VOLUME}=force")
}

/// Partitions of these topics, as people list them.
pub(super) fn partitions_of(topics: &[String]) -> String {
    match topics {
        [] => "some partitions".to_owned(),
        [topic] => format!("partitions of topic {topic}"),
        [topic, more @ ..] => format!("partitions of topic {topic} and {} more", more.len()),
    }
}

/// How partitions get a leader again of which nobody has everything that was acknowledged.
pub(super) fn elect(topics: &[String]) -> String {
    format!(
        "{} have no leader: an unclean election (kafka-leader-election.sh --election-type UNCLEAN) gives them one, with what is left of \
         their records",
        partitions_of(topics)
    )
}

/// How a cluster of one broker begins anew.
pub(super) fn begin_anew(situation: &Situation, broker: &Seen) -> String {
    let command = give_up(situation, broker);
    format!("to start over, without any topic or record: {command}")
}

/// How a cluster of several brokers begins anew.
pub(super) fn begin_all_anew(situation: &Situation) -> String {
    let identity = names::identity(&situation.name);
    format!(
        "to start over, without any topic or record: delete the Cluster, all its \
         PersistentVolumeClaims and ConfigMap {identity}, and apply it again"
    )
}
