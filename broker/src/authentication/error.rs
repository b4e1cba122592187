//! Errors in SASL settings.

use transport::SettingsError;

use super::key_source::URL;

/// A SASL setting that is invalid, unsupported or less secure than intended.
#[derive(Debug, thiserror::Error)]
pub(super) enum SaslConfigError {
    #[error(transparent)]
    Settings(#[from] SettingsError),
    #[error(
        "sasl.enabled.mechanisms is `{enabled}`: enable PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER; {kerberos}"
    )]
    NoMechanism { enabled: String, kerberos: &'static str },
    #[error("{key}: the login module must be {module}: Java classes are not loaded")]
    LoginModule { key: String, module: &'static str },
    #[error("PLAIN has no users: name them in listener.name.<listener>.{key}")]
    NoPlainUsers { key: String },
    #[error("{key} refers to a config provider, and none is loaded: use a literal value")]
    ConfigProvider { key: String },
    #[error(
        "{key} is {class}: Java classes are not loaded, and ignoring this one could admit \
         clients that it would reject"
    )]
    UnknownClass { key: String, class: String },
    #[error("OAUTHBEARER needs {URL}, to check the signatures of tokens")]
    MissingJwksUrl,
    #[error("unsecuredValidatorAllowableClockSkewMs must be a non-negative number")]
    ClockSkew,
}
