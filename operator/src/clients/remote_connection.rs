//! Reads the client settings of a RemoteCluster from its Secret. No I/O.
//!
//! The operator connects with settings that users supply. It therefore accepts none that would make
//! it read a local file or call a token endpoint.

use std::fmt;

use client::ClientSecurity;
use client::properties::PropertiesError;
use crds::remote_cluster::PROPERTIES_KEY;
use k8s_openapi::api::core::v1::Secret;
use security::sasl::{Mechanism, jaas};
use transport::{Properties, SettingsError};

use crate::pki::authority::secret_text;
use crate::workload::credentials::SECRET_DIR;

const PROTOCOL: &str = "security.protocol";
const MECHANISM: &str = "sasl.mechanism";
const JAAS: &str = "sasl.jaas.config";
const TRUSTED: &str = "ssl.truststore.certificates";
/// Keys that name a file, and the keys that take the file's content instead.
const FILE_KEYS: [(&str, &str); 5] = [
    ("ssl.truststore.location", TRUSTED),
    ("ssl.ca.location", TRUSTED),
    ("ssl.keystore.location", "ssl.keystore.key"),
    ("ssl.key.location", "ssl.keystore.key"),
    ("ssl.certificate.location", "ssl.keystore.certificate.chain"),
];

#[derive(Debug, thiserror::Error)]
pub(crate) enum InvalidSecret {
    #[error("it has no key {PROPERTIES_KEY}")]
    NoProperties,
    #[error("{PROPERTIES_KEY}: {0}")]
    Syntax(#[from] PropertiesError),
    #[error("{0} must be {SECRET_DIR}/KEY, where KEY is a PEM file in the same Secret")]
    File(&'static str),
    #[error("{MECHANISM} must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")]
    Mechanism,
    #[error(transparent)]
    Settings(#[from] SettingsError),
}

/// The address and the self-contained security settings of a cluster.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Connection {
    pub(crate) bootstrap: String,
    properties: Properties,
}

impl Connection {
    pub(crate) fn new(bootstrap: &str, secret: Option<&Secret>) -> Result<Self, InvalidSecret> {
        let properties = secret.map(read).transpose()?.unwrap_or_default();
        Ok(Self { bootstrap: bootstrap.replace(' ', ""), properties })
    }

    pub(crate) fn security(&self) -> Result<ClientSecurity, SettingsError> {
        ClientSecurity::from_properties(&self.properties)
    }

    /// Returns the value of `security.protocol`, in upper case.
    pub(crate) fn protocol(&self) -> String {
        protocol(&self.properties)
    }

    /// Returns the CA certificates, or `None` if the system's are used.
    pub(crate) fn trusted_pem(&self) -> Option<&str> {
        self.properties.get(TRUSTED).map(String::as_str)
    }

    /// Returns the SASL user name.
    pub(crate) fn user(&self) -> Option<String> {
        jaas::parse(self.properties.get(JAAS)?).ok()?.options.remove("username")
    }

    /// Returns a hash of the settings. The salt keeps it from revealing a weak password.
    pub(crate) fn fingerprint(&self, salt: &str) -> String {
        let entries = self.properties.iter().flat_map(|(key, value)| [&**key, value]);
        crate::workload::hash::of([salt].into_iter().chain(entries))
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection").field("bootstrap", &self.bootstrap).finish_non_exhaustive()
    }
}

fn read(secret: &Secret) -> Result<Properties, InvalidSecret> {
    let file = secret.data.as_ref().and_then(|data| data.get(PROPERTIES_KEY));
    let file = file.ok_or(InvalidSecret::NoProperties)?;
    let mut properties = client::properties::parse(file.0.clone())?;
    properties.retain(|key, _| ClientSecurity::is_key(key));
    for (key, inline) in FILE_KEYS {
        let Some(path) = properties.remove(key).filter(|path| !path.trim().is_empty()) else {
            continue;
        };
        let name = path.trim().strip_prefix(SECRET_DIR).and_then(|rest| rest.strip_prefix('/'));
        let pem =
            name.and_then(|name| secret_text(secret, name)).ok_or(InvalidSecret::File(key))?;
        properties.insert(inline.to_owned(), pem.to_owned());
    }
    properties.retain(|key, _| !key.ends_with(".location"));
    let mechanism = properties.get(MECHANISM).and_then(|name| Mechanism::named(name.trim()));
    let has_password =
        mechanism.is_some_and(|it| it == Mechanism::Plain || it.scram_hash().is_some());
    if protocol(&properties).contains("SASL") && !has_password {
        return Err(InvalidSecret::Mechanism);
    }
    Ok(properties)
}

fn protocol(properties: &Properties) -> String {
    properties.get(PROTOCOL).map_or("PLAINTEXT", |name| name.trim()).to_ascii_uppercase()
}

#[cfg(test)]
mod tests {
    use k8s_openapi::ByteString;

    use super::*;

    fn connection(properties: &str) -> Result<Connection, InvalidSecret> {
        let data = [(PROPERTIES_KEY, properties), ("ca.crt", "PEM")];
        let data = data.map(|(key, text)| (key.to_owned(), ByteString(text.into())));
        let secret = Secret { data: Some(data.into()), ..Secret::default() };
        Connection::new("a:1, b:2", Some(&secret))
    }

    #[test]
    fn inlines_files_of_the_secret() {
        let text = "\u{feff}ssl.truststore.location = /etc/vltava-user/ca.crt \r\nclient.id=x\r\n";
        let found = connection(text).unwrap();
        assert_eq!(found.properties, [(TRUSTED.to_owned(), "PEM".to_owned())].into());
        assert_eq!(found.bootstrap, "a:1,b:2");
    }

    #[test]
    fn rejects_other_files_and_token_sources() {
        for (key, _) in FILE_KEYS {
            for path in ["/tmp/key.pem", "/etc/vltava-user/../ca.crt", "ca.crt"] {
                let result = connection(&format!("{key}={path}"));
                assert!(matches!(result, Err(InvalidSecret::File(_))), "{key}={path}");
            }
        }
        for mechanism in ["OAUTHBEARER", "GSSAPI", ""] {
            let result =
                connection(&format!("security.protocol=sasl_ssl\n{MECHANISM}={mechanism}"));
            assert!(matches!(result, Err(InvalidSecret::Mechanism)), "{mechanism}");
        }
    }

    #[test]
    fn debug_output_omits_credentials() {
        let found = connection("sasl.jaas.config=M required username=u password=hunter2;").unwrap();
        assert_eq!(found.user().as_deref(), Some("u"));
        assert!(!format!("{found:?}").contains("hunter2"));
    }
}
