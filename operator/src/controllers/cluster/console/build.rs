//! Builds the console's objects. No I/O.

use crds::cluster::console::{Console, PORT};
use crds::cluster::resource::Cluster;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    ConfigMap, ExecAction, PodTemplateSpec, SecretVolumeSource, Service, Volume,
};
use k8s_openapi::api::networking::v1::{NetworkPolicy, NetworkPolicySpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::{Resource as _, ResourceExt as _};

use super::login::{DIR, Login, PROPERTIES_KEY, TOKEN_PROPERTIES_KEY};
use super::public_access;
use crate::config::OperatorConfig;
use crate::controllers::cluster::companion::inherit_pull_secrets;
use crate::controllers::cluster::security;
use crate::kubernetes::labels::Map;
use crate::names::console as names;
use crate::pki::authority::{CERTIFICATE_KEY, PRIVATE_KEY};
use crate::workload::{self, CONFIG_DIR, Image, PodExtras, PodPlan, Probes, StatefulSetPlan};

const PORTS: [(&str, i32); 1] = [("console", PORT as i32)];
const HEALTH_PATH: &str = "/healthz";

pub(super) fn metadata(cluster: &Cluster, name_of: fn(&str) -> String) -> ObjectMeta {
    let name = cluster.name_any();
    let namespace = cluster.namespace().unwrap_or_default();
    names::labels(&name).meta(name_of(&name), &namespace, cluster.controller_owner_ref(&()))
}

pub(super) fn config_map(cluster: &Cluster, resources: String) -> ConfigMap {
    let data = Some(Map::from([("resources.yaml".to_owned(), resources)]));
    ConfigMap { metadata: metadata(cluster, names::common), data, ..Default::default() }
}

pub(super) fn service(cluster: &Cluster) -> Service {
    let selector = names::labels(&cluster.name_any()).selector();
    workload::service(metadata(cluster, names::common), selector, &PORTS)
}

/// Admits only the brokers' clients, so that the console cannot bypass the brokers' policy.
pub(super) fn policy(cluster: &Cluster, config: &OperatorConfig) -> NetworkPolicy {
    let network = cluster.spec.security.as_ref().and_then(|it| it.network_policy.clone());
    let mut network = network.unwrap_or_default();
    network.metrics_from.clear();
    let rule = security::proxy_rule(PORT.into(), &network, true, &config.own_namespace);
    NetworkPolicy {
        metadata: metadata(cluster, names::common),
        spec: Some(NetworkPolicySpec {
            pod_selector: names::labels(&cluster.name_any()).label_selector().into(),
            policy_types: Some(vec!["Ingress".to_owned()]),
            ingress: Some(vec![rule]),
            egress: None,
        }),
    }
}

pub(super) fn stateful_set(
    cluster: &Cluster,
    (spec, extras): (&Console, &PodExtras),
    login: Option<&Login>,
    image_source: Option<&StatefulSet>,
    config: &OperatorConfig,
) -> StatefulSet {
    let name = cluster.name_any();
    let is_public = login.is_some() && spec.public_url.is_some();
    let image_source = image_source.filter(|set| !is_public || public_access::is_enabled(set));
    let image = Image::choose(spec.image.as_deref(), image_source, &config.image);
    let plan = StatefulSetPlan {
        meta: ObjectMeta {
            annotations: Some(image.annotation()),
            ..metadata(cluster, names::common)
        },
        selector: names::labels(&name).selector(),
        // Sessions are in memory.
        replicas: 1,
        service: names::common(&name),
        template: extras.apply_to(template(cluster, spec, login, image.name)),
        claims: Vec::new(),
        delete_claims: false,
    };
    plan.object()
}

fn template(
    cluster: &Cluster,
    spec: &Console,
    login: Option<&Login>,
    image: String,
) -> PodTemplateSpec {
    let name = cluster.name_any();
    let mut pod = PodPlan {
        labels: names::labels(&name),
        extra_labels: Map::new(),
        annotations: Map::new(),
        config_hash: login.map_or_default(|login| login.hash.clone()),
        service_account: crate::names::cluster::common(&name),
        container: names::CONTAINER,
        image,
        args: args(cluster, spec, login),
        // With transparent huge pages, the allocator keeps up to three times the memory.
        env: vec![workload::variable("MIMALLOC_ALLOW_THP", "0")],
        ports: PORTS.into(),
        probes: Probes { port: PORT.into(), live: HEALTH_PATH, ready: HEALTH_PATH },
        resources: workload::resources(spec.resources.as_ref(), ["10m", "32Mi"], "512Mi"),
        volumes: vec![workload::config_volume("resources", names::common(&name))],
        mounts: vec![workload::mount("resources", CONFIG_DIR, true)],
        grace_s: 10,
        spread_zones: false,
        logs_on_error: true,
    };
    if login.is_some() {
        let secret_name = Some(names::secret(&name));
        let secret =
            SecretVolumeSource { secret_name, default_mode: Some(0o440), ..Default::default() };
        pod.volumes.push(Volume {
            name: "tls".to_owned(),
            secret: Some(secret),
            ..Default::default()
        });
        pod.mounts.push(workload::mount("tls", DIR, true));
        public_access::add_to(&mut pod, &cluster.spec, spec);
    }
    // Otherwise, a user on the network could create a connector that exfiltrates the Secrets.
    if spec.read_only || login.is_none() {
        pod.extra_labels.insert(names::CONNECT_CLIENT_KEY.to_owned(), name.clone());
    }
    let mut template = pod.template();
    inherit_pull_secrets(cluster, &mut template);
    if login.is_none() {
        probe_with_command(&mut template);
    }
    template
}

fn args(cluster: &Cluster, spec: &Console, login: Option<&Login>) -> Vec<String> {
    let name = cluster.name_any();
    let namespace = cluster.namespace().unwrap_or_default();
    let mut args = vec!["console".to_owned(), format!("--resources={CONFIG_DIR}")];
    let properties =
        if spec.single_sign_on.is_some() { TOKEN_PROPERTIES_KEY } else { PROPERTIES_KEY };
    match login {
        Some(login) => args.extend([
            format!("--bootstrap={}", login.bootstrap),
            format!("--listen=0.0.0.0:{PORT}"),
            format!("--command-config={DIR}/{properties}"),
            format!("--tls-cert={DIR}/{CERTIFICATE_KEY}"),
            format!("--tls-key={DIR}/{PRIVATE_KEY}"),
        ]),
        None => args.extend([
            format!("--bootstrap={}", crate::names::cluster::bootstrap(&name, &namespace)),
            format!("--listen=127.0.0.1:{PORT}"),
        ]),
    }
    args.extend(spec.read_only.then(|| "--read-only".to_owned()));
    args
}

/// Replaces the HTTP probes, since the kubelet cannot reach a pod's loopback.
fn probe_with_command(template: &mut PodTemplateSpec) {
    let containers = template.spec.iter_mut().flat_map(|pod| &mut pod.containers);
    let probes = containers
        .flat_map(|it| [&mut it.startup_probe, &mut it.liveness_probe, &mut it.readiness_probe]);
    for probe in probes.flatten() {
        let url = format!("http://127.0.0.1:{PORT}{HEALTH_PATH}");
        let command = Some(vec!["/vltava".to_owned(), "http".to_owned(), url]);
        probe.http_get = None;
        probe.exec = Some(ExecAction { command });
    }
}
