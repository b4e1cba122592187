//! Validates `spec.listeners`. No I/O.

use std::net::IpAddr;

use crds::cluster::listener::{Listener, ListenerType};
use crds::cluster::security::ListenerAuthentication;

use super::{MTLS_PORT, SCRAM_PORT};
use crate::workload::{ADMIN_PORT, KAFKA_PORT};

/// Names of the operator's own listeners and ports.
const RESERVED_NAMES: [&str; 6] = ["admin", "internal", "kafka", "mtls", "plaintext", "scram"];
const RESERVED_PORTS: [i32; 4] = [KAFKA_PORT, SCRAM_PORT, MTLS_PORT, ADMIN_PORT];
/// The broker ID placeholder in `advertisedHost`.
pub(super) const ID: &str = "{id}";

/// Returns the first problem with its field path.
pub(super) fn problem(listeners: &[Listener]) -> Option<String> {
    listeners.iter().enumerate().find_map(|(index, listener)| {
        let problem = conflict(listener, &listeners[..index]).or_else(|| incomplete(listener))?;
        Some(format!("spec.listeners[{index}] ({}): {problem}", listener.name))
    })
}

/// Returns whether the listener routes to all brokers by host name through one address.
pub(super) fn is_routed(listener: &Listener) -> bool {
    matches!(listener.type_, ListenerType::TlsRoute | ListenerType::Ingress)
}

fn conflict(listener: &Listener, before: &[Listener]) -> Option<String> {
    let Listener { name, port, .. } = listener;
    if RESERVED_NAMES.contains(&name.as_str()) || before.iter().any(|other| other.name == *name) {
        return Some(format!("the name is taken; the operator has {}", RESERVED_NAMES.join(", ")));
    }
    let is_taken = RESERVED_PORTS.contains(port) || before.iter().any(|other| other.port == *port);
    is_taken.then(|| format!("port {port} is taken; the operator has {RESERVED_PORTS:?}"))
}

fn incomplete(listener: &Listener) -> Option<String> {
    let bootstrap = listener.bootstrap.as_ref().and_then(|bootstrap| bootstrap.host.clone());
    let pattern = listener.advertised_host.as_deref();
    let has_names = bootstrap.is_some() && pattern.is_some_and(|host| host.contains(ID));
    let is_oauth = listener.authentication == ListenerAuthentication::Oauth;
    let problems = [
        (
            is_oauth != listener.oauth.is_some(),
            "authentication: oauth and the field oauth go together",
        ),
        (
            (listener.type_ == ListenerType::TlsRoute) != listener.gateway.is_some(),
            "type: tlsRoute and the field gateway go together",
        ),
        (
            is_routed(listener) && !has_names,
            "each broker needs a unique host name: set bootstrap.host, and advertisedHost with \
             {id}, such as broker-{id}.example.com",
        ),
    ];
    if let Some((_, text)) = problems.into_iter().find(|(applies, _)| *applies) {
        return Some(text.to_owned());
    }
    let broker_hosts = listener.brokers.iter().filter_map(|broker| broker.host.clone());
    let mut hosts = broker_hosts.chain(bootstrap).chain(pattern.map(|host| host.replace(ID, "0")));
    let invalid = hosts.find(|host| !is_host(host))?;
    Some(format!("{invalid:?} is neither a host name in lower case nor an IP address"))
}

fn is_host(host: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    let is_label = |label: &str| !label.is_empty() && label.chars().all(is_plain);
    host.parse::<IpAddr>().is_ok() || host.split('.').all(is_label)
}
