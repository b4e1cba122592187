//! Per-broker objects: a volume claim and a single-pod StatefulSet.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    PersistentVolumeClaim, PersistentVolumeClaimVolumeSource, ResourceRequirements, Volume,
};

use super::super::validate::{Broker, Wanted};
use super::super::{joining, names, security};
use super::shared::FILE;
use crate::hash;
use crate::labels::{BROKER_ID, CONFIG_HASH, RESTART, SPEC_HASH};
use crate::properties;
use crate::workload::{
    self, ADMIN_PORT, CONFIG_DIR, DATA_DIR, KAFKA_PORT, PodPlan, Probes, StatefulSetPlan,
    config_volume, labels_volume, mount, same_resources,
};

/// Mount path of the pod's labels.
const POD_DIR: &str = "/etc/vltava-pod";
const LABELS_FILE: &str = "labels";
/// Grace period for transferring leadership and flushing logs.
const GRACE_S: i64 = 60;

/// Builds the claim. It has no owner, so that data survives deletion of the Cluster.
pub(super) fn claim(wanted: &Wanted, broker: &Broker) -> PersistentVolumeClaim {
    let labels = names::labels(&wanted.name);
    let mut meta = labels.meta(names::volume(&wanted.name, broker.id), &wanted.namespace, None);
    meta.labels.get_or_insert_default().extend(id_label(broker));
    workload::claim(meta, &wanted.storage)
}

pub(super) fn stateful_set(wanted: &Wanted, broker: &Broker) -> StatefulSet {
    let properties = &*hashed_properties(wanted);
    let labels = names::labels(&wanted.name);
    let mut meta = labels.meta(
        names::broker(&wanted.name, broker.id),
        &wanted.namespace,
        wanted.owner.clone(),
    );
    meta.labels.get_or_insert_default().extend(id_label(broker));
    let mut selector = labels.selector();
    selector.extend(id_label(broker));
    let hash = spec_hash(wanted, broker, properties);
    let annotations = broker.image.annotation().into_iter().chain([(SPEC_HASH.to_owned(), hash)]);
    meta.annotations = Some(annotations.collect());
    let mut pod = PodPlan {
        labels,
        extra_labels: id_label(broker),
        annotations: wanted.restart.iter().map(|at| (RESTART.to_owned(), at.clone())).collect(),
        config_hash: hash::of([properties]),
        service_account: names::common(&wanted.name),
        container: "broker",
        image: broker.image.name.clone(),
        args: args(wanted, broker),
        env: vec![joining::variable(&wanted.name)],
        ports: vec![("kafka", KAFKA_PORT), ("admin", ADMIN_PORT)],
        probes: Probes { port: ADMIN_PORT, live: "/livez", ready: "/readyz" },
        resources: resources(wanted),
        volumes: volumes(wanted, broker),
        mounts: vec![
            mount("data", DATA_DIR, false),
            mount("config", CONFIG_DIR, true),
            mount("pod", POD_DIR, true),
        ],
        grace_s: GRACE_S,
        apart: true,
        last_words: true,
    };
    security::add_to_pod(&mut pod, wanted, broker.id);
    let plan = StatefulSetPlan {
        meta,
        selector,
        replicas: 1,
        service: names::headless(&wanted.name),
        template: wanted.pod.added_to(pod.template()),
        claims: Vec::new(),
        delete_claims: false,
    };
    plan.object()
}

fn id_label(broker: &Broker) -> BTreeMap<String, String> {
    BTreeMap::from([(BROKER_ID.to_owned(), broker.id.to_string())])
}

fn args(wanted: &Wanted, broker: &Broker) -> Vec<String> {
    let host = names::host(&wanted.name, broker.id, &wanted.namespace);
    let mut args = vec![
        "broker".to_owned(),
        format!("--node-id={}", broker.id),
        format!("--data-dir={DATA_DIR}/data"),
        format!("--listen=0.0.0.0:{KAFKA_PORT}"),
        format!("--advertise={host}:{KAFKA_PORT}"),
        format!("--admin-listen=0.0.0.0:{ADMIN_PORT}"),
        format!("--config={CONFIG_DIR}/{FILE}"),
        format!("--rack-from={POD_DIR}/{LABELS_FILE}"),
    ];
    if let Some(identity) = wanted.identity() {
        args.extend(identity.args(&wanted.name, &wanted.namespace, broker.id));
    }
    args
}

fn resources(wanted: &Wanted) -> ResourceRequirements {
    workload::resources(wanted.resources.as_ref(), ["100m", "256Mi"], "1Gi")
}

/// Hashes the user settings that require a restart. Template changes from operator upgrades wait
/// for the next user-triggered restart.
fn spec_hash(wanted: &Wanted, broker: &Broker, properties: &str) -> String {
    let resources = serde_json::to_string(&resources(wanted)).unwrap_or_default();
    let security = security::args(wanted, broker.id);
    let parts = [properties, &broker.image.name, &resources];
    let pod = wanted.pod.fingerprint();
    hash::of(parts.into_iter().chain(security.iter().chain(&pod).map(String::as_str)))
}

fn hashed_properties(wanted: &Wanted) -> String {
    properties::trimmed(&wanted.run_time.hashed(&wanted.config))
}

/// Returns whether a StatefulSet matches the spec.
pub(crate) fn is_current(wanted: &Wanted, broker: &Broker, set: &StatefulSet) -> bool {
    if !is_restarted(wanted, set) {
        return false;
    }
    let (properties, resources) = (hashed_properties(wanted), resources(wanted));
    if let Some(hash) = set.metadata.annotations.as_ref().and_then(|a| a.get(SPEC_HASH)) {
        return *hash == spec_hash(wanted, broker, &properties);
    }
    // The StatefulSet predates the hash.
    let Some(template) = set.spec.as_ref().map(|s| &s.template) else { return false };
    let annotations = template.metadata.as_ref().and_then(|m| m.annotations.as_ref());
    let container = template.spec.as_ref().and_then(|s| s.containers.first());
    security::args(wanted, broker.id).is_empty()
        && wanted.pod.fingerprint().is_none()
        && annotations.and_then(|a| a.get(CONFIG_HASH)) == Some(&hash::of([properties.as_str()]))
        && container.is_some_and(|c| {
            c.image.as_deref() == Some(&broker.image.name)
                && same_resources(&resources, &c.resources.clone().unwrap_or_default())
        })
}

/// Returns whether the broker has restarted since the last restart request.
fn is_restarted(wanted: &Wanted, set: &StatefulSet) -> bool {
    let template = set.spec.as_ref().and_then(|spec| spec.template.metadata.as_ref());
    let restarted = template.and_then(|metadata| metadata.annotations.as_ref()?.get(RESTART));
    wanted.restart.is_none() || restarted == wanted.restart.as_ref()
}

fn volumes(wanted: &Wanted, broker: &Broker) -> Vec<Volume> {
    let data = PersistentVolumeClaimVolumeSource {
        claim_name: names::volume(&wanted.name, broker.id),
        ..Default::default()
    };
    vec![
        Volume {
            name: "data".to_owned(),
            persistent_volume_claim: Some(data),
            ..Default::default()
        },
        config_volume("config", names::config_map(&wanted.name)),
        // Includes the zone, which the operator copies because brokers cannot read nodes.
        labels_volume("pod", LABELS_FILE),
    ]
}
