//! Builds the objects that all gateways have. No I/O.

use crds::cluster::network::NetworkRules;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PodTemplateSpec, ResourceRequirements, Service};
use k8s_openapi::api::networking::v1::{NetworkPolicy, NetworkPolicyIngressRule};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::Resource as _;

use super::{Documents, Gateway, Prepared, RESOURCES_FILE};
use crate::controllers::cluster::companion::inherit_pull_secrets;
use crate::controllers::cluster::security;
use crate::kubernetes::labels::Map;
use crate::workload::{self, CONFIG_DIR, Image, PodPlan, Probes, StatefulSetPlan};

/// The settings in which the pods of gateways differ.
pub(crate) struct Workload {
    pub(crate) container: &'static str,
    pub(crate) command: &'static str,
    pub(crate) image: String,
    /// The port for users, and its name.
    pub(crate) port: (&'static str, i32),
    /// The port of the probes.
    pub(crate) health_port: i32,
    pub(crate) resources: ResourceRequirements,
}

impl Gateway<'_> {
    /// Path of the probes.
    pub(crate) const HEALTH_PATH: &'static str = "/healthz";

    pub(super) fn metadata(&self, name: String) -> ObjectMeta {
        self.labels.meta(name, &self.namespace(), self.cluster.controller_owner_ref(&()))
    }

    pub(super) fn config_map(&self, resources: Documents) -> ConfigMap {
        let data = Some(Map::from([(RESOURCES_FILE.to_owned(), resources.into_text())]));
        ConfigMap { metadata: self.metadata(self.name.clone()), data, ..Default::default() }
    }

    pub(crate) fn service(&self, port: (&str, i32)) -> Service {
        workload::service(self.metadata(self.name.clone()), self.labels.selector(), &[port])
    }

    pub(crate) fn network(&self) -> NetworkRules {
        let security = self.cluster.spec.security.as_ref();
        security.and_then(|security| security.network_policy.clone()).unwrap_or_default()
    }

    /// Admits only the brokers' clients, so that a gateway cannot bypass the brokers' policy.
    pub(crate) fn client_rule(&self, port: i32) -> NetworkPolicyIngressRule {
        let mut network = self.network();
        network.metrics_from.clear();
        security::proxy_rule(port, &network, true, &self.ctx.config.own_namespace)
    }

    pub(super) fn policy(&self, ingress: Vec<NetworkPolicyIngressRule>) -> NetworkPolicy {
        security::ingress_policy(self.metadata(self.name.clone()), self.labels, ingress)
    }

    /// Plans a pod that listens on the network with a login, and otherwise on loopback.
    pub(crate) fn pod(&self, prepared: &Prepared, workload: Workload) -> PodPlan<'_> {
        let cluster = self.labels.owner;
        let login = prepared.login.as_ref();
        let (_, port) = workload.port;
        let health = Self::HEALTH_PATH;
        let mut pod = PodPlan {
            labels: self.labels,
            extra_labels: Map::new(),
            annotations: Map::new(),
            config_hash: login.map_or_default(|login| login.hash.clone()),
            service_account: crate::names::cluster::common(cluster),
            container: workload.container,
            image: workload.image,
            args: vec![workload.command.to_owned(), format!("--resources={CONFIG_DIR}")],
            // With transparent huge pages, the allocator keeps up to three times the memory.
            env: vec![workload::variable("MIMALLOC_ALLOW_THP", "0")],
            ports: vec![workload.port],
            probes: Probes { port: workload.health_port, live: health, ready: health },
            resources: workload.resources,
            volumes: vec![workload::config_volume("resources", self.name.clone())],
            mounts: vec![workload::mount("resources", CONFIG_DIR, true)],
            grace_s: 10,
            spread_zones: false,
            logs_on_error: true,
        };
        if let Some(login) = login {
            login.add_to(&mut pod, port);
        } else {
            let bootstrap = crate::names::cluster::bootstrap(cluster, &self.namespace());
            pod.args.push(format!("--bootstrap={bootstrap}"));
            pod.args.push(format!("--listen=127.0.0.1:{port}"));
        }
        pod
    }

    /// Builds the StatefulSet. The user's pod settings apply to `template` last.
    pub(crate) fn stateful_set(
        &self,
        prepared: &Prepared,
        mut template: PodTemplateSpec,
        image: &Image,
        replicas: i32,
    ) -> StatefulSet {
        inherit_pull_secrets(self.cluster, &mut template);
        let annotations = Some(image.annotation());
        let plan = StatefulSetPlan {
            meta: ObjectMeta { annotations, ..self.metadata(self.name.clone()) },
            selector: self.labels.selector(),
            replicas,
            service: self.name.clone(),
            template: prepared.extras.apply_to(template),
            claims: Vec::new(),
            delete_claims: false,
        };
        plan.object()
    }
}
