//! The workers' StatefulSet.

use std::collections::BTreeMap;

use crds::streams_app::resource::{LOOKUP_CREDENTIALS_KEY, USER_INFO_KEY, USER_INFO_VARIABLE};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{EnvVar, EnvVarSource, SecretKeySelector};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::super::failover::FAILOVER;
use super::super::reset::RESETS;
use super::super::validate::Desired;
use super::{VOLUME, external};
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

pub(super) fn stateful_set(desired: &Desired) -> StatefulSet {
    let labels = names::labels(&desired.name);
    let common = names::common(&desired.name);
    let config_hash = desired.config_hash.clone();
    let mut ports = vec![("admin", ADMIN_PORT)];
    ports.extend(desired.is_queryable.then_some(("query", QUERY_PORT)));
    let mut pod = PodPlan {
        labels,
        extra_labels: BTreeMap::new(),
        annotations: BTreeMap::new(),
        logs_on_error: !workload::keeps_legacy_template(
            desired.template.as_ref(),
            &desired.image.name,
            &config_hash,
        ),
        config_hash,
        service_account: common.clone(),
        container: "streams",
        image: desired.image.name.clone(),
        args: args(desired),
        env: credentials(desired),
        ports,
        probes: Probes { port: ADMIN_PORT, live: "/livez", ready: "/readyz" },
        resources: workload::resources(desired.resources.as_ref(), ["100m", "128Mi"], "1Gi"),
        volumes: vec![config_volume("config", common.clone())],
        mounts: vec![mount(VOLUME, DATA_DIR, false), mount("config", CONFIG_DIR, true)],
        grace_s: GRACE_S,
        spread_zones: false,
    };
    if let Some(login) = &desired.login {
        login.add_to(&mut pod);
    }
    if let Some(remote) = &desired.remote {
        remote.add_to(&mut pod);
    }
    let template =
        if desired.is_external { external::template(desired, pod) } else { pod.template() };
    let claim = || {
        let meta = ObjectMeta {
            name: Some(VOLUME.to_owned()),
            labels: Some(labels.all()),
            ..Default::default()
        };
        vec![workload::claim(meta, &desired.storage)]
    };
    let mut meta = labels.meta(common.clone(), &desired.namespace, desired.owner.clone());
    let mut annotations = desired.image.annotation();
    annotations.insert(RESETS.to_owned(), desired.resets.clone());
    annotations.extend(desired.failover.map(|number| (FAILOVER.to_owned(), number.to_string())));
    meta.annotations = Some(annotations);
    let plan = StatefulSetPlan {
        meta,
        selector: labels.selector(),
        replicas: if desired.stop_all { 0 } else { desired.replicas },
        service: common,
        template: desired.pod.apply_to(template),
        claims: desired.claims.clone().unwrap_or_else(claim),
        // Changelog topics back the state, so volumes can be deleted with the application.
        delete_claims: true,
    };
    let mut set = plan.object();
    set.spec.get_or_insert_default().min_ready_seconds = Some(MIN_READY_S);
    set
}

/// The kubelet reads the Secret, so workers need no permission for it.
fn credentials(desired: &Desired) -> Vec<EnvVar> {
    let registry = desired
        .registry_secret
        .iter()
        .map(|secret| from_secret(USER_INFO_VARIABLE, secret, USER_INFO_KEY));
    let lookups = desired
        .lookup_secrets
        .iter()
        .map(|(variable, secret)| from_secret(variable, secret, LOOKUP_CREDENTIALS_KEY));
    registry.chain(lookups).collect()
}

fn from_secret(variable: &str, secret: &str, key: &str) -> EnvVar {
    let key = SecretKeySelector { name: secret.to_owned(), key: key.to_owned(), optional: None };
    let source = EnvVarSource { secret_key_ref: Some(key), ..Default::default() };
    EnvVar { name: variable.to_owned(), value: None, value_from: Some(source) }
}

fn args(desired: &Desired) -> Vec<String> {
    let app = if desired.has_own_topology {
        format!("--application-id={}", desired.application_id)
    } else {
        format!("--app={CONFIG_DIR}/{APP_FILE}")
    };
    let mut args = vec![
        "streams".to_owned(),
        app,
        format!("--bootstrap={}", desired.bootstrap),
        format!("--state-dir={DATA_DIR}/state"),
        format!("--admin-listen=0.0.0.0:{ADMIN_PORT}"),
    ];
    if desired.is_queryable {
        let service = names::common(&desired.name);
        let namespace = &desired.namespace;
        args.push(format!("--query-listen=0.0.0.0:{QUERY_PORT}"));
        args.push(format!("--query-advertise=$(POD_NAME).{service}.{namespace}.svc:{QUERY_PORT}"));
    }
    args
}
