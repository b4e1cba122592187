//! Detects `spec.config` keys that 0.1.0 ignores but that would lock out all clients after an
//! upgrade. No I/O.

use crate::controllers::cluster::dereference::Live;
use crate::controllers::cluster::validate::Desired;
use crate::kubernetes::Health;

/// Blocks image changes while the spec has such a key.
pub(crate) fn check_upgrade(desired: Desired, live: &Live) -> Result<Desired, Health> {
    let pods = live.sets.iter().filter_map(|set| set.spec.as_ref()?.template.spec.as_ref());
    let running: Vec<_> = pods.filter_map(|pod| pod.containers.first()?.image.as_ref()).collect();
    let other = desired.brokers.iter().find(|broker| !running.contains(&&broker.image.name));
    let key = desired.config.iter().find(|(key, value)| locks_out(key, value));
    if let (Some(broker), Some((key, _))) = (other, key) {
        let text = format!(
            "spec.config sets {key}, with which brokers of image {} may reject all clients: \
             remove it, and use spec.security to protect the cluster",
            broker.image.name
        );
        return Err(Health::invalid_spec(text));
    }
    Ok(desired)
}

fn locks_out(key: &str, value: &str) -> bool {
    match key {
        "authorizer.class.name" => !value.trim().is_empty(),
        "listener.security.protocol.map" | "security.inter.broker.protocol" => {
            ["SSL", "SASL"].iter().any(|word| value.to_ascii_uppercase().contains(word))
        }
        _ => false,
    }
}
