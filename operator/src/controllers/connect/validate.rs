//! Step two: validates the spec and applies defaults, without I/O.

use std::collections::BTreeMap;
use std::sync::Arc;

use crds::connect::OPERATOR_KEYS;
use crds::connect::resource::Connect;
use crds::{Resources, Storage};
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, PodTemplateSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::{Resource as _, ResourceExt as _};

use super::dereference::Live;
use super::java::{self, Java};
use super::mounts::{self, Mount};
use super::size;
use crate::cluster_info::recovery::RECOVERY_ID_KEY;
use crate::controllers::user::worker::{Certificates, Login};
use crate::kubernetes::Health;
use crate::names::connect as names;
use crate::names::connect::internal_topics;
use crate::reconciler::references::{ResolvedCluster, cluster_exists, cluster_serving};
use crate::reconciler::remote::Remote;
use crate::workload::partition::is_partly_updated;
use crate::workload::{
    ConfigVersions, Image, PodExtras, hash, is_on_delete, live_claims, properties,
};

/// Time for tasks to flush and commit on shutdown. Kafka's 5 s is too short to find a rescheduled
/// broker. The pod's grace period is 30 s.
const GRACEFUL_STOP_KEY: &str = "task.shutdown.graceful.timeout.ms";
const GRACEFUL_STOP_MS: &str = "20000";

/// The desired state. Later steps do not read the spec.
#[derive(Clone, Debug)]
pub(crate) struct Desired {
    pub(crate) name: String,
    pub(crate) namespace: String,
    pub(crate) owner: Option<OwnerReference>,
    pub(crate) bootstrap: String,
    /// `None` if the cluster has no authentication.
    pub(crate) login: Option<Login>,
    pub(crate) certificates: Certificates,
    pub(crate) remote: Option<Arc<Remote>>,
    pub(crate) group_id: String,
    pub(crate) replicas: i32,
    /// The reason that scaling beyond one worker is blocked.
    pub(crate) scale_up_blocker: Option<Health>,
    /// Whether a worker may start while another runs, even a terminating one.
    pub(crate) has_multiple_workers: bool,
    pub(crate) mounts: Vec<Mount>,
    pub(crate) config: BTreeMap<String, String>,
    /// Name of the ConfigMap with this version of `config`.
    pub(crate) config_map: String,
    pub(crate) storage: Storage,
    pub(crate) resources: Option<Resources>,
    pub(crate) pod: PodExtras,
    pub(crate) image: Image,
    /// `None` for Vltava's workers.
    pub(crate) java: Option<Java>,
    /// The existing pod template.
    pub(crate) template: Option<PodTemplateSpec>,
    /// The existing volume claim templates, which are immutable.
    pub(crate) claims: Option<Vec<PersistentVolumeClaim>>,
}

pub(crate) fn validate(
    object: &Connect,
    live: &Live,
    default_image: &str,
) -> Result<Desired, Health> {
    let spec = &object.spec;
    if let Some(key) = spec.config.keys().find(|k| OPERATOR_KEYS.contains(&k.as_str())) {
        let text = format!("spec.config may not set {key}: the operator sets it; remove it");
        return Err(Health::invalid_spec(text));
    }
    if let Some(problem) = properties::invalid_entry(&spec.config) {
        return Err(Health::invalid_spec(format!("spec.config: {problem}")));
    }
    let mounts = mounts::of(object).map_err(|invalid| Health::invalid_spec(invalid.to_string()))?;
    mounts::reject_cluster_keys(&live.mounted)?;
    let owner = names::labels(&object.name_any()).owned_by(None);
    live.claims
        .iter()
        .try_for_each(|claim| owner.check(claim))
        .map_err(|conflict| conflict.health())?;
    // New workers crash without a broker, while running ones tolerate an outage.
    let reference = &spec.cluster_ref.name;
    let cluster = match live.set {
        None => cluster_serving(object, live.cluster.as_ref(), reference)?,
        Some(_) => cluster_exists(object, live.cluster.as_ref(), reference)?,
    };
    let name = object.name_any();
    let mut config = internal_topics(&name);
    config.insert(GRACEFUL_STOP_KEY.to_owned(), GRACEFUL_STOP_MS.to_owned());
    config.extend(recovery_id(cluster).map(|id| (RECOVERY_ID_KEY.to_owned(), id)));
    config.extend(spec.config.clone());
    let prefix = cluster.prefix();
    for (key, topic) in &mut config {
        if key.ends_with(".storage.topic") && !topic.trim().starts_with(prefix) {
            *topic = format!("{prefix}{}", topic.trim());
        }
    }
    mounts::add_provider(&mut config, &mounts);
    if spec.runs_kafka() {
        java::check_config(&config)?;
    }
    let login = live.login.login(live.set.as_ref());
    if let Some(key) = spec.config.keys().find(|key| login.is_some() && overrides_login(key)) {
        let text = format!(
            "spec.config may not set {key} on a protected cluster: the operator sets it; remove it"
        );
        return Err(Health::invalid_spec(text));
    }
    let image_source =
        if live.is_upgrade_due { None } else { live.login.image_source(live.set.as_ref()) };
    let worker_image = if spec.runs_kafka() { java::DEFAULT_IMAGE } else { default_image };
    let image = Image::choose(spec.image.as_deref(), image_source, worker_image);
    let scale_up_blocker = if spec.runs_kafka() {
        None
    } else {
        size::check_scale_up(spec.replicas, &image.name, live)
    };
    let replicas = if scale_up_blocker.is_some() { 1 } else { spec.replicas };
    // During an update, the last worker keeps its image check. Dropping it would count as an edit,
    // and pass an unproven template on.
    let keeps_image_check = live.pods.iter().all(size::checks_image)
        && live.set.as_ref().is_some_and(|set| is_partly_updated(set) || is_on_delete(set));
    let config_hash = hash::of([properties::trimmed(&config).as_str()]);
    let config_versions = ConfigVersions::of(live.set.as_slice(), &live.pods);
    let mut java = spec.runs_kafka().then(|| Java::new(spec, &image.name, default_image));
    if let (Some(java), Some(set)) = (&mut java, image_source) {
        java.keep_image(set, &config_hash);
    }
    Ok(Desired {
        namespace: object.namespace().unwrap_or_default(),
        owner: object.controller_owner_ref(&()),
        bootstrap: login.as_ref().map_or(cluster.bootstrap(), |login| &login.bootstrap).to_owned(),
        login,
        certificates: live.certificates.clone(),
        remote: cluster.remote().cloned(),
        group_id: format!("{prefix}{}", names::group_id(&name)),
        replicas,
        scale_up_blocker,
        has_multiple_workers: replicas > 1 || live.pods.len() > 1 || keeps_image_check,
        mounts,
        config,
        config_map: config_versions.name(&names::config_map(&name), &config_hash),
        storage: spec.storage.clone(),
        resources: spec.resources.clone(),
        pod: PodExtras::of(spec.pod.as_ref())?,
        image,
        java,
        template: live.set.as_ref().and_then(|set| Some(set.spec.as_ref()?.template.clone())),
        claims: live_claims(live.set.as_ref()),
        name,
    })
}

/// Names the cluster's recovery and its last failover. A switchover changes neither.
fn recovery_id(cluster: &ResolvedCluster) -> Option<String> {
    let recovery = cluster.recovery_point.map(|at| at.to_string());
    let failover = cluster.failover.map(|number| format!("failover-{number}"));
    let parts: Vec<_> = recovery.into_iter().chain(failover).collect();
    (!parts.is_empty()).then(|| parts.join(","))
}

/// Returns whether a key would override the User's login and break worker or operator access.
fn overrides_login(key: &str) -> bool {
    let unprefixed = ["admin.", "consumer.", "producer."].iter().find_map(|c| key.strip_prefix(c));
    let key = unprefixed.unwrap_or(key);
    matches!(key, "rest.authentication" | "rest.super.users" | "security.protocol")
        || ["ssl.keystore.", "ssl.truststore."].iter().any(|store| key.starts_with(store))
}
