//! Verifies a user's credentials by connecting to the cluster with them.

use client::{Client, ClientConfig, ClientError, ClientSecurity, SecurityProtocol};
use http_server::login::Credentials;
use protocol::ErrorCode;
use security::sasl::Mechanism;
use transport::{Properties, SettingsError};

use super::broker_address;

const PROTOCOL: &str = "security.protocol";
/// The brokers' default `sasl.server.max.receive.size`. A token that lists groups can be large.
const MAX_CREDENTIAL_BYTES: usize = 512 << 10;

/// A Kafka client, and the user's credentials unless the identity is shared.
#[derive(Clone, Debug)]
pub struct Identity {
    pub client: Client,
    pub credentials: Option<Credentials>,
    /// The addresses of the brokers at the last credential check.
    pub brokers: Vec<String>,
}

/// Reason why credentials are not accepted. The message is for the log.
#[derive(Debug, thiserror::Error)]
pub enum VerifyError {
    #[error("the user name or password is wrong")]
    WrongPassword,
    #[error("the brokers rejected the token; their audit log has the cause")]
    RejectedToken,
    #[error("the credentials are missing or too long, or contain a control character")]
    Malformed,
    #[error("cannot verify the credentials: {0}")]
    ClusterUnavailable(Box<ClientError>),
}

impl VerifyError {
    /// Classifies a failed connection, returning `rejection` if the credentials are at fault.
    fn from_client(error: ClientError, rejection: Self) -> Self {
        // `is_authentication` also covers certificates and mechanisms, which the user cannot fix.
        let code = ErrorCode::SASL_AUTHENTICATION_FAILED.name();
        if error.is_authentication() && error.to_string().contains(code) {
            rejection
        } else {
            Self::ClusterUnavailable(Box::new(error))
        }
    }
}

/// Creates and verifies the identities of a SASL listener's users.
#[derive(Debug)]
pub struct Verifier {
    pub mechanism: Mechanism,
    tls: ClientSecurity,
    client: ClientConfig,
}

impl Verifier {
    /// Returns `None` unless `properties` select a mechanism for which users have credentials.
    pub fn new(
        properties: &Properties,
        client: &ClientConfig,
    ) -> Result<Option<Self>, SettingsError> {
        let Some((mechanism, tls)) = split_login(properties) else { return Ok(None) };
        let tls = ClientSecurity::from_properties(&tls)?;
        Ok(Some(Self { mechanism, tls, client: client.clone() }))
    }

    /// Creates a client with the credentials, without connecting. It also tries `brokers`, so that
    /// a session keeps working while the bootstrap broker is down.
    pub fn identity(
        &self,
        credentials: Credentials,
        brokers: Vec<String>,
    ) -> Result<Identity, VerifyError> {
        let security = match &credentials {
            Credentials::Basic { user, password } if is_valid(user) && is_valid(password) => {
                self.tls.with_password(self.mechanism, user, password)
            }
            Credentials::Bearer { token } if is_valid(token) => self.tls.with_token(token),
            _ => return Err(VerifyError::Malformed),
        };
        let mut config = self.client.clone();
        config
            .bootstrap
            .extend(brokers.iter().filter(|it| !self.client.bootstrap.contains(it)).cloned());
        let client = Client::with_security(config, security);
        Ok(Identity { client, credentials: Some(credentials), brokers })
    }

    /// Like [`Self::identity`], and authenticates on a new connection.
    pub async fn verify(
        &self,
        credentials: Credentials,
        brokers: Vec<String>,
    ) -> Result<Identity, VerifyError> {
        let rejection = match credentials {
            Credentials::Basic { .. } => VerifyError::WrongPassword,
            _ => VerifyError::RejectedToken,
        };
        let identity = self.identity(credentials, brokers)?;
        let result = identity.client.admin().describe_cluster().await;
        let cluster = result.map_err(|error| VerifyError::from_client(error, rejection))?;
        let brokers = cluster.brokers.iter().map(|it| broker_address(&it.host, it.port)).collect();
        Ok(Identity { brokers, ..identity })
    }
}

fn is_valid(credential: &str) -> bool {
    // SASL uses control characters as separators.
    (1..=MAX_CREDENTIAL_BYTES).contains(&credential.len()) && !credential.contains(char::is_control)
}

/// Returns the SASL mechanism and the settings without SASL, if a user can supply the credentials.
fn split_login(properties: &Properties) -> Option<(Mechanism, Properties)> {
    let protocol = SecurityProtocol::named(properties.get(PROTOCOL)?.trim())?;
    let mechanism = properties.get("sasl.mechanism").or(properties.get("sasl.mechanisms"))?;
    let mechanism = Mechanism::named(mechanism)?;
    (protocol.has_sasl() && mechanism != Mechanism::Gssapi).then(|| {
        let mut tls = properties.clone();
        let protocol = if protocol.has_tls() { "SSL" } else { "PLAINTEXT" };
        tls.insert(PROTOCOL.to_owned(), protocol.to_owned());
        (mechanism, tls)
    })
}
