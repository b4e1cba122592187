//! The security keys that no policy lets a connector override.

use ::security::sasl::jaas;

use crate::api::config::Config;

pub(super) const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
const JAAS: &str = "sasl.jaas.config";
const PROTOCOL: &str = "security.protocol";

/// Returns the first override that would use the worker's files or have no effect, with the reason.
pub(super) fn find_forbidden<'a>(
    inherited: &Config,
    overrides: &'a Config,
) -> Option<(&'a str, &'static str)> {
    if overrides.get(TOKEN_URL).is_some_and(|url| !url.trim().starts_with("http")) {
        return Some((TOKEN_URL, "a connector can name only an http: or https: URL"));
    }
    let entry = overrides.get(JAAS).and_then(|text| jaas::parse(text.trim()).ok());
    let has_option = |predicate: fn(&String) -> bool| {
        entry.iter().flat_map(|module| module.options.keys()).any(predicate)
    };
    if has_option(|name| name.ends_with(".location")) {
        return Some((JAAS, "a connector's options can name no file; give the PEM in the value"));
    }
    if has_option(|name| name == "keyTab") {
        return Some((JAAS, "a connector's options can name no keytab"));
    }
    let protocol = overrides.get(PROTOCOL).or(inherited.get(PROTOCOL))?;
    let login = overrides.keys().find(|key| key.starts_with("sasl."))?;
    let reason = "with security.protocol=SSL it has no effect: the task's login is a certificate";
    protocol.trim().eq_ignore_ascii_case("SSL").then_some((login.as_str(), reason))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_login_with_file_or_shadowed_by_certificate() {
        let one = |key: &str, value: &str| Config::from([(key.to_owned(), value.to_owned())]);
        for (protocol, entry, is_rejected) in [
            ("SASL_SSL", r#"M required username=c password="a.location";"#, false),
            ("SASL_SSL", r#"M required ssl.keystore.location="/key";"#, true),
            ("SASL_SSL", r#"M required keyTab="/key";"#, true),
            ("ssl", "M required username=c password=own;", true),
        ] {
            let overrides = one(JAAS, entry);
            let found = find_forbidden(&one(PROTOCOL, protocol), &overrides).map(|(key, _)| key);
            assert_eq!(found, is_rejected.then_some(JAAS), "{protocol}: {entry}");
        }
    }
}
