//! What a cluster begins with and keeps for good: its id, and who voted first; and what has been noted of it since.
//!
//! It is in a ConfigMap of its own, which outlives the Cluster as the volumes do: a Cluster of the same name takes both up again.
//! Id and first voters are written once. `controller.quorum.voters` is the set with which the cluster began, because a
//! broker with an empty disk begins with it too; who votes *now* is in the metadata log. A new cluster begins with 1, 3 or 5
//! voters (see [`voter_count`]): its first brokers.
//!
//! A cluster is founded once. As soon as its active controller has answered, that is noted ([`Noted::founded`]), and each
//! container reads it when it starts: from then on a broker with an empty volume joins the cluster, and never makes another
//! one under the same id. Only where nothing is left of the cluster, or a person says that everything may be lost, it is
//! founded anew.

mod config_map;
mod noted;

use crds::Reason;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::ConfigMap;

use super::names;
use super::plan::voter_count;
use crate::verdict::Verdict;
use crate::workload::KAFKA_PORT;

pub(crate) use config_map::FOUNDED;
pub(crate) use noted::Noted;

/// Flags by which a running broker still says what the ConfigMap said.
const CLUSTER_ID_FLAG: &str = "--cluster-id=";
const VOTERS_FLAG: &str = "--set=controller.quorum.voters=";
/// Where a broker with an empty disk looks for the cluster.
const SERVERS_FLAG: &str = "--set=controller.quorum.bootstrap.servers=";

/// What a cluster begins with.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Identity {
    pub(crate) cluster_id: String,
    /// Ids of the first voters.
    pub(crate) voters: Vec<i32>,
    /// What has been noted since.
    pub(crate) noted: Noted,
}

/// What is known of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Known {
    /// It is written down.
    Written(Identity),
    /// It is to be written down before anything else.
    New(Identity),
    /// It is written down, and nothing else is left of the cluster: this one is to be written over it.
    Anew(Identity),
    /// There is a single broker from before there were identities, and it has not told its cluster's id yet.
    Pending,
}

impl Known {
    pub(crate) fn identity(&self) -> Option<&Identity> {
        match self {
            Self::Written(identity) | Self::New(identity) | Self::Anew(identity) => Some(identity),
            Self::Pending => None,
        }
    }
}

/// What there is to go by.
#[derive(Debug)]
pub(crate) struct Traces<'a> {
    pub(crate) config_map: Option<&'a ConfigMap>,
    pub(crate) sets: &'a [StatefulSet],
    /// Ids of the brokers that have a volume.
    pub(crate) volumes: &'a [i32],
    /// What the status says.
    pub(crate) cluster_id: Option<&'a str>,
    /// Brokers that are to be.
    pub(crate) wanted: &'a [i32],
    /// A new id, should one be needed.
    pub(crate) random_id: &'a str,
}

/// Finds the identity, or makes one for a cluster that is new.
pub(crate) fn find(cluster: &str, traces: &Traces<'_>) -> Result<Known, Verdict> {
    let first = || traces.wanted.iter().copied().take(voter_count(traces.wanted.len())).collect();
    if let Some(config_map) = traces.config_map {
        let mut written = Identity::read(config_map).ok_or_else(|| unreadable(cluster))?;
        if !traces.sets.is_empty() || !traces.volumes.is_empty() {
            written.noted.founded |= written.has_lost_a_volume(traces.volumes);
            return Ok(Known::Written(written));
        }
        let anew = Identity {
            cluster_id: written.cluster_id.clone(),
            voters: first(),
            noted: Noted::default(),
        };
        return Ok(if written == anew { Known::Written(written) } else { Known::Anew(anew) });
    }
    if let Some(mut identity) = traces.sets.iter().find_map(of_set) {
        identity.noted.founded = identity.has_lost_a_volume(traces.volumes);
        return Ok(Known::New(identity));
    }
    let is_single = !traces.volumes.is_empty() && traces.volumes.iter().all(|id| *id == 0);
    if !traces.sets.is_empty() || is_single {
        // From before there were identities, when clusters had one broker.
        let known = traces.cluster_id.map(|id| Identity {
            cluster_id: id.to_owned(),
            voters: vec![0],
            noted: Noted::default(),
        });
        return Ok(known.map_or(Known::Pending, Known::New));
    }
    if !traces.volumes.is_empty() {
        return Err(missing(cluster));
    }
    let cluster_id = traces.random_id.to_owned();
    Ok(Known::New(Identity { cluster_id, voters: first(), noted: Noted::default() }))
}

fn unreadable(cluster: &str) -> Verdict {
    let name = names::identity(cluster);
    let text = format!(
        "ConfigMap {name} does not hold clusterId and voters as it was created: restore it, or delete it while a broker's StatefulSet is there"
    );
    Verdict::stalled(Reason::IdentityLost, text)
}

fn missing(cluster: &str) -> Verdict {
    let name = names::identity(cluster);
    let text = format!(
        "the volumes of a cluster exist, but ConfigMap {name}, which identifies the cluster, is \
         missing: restore it; or recreate it with the cluster.id from meta.properties on the \
         volumes and the ids of the initial voters, such as 0,1,2: kubectl create configmap \
         {name} --from-literal=clusterId=ID --from-literal=voters=IDS, and \
         --from-literal=security=required if it was protected; or delete the volumes to start \
         over"
    );
    Verdict::stalled(Reason::IdentityLost, text)
}

/// What a broker was started with.
fn of_set(set: &StatefulSet) -> Option<Identity> {
    let args = set.spec.as_ref()?.template.spec.as_ref()?.containers.first()?.args.as_ref()?;
    let cluster_id = args.iter().find_map(|arg| arg.strip_prefix(CLUSTER_ID_FLAG))?;
    let voters = voters_of(args)?;
    Some(Identity { cluster_id: cluster_id.to_owned(), voters, noted: Noted::default() })
}

/// Ids of the brokers that a ConfigMap speaks of.
pub(crate) fn brokers(config_map: Option<&ConfigMap>) -> Vec<i32> {
    let identity = config_map.and_then(Identity::read);
    identity.map(|identity| identity.noted.brokers).unwrap_or_default()
}

/// The voters that a broker is to begin with, by its arguments.
pub(crate) fn voters_of(args: &[String]) -> Option<Vec<i32>> {
    let voters = args.iter().find_map(|arg| arg.strip_prefix(VOTERS_FLAG))?;
    voters.split(',').map(|entry| entry.split_once('@')?.0.parse().ok()).collect()
}

impl Identity {
    /// Whether the cluster has been there although nobody has noted it, as older releases did not: a first voter's volume is gone, and
    /// one that was made after it is there.
    fn has_lost_a_volume(&self, volumes: &[i32]) -> bool {
        let is_gone = |id: &i32| !volumes.contains(id) && volumes.iter().any(|later| later > id);
        self.noted.brokers.is_empty() && self.voters.iter().any(is_gone)
    }

    /// Ids of those who vote, as far as that is written down.
    pub(crate) fn voters_now(&self) -> Vec<i32> {
        if self.noted.voters.is_empty() { self.voters.clone() } else { self.noted.voters.clone() }
    }

    /// The same for a cluster that broker `id` founds anew, alone and with an empty disk.
    pub(crate) fn founded_anew_by(&self, id: i32) -> Self {
        let noted = Noted {
            brokers: self.noted.brokers.clone(),
            replicated: self.noted.replicated,
            security: self.noted.security,
            ..Noted::default()
        };
        Self { cluster_id: self.cluster_id.clone(), voters: vec![id], noted }
    }

    /// The voters that broker `id` is told to begin with. Where it began the cluster alone and others vote by now, these:
    /// with itself alone a broker of an older release would found another cluster on an empty disk. A broker whose disk is not
    /// empty goes by the voters in its log.
    fn voters_for(&self, id: i32) -> Vec<i32> {
        let others: Vec<i32> = self.noted.voters.iter().copied().filter(|v| *v != id).collect();
        if self.voters == [id] && !others.is_empty() { others } else { self.voters.clone() }
    }

    /// Whether broker `id` would look for others if it began with an empty disk.
    pub(crate) fn names_others_to(&self, id: i32) -> bool {
        self.voters_for(id) != [id]
    }

    /// The flags by which broker `id` learns it.
    pub(crate) fn args(&self, cluster: &str, namespace: &str, id: i32) -> Vec<String> {
        let voter =
            |id: &i32| format!("{id}@{}:{KAFKA_PORT}", names::host(cluster, *id, namespace));
        let voters: Vec<_> = self.voters_for(id).iter().map(voter).collect();
        vec![
            format!("{CLUSTER_ID_FLAG}{}", self.cluster_id),
            format!("{VOTERS_FLAG}{}", voters.join(",")),
            format!("{SERVERS_FLAG}{}", names::bootstrap(cluster, namespace)),
        ]
    }
}

#[cfg(test)]
mod tests;
