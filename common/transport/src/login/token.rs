//! [`Tokens`]: OAuth tokens, from a file or from an identity provider.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use tokio::sync::Mutex;
use url::Url;

use super::endpoint::Endpoint;
use crate::settings::value;
use crate::store::read_limited;
use crate::{ConnectError, Properties, SettingsError};

const URL: &str = "sasl.oauthbearer.token.endpoint.url";
/// Fraction of its lifetime after which a token is refreshed.
const USED_PART: f64 = 0.8;
/// Default and maximum token lifetime.
const LIFETIMES: (Duration, Duration) = (Duration::from_secs(60), Duration::from_hours(24));
/// Minimum interval between refreshes caused by broker rejections.
const AFTER_REFUSAL: Duration = Duration::from_secs(1);

pub(super) enum Tokens {
    /// Read at each login.
    File(String),
    /// Concurrent logins share one request.
    Provider(Box<Endpoint>, Mutex<Option<Kept>>),
}

pub(super) struct Kept {
    token: String,
    replace_at: Instant,
    ends_at: Instant,
}

impl Tokens {
    /// `options` are those of the JAAS entry.
    pub(super) fn new(
        properties: &Properties,
        options: &Properties,
    ) -> Result<Self, SettingsError> {
        let wrong = || SettingsError::new(URL, "OAUTHBEARER needs an http:, https: or file: URL");
        let url = value(properties, URL).and_then(|url| Url::parse(url).ok()).ok_or_else(wrong)?;
        match url.scheme() {
            "file" => {
                Ok(Self::File(url.to_file_path().map_err(|()| wrong())?.display().to_string()))
            }
            "http" | "https" => Ok(Self::Provider(
                Box::new(Endpoint::new(url, properties, options)?),
                Mutex::default(),
            )),
            _ => Err(wrong()),
        }
    }

    pub(super) async fn current(&self) -> Result<String, ConnectError> {
        let (endpoint, mut kept) = match self {
            Self::File(path) => return from_file(path),
            Self::Provider(endpoint, kept) => (endpoint, kept.lock().await),
        };
        let now = Instant::now();
        if let Some(kept) = kept.as_ref().filter(|kept| now < kept.replace_at) {
            return Ok(kept.token.clone());
        }
        match endpoint.fetch().await {
            Ok((token, said)) => {
                let life = time_left(&token).or(said).unwrap_or(LIFETIMES.0).min(LIFETIMES.1);
                let (replace_at, ends_at) = (now + life.mul_f64(USED_PART), now + life);
                Ok(kept.insert(Kept { token, replace_at, ends_at }).token.clone())
            }
            Err(error) => {
                let Some(old) = kept.as_ref().filter(|old| Instant::now() < old.ends_at) else {
                    return Err(error);
                };
                tracing::warn!(%error, "using the previous token until it expires");
                Ok(old.token.clone())
            }
        }
    }

    /// Schedules a refresh after a broker rejects the token.
    pub(super) async fn refused(&self) {
        if let Self::Provider(_, kept) = self
            && let Some(kept) = kept.lock().await.as_mut()
        {
            kept.replace_at = kept.replace_at.min(Instant::now() + AFTER_REFUSAL);
        }
    }
}

fn from_file(path: &str) -> Result<String, ConnectError> {
    let wrong = |why: &str| ConnectError::Token { reason: format!("{path}: {why}"), refused: true };
    let bytes = read_limited(path).map_err(|error| wrong(&error.to_string()))?;
    let token = String::from_utf8_lossy(&bytes).trim().to_owned();
    // Never send non-JWT file contents to a broker.
    claims(&token).map(|_| token).ok_or_else(|| wrong("it holds no JWT"))
}

fn claims(token: &str) -> Option<serde_json::Value> {
    let payload = token.split('.').nth(1)?.trim_end_matches('=');
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(payload).ok()?).ok()
}

/// Returns a JWT's remaining lifetime from its `exp` claim.
fn time_left(token: &str) -> Option<Duration> {
    let end = Duration::try_from_secs_f64(claims(token)?.get("exp")?.as_f64()?).ok()?;
    end.checked_sub(SystemTime::now().duration_since(UNIX_EPOCH).ok()?)
}
