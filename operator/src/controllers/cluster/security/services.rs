//! Builds listener Services. No I/O.

use crds::cluster::listener::{Listener, ListenerType};
use crds::cluster::security::SecurityMode;
use k8s_openapi::api::core::v1::Service;

use super::listeners::is_routed;
use super::{MTLS_PORT, SCRAM_PORT};
use crate::controllers::cluster::validate::Desired;
use crate::kubernetes::labels::{BROKER_ID, Map};
use crate::names::cluster as names;
use crate::workload::{self, KAFKA_PORT};

/// Records the listener type on its Service.
pub(super) const LISTENER_TYPE: &str = "vltava.dev/listener-type";

/// Returns the client ports of the headless and bootstrap Services.
pub(crate) fn client_ports(desired: &Desired) -> Vec<(&str, i32)> {
    let mut ports = vec![("kafka", KAFKA_PORT)];
    if desired.security.stage.strongest() > SecurityMode::Disabled {
        ports.extend([("scram", SCRAM_PORT), ("mtls", MTLS_PORT)]);
        let internal =
            desired.security.listeners.iter().filter(|l| l.type_ == ListenerType::Internal);
        ports.extend(internal.map(|listener| (listener.name.as_str(), listener.port)));
    }
    ports
}

/// Returns each listener and broker with a dedicated Service. `None` is the bootstrap address.
pub(super) fn exposed(desired: &Desired) -> Vec<(&Listener, Option<i32>)> {
    let security = &desired.security;
    let has_services = |listener: &&Listener| {
        !matches!(listener.type_, ListenerType::Internal | ListenerType::PortForward)
    };
    let ids = || security.addresses.ids.iter().copied().map(Some).chain([None]);
    let listeners = security.listeners.iter().filter(has_services);
    listeners.flat_map(|listener| ids().map(move |id| (listener, id))).collect()
}

pub(super) fn service(desired: &Desired, listener: &Listener, id: Option<i32>) -> Service {
    let labels = names::labels(&desired.name);
    let name = names::listener_service(&desired.name, &listener.name, id);
    let mut meta = labels.meta(name, &desired.namespace, desired.owner.clone());
    let kind = format!("{:?}", listener.type_);
    meta.labels.get_or_insert_default().insert(LISTENER_TYPE.to_owned(), kind.clone());
    let (annotations, node_port) = details(listener, id);
    meta.annotations = Some(annotations).filter(|all| !all.is_empty() && !is_routed(listener));
    let mut selector = desired.broker_selector();
    selector.extend(id.map(|id| (BROKER_ID.to_owned(), id.to_string())));
    let mut service = workload::service(meta, selector, &[("kafka", listener.port)]);
    let spec = service.spec.get_or_insert_default();
    // Clients are sent to a broker as soon as it has joined, which is before Kubernetes knows that
    // it is ready.
    spec.publish_not_ready_addresses = id.map(|_| true);
    if !is_routed(listener) {
        spec.type_ = Some(kind);
        spec.ports.iter_mut().flatten().for_each(|port| port.node_port = node_port);
    }
    service
}

/// The annotations and the node port of one address.
pub(super) fn details(listener: &Listener, id: Option<i32>) -> (Map, Option<i32>) {
    let overrides = match id {
        Some(id) => {
            let broker = listener.brokers.iter().find(|broker| broker.id == id);
            broker.map(|broker| (broker.annotations.clone(), broker.node_port))
        }
        None => {
            listener.bootstrap.clone().map(|bootstrap| (bootstrap.annotations, bootstrap.node_port))
        }
    };
    let (overrides, node_port) = overrides.unwrap_or_default();
    (listener.annotations.clone().into_iter().chain(overrides).collect(), node_port)
}
