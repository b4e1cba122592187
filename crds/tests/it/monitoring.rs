//! The chart's rules and dashboards name metrics that exist, and each alert has its runbook.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

const RULES: &str = "charts/vltava/monitoring/rules.yaml";
const DASHBOARDS: [&str; 2] =
    ["charts/vltava/monitoring/brokers.json", "charts/vltava/monitoring/workers.json"];

/// The prefix of each program's metrics, and the files that register them.
const SOURCES: [(&str, &[&str]); 5] = [
    (
        "vltava_broker_",
        &[
            "broker/src/lag/report.rs",
            "broker/src/metrics.rs",
            "broker/src/metrics/state.rs",
            "broker/src/metrics/quotas.rs",
        ],
    ),
    ("vltava_connect_", &["connect/src/metrics.rs"]),
    ("vltava_operator_", &["operator/src/metrics.rs"]),
    ("vltava_streams_", &["streams/src/runtime/metrics.rs"]),
    ("schema_registry_", &["services/registry/src/rest/health.rs"]),
];

fn read(path: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path))
        .expect(path)
}

fn alerts() -> Vec<Value> {
    let rules: Value = serde_saphyr::from_str(&read(RULES)).unwrap();
    let groups = rules["groups"].as_array().unwrap().iter();
    groups.flat_map(|group| group["rules"].as_array().unwrap().clone()).collect()
}

fn expressions() -> Vec<String> {
    let mut queries = alerts();
    for path in DASHBOARDS {
        let dashboard: Value = serde_json::from_str(&read(path)).unwrap();
        let panels = dashboard["panels"].as_array().unwrap().iter();
        queries.extend(panels.flat_map(|panel| panel["targets"].as_array().unwrap().clone()));
    }
    queries.iter().map(|query| query["expr"].as_str().unwrap().to_owned()).collect()
}

/// Returns whether `word` is a registered metric or a PodMonitor label.
fn exists(word: &str) -> bool {
    let is_label =
        read("charts/vltava/templates/podmonitors.yaml").contains(&format!("\"{word}\""));
    let is_metric = SOURCES.iter().any(|(prefix, files)| {
        let Some(name) = word.strip_prefix(prefix) else { return false };
        // The registry adds its prefix and the counter suffix.
        let name = name.strip_suffix("_total").unwrap_or(name);
        let code: String = files.iter().map(|file| read(file)).collect();
        let code: String = code.split_whitespace().collect();
        code.contains(&format!("(\"{name}\",\"")) || code.contains(&format!("\"{word}\","))
    });
    is_label || is_metric
}

#[test]
fn rules_and_dashboards_use_existing_metrics() {
    for expression in expressions() {
        let words = expression.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let ours: Vec<_> =
            words.filter(|w| w.starts_with("vltava_") || w.starts_with("schema_")).collect();
        assert!(!ours.is_empty(), "{expression}");
        for word in ours {
            assert!(exists(word), "{word} of {expression}");
        }
    }
    assert!(!exists("vltava_broker_no_such_metric"));
}

#[test]
fn every_alert_links_its_runbook_and_every_runbook_has_its_alert() {
    let page = read("docs/guides/operate/alerts.md");
    let runbooks: BTreeSet<_> = page.lines().filter_map(|line| line.strip_prefix("## ")).collect();
    let alerts = alerts();
    for alert in &alerts {
        let anchor = alert["alert"].as_str().unwrap().to_lowercase();
        assert_eq!(
            alert["annotations"]["runbook_url"],
            format!("docs/guides/operate/alerts.md#{anchor}")
        );
    }
    assert_eq!(runbooks, alerts.iter().map(|alert| alert["alert"].as_str().unwrap()).collect());
}
