//! The Cargo workspace: its layers, its default binary and the features of a product build.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::repository;
use e2e::process;
use serde_json::Value;

/// Returns whether the crate in directory `from` may depend on the crate in directory `to`.
fn is_allowed(from: &Path, to: &Path) -> bool {
    let layer = from.iter().next().and_then(|name| name.to_str()).unwrap_or_default();
    let below: &[&str] = match layer {
        "e2e" | "testing" | "xtask" => return true,
        "cli" => &["broker", "connect", "crds", "operator", "services", "streams"],
        "crds" | "operator" => &["crds", "streams/spec"],
        // Only the feature `simulation` enables these.
        "broker" => &["testing/runtime"],
        "streams" => &["testing/platform"],
        _ => &[],
    };
    [layer, "common"].iter().chain(below).any(|dir| to.starts_with(dir))
}

fn cargo(arguments: &[&str]) -> Result<String> {
    process::run(Command::new(env!("CARGO")).current_dir(repository("")).args(arguments), "")
}

pub(crate) fn metadata() -> Result<Value> {
    Ok(serde_json::from_str(&cargo(&["metadata", "--no-deps", "--format-version=1"])?)?)
}

#[test]
fn rejects_upward_and_sideways_dependencies() {
    for (from, to) in [
        ("common/client", "broker"),
        ("streams", "connect"),
        ("services/rest-proxy", "connect/transforms"),
        ("cli", "testing/sim"),
    ] {
        assert!(!is_allowed(from.as_ref(), to.as_ref()), "{from} -> {to}");
    }
}

#[test]
fn crates_depend_only_on_lower_layers() -> Result<()> {
    let metadata = metadata()?;
    let root = metadata["workspace_root"].as_str().context("no root")?;
    let relative =
        |path: &Value| Some(Path::new(path.as_str()?).strip_prefix(root).ok()?.to_owned());
    for package in metadata["packages"].as_array().context("no packages")? {
        let from = relative(&package["manifest_path"]).context("no manifest")?;
        let dependencies = package["dependencies"].as_array().context("no dependencies")?.iter();
        for to in
            dependencies.filter(|to| to["kind"] != "dev").filter_map(|to| relative(&to["path"]))
        {
            ensure!(
                is_allowed(&from, &to),
                "{from:?} must not depend on {to:?}; see ARCHITECTURE.md"
            );
        }
    }
    Ok(())
}

/// The README's `cargo run` fails unless exactly one package has a `default-run`.
#[test]
fn cargo_run_selects_the_product() -> Result<()> {
    let metadata = metadata()?;
    let packages = metadata["packages"].as_array().context("no packages")?;
    let defaults: Vec<_> = packages.iter().filter_map(|p| p["default_run"].as_str()).collect();
    assert_eq!(defaults, ["vltava"]);
    Ok(())
}

#[test]
fn the_default_binary_has_no_cloud_clients() -> Result<()> {
    let tree = cargo(&["tree", "--package=vltava", "--edges=normal", "--prefix=none"])?;
    ensure!(tree.contains("archive v") && !tree.contains("object_store v"), "{tree}");
    Ok(())
}

const HOOKS: [&str; 6] = ["enabled", "fuzz", "fuzzing", "planted", "simulation", "testing"];

/// Returns the test hooks that a build of `selection` enables in our packages, as `PACKAGE/FEATURE`.
fn enabled_hooks(selection: &str) -> Result<BTreeSet<String>> {
    let options = ["--features=vltava/full", "--edges=normal", "--prefix=none", "--format={p}|{f}"];
    let tree = cargo(&[&["tree", selection][..], &options].concat())?;
    ensure!(tree.contains("storage v"), "{tree}");
    let mut hooks = BTreeSet::new();
    // Only the names of our packages end with a path in parentheses.
    for (package, features) in tree.lines().filter_map(|line| line.rsplit_once(")|")) {
        let name = package.split(' ').next().unwrap_or_default();
        let enabled = features.split([',', ' ']).filter(|feature| HOOKS.contains(feature));
        hooks.extend(enabled.map(|feature| format!("{name}/{feature}")));
    }
    Ok(hooks)
}

/// `storage/testing` only adds a module. It lets `cargo run` share its libraries with the tests.
#[test]
fn a_workspace_build_enables_no_test_hooks() -> Result<()> {
    assert_eq!(enabled_hooks("--workspace")?, BTreeSet::from(["storage/testing".to_owned()]));
    Ok(())
}

#[test]
fn the_installed_binary_has_no_test_support() -> Result<()> {
    assert_eq!(enabled_hooks("--package=vltava")?, BTreeSet::new());
    Ok(())
}
