//! Keys from several places, of which the later ones win: a file of defaults, a worker's config, a prefix in it.

use crate::Properties;

/// The keys that together say where one store is.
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

/// `below` with the keys of `above`. A store of `above` replaces that of `below`, also when one is a file and the other a value.
pub fn laid_over(mut below: Properties, above: Properties) -> Properties {
    for keys in STORES {
        if keys.iter().any(|key| above.contains_key(*key)) {
            below.retain(|key, _| !keys.contains(&key.as_str()));
        }
    }
    below.extend(above);
    below
}
