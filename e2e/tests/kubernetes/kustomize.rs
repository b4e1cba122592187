//! With the chart's `kustomizeconfig.yaml`, Kustomize updates references to renamed objects.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::{kubectl, repository};

const FILES: [&str; 5] = ["app.yaml", "cluster.yaml", "sink.yaml", "source.yaml", "topics.yaml"];

/// Values of this key, wherever it is.
fn values<'a>(yaml: &'a str, key: &str) -> BTreeSet<&'a str> {
    let pairs =
        yaml.lines().filter_map(|line| line.trim_start_matches([' ', '-']).split_once(": "));
    pairs.filter(|(found, _)| *found == key).map(|(_, value)| value).collect()
}

#[test]
fn name_prefix_updates_references() -> Result<()> {
    let dir = tempfile::tempdir()?;
    for file in FILES {
        let example = repository("examples/wordcount").join(file);
        std::fs::copy(example, dir.path().join(file)).context(file)?;
    }
    let config = "kustomizeconfig.yaml";
    std::fs::copy(repository("charts/vltava").join(config), dir.path().join(config))?;
    let kustomization = format!(
        "namePrefix: dev-\nconfigurations: [{config}]\nresources: [{}]\n",
        FILES.join(", ")
    );
    std::fs::write(dir.path().join("kustomization.yaml"), kustomization)?;
    let path = dir.path().to_str().context("a path that is no text")?;
    let yaml = kubectl(["kustomize", path], "")?;
    let topics = BTreeSet::from(["dev-lines", "dev-word-counts"]);
    ensure!(values(&yaml, "topic") == topics, "{yaml}");
    ensure!(values(&yaml, "topics") == BTreeSet::from(["dev-word-counts"]), "{yaml}");
    ensure!(values(&yaml, "to") == BTreeSet::from(["dev-word-counts"]), "{yaml}");
    // Both are named `demo`. The application's source name, `lines`, is not a reference.
    ensure!(!yaml.contains("name: demo"), "{yaml}");
    ensure!(values(&yaml, "from").contains("lines"), "{yaml}");
    Ok(())
}
