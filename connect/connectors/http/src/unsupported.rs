//! Rejects options that are not implemented, about which the worker would only warn.

use connect_api::config::{Config, ConfigDef, ConfigProblem};

const SEE_REFERENCE: &str = "see the connector reference for the supported keys";

/// The prefixes of the connectors' keys, with the advice for an undefined key. The first match wins.
const PREFIXES: &[(&str, &str)] = &[
    ("connection.allow.", "set connector.http.allowed.hosts on the worker"),
    ("connection.disallow.", "set connector.http.allowed.hosts on the worker"),
    ("oauth2.jwt.", "use a client secret or a TLS certificate"),
    ("regex.", "use batch.prefix and batch.suffix, or a transformation"),
    ("reporter.admin.", "use admin.override.*"),
    ("reporter.producer.", "use producer.override.*"),
    ("batch.", SEE_REFERENCE),
    ("behavior.", SEE_REFERENCE),
    ("connection.", SEE_REFERENCE),
    ("csfle.", SEE_REFERENCE),
    ("http.", SEE_REFERENCE),
    ("https.", SEE_REFERENCE),
    ("oauth2.", SEE_REFERENCE),
    ("report", SEE_REFERENCE),
    ("request.", SEE_REFERENCE),
    ("retry.", SEE_REFERENCE),
    ("sensitive.", SEE_REFERENCE),
    ("use.", SEE_REFERENCE),
];

pub(crate) fn check(def: &ConfigDef, config: &Config) -> Result<(), ConfigProblem> {
    for (key, value) in config {
        if def.key(key).is_none()
            && !value.trim().is_empty()
            && let Some((_, advice)) = PREFIXES.iter().find(|(prefix, _)| key.starts_with(prefix))
        {
            return Err(ConfigProblem::invalid(
                key,
                format!("this key is not supported; {advice}"),
            ));
        }
    }
    Ok(())
}
