//! Objects shared by all brokers of a cluster.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{ConfigMap, Service, ServiceAccount};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;

use super::super::security;
use super::super::validate::Wanted;
use crate::names::cluster as names;
use crate::workload::{self, ADMIN_PORT};

/// Key of the ConfigMap, and name of the file.
pub(super) const FILE: &str = "broker.properties";

pub(super) fn config_map(wanted: &Wanted, properties: &str) -> ConfigMap {
    let labels = names::labels(&wanted.name);
    ConfigMap {
        metadata: labels.meta(
            names::config_map(&wanted.name),
            &wanted.namespace,
            wanted.owner.clone(),
        ),
        data: Some(BTreeMap::from([(FILE.to_owned(), properties.to_owned())])),
        ..Default::default()
    }
}

pub(super) fn account(wanted: &Wanted) -> ServiceAccount {
    let labels = names::labels(&wanted.name);
    wanted.pools.default.pod.service_account(labels.meta(
        names::common(&wanted.name),
        &wanted.namespace,
        wanted.owner.clone(),
    ))
}

pub(super) fn budget(wanted: &Wanted) -> PodDisruptionBudget {
    let labels = names::labels(&wanted.name);
    workload::budget(labels, names::common(&wanted.name), &wanted.namespace, wanted.owner.clone())
}

/// Gives each pod a DNS name. Brokers must resolve each other before they are ready.
pub(super) fn headless(wanted: &Wanted) -> Service {
    let labels = names::labels(&wanted.name);
    let meta = labels.meta(names::headless(&wanted.name), &wanted.namespace, wanted.owner.clone());
    let mut ports = security::client_ports(wanted);
    ports.push(("admin", ADMIN_PORT));
    workload::headless(meta, labels.selector(), &ports)
}

/// Builds the bootstrap Service, which selects any ready broker.
pub(super) fn bootstrap(wanted: &Wanted) -> Service {
    let labels = names::labels(&wanted.name);
    let meta = labels.meta(
        names::bootstrap_service(&wanted.name),
        &wanted.namespace,
        wanted.owner.clone(),
    );
    workload::service(meta, wanted.broker_selector(), &security::client_ports(wanted))
}
