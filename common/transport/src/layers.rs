//! Layered settings, such as defaults, worker config and prefixed overrides. Later layers win.

use crate::Properties;

/// Keys that specify the source of each store.
const STORES: [&[&str]; 2] = [
    &[
        "ssl.keystore.location",
        "ssl.keystore.key",
        "ssl.keystore.certificate.chain",
        "ssl.key.location",
        "ssl.certificate.location",
    ],
    &["ssl.truststore.location", "ssl.truststore.certificates", "ssl.ca.location"],
];

/// Overlays `above` on `below`. A store in `above` replaces that in `below`, whether file or
/// inline.
pub fn laid_over(mut below: Properties, above: Properties) -> Properties {
    for keys in STORES {
        if keys.iter().any(|key| above.contains_key(*key)) {
            below.retain(|key, _| !keys.contains(&key.as_str()));
        }
    }
    below.extend(above);
    below
}
