//! Renders the keys of a user's Secret in each client's format. Pure.

use std::collections::BTreeMap;

use crds::cluster::listener::Listener;
use crds::user::resource::User;
use security::Principal;
use security::sasl::scram::Hash;
use transport::Properties;

use super::credential::CredentialKind;
use super::dereference::Trust;
use super::secret::{BOOTSTRAP, PASSWORD};
use super::validate::{Desired, SCRAM_LISTENER, Target};
use super::worker::Kind;
use crate::clients::kafka::{OPERATOR_NAME, client_properties};
use crate::cluster_info::token_listener::TokenListener;
use crate::pki::authority::{Authority, CERTIFICATE_KEY, PRIVATE_KEY, TRUSTED_KEY};
use crate::workload::credentials::{OPTIONAL_WORKER_FILE, SECRET_DIR, WORKER_FILE};
use crate::workload::properties;

/// Key and certificate in one file, as Kafka requires for a PEM key store.
const KEY_STORE: &str = "keystore.pem";

/// The principal of a certificate is its common name.
const MAPPING_RULE: &str = "RULE:^CN=(.*)$/$1/,DEFAULT";

const PROTOCOL: &str = "security.protocol";
const MECHANISM: &str = "sasl.mechanism";
const JAAS: &str = "sasl.jaas.config";

type Files = BTreeMap<&'static str, String>;

pub(super) fn of(
    object: &User,
    desired: &Desired<'_>,
    kind: &CredentialKind,
    bootstrap: &str,
) -> Files {
    let other = if let Trust::Other(pem) = desired.trust { pem.as_str() } else { "" };
    let trusted = [desired.authority().map_or("", Authority::trusted_pem), other].concat();
    let protocol = match desired.target {
        Target::Managed { cluster, .. } => {
            let is_chosen = |it: &&Listener| Some(&it.name) == object.spec.listener.as_ref();
            let has_tls =
                cluster.spec.listeners.iter().find(is_chosen).is_none_or(Listener::has_tls);
            if has_tls { "SASL_SSL" } else { "SASL_PLAINTEXT" }.to_owned()
        }
        Target::External { connection, .. } => connection.protocol(),
    };
    let user = desired.principal.name();
    let trusted = trusted.as_str();
    let mut files = Files::new();
    let mut put = |keys: &[&'static str], value: &str| {
        files.extend(keys.iter().map(|key| (*key, value.to_owned())));
    };
    let (mut java, mut librdkafka) = match kind {
        CredentialKind::Password(password) => {
            let hash = desired.hash.unwrap_or(Hash::Sha512);
            let password = &*password.current;
            let mechanism = hash.mechanism().name();
            put(&["username", "user"], user);
            put(&[PASSWORD], password);
            put(&[PROTOCOL, "securityProtocol"], &protocol);
            put(&[MECHANISM, "saslMechanism"], mechanism);
            put(&[JAAS], &jaas(user, password));
            let librdkafka_entries = [
                (PROTOCOL, &*protocol),
                (MECHANISM, mechanism),
                ("sasl.username", user),
                ("sasl.password", password),
            ];
            let mut java = with_password(trusted, hash, user, password);
            java.insert(PROTOCOL.to_owned(), protocol.clone());
            (java, pairs(&librdkafka_entries))
        }
        CredentialKind::Certificate(issued) => {
            put(&[CERTIFICATE_KEY], &issued.certificate_pem);
            put(&[PRIVATE_KEY], &issued.key_pem);
            put(&[KEY_STORE], &format!("{}{}", issued.key_pem, issued.certificate_pem));
            put(&[PROTOCOL, "securityProtocol"], "SSL");
            if let Some((worker, _)) = Kind::of_user(object) {
                put(&[WORKER_FILE], &for_java(&of_worker(desired, worker, "cluster")));
                put(&[OPTIONAL_WORKER_FILE], &for_java(&of_worker(desired, worker, "optional")));
            }
            let librdkafka_entries = [
                (PROTOCOL, "SSL"),
                ("ssl.certificate.location", &path(CERTIFICATE_KEY)),
                ("ssl.key.location", &path(PRIVATE_KEY)),
            ];
            (client_properties(issued, trusted), pairs(&librdkafka_entries))
        }
    };
    if matches!(desired.trust, Trust::Public) {
        java.retain(|key, _| !key.starts_with("ssl.truststore."));
    } else {
        librdkafka.insert("ssl.ca.location".to_owned(), path(TRUSTED_KEY));
    }
    put(&[BOOTSTRAP, "bootstrap-servers", "bootstrapServers"], bootstrap);
    put(&[TRUSTED_KEY], trusted);
    put(&["type"], "kafka");
    put(&["provider"], "vltava");
    files.extend(configurations(java, librdkafka, bootstrap));
    files
}

/// Renders the Java, Spring and librdkafka config files from their authentication properties.
fn configurations(mut java: Properties, mut librdkafka: Properties, bootstrap: &str) -> Files {
    let prefixed = |(key, value): (&String, &String)| {
        (format!("spring.kafka.properties.{key}"), value.clone())
    };
    let mut spring: Properties = java.iter().map(prefixed).collect();
    spring.insert("spring.kafka.bootstrap-servers".to_owned(), bootstrap.to_owned());
    java.insert(BOOTSTRAP.to_owned(), bootstrap.to_owned());
    librdkafka.insert(BOOTSTRAP.to_owned(), bootstrap.to_owned());
    let line = |(key, value): (&String, &String)| format!("{key}={value}\n");
    Files::from([
        ("client.properties", for_java(&java)),
        ("spring.properties", for_java(&spring)),
        ("librdkafka.properties", librdkafka.iter().map(line).collect()),
    ])
}

pub(super) fn with_password(trusted: &str, hash: Hash, user: &str, password: &str) -> Properties {
    pairs(&[
        (PROTOCOL, "SASL_SSL"),
        (MECHANISM, hash.mechanism().name()),
        (JAAS, &jaas(user, password)),
        ("ssl.truststore.type", "PEM"),
        ("ssl.truststore.certificates", trusted),
    ])
}

fn of_worker(desired: &Desired<'_>, worker: Kind, authentication: &str) -> Properties {
    let listeners = match desired.target {
        Target::Managed { security, .. } => security.listeners.as_slice(),
        Target::External { .. } => &[],
    };
    let scram = listeners.iter().find(|listener| listener.name == SCRAM_LISTENER);
    let mut all = pairs(&[
        (PROTOCOL, "SSL"),
        ("ssl.keystore.type", "PEM"),
        ("ssl.keystore.location", &path(KEY_STORE)),
        ("ssl.truststore.type", "PEM"),
        ("ssl.truststore.location", &path(TRUSTED_KEY)),
        ("ssl.principal.mapping.rules", MAPPING_RULE),
        ("rest.authentication", authentication),
        ("rest.super.users", Principal::user(OPERATOR_NAME).as_str()),
    ]);
    all.extend(scram.map(|l| ("rest.sasl.bootstrap.servers".to_owned(), l.bootstrap.clone())));
    // With their users' tokens, the console calls all workers, and the SQL endpoint only registries.
    let is_registry = matches!(worker, Kind::SchemaRegistry);
    if let Target::Managed { cluster, security, .. } = desired.target
        && let Some(listener) = TokenListener::of_console(&cluster.spec).or_else(|| {
            if is_registry { TokenListener::of_sql_endpoint(&cluster.spec) } else { None }
        })
        && let Some(bootstrap) = listener.bootstrap(security)
    {
        all.extend(pairs(&[
            ("rest.sasl.oauthbearer.bootstrap.servers", bootstrap),
            ("rest.sasl.oauthbearer.sub.claim.name", listener.user_claim()),
        ]));
    }
    all
}

fn jaas(user: &str, password: &str) -> String {
    let password = password.replace('\\', "\\\\").replace('"', "\\\"");
    format!(
        "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"{user}\" password=\"{password}\";"
    )
}

/// A properties file in which the line breaks of PEM are escaped.
fn for_java(all: &Properties) -> String {
    let line = |(key, value): (&String, &String)| {
        format!("{key}={}\n", properties::escaped(value).replace('\n', "\\n").replace('\r', ""))
    };
    all.iter().map(line).collect()
}

fn path(key: &str) -> String {
    format!("{SECRET_DIR}/{key}")
}

fn pairs(all: &[(&str, &str)]) -> Properties {
    all.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}
