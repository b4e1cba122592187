//! The listeners of a Kafka.

mod addresses;
mod peers;

use crds::cluster::security::SecurityMode;
use serde_json::Value;

use self::addresses::{addresses, is_routed, routed_host};
use self::peers::{has_peers, peers, source_ranges};
use crate::fields::Fields;
use crate::output::Output;
use crate::report::Location;

const PLAINTEXT_PORT: i64 = 9092;
const SCRAM_PORT: i64 = 9093;
const MTLS_PORT: i64 = 9094;
const ADMIN_PORT: i64 = 9644;
const RESERVED_PORTS: [i64; 4] = [PLAINTEXT_PORT, SCRAM_PORT, MTLS_PORT, ADMIN_PORT];
const RESERVED_NAMES: [&str; 6] = ["admin", "internal", "kafka", "mtls", "plaintext", "scram"];

#[derive(Debug, Default)]
pub(crate) struct Listeners {
    /// The Cluster's `spec.listeners`.
    pub(crate) additional: Vec<Output>,
    /// Peers of the built-in listeners.
    pub(crate) clients_from: Vec<Value>,
}

/// Returns whether any pod can use the listener without TLS or credentials.
pub(crate) fn is_open(listener: &Fields<'_>) -> bool {
    is_anonymous_plaintext(listener) && !has_peers(listener)
}

fn is_anonymous_plaintext(listener: &Fields<'_>) -> bool {
    listener.peek("type") == "internal"
        && listener.peek("tls") == false
        && !listener.has("authentication")
}

/// Translates the listeners at `location` of the Kafka named `cluster`.
pub(crate) fn translate(
    originals: Vec<Fields<'_>>,
    cluster: &str,
    mode: SecurityMode,
    location: &Location<'_>,
) -> Listeners {
    let mut ports: Vec<_> =
        originals.iter().filter_map(|original| original.peek("port").as_i64()).collect();
    ports.extend(RESERVED_PORTS);
    let is_restricted = originals.iter().any(has_peers);
    let mut listeners = Listeners::default();
    let mut unrestricted = Vec::new();
    for (index, mut listener) in originals.into_iter().enumerate() {
        listener.require(&["name", "port", "type", "tls"]);
        if mode != SecurityMode::Required && is_open(&listener) {
            listener.string("name");
            listener.take("type");
            listener.take("tls");
            listener.take("networkPolicyPeers");
            listener.integer("port");
            listener.location.note(format!("clients connect to {cluster}-kafka:{PLAINTEXT_PORT}"));
            continue;
        }
        let (type_, authentication) = match supported(&listener) {
            Ok(supported) => supported,
            Err(reason) => {
                listener.reject_all(reason);
                continue;
            }
        };
        listener.take("type");
        if listener.boolean("tls") == Some(false) {
            let message = "authenticated listeners always use TLS; enable it in the clients";
            listener.at("tls").untranslated(message);
        }
        let oauth = oauth(listener.map("authentication"));
        let mut name = listener.string("name").unwrap_or_default();
        let mut port = listener.integer("port").unwrap_or_default();
        let mut configuration = listener.map("configuration");
        let certificate = certificate(&mut configuration);
        let mut from = peers(&mut listener, mode);

        let is_built_in = type_ == "internal" && oauth.is_none() && certificate.is_none();
        if is_built_in && RESERVED_PORTS.contains(&port) {
            let port = if authentication == "tls" { MTLS_PORT } else { SCRAM_PORT };
            listener.location.note(format!("clients connect to {cluster}-kafka:{port}"));
            if from.is_empty() {
                unrestricted.push(listener.location.clone());
            }
            from.retain(|peer| !listeners.clients_from.contains(peer));
            listeners.clients_from.extend(from);
            continue;
        }
        if RESERVED_NAMES.contains(&name.as_str()) || !name.starts_with(char::is_alphabetic) {
            name = format!("listener{index}");
            listener.at("name").note(format!("Vltava cannot use this name; it becomes {name}"));
        }
        if RESERVED_PORTS.contains(&port) {
            port = (MTLS_PORT..).find(|port| !ports.contains(port)).unwrap_or(port);
            ports.push(port);
            listener.at("port").note(format!("Vltava reserves this port; it becomes {port}"));
        }
        if type_ == "loadBalancer" {
            source_ranges(&mut configuration, &mut from, mode);
        }
        let output = Output::default()
            .with("name", name)
            .with("type", type_)
            .with("port", port)
            .with("authentication", authentication)
            .with("oauth", oauth)
            .with("certificateSecret", certificate)
            .merged(addresses(type_, &mut configuration))
            .with("from", from);
        listeners.additional.push(output);
    }

    let ports = format!("ports {SCRAM_PORT} and {MTLS_PORT}");
    let field = "spec.security.networkPolicy.clientsFrom";
    if !listeners.clients_from.is_empty() {
        location.note(format!("{ports} share one list of peers, {field}"));
        for listener in unrestricted {
            listener.untranslated(format!("it admitted all pods; add its clients to {field}"));
        }
    } else if is_restricted && mode == SecurityMode::Required {
        location.untranslated(format!("the built-in {ports} admit all pods; set {field}"));
    }
    listeners
}

/// Returns Vltava's type and authentication for a listener, or the reason why there are none.
fn supported(listener: &Fields<'_>) -> Result<(&'static str, &'static str), &'static str> {
    let settings = listener.peek("authentication");
    let authentication = match settings["type"].as_str() {
        Some("tls") => "tls",
        Some("scram-sha-512") => "scram",
        Some("oauth") if is_verifiable(settings) => "oauth",
        Some("oauth") => {
            return Err("OAuth needs a JWKS URL, an issuer and an audience; add a listener with \
                        authentication: oauth");
        }
        Some(_) => {
            return Err("Vltava cannot load custom authentication; add a listener with \
                        authentication scram, tls or oauth");
        }
        None if is_anonymous_plaintext(listener) => {
            return Err("Vltava cannot restrict anonymous clients with ACLs or peers; give them \
                        Users, or allow full access with spec.security.mode: optional");
        }
        None => {
            return Err("TLS and external listeners always authenticate; set spec.security.mode \
                        to optional or required, and give the clients Users");
        }
    };
    let configuration = listener.peek("configuration");
    let type_ = match listener.peek("type").as_str() {
        Some("internal") => "internal",
        Some("nodeport") => "nodePort",
        Some("loadbalancer") => "loadBalancer",
        Some("ingress") => "ingress",
        Some("tlsroute") if configuration["parentRefs"][0]["name"].is_string() => "tlsRoute",
        _ => {
            return Err("Vltava has no such listener; add one of type internal, nodePort, \
                        loadBalancer, ingress or tlsRoute");
        }
    };
    if is_routed(type_)
        && (routed_host(configuration).is_none() || !configuration["bootstrap"]["host"].is_string())
    {
        return Err(
            "Vltava needs a bootstrap host, and broker hosts that differ only in the node \
                    ID; add a listener with an advertisedHost such as broker-{id}.example.com",
        );
    }
    Ok((type_, authentication))
}

fn is_verifiable(oauth: &Value) -> bool {
    oauth["checkAudience"] == true
        && ["jwksEndpointUri", "validIssuerUri", "clientId"]
            .iter()
            .all(|key| oauth[key].is_string())
}

fn oauth(mut authentication: Fields<'_>) -> Option<Output> {
    if authentication.string("type")? != "oauth" {
        return None;
    }
    authentication.take("checkAudience");
    authentication.take_if("checkIssuer", true);
    authentication.take_if("enableOauthBearer", true);
    authentication.reject("customClaimCheck", "Vltava checks only the issuer and the audience");
    let output = Output::default()
        .with("jwksUrl", authentication.string("jwksEndpointUri"))
        .with("issuer", authentication.string("validIssuerUri"))
        .with("audience", authentication.string("clientId"))
        .with("userClaim", authentication.string("userNameClaim"));
    Some(output)
}

fn certificate(configuration: &mut Fields<'_>) -> Option<String> {
    let mut certificate = configuration.optional_map("brokerCertChainAndKey")?;
    if certificate.take_if("certificate", "tls.crt") && certificate.take_if("key", "tls.key") {
        return certificate.string("secretName");
    }
    certificate.reject_all(
        "the Secret's keys must be tls.crt and tls.key; rename them and set certificateSecret",
    );
    None
}
