//! Step two, pure: what the spec asks for, with every default filled in, or why it cannot be.

use std::collections::BTreeMap;

use crds::cluster::OPERATOR_KEYS;
use crds::cluster::resource::Cluster;
use crds::{LostVolume, Reason, Resources, Retention, Storage};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::{Resource as _, ResourceExt as _};

use super::defaults::with_defaults;
use super::dereference::Live;
use super::existing;
use super::identity::{self, Identity, Known, Noted, Traces};
use super::joining;
use super::names;
use super::run_time::{self, Record};
use super::security::{self, Protection};
use crate::api;
use crate::labels::{KEEP_FEATURES, RESTART, UPGRADE_TO};
use crate::properties;
use crate::verdict::Verdict;
use crate::workload::{Image, PodExtras, whole_units};

/// What the cluster will be. The steps after this one do not read the spec.
#[derive(Clone, Debug)]
pub(crate) struct Wanted {
    pub(crate) name: String,
    pub(crate) namespace: String,
    pub(crate) owner: Option<OwnerReference>,
    /// Brokers that should be, by id.
    pub(crate) brokers: Vec<Broker>,
    /// Whether these are all that the spec asks for.
    pub(crate) complete: bool,
    pub(crate) known: Known,
    /// What is to be noted of the cluster before anything is done.
    pub(crate) noted: Noted,
    /// The brokers' file.
    pub(crate) config: BTreeMap<String, String>,
    /// The whole configuration once the brokers that go have gone.
    pub(crate) config_later: BTreeMap<String, String>,
    pub(crate) run_time: Record,
    pub(crate) pod: PodExtras,
    /// Brokers whose volumes are gone, and must not be made anew yet.
    pub(crate) withheld: Vec<i32>,
    pub(crate) storage: Storage,
    pub(crate) delete_volumes: bool,
    /// Whether volumes that are lost are replaced without being asked.
    pub(crate) replace_lost: bool,
    /// Whether features keep their levels after an upgrade.
    pub(crate) keep_features: bool,
    /// Most brokers of one zone that may restart together.
    pub(crate) together: usize,
    /// Bytes a second that moves may take of each broker.
    pub(crate) bandwidth: Option<u64>,
    pub(crate) resources: Option<Resources>,
    /// The value of the annotation by which a person asks for a restart.
    pub(crate) restart: Option<String>,
    pub(crate) security: Protection,
}

impl Wanted {
    pub(crate) fn identity(&self) -> Option<&Identity> {
        self.known.identity()
    }

    pub(crate) fn ids(&self) -> Vec<i32> {
        self.brokers.iter().map(|b| b.id).collect()
    }
}

/// One broker.
#[derive(Clone, Debug)]
pub(crate) struct Broker {
    pub(crate) id: i32,
    pub(crate) image: Image,
}

pub(crate) fn validate(
    object: &Cluster,
    live: &Live,
    default_image: &str,
    random_id: &str,
) -> Result<Wanted, Verdict> {
    let spec = &object.spec;
    if spec.brokers.replicas < 1 {
        let text = "spec.brokers.replicas is less than 1: a cluster has at least one broker";
        return Err(Verdict::stalled(Reason::InvalidSpec, text));
    }
    if let Some(key) = spec.config.keys().find(|k| OPERATOR_KEYS.contains(&k.as_str())) {
        let text = format!("spec.config may not set {key}: the operator sets it; remove it");
        return Err(Verdict::stalled(Reason::InvalidSpec, text));
    }
    if let Some(problem) = properties::not_one_line(&spec.config) {
        return Err(Verdict::stalled(Reason::InvalidSpec, format!("spec.config: {problem}")));
    }
    let bandwidth = bandwidth(object).map_err(|problem| {
        Verdict::stalled(Reason::InvalidSpec, format!("spec.rebalance.bandwidth {problem}"))
    })?;
    let name = object.name_any();
    let noted = live.identity.as_ref().and_then(Identity::read).unwrap_or_default().noted;
    let mut ids = existing::broker_ids(&spec.brokers, live, &noted);
    let security = security::validate(object, live, &noted, &ids)?;
    let known = identity::find(
        &name,
        &Traces {
            config_map: live.identity.as_ref(),
            sets: &live.sets,
            volumes: &existing::volume_ids(live),
            cluster_id: live.status.cluster_id.as_deref(),
            wanted: &ids,
            random_id,
        },
    )?;
    let (all, most) = (ids.len(), existing::most(&ids, live));
    if known == Known::Pending {
        // Only a broker that is told the cluster's id may join, and only the first one can say it.
        ids = vec![0];
    }
    let upgrades =
        object.annotations().get(UPGRADE_TO).is_some_and(|to| to.trim() == default_image);
    let broker = |id: &i32| {
        let others = live.sets.iter().filter(|set| !api::is_deleted(*set));
        let sets =
            live.set(&names::broker(&name, *id)).into_iter().chain(others).filter(|_| !upgrades);
        Broker { id: *id, image: Image::choose(spec.image.as_deref(), sets, default_image) }
    };
    let withheld = joining::withheld(&name, live, known.identity());
    let habits = existing::habits(live, known.identity(), most);
    let noted = known.identity().map(|identity| identity.noted.clone()).unwrap_or_default();
    let config = with_defaults(&spec.config, most, habits);
    let run_time = Record::next(run_time::read(live).as_ref(), &config);
    Ok(Wanted {
        namespace: object.namespace().unwrap_or_default(),
        owner: object.controller_owner_ref(&()),
        brokers: ids.iter().map(broker).collect(),
        complete: ids.len() == all,
        known,
        config: run_time.file(config),
        run_time,
        pod: PodExtras::of(spec.pod.as_ref())?,
        config_later: with_defaults(&spec.config, all, habits),
        withheld,
        noted: Noted {
            brokers: existing::holders(&ids, live, &noted),
            replicated: habits.waits(most),
            strict: habits.is_strict,
            limited: bandwidth.is_some() || noted.limited,
            security: security.noted(),
            ..noted
        },
        storage: spec.brokers.storage.clone(),
        delete_volumes: spec.brokers.persistent_volume_claim_retention_policy.when_scaled
            == Retention::Delete,
        replace_lost: spec.brokers.persistent_volume_claim_retention_policy.when_lost
            == LostVolume::Replace,
        keep_features: keeps_features(object),
        together: usize::try_from(spec.brokers.max_unavailable).unwrap_or(1).max(1),
        bandwidth,
        resources: spec.brokers.resources.clone(),
        restart: object.annotations().get(RESTART).cloned(),
        security,
        name,
    })
}

/// Whether a person wants to be able to return to the older image. Only `false` says no: a level that has been raised is not easily lowered.
fn keeps_features(object: &Cluster) -> bool {
    object.annotations().get(KEEP_FEATURES).is_some_and(|keep| keep.trim() != "false")
}

/// Bytes a second that a Cluster gives its moves, or what is wrong with the field.
pub(crate) fn bandwidth(object: &Cluster) -> Result<Option<u64>, String> {
    let given = object.spec.rebalance.as_ref().and_then(|r| r.bandwidth.as_deref());
    given.map(bytes_per_second).transpose()
}

/// Reads a bandwidth.
pub(crate) fn bytes_per_second(text: &str) -> Result<u64, String> {
    let read = whole_units(text).filter(|bytes| i64::try_from(*bytes).is_ok());
    read.ok_or_else(|| format!("is {text}: expected bytes per second, such as 50Mi"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn features_stay_unless_the_annotation_says_no() {
        let keeps = |value: Option<&str>| {
            let annotations = value.map(|value| serde_json::json!({KEEP_FEATURES: value}));
            let object = serde_json::json!({
                "apiVersion": crds::API_VERSION, "kind": "Cluster",
                "metadata": {"name": "demo", "annotations": annotations}, "spec": {}});
            keeps_features(&serde_json::from_value(object).unwrap())
        };
        assert!(!keeps(None) && !keeps(Some("false")));
        assert!(keeps(Some("true")) && keeps(Some("True")) && keeps(Some("")));
    }
}
