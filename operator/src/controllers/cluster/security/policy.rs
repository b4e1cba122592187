//! The NetworkPolicy of secured brokers. No I/O.
//!
//! **A built-in port that may accept anonymous clients admits only brokers, the operator, its
//! workers and explicitly listed peers.** This applies to the inter-broker and admin ports in every
//! mode except `required`. Policies are additive, so an allow-all rule would override the user's
//! restrictions.
//!
//! Probes and `kubectl port-forward` come from the pod's own node, which no policy keeps out.

use crds::cluster::listener::{Listener, ListenerType};
use crds::cluster::network::{NetworkRules, Peer, Selector, SelectorRequirement};
use k8s_openapi::api::networking::v1::{
    IPBlock, NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicyPeer, NetworkPolicyPort,
    NetworkPolicySpec,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{
    LabelSelector, LabelSelectorRequirement, ObjectMeta,
};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::non_empty;
use crate::cluster_info::security_stage::Stage;
use crate::controllers::cluster::validate::Desired;
use crate::kubernetes::labels::{Labels, MANAGED_BY, Map};
use crate::names::cluster as names;
use crate::workload::ADMIN_PORT;

/// Builds the policy. It is created once authentication is required and kept until security is
/// disabled, since inter-broker traffic may depend on it.
pub(super) fn policy(
    desired: &Desired,
    exists: bool,
    operator_namespace: &str,
) -> Option<NetworkPolicy> {
    let is_kept = exists && desired.security.stage != Stage::OPEN;
    (is_kept || desired.security.stays_required()).then(|| build(desired, operator_namespace))
}

fn build(desired: &Desired, operator_namespace: &str) -> NetworkPolicy {
    let security = &desired.security;
    let labels = names::labels(&desired.name);
    let [operator, workers] = operator_and_workers(operator_namespace);
    let clients = &security.network.clients_from;
    let scrapers = &security.network.metrics_from;
    let tenants = security.tenant_namespaces.iter().map(|name| in_namespace(name, workers.clone()));
    let login_peers = [workers.clone(), operator.clone()].into_iter().chain(tenants).collect();
    let [internal, scram, mtls] = security.ports.all_built_in();
    let mut rules = vec![
        rule(&[internal, ADMIN_PORT], vec![pods(labels.label_selector()), operator]),
        // The operator verifies User passwords, and workers verify those of their callers.
        rule(&[scram, mtls], login_peers),
        rule(&[scram, mtls], peers(clients)),
    ];
    if security.stays_required() || !scrapers.is_empty() {
        rules.push(rule(&[ADMIN_PORT], peers(scrapers)));
    }
    if !security.stays_required() {
        rules.push(rule(&[internal], [vec![workers], peers(clients)].concat()));
    }
    let reachable = security.listeners.iter().filter(|l| l.type_ != ListenerType::PortForward);
    let port = |listener: &Listener| security.ports.listener(listener.port);
    // Peers that were meant to authenticate must not reach a broker that has yet to require it.
    let is_safe = |l: &&Listener| l.is_anonymous() || !security.anonymous_ports.contains(&port(l));
    rules.extend(reachable.filter(is_safe).map(|l| rule(&[port(l)], peers(&l.from))));
    let name = names::common(&desired.name);
    ingress_policy(labels.meta(name, &desired.namespace, desired.owner.clone()), labels, rules)
}

/// Builds a policy that admits only the traffic of `rules` to an owner's pods.
pub(crate) fn ingress_policy(
    metadata: ObjectMeta,
    labels: Labels<'_>,
    rules: Vec<NetworkPolicyIngressRule>,
) -> NetworkPolicy {
    NetworkPolicy {
        metadata,
        spec: Some(NetworkPolicySpec {
            pod_selector: labels.label_selector().into(),
            policy_types: Some(vec!["Ingress".to_owned()]),
            ingress: Some(rules),
            egress: None,
        }),
    }
}

/// Builds the rule for a proxy port. It admits only peers that the brokers admit, plus metrics
/// readers while authentication is required.
pub(crate) fn proxy_rule(
    port: i32,
    network: &NetworkRules,
    requires_authentication: bool,
    operator_namespace: &str,
) -> NetworkPolicyIngressRule {
    if requires_authentication && network.clients_from.is_empty() {
        return rule(&[port], Vec::new());
    }
    let scrapers = if requires_authentication { peers(&network.metrics_from) } else { Vec::new() };
    let managed = operator_and_workers(operator_namespace).into();
    rule(&[port], [managed, peers(&network.clients_from), scrapers].concat())
}

/// Builds the rule for a port that serves only metrics.
pub(crate) fn metrics_rule(port: i32, network: &NetworkRules) -> NetworkPolicyIngressRule {
    rule(&[port], peers(&network.metrics_from))
}

fn operator_and_workers(operator_namespace: &str) -> [NetworkPolicyPeer; 2] {
    let operator = pods(label("app.kubernetes.io/name", "vltava-operator"));
    let workers = pods(label("app.kubernetes.io/managed-by", MANAGED_BY));
    [in_namespace(operator_namespace, operator), workers]
}

fn in_namespace(namespace: &str, peer: NetworkPolicyPeer) -> NetworkPolicyPeer {
    let namespace_selector = Some(label("kubernetes.io/metadata.name", namespace));
    NetworkPolicyPeer { namespace_selector, ..peer }
}

/// An empty peer list admits all.
fn rule(ports: &[i32], from: Vec<NetworkPolicyPeer>) -> NetworkPolicyIngressRule {
    let port = |port: &i32| NetworkPolicyPort {
        port: Some(IntOrString::Int(*port)),
        protocol: Some("TCP".to_owned()),
        end_port: None,
    };
    let ports = Some(ports.iter().map(port).collect());
    NetworkPolicyIngressRule { from: non_empty(from), ports }
}

fn peers(peers: &[Peer]) -> Vec<NetworkPolicyPeer> {
    let peer = |peer: Peer| NetworkPolicyPeer {
        namespace_selector: peer.namespace_selector.map(selector),
        pod_selector: peer.pod_selector.map(selector),
        ip_block: peer
            .ip_block
            .map(|block| IPBlock { cidr: block.cidr, except: non_empty(block.except) }),
    };
    peers.iter().cloned().map(peer).collect()
}

fn selector(selector: Selector) -> LabelSelector {
    let requirement = |requirement: SelectorRequirement| LabelSelectorRequirement {
        key: requirement.key,
        operator: requirement.operator,
        values: non_empty(requirement.values),
    };
    let requirements = selector.match_expressions.into_iter().map(requirement).collect();
    LabelSelector { match_expressions: non_empty(requirements), ..matching(selector.match_labels) }
}

fn pods(selector: LabelSelector) -> NetworkPolicyPeer {
    NetworkPolicyPeer { pod_selector: Some(selector), ..Default::default() }
}

fn label(key: &str, value: &str) -> LabelSelector {
    matching(Map::from([(key.to_owned(), value.to_owned())]))
}

fn matching(labels: Map) -> LabelSelector {
    LabelSelector { match_labels: Some(labels), match_expressions: None }
}

#[cfg(test)]
mod tests;
