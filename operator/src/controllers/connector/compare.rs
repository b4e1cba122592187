//! Compares a connector's live and desired configurations.

use std::collections::BTreeMap;

use super::marker;
use super::plan::LiveConnector;
use super::validate::Desired;

/// A worker's placeholder for secrets.
const HIDDEN: &str = "[hidden]";

type Config = BTreeMap<String, String>;

/// Returns whether the visible configurations differ. The worker may omit the name. The mark is
/// ignored to avoid restarting tasks, and is added with the next change.
pub(super) fn differs(desired: &Config, live: &Config) -> bool {
    let is_compared = |key: &str| {
        let is_hidden = desired.contains_key(key) && live.get(key).is_some_and(|v| v == HIDDEN);
        key != "name" && key != marker::KEY && !is_hidden
    };
    let compared = |config: &Config| {
        let mut config = config.clone();
        config.retain(|key, _| is_compared(key));
        config
    };
    compared(desired) != compared(live)
}

/// Returns the configuration to rewrite if the worker redacts values, since a secret may have
/// changed. Keeps the mark as is, so that an unchanged configuration restarts nothing.
pub(super) fn with_secrets(desired: &Desired, live: &LiveConnector) -> Option<Config> {
    let live = live.config.as_ref()?;
    if !live.values().any(|value| value == HIDDEN) {
        return None;
    }
    let mut config = desired.config.clone();
    config.remove(marker::KEY);
    config.extend(live.get_key_value(marker::KEY).map(|(key, mark)| (key.clone(), mark.clone())));
    Some(config)
}

/// Returns whether the object needs a finalizer, since only marked connectors are cleaned up as
/// orphans. Returns `None` if there is no connector, or a foreign one.
pub(super) fn needs_finalizer(desired: &Desired, live: &LiveConnector) -> Option<bool> {
    let config = live.config.as_ref()?;
    (!is_foreign(desired, live)).then(|| !has_mark(desired, config))
}

/// Returns whether the connector has neither the object's mark nor its configuration.
pub(super) fn is_foreign(desired: &Desired, live: &LiveConnector) -> bool {
    let config = live.config.as_ref();
    config.is_some_and(|config| !has_mark(desired, config) && differs(&desired.config, config))
}

fn has_mark(desired: &Desired, live: &Config) -> bool {
    live.get(marker::KEY) == desired.config.get(marker::KEY)
}
