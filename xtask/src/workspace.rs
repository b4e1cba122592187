//! The repository's packages, and the paths of its cache and target directory.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde::{Deserialize, Deserializer};
use serde_json::Value;
pub(crate) use test_install::cache_dir;

use crate::process;

pub(crate) fn root() -> PathBuf {
    // Cargo sets the variable at run time. Fall back to the compile-time value when run directly.
    let xtask = std::env::var_os("CARGO_MANIFEST_DIR")
        .map_or_else(|| PathBuf::from(env!("CARGO_MANIFEST_DIR")), PathBuf::from);
    xtask.parent().map(Path::to_path_buf).unwrap_or(xtask)
}

/// Returns `$CARGO_TARGET_DIR`, or `target` in the repository.
pub(crate) fn target_dir() -> PathBuf {
    match std::env::var_os("CARGO_TARGET_DIR") {
        Some(dir) if !dir.is_empty() => root().join(dir),
        _ => root().join("target"),
    }
}

/// A member of the workspace.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct Package {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) features: BTreeMap<String, Vec<String>>,
    /// The absolute path of the package's directory.
    #[serde(rename = "manifest_path", deserialize_with = "parent_dir")]
    pub(crate) dir: PathBuf,
}

impl Package {
    /// Returns whether the basic tier omits this package.
    pub(crate) fn is_optional(&self) -> bool {
        self.dir.strip_prefix(root()).is_ok_and(is_optional_path)
    }
}

/// The components that the default binary lacks, and the tools that only the extended tier uses.
const OPTIONAL_DIRS: &[&str] = &[
    "common/formats",
    "common/javascript",
    "common/kerberos",
    "common/object-stores",
    "common/schema-parser",
    "common/sql",
    "connect/connectors",
    "connect/file-formats",
    "connect/file-layout",
    "connect/java",
    "connect/javascript",
    "crds/strimzi",
    "operator",
    "services/registry",
    "services/rest-proxy",
    "services/sql",
    "streams/formats",
    "streams/incremental",
    "streams/sql",
    "testing/bench",
    "testing/faults",
    "testing/sql-oracle",
];

/// Returns whether a path, relative to the root, is in a package that the basic tier omits.
pub(crate) fn is_optional_path(path: &Path) -> bool {
    OPTIONAL_DIRS.iter().any(|dir| path.starts_with(dir))
}

fn parent_dir<'de, D: Deserializer<'de>>(deserializer: D) -> Result<PathBuf, D::Error> {
    let mut path = PathBuf::deserialize(deserializer)?;
    path.pop();
    Ok(path)
}

/// Returns the members of the workspace in `checkout`.
pub(crate) fn packages(checkout: &Path) -> Result<Vec<Package>> {
    let metadata = ["metadata", "--no-deps", "--format-version=1"];
    let json = process::output(process::cargo().current_dir(checkout).args(metadata))?;
    Ok(Vec::deserialize(&serde_json::from_str::<Value>(&json)?["packages"])?)
}

/// Replaces `dir` with an empty directory.
pub(crate) fn recreate_dir(dir: &Path) -> Result<()> {
    if dir.exists() {
        std::fs::remove_dir_all(dir).with_context(|| format!("cannot remove {}", dir.display()))?;
    }
    std::fs::create_dir_all(dir).with_context(|| format!("cannot create {}", dir.display()))
}

/// Returns the sorted names of the entries in `dir`.
pub(crate) fn file_names(dir: &Path) -> Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in std::fs::read_dir(dir).with_context(|| format!("cannot read {}", dir.display()))? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    Ok(names)
}
