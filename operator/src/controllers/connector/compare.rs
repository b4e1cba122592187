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
/// orphans. Returns `None` if there is no connector, or if an unmarked one differs from the spec
/// and so may be foreign.
pub(super) fn needs_finalizer(desired: &Desired, live: &LiveConnector) -> Option<bool> {
    let config = live.config.as_ref()?;
    let has_mark = config.get(marker::KEY) == desired.config.get(marker::KEY);
    (has_mark || !differs(&desired.config, config)).then_some(!has_mark)
}
