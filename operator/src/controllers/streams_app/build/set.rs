//! The workers' StatefulSet.

use std::collections::BTreeMap;

use crds::streams_app::resource::{USER_INFO_KEY, USER_INFO_VARIABLE};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{EnvVar, EnvVarSource, SecretKeySelector};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::super::reset::RESETS;
use super::super::validate::Wanted;
use super::VOLUME;
use crate::names::streams_app as names;
use crate::names::streams_app::{APP_FILE, QUERY_PORT};
use crate::workload::{
    self, ADMIN_PORT, CONFIG_DIR, DATA_DIR, PodPlan, Probes, StatefulSetPlan, config_volume, mount,
};

/// Time to commit and to flush state.
const GRACE_S: i64 = 30;
/// Time a worker must stay ready before the next is replaced. Readiness precedes its first record,
/// and the probe takes six seconds to detect a failure.
const MIN_READY_S: i32 = 10;

pub(super) fn stateful_set(wanted: &Wanted) -> StatefulSet {
    let labels = names::labels(&wanted.name);
    let common = names::common(&wanted.name);
    let config_hash = wanted.config_hash.clone();
    let mut ports = vec![("admin", ADMIN_PORT)];
    ports.extend(wanted.is_queryable.then_some(("query", QUERY_PORT)));
    let mut pod = PodPlan {
        labels,
        extra_labels: BTreeMap::new(),
        annotations: BTreeMap::new(),
        last_words: !workload::keeps_first_template(
            wanted.template.as_ref(),
            &wanted.image.name,
            &config_hash,
        ),
        config_hash,
        service_account: common.clone(),
        container: "streams",
        image: wanted.image.name.clone(),
        args: args(wanted),
        env: wanted.registry_secret.as_deref().map(user_info).into_iter().collect(),
        ports,
        probes: Probes { port: ADMIN_PORT, live: "/livez", ready: "/readyz" },
        resources: workload::resources(wanted.resources.as_ref(), ["100m", "128Mi"], "1Gi"),
        volumes: vec![config_volume("config", common.clone())],
        mounts: vec![mount(VOLUME, DATA_DIR, false), mount("config", CONFIG_DIR, true)],
        grace_s: GRACE_S,
        apart: false,
    };
    if let Some(login) = &wanted.login {
        login.add_to(&mut pod);
    }
    if let Some(remote) = &wanted.remote {
        remote.add_to(&mut pod);
    }
    let claim = || {
        let meta = ObjectMeta {
            name: Some(VOLUME.to_owned()),
            labels: Some(labels.all()),
            ..Default::default()
        };
        vec![workload::claim(meta, &wanted.storage)]
    };
    let mut meta = labels.meta(common.clone(), &wanted.namespace, wanted.owner.clone());
    let mut annotations = wanted.image.annotation();
    annotations.insert(RESETS.to_owned(), wanted.resets.clone());
    meta.annotations = Some(annotations);
    let plan = StatefulSetPlan {
        meta,
        selector: labels.selector(),
        replicas: if wanted.stops_all { 0 } else { wanted.replicas },
        service: common,
        template: wanted.pod.added_to(pod.template()),
        claims: wanted.claims.clone().unwrap_or_else(claim),
        // Changelog topics back the state, so volumes can be deleted with the application.
        delete_claims: true,
    };
    let mut set = plan.object();
    set.spec.get_or_insert_default().min_ready_seconds = Some(MIN_READY_S);
    set
}

/// The kubelet reads the Secret, so workers need no permission for it.
fn user_info(secret: &str) -> EnvVar {
    let key = SecretKeySelector {
        name: secret.to_owned(),
        key: USER_INFO_KEY.to_owned(),
        optional: None,
    };
    let source = EnvVarSource { secret_key_ref: Some(key), ..Default::default() };
    EnvVar { name: USER_INFO_VARIABLE.to_owned(), value: None, value_from: Some(source) }
}

fn args(wanted: &Wanted) -> Vec<String> {
    let app = if wanted.has_own_topology {
        format!("--application-id={}", wanted.application_id)
    } else {
        format!("--app={CONFIG_DIR}/{APP_FILE}")
    };
    let mut args = vec![
        "streams".to_owned(),
        app,
        format!("--bootstrap={}", wanted.bootstrap),
        format!("--state-dir={DATA_DIR}/state"),
        format!("--admin-listen=0.0.0.0:{ADMIN_PORT}"),
    ];
    if wanted.is_queryable {
        let (service, namespace) = (names::common(&wanted.name), &wanted.namespace);
        args.push(format!("--query-listen=0.0.0.0:{QUERY_PORT}"));
        args.push(format!("--query-advertise=$(POD_NAME).{service}.{namespace}.svc:{QUERY_PORT}"));
    }
    args
}
