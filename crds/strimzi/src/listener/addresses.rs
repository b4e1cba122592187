//! The hosts, ports and routes of a listener.

use serde_json::Value;

use crate::fields::Fields;
use crate::output::Output;

const ID: &str = "{id}";

pub(super) fn is_routed(type_: &str) -> bool {
    matches!(type_, "ingress" | "tlsRoute")
}

/// Returns the pattern of the brokers' host names behind an Ingress or a Gateway.
pub(super) fn routed_host(configuration: &Value) -> Option<String> {
    if let Some(template) = configuration["hostTemplate"].as_str() {
        return host_pattern(template).filter(|pattern| pattern.contains(ID));
    }
    let brokers = configuration["brokers"].as_array()?.iter();
    let hosts = brokers
        .map(|broker| Some((broker["broker"].as_i64()?.to_string(), broker["host"].as_str()?)));
    let hosts: Vec<_> = hosts.collect::<Option<_>>()?;
    let (id, host) = hosts.first()?;
    let mut patterns = host
        .match_indices(id.as_str())
        .map(|(at, id)| format!("{}{ID}{}", &host[..at], &host[at + id.len()..]));
    patterns.find(|pattern| hosts.iter().all(|(id, host)| pattern.replace(ID, id) == *host))
}

fn host_pattern(template: &str) -> Option<String> {
    (!template.contains("{nodePodName}")).then(|| template.replace("{nodeId}", ID))
}

pub(super) fn addresses(type_: &str, configuration: &mut Fields<'_>) -> Output {
    let mut output = Output::default();
    let mut pattern = None;
    if is_routed(type_) {
        let hosts = ["hostTemplate", "brokers"].map(|key| (key, configuration.peek(key).clone()));
        pattern = routed_host(&Value::from_iter(hosts));
        configuration.take("hostTemplate");
        output.set("advertisedHost", pattern.clone());
    }
    let key = "advertisedHostTemplate";
    if let Some(template) = configuration.string(key) {
        match (host_pattern(&template), &pattern) {
            (None, _) => configuration.at(key).untranslated("pod names differ; use {nodeId}"),
            (Some(host), None) => output.set("advertisedHost", host),
            (Some(host), Some(routed)) if host == *routed => {}
            _ => configuration.at(key).untranslated("brokers advertise the host of their route"),
        }
    }
    let key = "advertisedPortTemplate";
    if let Some(template) = configuration.string(key) {
        match template.trim().parse::<u16>() {
            Ok(port) => output.set("advertisedPort", port),
            Err(_) => configuration.at(key).untranslated("list each port in the field brokers"),
        }
    }
    if type_ == "ingress" {
        output.set("ingressClassName", configuration.string("class"));
    }
    if type_ == "tlsRoute" {
        let mut parents = configuration.list("parentRefs").into_iter();
        output.set("gateway", parents.next().map(gateway));
        parents.for_each(|parent| parent.reject_all("a listener has one Gateway"));
    }
    if type_ == "internal" {
        return output.with("brokers", brokers(configuration, None));
    }
    let mut bootstrap = configuration.map("bootstrap");
    let bootstrap = Output::default()
        .with("host", bootstrap.string("host"))
        .with("nodePort", node_port(&mut bootstrap))
        .with("annotations", bootstrap.map("annotations").into_strings());
    output.with("bootstrap", bootstrap).with("brokers", brokers(configuration, pattern.as_deref()))
}

/// Translates the per-broker overrides. `pattern` is the host pattern of a routed listener.
fn brokers(configuration: &mut Fields<'_>, pattern: Option<&str>) -> Vec<Output> {
    let mut brokers = Vec::new();
    for mut broker in configuration.list("brokers") {
        broker.require(&["broker"]);
        let id = broker.integer("broker").unwrap_or_default();
        let host = if let Some(pattern) = pattern {
            let derived = pattern.replace(ID, &id.to_string());
            let host = broker.string("host").unwrap_or_else(|| derived.clone());
            broker.take_if("advertisedHost", host.as_str());
            broker.reject("advertisedHost", "a broker advertises the host of its route");
            (host != derived).then_some(host)
        } else {
            broker.string("advertisedHost")
        };
        let overrides = Output::default()
            .with("host", host)
            .with("port", broker.integer("advertisedPort"))
            .with("nodePort", node_port(&mut broker))
            .with("annotations", broker.map("annotations").into_strings());
        if !overrides.is_empty() {
            brokers.push(Output::default().with("id", id).merged(overrides));
        }
    }
    if !brokers.is_empty() {
        let message = "Vltava assigns new broker IDs; compare these with status.brokers";
        configuration.at("brokers").note(message);
    }
    brokers
}

fn node_port(endpoint: &mut Fields<'_>) -> Option<i64> {
    let port = endpoint.integer("nodePort")?;
    endpoint.at("nodePort").note("this port is unavailable while Strimzi's Service exists");
    Some(port)
}

fn gateway(mut parent: Fields<'_>) -> Output {
    parent.take_if("kind", "Gateway");
    parent.take_if("group", "gateway.networking.k8s.io");
    Output::default()
        .with("name", parent.string("name"))
        .with("namespace", parent.string("namespace"))
        .with("sectionName", parent.string("sectionName"))
}
