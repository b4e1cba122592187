//! Client-side SASL authentication.

mod endpoint;
mod token;
pub(crate) mod wire;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use protocol::ErrorCode;
use ring::rand::SystemRandom;
use security::sasl::scram::LastSalted;
use security::sasl::{ClientExchange, Mechanism, jaas};

use crate::settings::value;
use crate::{ConnectError, Properties, SettingsError, kerberos};
use token::Tokens;
pub use wire::{LOGIN_CORRELATION_ID, LoginChannel};

const MECHANISM: &str = "sasl.mechanism";
pub(crate) const JAAS: &str = "sasl.jaas.config";

pub(crate) struct Login {
    pub(crate) mechanism: Mechanism,
    credentials: Credentials,
    salted: Arc<LastSalted>,
}

enum Credentials {
    Password { user: String, password: String, is_token: bool },
    Bearer { tokens: Box<Tokens>, extensions: Properties },
    StaticToken(String),
    Keytab(Box<kerberos::Client>),
}

impl Login {
    pub(crate) fn new(properties: &Properties) -> Result<Self, SettingsError> {
        let entry = value(properties, JAAS).map(jaas::parse).transpose();
        let entry = entry.map_err(|error| SettingsError::new(JAAS, error))?;
        let mechanism = mechanism(properties, entry.as_ref())?;
        let options = entry.map_or_default(|entry| entry.options);
        let option = |name: &str| {
            let missing =
                || SettingsError::new(JAAS, format!("{mechanism} needs the option {name}"));
            options.get(name).cloned().ok_or_else(missing)
        };
        let credentials = if mechanism == Mechanism::OauthBearer {
            let extensions = options.iter().filter_map(|(name, value)| {
                Some((name.strip_prefix("extension_")?.to_owned(), value.clone()))
            });
            let tokens = Box::new(Tokens::new(properties, &options)?);
            Credentials::Bearer { tokens, extensions: extensions.collect() }
        } else if mechanism == Mechanism::Gssapi {
            Credentials::Keytab(Box::new(kerberos::Client::new(properties, &options)?))
        } else {
            let is_token = option("tokenauth").is_ok_and(|flag| flag.eq_ignore_ascii_case("true"));
            Credentials::Password {
                user: option("username")?,
                password: option("password")?,
                is_token,
            }
        };
        Ok(Self { mechanism, credentials, salted: Arc::default() })
    }

    pub(crate) fn with_password(mechanism: Mechanism, user: &str, password: &str) -> Self {
        let user = user.to_owned();
        let password = password.to_owned();
        let credentials = Credentials::Password { user, password, is_token: false };
        Self { mechanism, credentials, salted: Arc::default() }
    }

    pub(crate) fn with_token(token: &str) -> Self {
        let credentials = Credentials::StaticToken(token.to_owned());
        Self { mechanism: Mechanism::OauthBearer, credentials, salted: Arc::default() }
    }

    /// Authenticates to the broker at `host` and returns the session lifetime.
    pub(crate) async fn run(
        &self,
        channel: &mut impl LoginChannel,
        host: &str,
    ) -> Result<Option<Duration>, ConnectError> {
        let exchange = match (&self.credentials, self.mechanism.scram_hash()) {
            (Credentials::Keytab(client), _) => return client.login(channel, host).await,
            (Credentials::Bearer { tokens, extensions }, _) => {
                ClientExchange::oauth_bearer(&tokens.current().await?, extensions)
            }
            (Credentials::StaticToken(token), _) => {
                ClientExchange::oauth_bearer(token, &Properties::new())
            }
            (Credentials::Password { user, password, is_token }, Some(hash)) => {
                ClientExchange::scram(hash, user, password, *is_token, &nonce()?)
            }
            (Credentials::Password { user, password, .. }, None) => {
                ClientExchange::plain(user, password)
            }
        };
        let outcome = self.exchange(exchange, channel).await;
        if let (Err(ConnectError::Login { .. }), Credentials::Bearer { tokens, .. }) =
            (&outcome, &self.credentials)
        {
            tokens.on_rejected().await;
        }
        outcome.map_err(|error| error.during("the SASL login"))
    }

    async fn exchange(
        &self,
        mut exchange: ClientExchange,
        channel: &mut impl LoginChannel,
    ) -> Result<Option<Duration>, ConnectError> {
        wire::handshake(channel, self.mechanism).await?;
        let mut response = Bytes::new();
        let mut lifetime = None;
        loop {
            // A step may hash the password thousands of times.
            let salted = Arc::clone(&self.salted);
            let step = move || (exchange.step_with(&response, &salted), exchange);
            let next;
            (next, exchange) = tokio::task::spawn_blocking(step).await.map_err(io::Error::other)?;
            let next = next.map_err(|error| ConnectError::Login {
                code: ErrorCode::SASL_AUTHENTICATION_FAILED,
                message: error.to_string(),
            })?;
            let Some(message) = next else { return Ok(lifetime) };
            (response, lifetime) = wire::authenticate(channel, message).await?;
        }
    }
}

/// Returns the mechanism. Kafka's default is GSSAPI, but with another login module the key was
/// probably omitted by mistake.
fn mechanism(
    properties: &Properties,
    entry: Option<&jaas::Entry>,
) -> Result<Mechanism, SettingsError> {
    let default =
        entry.filter(|entry| entry.class() == "Krb5LoginModule").map(|_| Mechanism::Gssapi);
    let name = value(properties, MECHANISM);
    name.map_or(default, Mechanism::named).ok_or_else(|| {
        let problem = name
            .map_or_else(|| "it is missing".to_owned(), |other| format!("{other:?} is not known"));
        let supported = Mechanism::ALL.map(Mechanism::name).join(", ");
        SettingsError::new(MECHANISM, format!("{problem}; use one of {supported}"))
    })
}

fn nonce() -> io::Result<String> {
    let random = ring::rand::generate::<[u8; 24]>(&SystemRandom::new());
    let random =
        random.map_err(|_| io::Error::other("the system's random number generator failed"))?;
    Ok(URL_SAFE_NO_PAD.encode(random.expose()))
}
