//! Masks the secrets in the records of Connect's config topic.
//!
//! Records are recognized by their content, because the topic can have any name and can be
//! mirrored. Masking replaces a record's bytes before anything decodes, measures or searches them.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};

use client::secret::{HIDDEN, is_pure_reference, is_secret_key, passwords_in};
use futures_util::future::join_all;
use parking_lot::RwLock;
use protocol::records::Record;
use serde_json::Value;

use crate::upstream::Upstream;

/// Maximum number of plugins whose definitions one request fetches.
const MAX_PLUGINS: usize = 64;
const CLASS: &str = "connector.class";
/// The members that stay visible if a plugin's definitions are unknown.
const PUBLIC_KEYS: [&str; 8] =
    ["payload", "properties", "name", CLASS, "task.class", "tasks.max", "topic", "topics"];
const SESSION_KEY: &[u8] = b"session-key";

/// Masks the records of one request.
#[derive(Default)]
pub(super) struct SecretMasker {
    /// The clusters that have not failed during the request.
    connects: RwLock<Vec<Upstream>>,
    /// The keys that each connector class declares as passwords, or `None` if no worker returned
    /// its definitions.
    password_keys: RwLock<HashMap<String, Option<Vec<String>>>>,
    /// Whether the definitions of all installed plugins were requested.
    has_all_plugins: AtomicBool,
    /// Whether a cluster has failed or denied a request, so that it may have further plugins.
    has_failed: AtomicBool,
}

impl SecretMasker {
    pub(super) fn new(connects: Vec<Upstream>) -> Self {
        Self { connects: connects.into(), ..Self::default() }
    }

    /// Fetches the definitions of the plugins that `records` configure.
    pub(super) async fn prepare(&self, records: &[Record]) {
        for record in records {
            let Some(Ok(config)) = config_of(record) else { continue };
            let classes = match config["properties"].get(CLASS) {
                Some(class) => vec![class.clone()],
                // The config of a task need not name its connector's class.
                None if !self.has_all_plugins.swap(true, Ordering::Relaxed) => {
                    let plugins = self.fetch(&["connector-plugins"]).await;
                    plugins.iter().map(|plugin| plugin["class"].clone()).collect()
                }
                None => continue,
            };
            for class in &classes {
                if let Some(class) = class.as_str()
                    && self.should_fetch(class)
                {
                    let keys = self.fetch_password_keys(class).await;
                    self.password_keys.write().insert(class.to_owned(), keys);
                }
            }
        }
    }

    fn should_fetch(&self, class: &str) -> bool {
        let known = self.password_keys.read();
        known.len() < MAX_PLUGINS && !known.contains_key(class)
    }

    async fn fetch_password_keys(&self, class: &str) -> Option<Vec<String>> {
        if class.trim().is_empty() {
            return None;
        }
        let definitions = self.fetch(&["connector-plugins", class.trim(), "config"]).await;
        let passwords = definitions.iter().filter(|it| it["type"] == "PASSWORD");
        let keys = passwords.filter_map(|it| it["name"].as_str().map(str::to_owned));
        (!definitions.is_empty()).then(|| keys.collect())
    }

    /// Concatenates the lists that the clusters return.
    async fn fetch(&self, path: &[&str]) -> Vec<Value> {
        let connects = self.connects.read().clone();
        let responses = join_all(connects.iter().map(|api| api.get::<Vec<Value>>(path, &[]))).await;
        for (api, response) in connects.iter().zip(&responses) {
            // A cluster may lack a class, but not the list of its plugins.
            if response.as_ref().is_err_and(|error| !error.is_not_found() || path.len() == 1) {
                self.has_failed.store(true, Ordering::Relaxed);
            }
            // Each further request would wait for the unavailable cluster.
            if response.as_ref().is_err_and(|error| error.status == 502) {
                self.connects.write().retain(|other| other.name != api.name);
            }
        }
        responses.into_iter().flatten().flatten().collect()
    }

    /// Replaces the secrets in the record's value, and returns whether it had any.
    pub(super) fn mask(&self, record: &mut Record) -> bool {
        let Some(config) = config_of(record) else { return false };
        let Ok(mut config) = config else {
            record.value = Some(HIDDEN.into());
            return true;
        };
        let known = self.password_keys.read();
        let class = config["properties"][CLASS].as_str();
        let plugins = known.iter().filter(|(name, _)| class.is_none_or(|class| class == *name));
        let declared: Option<Vec<_>> = plugins.map(|(_, keys)| keys.as_ref()).collect();
        let lacks_plugins = self.has_failed.load(Ordering::Relaxed) || known.len() >= MAX_PLUGINS;
        let declared =
            declared.filter(|plugins| !plugins.is_empty() && (class.is_some() || !lacks_plugins));
        let is_session_key = record.key.as_deref() == Some(SESSION_KEY);
        let is_password = |name: &str| match &declared {
            _ if is_secret_key(name) => true,
            _ if is_session_key => name == "key",
            Some(plugins) => plugins.iter().copied().flatten().any(|key| key == name),
            None => !PUBLIC_KEYS.contains(&name),
        };
        let is_masked = mask_members(&mut config, &is_password);
        if is_masked {
            record.value = Some(config.to_string().into());
        }
        is_masked
    }
}

/// Returns whether a record would store the mask in place of a secret.
pub(super) fn contains_mask(key: Option<&[u8]>, value: Option<&[u8]>) -> bool {
    value.is_some_and(|it| is_config(key, it) && String::from_utf8_lossy(it).contains(HIDDEN))
}

fn config_of(record: &Record) -> Option<serde_json::Result<Value>> {
    let value = record.value.as_deref()?;
    is_config(record.key.as_deref(), value).then(|| serde_json::from_slice(value))
}

pub(super) fn is_config(key: Option<&[u8]>, value: &[u8]) -> bool {
    let contains = |text| String::from_utf8_lossy(value).contains(text);
    let has_class = || contains(CLASS) || contains("task.class");
    let starts_with_properties = value.starts_with(br#"{"properties":"#);
    match key.unwrap_or_default() {
        _ if !value.trim_ascii_start().starts_with(b"{") => false,
        SESSION_KEY => true,
        key if is_config_key(key) => starts_with_properties || has_class(),
        // A copy may have lost its key.
        _ => starts_with_properties && has_class(),
    }
}

/// Matches `connector-NAME` and `task-NAME-NUMBER`.
fn is_config_key(key: &[u8]) -> bool {
    let task = || str::from_utf8(key.strip_prefix(b"task-")?).ok()?.rsplit_once('-');
    key.starts_with(b"connector-") || task().is_some_and(|(_, id)| id.parse::<u32>().is_ok())
}

/// The parser limits the depth of `json`.
fn mask_members(json: &mut Value, is_password: &dyn Fn(&str) -> bool) -> bool {
    let mut is_masked = false;
    for (name, member) in json.as_object_mut().into_iter().flatten() {
        let is_secret = match &*member {
            Value::Null => false,
            Value::String(text) if text.is_empty() || is_pure_reference(text) => false,
            Value::String(text) => is_password(name) || embeds_secret(text),
            _ => is_password(name),
        };
        if is_secret {
            *member = HIDDEN.into();
        }
        is_masked |= is_secret || mask_members(member, is_password);
    }
    is_masked
}

/// Detects URLs, headers, key files and nested configs that contain a secret.
fn embeds_secret(text: &str) -> bool {
    let mut names = text.rsplit('=').skip(1).chain(text.rsplit("\":").skip(1));
    !passwords_in(text).is_empty() || text.contains("PRIVATE KEY") || names.any(is_secret_key)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn masked(key: &'static str, value: &str) -> String {
        let mut record = Record {
            offset: 0,
            timestamp: 0,
            key: Some(key.into()),
            value: Some(value.to_owned().into()),
            headers: Vec::new(),
        };
        let masker = SecretMasker::default();
        masker.password_keys.write().insert("Bank".to_owned(), Some(vec!["pin".to_owned()]));
        masker.mask(&mut record);
        String::from_utf8(record.value.unwrap().into()).unwrap()
    }

    #[test]
    fn masked_record_does_not_depend_on_its_secret() {
        for (key, value) in [
            ("connector-a", r#"{"properties":{"db.password":"X"}}"#),
            ("connector-a", r#"{"properties":{"connector.class":"Bank","pin":"X"}}"#),
            ("connector-a", r#"{"payload":{"properties":{"connector.class":"A","token":"X"}}}"#),
            ("connector-a", r#"{"properties":{"db.password":"X"#),
            ("task-a-0", r#"{"properties":{"url":"postgres://me:X@db"}}"#),
            ("task-a-0", r#"{"properties":{"dsn":"host=db password=X"}}"#),
            ("task-a-0", r#"{"properties":{"keyfile":"{\"private_key\": \"X\"}"}}"#),
            ("task-a-0", r#"{"properties":{"task.class":"BankTask","pin":"X"}}"#),
            ("connector-a", r#"{"properties":{"connector.class":"Unknown","code":"X"}}"#),
            ("connector-a", r#"{"properties":{"url":"${env:DB}?password=X&ssl=${env:SSL}"}}"#),
            ("session-key", r#"{"key":"X","algorithm":"HmacSHA256"}"#),
            ("", r#"{"properties":{"connector.class":"Other","secret":"X"}}"#),
        ] {
            let text = masked(key, value);
            assert_eq!(text, masked(key, &value.replace('X', "longer")));
            assert!(text.contains(HIDDEN), "{text}");
        }
    }

    #[test]
    fn preserves_references_and_other_records() {
        for (key, value) in [
            ("connector-a", r#"{"properties": {"password": "${env:P}", "topics": "tokens"}}"#),
            ("connector-a", r#"{"properties": {"connector.class": "Bank", "branch": "7"}}"#),
            ("connector-a", r#"{"properties": {"connector.class": "Unknown", "topics": "t"}}"#),
            ("task-17", r#"{"properties":{},"tokens":512,"price":1.10}"#),
            ("connector-7", r#"{"type":"Feature","properties":{"token":"abc"}}"#),
            ("user", r#"{"properties":{"token":"abc"}}"#),
        ] {
            assert_eq!(masked(key, value), value);
        }
    }
}
