//! The workers' StatefulSet.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::PodTemplateSpec;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::super::size;
use super::super::validate::Wanted;
use super::FILE;
use crate::names::connect as names;
use crate::names::connect::VOLUME;
use crate::workload::{
    self, CONFIG_DIR, DATA_DIR, PodPlan, Probes, REST_PORT, StatefulSetPlan, config_volume, hash,
    mount,
};

/// Time for tasks to stop and offsets to be written.
const GRACE_S: i64 = 30;
/// Succeeds once the worker has read its topics.
const READY_PATH: &str = "/health";
/// Succeeds without a broker in every release, unlike `/` and `/health`. A broker outage must not
/// restart workers.
const LIVE_PATH: &str = "/connector-plugins";
/// The liveness path when the REST API requires authentication.
const OPEN_LIVE_PATH: &str = "/metrics";

fn template(wanted: &Wanted, properties: &str) -> PodTemplateSpec {
    let config_hash = hash::of([properties]);
    // Going from one worker to several restarts the first anyway.
    let is_current = wanted.has_several
        || wanted.login.is_some()
        || !workload::keeps_first_template(
            wanted.template.as_ref(),
            &wanted.image.name,
            &config_hash,
        );
    let live = match wanted.login {
        Some(_) => OPEN_LIVE_PATH,
        None if is_current => LIVE_PATH,
        None => READY_PATH,
    };
    let mut pod = PodPlan {
        labels: names::labels(&wanted.name),
        extra_labels: BTreeMap::new(),
        annotations: BTreeMap::new(),
        last_words: is_current,
        config_hash,
        service_account: names::common(&wanted.name),
        container: "connect",
        image: wanted.image.name.clone(),
        args: args(wanted),
        env: Vec::new(),
        ports: vec![("rest", REST_PORT)],
        probes: Probes { port: REST_PORT, live, ready: READY_PATH },
        resources: workload::resources(wanted.resources.as_ref(), ["100m", "128Mi"], "1Gi"),
        volumes: vec![config_volume("config", names::config_map(&wanted.name))],
        mounts: vec![mount(VOLUME, DATA_DIR, false), mount("config", CONFIG_DIR, true)],
        grace_s: GRACE_S,
        apart: is_current,
    };
    for named in &wanted.mounts {
        pod.mounts.push(mount(&named.volume.name, &named.folder, true));
        pod.volumes.push(named.volume.clone());
    }
    if let Some(login) = &wanted.login {
        login.add_to(&mut pod);
    }
    if let Some(remote) = &wanted.remote {
        remote.add_to(&mut pod);
    }
    let mut template = wanted.pod.added_to(pod.template());
    if let Some(pod) = template.spec.as_mut().filter(|_| wanted.has_several) {
        size::add_image_check(pod);
    }
    template
}

pub(super) fn stateful_set(wanted: &Wanted, properties: &str) -> StatefulSet {
    let labels = names::labels(&wanted.name);
    let claim = || {
        let meta = ObjectMeta {
            name: Some(VOLUME.to_owned()),
            labels: Some(labels.all()),
            ..Default::default()
        };
        vec![workload::claim(meta, &wanted.storage)]
    };
    let mut meta =
        labels.meta(names::common(&wanted.name), &wanted.namespace, wanted.owner.clone());
    meta.annotations = Some(wanted.image.annotation());
    let plan = StatefulSetPlan {
        meta,
        selector: labels.selector(),
        replicas: wanted.replicas,
        service: names::headless(&wanted.name),
        template: template(wanted, properties),
        claims: wanted.claims.clone().unwrap_or_else(claim),
        delete_claims: false,
    };
    plan.object()
}

/// `$(POD_NAME)` is filled in by the kubelet.
fn args(wanted: &Wanted) -> Vec<String> {
    let url = names::worker_url(&wanted.name, &wanted.namespace, "$(POD_NAME)");
    [
        "connect".to_owned(),
        format!("--bootstrap={}", wanted.bootstrap),
        format!("--rest-listen=0.0.0.0:{REST_PORT}"),
        format!("--files-dir={DATA_DIR}/files"),
        format!("--group-id={}", wanted.group_id),
        format!("--advertise-url={url}"),
        format!("--config={CONFIG_DIR}/{FILE}"),
    ]
    .into()
}
