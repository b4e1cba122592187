//! Marks operator-created connectors with a config key that names their Connector and Connect.
//! Workers ignore unknown keys. The mark distinguishes orphans from connectors that never had an
//! object.

use std::collections::BTreeMap;

pub(super) const KEY: &str = "vltava.dev/object";

pub(super) fn insert(
    config: &mut BTreeMap<String, String>,
    namespace: &str,
    connect: &str,
    name: &str,
) {
    config.insert(KEY.to_owned(), value(namespace, connect, name));
}

/// Returns whether the operator created this connector for this Connect. A user may have copied the
/// mark from elsewhere.
pub(crate) fn is_marked(
    config: &BTreeMap<String, String>,
    namespace: &str,
    connect: &str,
    name: &str,
) -> bool {
    config.get(KEY).is_some_and(|mark| *mark == value(namespace, connect, name))
}

/// Omits the UID, so that restoring an object from a backup does not restart its connector.
fn value(namespace: &str, connect: &str, name: &str) -> String {
    format!("{namespace}/{connect}/{name}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marker_is_valid_only_on_its_connector() {
        let mut config = BTreeMap::new();
        assert!(!is_marked(&config, "shop", "demo", "in"));
        insert(&mut config, "shop", "demo", "in");
        assert_eq!(config[KEY], "shop/demo/in");
        assert!(is_marked(&config, "shop", "demo", "in"));
        assert!(!is_marked(&config, "staging", "demo", "in"));
        assert!(!is_marked(&config, "shop", "another", "in"));
        assert!(!is_marked(&config, "shop", "demo", "copy"));
    }
}
