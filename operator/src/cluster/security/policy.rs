//! The NetworkPolicy of protected brokers. Pure.
//!
//! Probes and `kubectl port-forward` come from the pod's own node, which no policy keeps out.

use crds::cluster::listener::ListenerType;
use crds::cluster::network::{Peer, Selector};
use crds::cluster::security::SecurityMode;
use k8s_openapi::api::networking::v1::{
    IPBlock, NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicyPeer, NetworkPolicyPort,
    NetworkPolicySpec,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::{MTLS_PORT, SCRAM_PORT, Stage};
use crate::cluster::names;
use crate::cluster::validate::Wanted;
use crate::labels::{MANAGED_BY, Map};
use crate::workload::{ADMIN_PORT, KAFKA_PORT};

pub(super) fn policy(wanted: &Wanted, operator_namespace: &str) -> NetworkPolicy {
    let (security, labels) = (&wanted.security, names::labels(&wanted.name));
    let operator = NetworkPolicyPeer {
        namespace_selector: Some(label("kubernetes.io/metadata.name", operator_namespace)),
        ..pods(label("app.kubernetes.io/name", "vltava-operator"))
    };
    let workers = pods(label("app.kubernetes.io/managed-by", MANAGED_BY));
    // Plain clients may do everything, so port 9092 never admits everybody.
    let is_optional = security.stage != Stage::at(SecurityMode::Required);
    let ports = |is_named: bool| match is_optional && is_named {
        true => &[SCRAM_PORT, MTLS_PORT, KAFKA_PORT][..],
        false => &[SCRAM_PORT, MTLS_PORT],
    };
    let clients = &security.network.clients_from;
    let mut rules = vec![
        rule(&[KAFKA_PORT, ADMIN_PORT], vec![pods(labels.label_selector()), operator.clone()]),
        // The operator tries the passwords of Users, and workers those of their callers.
        rule(ports(true), vec![workers, operator]),
        rule(ports(!clients.is_empty()), peers(clients)),
        rule(&[ADMIN_PORT], peers(&security.network.metrics_from)),
    ];
    let reached = security.listeners.iter().filter(|l| l.type_ != ListenerType::PortForward);
    rules.extend(reached.map(|listener| rule(&[listener.port], peers(&listener.from))));
    NetworkPolicy {
        metadata: labels.meta(names::common(&wanted.name), &wanted.namespace, wanted.owner.clone()),
        spec: Some(NetworkPolicySpec {
            pod_selector: labels.label_selector().into(),
            policy_types: Some(vec!["Ingress".to_owned()]),
            ingress: Some(rules),
            egress: None,
        }),
    }
}

/// Without peers it admits everybody.
fn rule(ports: &[i32], from: Vec<NetworkPolicyPeer>) -> NetworkPolicyIngressRule {
    let port = |port: &i32| NetworkPolicyPort {
        port: Some(IntOrString::Int(*port)),
        protocol: Some("TCP".to_owned()),
        end_port: None,
    };
    let ports = Some(ports.iter().map(port).collect());
    NetworkPolicyIngressRule { from: Some(from).filter(|from| !from.is_empty()), ports }
}

fn peers(peers: &[Peer]) -> Vec<NetworkPolicyPeer> {
    let selector = |selector: Selector| matching(selector.match_labels);
    let peer = |peer: Peer| NetworkPolicyPeer {
        namespace_selector: peer.namespace_selector.map(selector),
        pod_selector: peer.pod_selector.map(selector),
        ip_block: peer.ip_block.map(|block| IPBlock { cidr: block.cidr, except: None }),
    };
    peers.iter().cloned().map(peer).collect()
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
