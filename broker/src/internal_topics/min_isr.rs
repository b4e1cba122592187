//! The minimum ISR of the internal topics that have a broker config for it.

use crate::config::Configs;

/// Returns the broker config with a topic's minimum ISR, if it has one.
pub(crate) fn config_key(topic: &str) -> Option<&'static str> {
    match topic {
        transactions::TRANSACTIONS_TOPIC => Some("transaction.state.log.min.isr"),
        share::STATE_TOPIC => Some("share.coordinator.state.topic.min.isr"),
        _ => None,
    }
}

/// Returns the configured minimum ISR. If unset, two replicas tolerate one failure. A single
/// replica gets the same value as three, since the minimum is capped at the replica count and the
/// topic may grow.
pub(crate) fn for_replicas(configs: &Configs, key: &str, replicas: usize) -> i64 {
    let configured = configs.static_long(key);
    if replicas == 2 && !configs.is_static(key) { configured.min(1) } else { configured }
}
