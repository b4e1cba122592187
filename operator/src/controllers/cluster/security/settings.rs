//! Broker security settings. No I/O.

use std::collections::BTreeMap;

use crds::cluster::listener::{Listener, OAuth};
use crds::cluster::security::{ListenerAuthentication, SecurityMode};

use super::addresses::Address;
use super::keystore::{KEYSTORE, TLS_DIR, listener_file};
use super::{BROKER_NAME, MTLS_PORT, SCRAM_PORT, SecurityConfig};
use crate::clients::kafka::OPERATOR_NAME;
use crate::pki::authority::TRUSTED_KEY;
use crate::workload::KAFKA_PORT;

type Settings = BTreeMap<String, String>;

/// Prefixes of keys that would override the operator's settings, including after
/// `listener.name.NAME.`.
const RESERVED_PREFIXES: [&str; 12] = [
    "authorizer.class.name",
    "listener.security.protocol.map",
    "principal.builder.class",
    "sasl.enabled.mechanisms",
    "security.inter.broker.protocol",
    "ssl.allow.plaintext",
    "ssl.client.auth",
    "ssl.key.password",
    "ssl.keystore.",
    "ssl.principal.mapping.rules",
    "ssl.truststore.",
    "super.users",
];
const KAFKA: &str = "org.apache.kafka";

pub(super) fn is_reserved(key: &str) -> bool {
    let listener_scoped = key.strip_prefix("listener.name.").and_then(|rest| rest.split_once('.'));
    let key = listener_scoped.map_or(key, |(_, key)| key);
    RESERVED_PREFIXES.iter().any(|prefix| key.starts_with(prefix))
}

/// Returns a broker's settings for its in-cluster host name and custom listener addresses.
pub(super) fn of_broker(
    security_config: &SecurityConfig,
    host: &str,
    served: &[(&Listener, &Address)],
) -> Settings {
    let mut settings = of_controller(security_config, host);
    let built_in = [
        ("scram", ListenerAuthentication::Scram, SCRAM_PORT),
        ("mtls", ListenerAuthentication::Tls, MTLS_PORT),
    ];
    for (name, authentication, port) in built_in {
        let address = Address { host: host.to_owned(), port };
        add_listener(&mut settings, (name, port, &address), authentication);
    }
    for (listener, address) in served {
        let name = listener.name.as_str();
        add_listener(&mut settings, (name, listener.port, address), listener.authentication);
        let mut keys = listener.oauth.as_ref().map(oauth).unwrap_or_default();
        if listener.certificate_secret.is_some() {
            keys.push(("ssl.keystore.location", format!("{TLS_DIR}/{}", listener_file(name))));
        }
        set_for(&mut settings, name, keys);
    }
    settings
}

/// Returns the settings of a dedicated controller, which may have only the inter-broker listener.
pub(super) fn of_controller(security_config: &SecurityConfig, host: &str) -> Settings {
    let mut settings = common(security_config);
    let address = Address { host: host.to_owned(), port: KAFKA_PORT };
    add_listener(&mut settings, ("internal", KAFKA_PORT, &address), ListenerAuthentication::Tls);
    settings
}

fn common(security_config: &SecurityConfig) -> Settings {
    let is_optional = security_config.stage.to == SecurityMode::Optional;
    let built_in =
        [BROKER_NAME, OPERATOR_NAME].into_iter().chain(is_optional.then_some("ANONYMOUS"));
    let users =
        built_in.map(|name| format!("User:{name}")).chain(security_config.super_users.clone());
    let all = [
        ("authorizer.class.name", format!("{KAFKA}.metadata.authorizer.StandardAuthorizer")),
        ("inter.broker.listener.name", "INTERNAL".to_owned()),
        ("ssl.keystore.location", format!("{TLS_DIR}/{KEYSTORE}")),
        ("ssl.keystore.type", "PEM".to_owned()),
        ("ssl.principal.mapping.rules", "RULE:^CN=(.*)$/$1/,DEFAULT".to_owned()),
        ("ssl.truststore.location", format!("{TLS_DIR}/{TRUSTED_KEY}")),
        ("ssl.truststore.type", "PEM".to_owned()),
        ("super.users", users.collect::<Vec<_>>().join(";")),
    ];
    let mut settings = all.into_iter().map(|(key, value)| (key.to_owned(), value)).collect();
    if is_optional {
        set_for(&mut settings, "internal", vec![("ssl.allow.plaintext", "true".to_owned())]);
    }
    settings
}

fn add_listener(
    settings: &mut Settings,
    (name, port, address): (&str, i32, &Address),
    authentication: ListenerAuthentication,
) {
    let (protocol, key, value) = match authentication {
        ListenerAuthentication::Tls => ("SSL", "ssl.client.auth", "required"),
        ListenerAuthentication::Oauth => ("SASL_SSL", "sasl.enabled.mechanisms", "OAUTHBEARER"),
        _ => ("SASL_SSL", "sasl.enabled.mechanisms", "SCRAM-SHA-512,SCRAM-SHA-256"),
    };
    set_for(settings, name, vec![(key, value.to_owned())]);
    let name = name.to_uppercase();
    for (key, entry) in [
        ("listeners", format!("{name}://0.0.0.0:{port}")),
        ("advertised.listeners", format!("{name}://{address}")),
        ("listener.security.protocol.map", format!("{name}:{protocol}")),
    ] {
        let append = |list: &mut String| *list = format!("{list},{entry}");
        settings.entry(key.to_owned()).and_modify(append).or_insert(entry);
    }
}

fn oauth(oauth: &OAuth) -> Vec<(&'static str, String)> {
    let package = format!("{KAFKA}.common.security.oauthbearer");
    let claim = oauth.user_claim.as_deref().unwrap_or("sub");
    vec![
        ("oauthbearer.sasl.jaas.config", format!("{package}.OAuthBearerLoginModule required;")),
        (
            "oauthbearer.sasl.server.callback.handler.class",
            format!("{package}.OAuthBearerValidatorCallbackHandler"),
        ),
        ("sasl.oauthbearer.jwks.endpoint.url", oauth.jwks_url.clone()),
        ("sasl.oauthbearer.expected.issuer", oauth.issuer.clone()),
        ("sasl.oauthbearer.expected.audience", oauth.audience.clone()),
        ("sasl.oauthbearer.sub.claim.name", claim.to_owned()),
    ]
}

fn set_for(settings: &mut Settings, listener: &str, keys: Vec<(&str, String)>) {
    let prefixed = |(key, value)| (format!("listener.name.{listener}.{key}"), value);
    settings.extend(keys.into_iter().map(prefixed));
}
