//! [`Validator`]: how a listener checks the tokens of OAUTHBEARER.

use std::sync::Arc;

use security::sasl::Proved;
use security::sasl::jaas::Entry;
use security::sasl::oauth::{Expected, TokenError, Unsecured};
use transport::Properties;

use super::error::SaslConfigError;
use super::key_source::{KeySource, URL};
use super::settings::{HANDLER, Settings};
use crate::config::{keys, list_items};

#[derive(Debug)]
pub(super) enum Validator {
    Signed(Expected, Arc<KeySource>),
    Unsecured(Unsecured),
}

impl Validator {
    /// Kafka accepts unsecured tokens by default. Here they must be configured explicitly, with no
    /// signed token settings.
    pub(super) fn from_settings(
        settings: &Settings<'_>,
        jaas: Option<&Entry>,
    ) -> Result<Self, SaslConfigError> {
        let validators = ["DefaultJwtValidator", "BrokerJwtValidator"];
        settings.class(keys::SASL_OAUTHBEARER_JWT_VALIDATOR_CLASS, &validators)?;
        let options = jaas.map_or_default(|entry| entry.options.clone());
        let text = |key| settings.text(key).unwrap_or_default();
        let skew = settings.number(keys::SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS);
        let expected = Expected {
            issuer: settings.text(keys::SASL_OAUTHBEARER_EXPECTED_ISSUER).map(str::to_owned),
            audiences: list_items(text(keys::SASL_OAUTHBEARER_EXPECTED_AUDIENCE))
                .map(str::to_owned)
                .collect(),
            clock_skew_ms: i64::try_from(skew).unwrap_or(0).saturating_mul(1000),
            subject_claim: text(keys::SASL_OAUTHBEARER_SUB_CLAIM_NAME).to_owned(),
        };
        if let Some(url) = settings.text(URL) {
            if expected.issuer.is_none() || expected.audiences.is_empty() {
                tracing::warn!(
                    "set sasl.oauthbearer.expected.issuer and sasl.oauthbearer.expected.audience: tokens issued for other services may be accepted"
                );
            }
            return Ok(Self::Signed(expected, Arc::new(KeySource::new(url, settings, &options)?)));
        }
        let is_explicit = match settings.text(HANDLER) {
            Some(class) => class.ends_with("UnsecuredValidatorCallbackHandler"),
            None => options.keys().any(|key| key.starts_with("unsecured")),
        };
        if !is_explicit || expected.issuer.is_some() || !expected.audiences.is_empty() {
            return Err(SaslConfigError::MissingJwksUrl);
        }
        tracing::warn!(
            "OAUTHBEARER accepts unsigned tokens: any client can authenticate as any user"
        );
        unsecured(&options).map(Self::Unsecured)
    }

    pub(super) fn check(&self, token: &str, now_ms: i64) -> Result<Proved, TokenError> {
        match self {
            Self::Signed(expected, source) => {
                expected.check(token, &source.keys().unwrap_or_default(), now_ms)
            }
            Self::Unsecured(rules) => rules.check(token, now_ms),
        }
    }

    pub(super) fn key_source(&self) -> Option<&Arc<KeySource>> {
        if let Self::Signed(_, source) = self { Some(source) } else { None }
    }
}

fn unsecured(options: &Properties) -> Result<Unsecured, SaslConfigError> {
    let option = |name: &str, default: &str| {
        let value = options.get(&format!("unsecuredValidator{name}")).map(|value| value.trim());
        value.filter(|value| !value.is_empty()).unwrap_or(default).to_owned()
    };
    let skew: u32 =
        option("AllowableClockSkewMs", "0").parse().map_err(|_| SaslConfigError::ClockSkew)?;
    Ok(Unsecured {
        subject_claim: option("PrincipalClaimName", "sub"),
        scope_claim: option("ScopeClaimName", "scope"),
        required_scopes: option("RequiredScope", "")
            .split_whitespace()
            .map(str::to_owned)
            .collect(),
        clock_skew_ms: skew.into(),
    })
}
