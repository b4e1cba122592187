//! `connector.client.config.override.policy`: which keys of its clients a connector may set.

use super::security::Role;
use crate::api::config::{Config, ConfigProblem, with_prefix};

pub(crate) const POLICY: &str = "connector.client.config.override.policy";
pub(crate) const ALLOWLIST: &str = "connector.client.config.override.allowlist";

/// The keys that a connector may override; `None` for all.
pub(crate) fn allowed(worker: &Config) -> Result<Option<Vec<&str>>, ConfigProblem> {
    let class = worker.get(POLICY).map_or("All", |class| class.trim());
    let name = class.trim_start_matches("org.apache.kafka.connect.connector.policy.");
    let list = worker.get(ALLOWLIST).map_or("", String::as_str);
    match &*name.trim_end_matches("ConnectorClientConfigOverridePolicy").to_ascii_lowercase() {
        "all" => Ok(None),
        "none" => Ok(Some(Vec::new())),
        "principal" => Ok(Some(vec!["security.protocol", "sasl.jaas.config", "sasl.mechanism"])),
        "allowlist" => Ok(Some(list.split(',').map(str::trim).collect())),
        _ => Err(ConfigProblem::invalid(POLICY, "write All, None, Principal or Allowlist")),
    }
}

pub(crate) fn problems(worker: &Config, connector: &Config) -> Vec<ConfigProblem> {
    let allowed = match allowed(worker) {
        Ok(Some(allowed)) => allowed,
        Ok(None) => return Vec::new(),
        Err(problem) => return vec![problem],
    };
    let mut problems = Vec::new();
    for prefix in Role::ALL.map(Role::override_prefix) {
        let keys = with_prefix(connector, &prefix).into_keys();
        problems.extend(keys.filter(|key| !allowed.contains(&key.as_str())).map(|key| {
            let reason = format!("the worker's {POLICY} does not allow it");
            ConfigProblem::invalid(&format!("{prefix}{key}"), reason)
        }));
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_policy_allows_its_keys() {
        let keys = ["producer.override.linger.ms", "admin.override.sasl.jaas.config"];
        let connector = Config::from(keys.map(|key| (key.to_owned(), "1".to_owned())));
        for (policy, rejected) in [
            ("All", &keys[..0]),
            ("None", &keys[..]),
            ("PrincipalConnectorClientConfigOverridePolicy", &keys[..1]),
            ("Allowlist", &keys[1..]),
            ("com.example.Own", &[POLICY][..]),
        ] {
            let worker = [(POLICY, policy), (ALLOWLIST, "acks, linger.ms")];
            let worker =
                Config::from(worker.map(|(key, value)| (key.to_owned(), value.to_owned())));
            let found: Vec<_> =
                problems(&worker, &connector).into_iter().map(|item| item.key).collect();
            assert_eq!(found, rejected, "{policy}");
        }
    }
}
