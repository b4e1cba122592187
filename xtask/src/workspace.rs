//! Paths of the repository, the external cache and cargo's target directory.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
pub(crate) use test_install::cache_dir;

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

/// Returns the target directory of Clippy and rustdoc. It is separate so that they do not hold
/// Cargo's lock while tests run.
pub(crate) fn check_dir() -> PathBuf {
    target_dir().join("check")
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
