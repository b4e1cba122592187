//! Unsupported properties.

use client::ClientSecurity;
use transport::{Properties, SettingsError};

const LOGINS: &str = "callers log in as the cluster's users; write rest.authentication=cluster";
const PLUGINS: &str = "Java classes cannot be loaded";
const QUOTAS: &str = "the proxy limits no rate; give its users quotas on the brokers";
const ENDPOINTS: &str =
    "single endpoints cannot be turned off; use ACLs, or api.v2.enable and api.v3.enable";
const NULL: &str = "null is written as no key or no value, also with a schema";
const INSTANCE_NAME: &str = "all callers would share it";

/// Each entry has a key, its no-op values and the reason for rejecting other values.
const REJECTED: [(&str, &[&str], &str); 18] = [
    ("authentication.method", &["none"], LOGINS),
    ("ssl.client.auth", &["false", "none"], LOGINS),
    ("ssl.client.authentication", &["none"], LOGINS),
    ("kafka.rest.resource.extension.class", &[], PLUGINS),
    ("resource.extension.classes", &[], PLUGINS),
    ("rest.servlet.initializor.classes", &[], PLUGINS),
    ("interceptor.classes", &[], PLUGINS),
    ("partitioner.class", &[], PLUGINS),
    ("rate.limit.enable", &["false"], QUOTAS),
    ("api.v3.produce.rate.limit.enabled", &["false"], QUOTAS),
    ("dos.filter.enabled", &["false"], QUOTAS),
    ("api.endpoints.allowlist", &[], ENDPOINTS),
    ("api.endpoints.blocklist", &[], ENDPOINTS),
    ("api.v3.produce.request.size.limit.max.bytes", &["0"], "write request.max.bytes"),
    ("access.control.allow.origin", &[], "pages of other origins cannot use this API"),
    ("null.request.body.always.publishes.empty.record", &["true"], NULL),
    ("transactional.id", &[], INSTANCE_NAME),
    ("group.instance.id", &[], INSTANCE_NAME),
];

pub(super) fn check(properties: &Properties) -> Result<(), SettingsError> {
    for (key, value) in properties {
        let value = value.trim().to_ascii_lowercase();
        let client_key =
            ["producer.", "consumer.", "admin."].iter().find_map(|it| key.strip_prefix(it));
        let bare = client_key.or(key.strip_prefix("client.")).unwrap_or(key);
        let found = REJECTED
            .iter()
            .find(|(name, no_op_values, _)| *name == bare && !no_op_values.contains(&&*value));
        let error = match found {
            _ if value.is_empty() => continue,
            Some((_, _, error)) => error,
            None if client_key.is_some_and(ClientSecurity::is_key) => {
                "producer, consumers and admin share their connections; write it with the prefix client."
            }
            None => continue,
        };
        return Err(SettingsError::new(key, error));
    }
    Ok(())
}
