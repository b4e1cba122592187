//! Tests that edit the deployment in `shop.yaml` and convert it.

mod cluster;
mod connect;
mod listeners;
mod metadata;
mod objects;
mod other_kinds;
mod properties;
mod tiered_storage;

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::{Catalog, Conversion, Scope, Severity};

const KAFKA: usize = 0;
const CONTROLLERS: usize = 1;
const BROKERS: usize = 2;
const TOPIC: usize = 3;
const USER: usize = 4;
const CONNECT: usize = 5;
const CONNECTOR: usize = 6;
const NONE: [&str; 0] = [];

struct TestCatalog;

impl Catalog for TestCatalog {
    fn why_unsupported(&self, _: Scope, key: &str, _: &str) -> Option<String> {
        (key.starts_with("unsupported.") || key.starts_with("quota."))
            .then(|| "it has no effect".to_owned())
    }

    fn is_broker_config(&self, key: &str) -> bool {
        !key.starts_with("unknown.") && !key.starts_with("quota.")
    }

    fn unsupported_options(&self, config: &BTreeMap<String, String>) -> Vec<(String, String)> {
        let reason = |key: &String| self.why_unsupported(Scope::Worker, key, "");
        config.keys().filter_map(|key| Some((key.clone(), reason(key)?))).collect()
    }

    fn has_class(&self, class: &str) -> bool {
        class.starts_with("BuiltIn")
    }
}

fn shop() -> Vec<Value> {
    serde_saphyr::from_str(include_str!("shop.yaml")).unwrap()
}

fn convert(objects: Vec<Value>) -> Conversion {
    crate::convert(objects, &TestCatalog)
}

/// Converts the deployment after an edit.
fn edited(edit: impl FnOnce(&mut Vec<Value>)) -> Conversion {
    let mut objects = shop();
    edit(&mut objects);
    convert(objects)
}

impl Conversion {
    fn resource(&self, kind: &str) -> &Value {
        let found = self.resources.iter().find(|resource| resource["kind"] == kind);
        found.unwrap_or_else(|| panic!("no {kind}: {:#?}", self.findings))
    }

    fn spec(&self, kind: &str) -> &Value {
        &self.resource(kind)["spec"]
    }

    /// Returns the sorted paths of the findings of one severity.
    fn paths(&self, severity: Severity) -> Vec<&str> {
        let findings = self.findings.iter().filter(|finding| finding.severity == severity);
        let mut paths: Vec<_> = findings.map(|finding| finding.path.as_str()).collect();
        paths.sort_unstable();
        paths.dedup();
        paths
    }

    fn untranslated(&self) -> Vec<&str> {
        self.paths(Severity::Untranslated)
    }

    fn inapplicable(&self) -> Vec<&str> {
        let findings = self.findings.iter().filter(|finding| finding.is_inapplicable);
        let mut paths: Vec<_> = findings.map(|finding| finding.path.as_str()).collect();
        paths.sort_unstable();
        paths
    }

    fn warns_about(&self, path: &str) -> bool {
        self.findings.iter().any(|finding| finding.is_warning && finding.path == path)
    }

    fn errors(&self) -> Vec<&str> {
        self.paths(Severity::Error)
    }

    fn mentions(&self, text: &str) -> bool {
        self.findings.iter().any(|finding| finding.message.contains(text))
    }
}

#[test]
fn converts_a_deployment_completely() {
    let conversion = convert(shop());
    assert_eq!(conversion.severity(), Some(Severity::Note), "{:#?}", conversion.findings);
    let kinds: Vec<_> = conversion.resources.iter().map(|resource| &resource["kind"]).collect();
    assert_eq!(kinds, ["Cluster", "Topic", "User", "Connect", "Connector"]);
    assert_eq!(
        conversion.resource("Cluster")["metadata"],
        json!({"name": "shop", "namespace": "retail", "labels": {"team": "checkout"},
            "annotations": {"vltava.dev/inherit": "team"}})
    );
}
