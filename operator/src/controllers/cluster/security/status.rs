//! Builds the security status. No I/O.

use crds::cluster::listener::{Listener, ListenerType};
use crds::cluster::resource::ClusterStatus;
use crds::cluster::security::{
    AuthorityStatus, ListenerAuthentication, ListenerStatus, SecurityMode, SecurityStatus,
};

use super::addresses::{Address, NODE_HOST};
use super::certificates::Certificates;
use super::{MTLS_PORT, SCRAM_PORT, node_addresses, pod};
use crate::cluster_info::members::is_controller;
use crate::controllers::cluster::dereference::Live;
use crate::controllers::cluster::validate::Desired;
use crate::names::cluster as names;

/// Maximum number of nodes in a bootstrap address.
const MAX_NODES: usize = 3;

pub(crate) fn add_to_status(
    status: &mut ClusterStatus,
    (desired, live): (&Desired, &Live),
    certificates: &Certificates,
) {
    let mode = desired.security.client_mode();
    if mode == SecurityMode::Disabled {
        return;
    }
    let host = names::bootstrap_host(&desired.name, &desired.namespace);
    if mode == SecurityMode::Required {
        status.bootstrap = Some(format!("{host}:{SCRAM_PORT}"));
    }
    let built_in = [
        ("scram", ListenerAuthentication::Scram, SCRAM_PORT),
        ("mtls", ListenerAuthentication::Tls, MTLS_PORT),
    ];
    let built_in = built_in.into_iter().map(|(name, authentication, port)| ListenerStatus {
        name: name.to_owned(),
        authentication,
        bootstrap: format!("{host}:{port}"),
        commands: Vec::new(),
    });
    let custom = desired.security.listeners.iter().filter_map(|l| listener(desired, live, l));
    let listeners = built_in.chain(custom).collect();
    let authority = authority_status(&desired.name, certificates);
    status.security = Some(SecurityStatus { mode, listeners, authority });
}

/// Returns the status of a listener that all brokers serve. It stays listed while a new broker
/// waits for its address.
fn listener(desired: &Desired, live: &Live, listener: &Listener) -> Option<ListenerStatus> {
    let mut reported = live.status.security.iter().flat_map(|security| &security.listeners);
    let before = reported.find(|reported| reported.name == listener.name);
    let is_served = |set| pod::advertised_by(set, &listener.name).is_some();
    let mut brokers = live.sets.iter().filter(|set| !is_controller(*set)).peekable();
    if brokers.peek().is_none() || !brokers.all(is_served) {
        return before.cloned();
    }
    let addresses = &desired.security.addresses;
    let mut commands = Vec::new();
    let bootstrap_addresses: Vec<Address> = match addresses.get(listener, None) {
        _ if listener.type_ == ListenerType::PortForward => {
            let with_address = |id: &i32| Some((*id, addresses.get(listener, Some(*id))?.clone()));
            let all: Vec<_> = addresses.ids.iter().filter_map(with_address).collect();
            commands.extend(all.iter().map(|(id, address)| {
                let namespace = &desired.namespace;
                let pod = names::pod(&desired.name, *id);
                let port = desired.security.ports.listener(listener.port);
                format!("kubectl -n {namespace} port-forward pod/{pod} {}:{port}", address.port)
            }));
            all.into_iter().map(|(_, address)| address).take(MAX_NODES).collect()
        }
        Some(Address { host, port }) if host == NODE_HOST => {
            let nodes = node_addresses::hosts(listener, live).into_iter().take(MAX_NODES);
            nodes.map(|host| Address { host, port: *port }).collect()
        }
        address => address.cloned().into_iter().collect(),
    };
    // A node port works on every node, so the previous address stays valid while a pod is
    // unscheduled.
    let is_scheduled = live.pods.iter().filter_map(|p| p.status.as_ref()?.host_ip.as_ref()).count()
        == live.sets.len();
    let is_moving = listener.type_ == ListenerType::NodePort && !is_scheduled;
    if bootstrap_addresses.is_empty() || is_moving {
        return before.cloned();
    }
    Some(ListenerStatus {
        name: listener.name.clone(),
        authentication: listener.authentication,
        bootstrap: bootstrap_addresses.iter().map(Address::to_string).collect::<Vec<_>>().join(","),
        commands,
    })
}

pub(crate) fn authority_status(
    cluster: &str,
    certificates: &Certificates,
) -> Option<AuthorityStatus> {
    let authority = certificates.authority.as_ref()?;
    let info = authority.signer().info();
    let mut status = AuthorityStatus::default();
    status.config_map = names::trusted(cluster);
    status.name.clone_from(&info.common_name);
    status.not_after = info.not_after.to_string();
    status.brokers_not_after = certificates.brokers_not_after.map_or_default(|at| at.to_string());
    status.phase = authority.phase().name().to_owned();
    status.waiting_for.clone_from(&certificates.waiting_for);
    Some(status)
}
