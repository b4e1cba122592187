//! Defining configuration keys, and the keys that source and sink have in common.
//!
//! A description marks differences from Confluent's with `Differs:` or `Missing:`.

use connect_api::config::ConfigType::{self, Password};
pub(crate) use connect_api::config::Values;
pub(crate) use connect_api::config::keys::{number, text};
use connect_api::config::{ConfigDef, ConfigKey, Importance, Validator, keys};

pub(crate) const DESTINATION: &str = "jms.destination.name";
pub(crate) const KIND: &str = "jms.destination.type";
pub(crate) const ENCODING: &str = "character.encoding";
pub(crate) const FILES: &[&str] = &["ssl.truststore.location", "ssl.keystore.location"];

/// The names of the keys that differ between the JMS classes and the ActiveMQ classes.
#[derive(Debug)]
pub(crate) struct KeyNames {
    pub(crate) url: &'static str,
    pub(crate) user: &'static str,
    pub(crate) password: &'static str,
}

pub(crate) static JNDI: KeyNames = KeyNames {
    url: "java.naming.provider.url",
    user: "java.naming.security.principal",
    password: "java.naming.security.credentials",
};

pub(crate) static ACTIVEMQ: KeyNames =
    KeyNames { url: "activemq.url", user: "activemq.username", password: "activemq.password" };

/// Kafka's keys of TLS.
pub(crate) const TLS: [(&str, ConfigType, &str); 13] = [
    (
        FILES[0],
        ConfigType::String,
        "The file of trusted CAs. The default is the system trust store.",
    ),
    ("ssl.truststore.type", ConfigType::String, "`JKS`, `PKCS12` or `PEM`."),
    ("ssl.truststore.password", Password, "The password of the trust store."),
    ("ssl.truststore.certificates", ConfigType::String, "The trusted CAs as PEM text."),
    (FILES[1], ConfigType::String, "The file with the connector's own key and certificate."),
    ("ssl.keystore.type", ConfigType::String, "`JKS`, `PKCS12` or `PEM`."),
    ("ssl.keystore.password", Password, "The password of the key store."),
    ("ssl.keystore.key", Password, "The connector's own key as PEM text."),
    ("ssl.keystore.certificate.chain", ConfigType::String, "Its certificates as PEM text."),
    ("ssl.key.password", Password, "The password of the key."),
    ("ssl.enabled.protocols", ConfigType::String, "The versions of TLS that may be used."),
    ("ssl.cipher.suites", ConfigType::String, "The cipher suites that may be used."),
    (
        "ssl.endpoint.identification.algorithm",
        ConfigType::String,
        "Empty turns off the check of the broker's name in its certificate.",
    ),
];

pub(crate) fn required(name: &str, doc: &str) -> ConfigKey {
    ConfigKey::required(name, ConfigType::String)
        .doc(Importance::High, doc)
        .check(Validator::NonEmpty)
}

pub(crate) fn optional(name: &str, doc: &str) -> ConfigKey {
    keys::optional(name, ConfigType::String, doc)
}

pub(crate) fn flag(name: &str, doc: &str) -> ConfigKey {
    keys::flag(name, false, doc)
}

/// A switch of Confluent's that is not built: it must be off.
pub(crate) fn unsupported_flag(name: &str, alternative: &str) -> ConfigKey {
    flag(name, &format!("Missing: {alternative}")).check(Validator::Custom(|text| {
        let is_off = text.eq_ignore_ascii_case("false");
        if is_off { Ok(()) } else { Err("This key is not supported; remove it".to_owned()) }
    }))
}

/// The keys of the connection, then `own`, then those of TLS.
pub(crate) fn define(names: &KeyNames, own: impl IntoIterator<Item = ConfigKey>) -> ConfigDef {
    let common = [
        required(
            names.url,
            "The broker, or `failover:(one,other)`. Differs: it begins with `amqp://`, `amqps://`, `stomp://` or `stomp+ssl://`.",
        ),
        optional(names.user, "The user."),
        ConfigKey::optional(names.password, Password).doc(Importance::Medium, "The password."),
        required(DESTINATION, "The queue or topic, as the broker names it."),
        text(KIND, "queue", "`queue` or `topic`."),
        text(ENCODING, "UTF-8", "Differs: only `UTF-8`."),
        unsupported_flag("exactly.once.enabled", "delivery is at least once."),
    ];
    let tls =
        TLS.map(|(name, type_, doc)| ConfigKey::optional(name, type_).doc(Importance::Low, doc));
    common.into_iter().chain(own).chain(tls).fold(ConfigDef::new(), ConfigDef::define)
}
