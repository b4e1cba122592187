//! Step two: validates the spec and applies defaults, without I/O.

use std::collections::BTreeMap;

use crds::cluster::OPERATOR_KEYS;
use crds::cluster::resource::Cluster;
use crds::{LostVolume, Retention};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use k8s_openapi::jiff::Timestamp;
use kube::{Resource as _, ResourceExt as _};

use super::archive::{self, ArchiveConfig};
use super::dereference::Live;
use super::dynamic_config::{self, Record};
use super::node_claims::NodeClaims;
use super::pools::{PoolSettings, Pools};
use super::security::{self, SecurityConfig};
use super::{existing, joining, version};
use crate::cluster_info::bandwidth;
use crate::cluster_info::defaults::with_defaults;
use crate::cluster_info::identity::{self, Evidence, Identity, IdentityState, Recorded};
use crate::cluster_info::members::Members;
use crate::controllers::rollout::skips_preflight;
use crate::kubernetes::labels::{KEEP_FEATURES, Map, RESTART, UPGRADE_TO};
use crate::kubernetes::ownership::Owner;
use crate::kubernetes::{Health, api};
use crate::names::cluster as names;
use crate::workload::maintenance::RestartPolicy;
use crate::workload::{ConfigVersions, Image, properties};

/// The desired state. Later steps do not read the spec.
#[derive(Clone, Debug)]
pub(crate) struct Desired {
    pub(crate) name: String,
    pub(crate) namespace: String,
    pub(crate) owner: Option<OwnerReference>,
    /// Desired brokers and dedicated controllers, ordered by ID.
    pub(crate) brokers: Vec<Broker>,
    /// Whether `brokers` includes every broker in the spec.
    pub(crate) complete: bool,
    pub(crate) identity_state: IdentityState,
    /// Facts to record before any action.
    pub(crate) recorded: Recorded,
    /// Contents of the brokers' configuration file.
    pub(crate) config: BTreeMap<String, String>,
    /// The full configuration after the scale-down completes.
    pub(crate) final_config: BTreeMap<String, String>,
    pub(crate) dynamic_config: Record,
    pub(crate) config_versions: ConfigVersions,
    pub(crate) pools: Pools,
    /// The desired and the existing dedicated controllers, whose addresses every node needs.
    pub(crate) listed_controllers: Vec<i32>,
    /// Brokers whose missing volumes must not be recreated yet.
    pub(crate) withheld: Vec<i32>,
    pub(crate) delete_volumes: bool,
    /// Whether lost volumes are replaced automatically.
    pub(crate) replace_lost: bool,
    /// Whether features keep their levels after an upgrade.
    pub(crate) keep_features: bool,
    /// Maximum number of brokers in one zone that may restart together.
    pub(crate) max_unavailable: usize,
    /// Reassignment throttle in bytes per second per broker.
    pub(crate) bandwidth: Option<u64>,
    /// The value of the restart annotation.
    pub(crate) restart: Option<String>,
    pub(crate) restart_policy: RestartPolicy,
    /// Whether brokers restart without evidence that their next pod starts.
    pub(crate) skips_preflight: bool,
    pub(crate) security: SecurityConfig,
    pub(crate) archive: ArchiveConfig,
}

impl Desired {
    pub(crate) fn identity(&self) -> Option<&Identity> {
        self.identity_state.identity()
    }

    pub(crate) fn as_owner(&self) -> Owner {
        names::labels(&self.name).owned_by(self.owner.clone())
    }

    pub(crate) fn ids(&self) -> Vec<i32> {
        self.brokers.iter().map(|b| b.id).collect()
    }

    /// Returns the desired IDs without dedicated controllers.
    pub(super) fn broker_ids(&self) -> Vec<i32> {
        self.members().brokers_among(&self.ids())
    }

    pub(super) fn controller_ids(&self) -> Vec<i32> {
        self.ids().into_iter().filter(|id| self.members().is_controller(*id)).collect()
    }

    pub(super) fn members(&self) -> &Members {
        &self.recorded.members
    }

    /// Returns a node's pool, unless it was removed from the spec.
    pub(super) fn pool(&self, id: i32) -> Option<&PoolSettings> {
        self.pools.find(self.members().get(id))
    }

    /// Returns the names of a node's claims.
    pub(super) fn volumes(&self, id: i32) -> Vec<String> {
        names::volumes(&self.name, id, self.members().extra_volumes(id))
    }

    pub(super) fn claims<'a>(&self, live: &'a Live, id: i32) -> NodeClaims<'a> {
        NodeClaims::of(&self.name, live, self.members(), id)
    }

    /// Returns the selector of the bootstrap Services.
    pub(super) fn broker_selector(&self) -> Map {
        names::broker_selector(&self.name, !self.members().controllers().is_empty())
    }
}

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
) -> Result<Desired, Health> {
    let spec = &object.spec;
    let pools = Pools::of(spec)?;
    if let Some(key) = spec.config.keys().find(|k| OPERATOR_KEYS.contains(&k.as_str())) {
        let text = format!("spec.config may not set {key}: the operator sets it; remove it");
        return Err(Health::invalid_spec(text));
    }
    if let Some(problem) = properties::invalid_entry(&spec.config) {
        return Err(Health::invalid_spec(format!("spec.config: {problem}")));
    }
    let archive = archive::validate(object, &pools, &live.archive_secrets)?;
    let mut spec_config = spec.config.clone();
    spec_config.extend(archive.config.clone());
    let bandwidth = bandwidth::of_cluster(object)
        .map_err(|problem| Health::invalid_spec(format!("spec.rebalance.bandwidth {problem}")))?;
    let name = object.name_any();
    let recorded = identity::recorded(live.identity.as_ref());
    let (mut ids, members) = existing::nodes(&pools, &spec.brokers.remove_ids, live, &recorded);
    let (controllers, brokers): (Vec<i32>, Vec<i32>) =
        ids.iter().partition(|id| members.is_controller(**id));
    let mut listed_controllers = members.controllers();
    let existing = existing::set_ids(live);
    listed_controllers.retain(|id| ids.contains(id) || existing.contains(id));
    if controllers.iter().any(|id| !existing.contains(id)) {
        version::check_controllers(&live.status)?;
    }
    let security = security::validate(object, live, &recorded, &brokers)?;
    let identity_state = identity::find(
        &name,
        &Evidence {
            config_map: live.identity.as_ref(),
            sets: &live.sets,
            volumes: &existing::volume_ids(live),
            cluster_id: live.status.cluster_id.as_deref(),
            desired: if controllers.is_empty() { &brokers } else { &controllers },
            random_id,
        },
    )?;
    let node_count = ids.len();
    let peak_brokers = existing::peak_broker_count(&ids, live, &members);
    if identity_state == IdentityState::Pending {
        // Joining requires the cluster ID, which only the first broker can report.
        ids = vec![0];
    }
    let is_upgrade_requested =
        object.annotations().get(UPGRADE_TO).is_some_and(|to| to.trim() == default_image);
    let broker = |id: &i32| {
        if is_upgrade_requested {
            let image = Image::choose(spec.image.as_deref(), None, default_image);
            return Broker { id: *id, image };
        }
        let live_sets = live.sets.iter().filter(|set| !api::is_deleted(*set));
        let sets = live.set(&names::broker(&name, *id)).into_iter().chain(live_sets);
        Broker { id: *id, image: Image::choose(spec.image.as_deref(), sets, default_image) }
    };
    let withheld = joining::withheld(&name, live, identity_state.identity(), &members);
    let history = existing::history(live, identity_state.identity(), peak_brokers);
    let recorded = identity_state.identity().map_or_default(|identity| identity.recorded.clone());
    let recorded = Recorded { members, ..recorded };
    let config = with_defaults(&spec_config, peak_brokers, history);
    let dynamic_config = Record::next(dynamic_config::read(live).as_ref(), &config);
    Ok(Desired {
        namespace: object.namespace().unwrap_or_default(),
        owner: object.controller_owner_ref(&()),
        brokers: ids.iter().map(broker).collect(),
        complete: ids.len() == node_count,
        identity_state,
        config: dynamic_config.file(config),
        dynamic_config,
        config_versions: ConfigVersions::of(&live.sets, &live.pods),
        pools,
        listed_controllers,
        final_config: with_defaults(&spec_config, brokers.len(), history),
        withheld,
        recorded: Recorded {
            brokers: existing::data_brokers(&ids, live, &recorded),
            replicated: history.requires_replication(peak_brokers),
            enforces_min_isr: history.is_strict,
            has_throttle: bandwidth.is_some() || recorded.has_throttle,
            security: security.recorded(),
            ports: security.ports,
            ..recorded
        },
        delete_volumes: spec.brokers.persistent_volume_claim_retention_policy.when_scaled
            == Retention::Delete,
        replace_lost: spec.brokers.persistent_volume_claim_retention_policy.when_lost
            == LostVolume::Replace,
        keep_features: keeps_features(object),
        max_unavailable: usize::try_from(spec.brokers.max_unavailable).unwrap_or(1).max(1),
        bandwidth,
        restart: object.annotations().get(RESTART).cloned(),
        restart_policy: RestartPolicy::at(spec.maintenance.as_ref(), Timestamp::now())?,
        skips_preflight: skips_preflight(object.meta()),
        security,
        archive,
        name,
    })
}

/// Returns whether feature levels are pinned to allow a downgrade. Any value except `false` pins
/// them, since raising is hard to undo.
fn keeps_features(object: &Cluster) -> bool {
    object.annotations().get(KEEP_FEATURES).is_some_and(|keep| keep.trim() != "false")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_annotation_value_except_false_pins_features() {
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
