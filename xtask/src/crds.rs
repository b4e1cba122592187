//! `cargo xtask crds`: writes the CRD manifests to `crds/`.

use std::path::Path;

use anyhow::{Context as _, Result, bail};

/// Writes `crds/*.yaml` or, with `check`, verifies that the files are up to date.
///
/// # Errors
/// If a file cannot be written, or, with `check`, is stale.
pub(crate) fn run(check: bool) -> Result<()> {
    let dir = crate::workspace::root().join("crds");
    for (name, text) in ::crds::render::files()? {
        write_or_check(&dir.join(name), &text, check, "crds")?;
    }
    Ok(())
}

/// Writes a generated file if it differs. With `check`, returns an error instead.
pub(crate) fn write_or_check(path: &Path, text: &str, check: bool, command: &str) -> Result<()> {
    if std::fs::read_to_string(path).is_ok_and(|current| current == text) {
        return Ok(());
    }
    if check {
        bail!("{} is stale: run `cargo xtask {command}`", path.display());
    }
    if let Some(dir) = path.parent() {
        std::fs::create_dir_all(dir)
            .with_context(|| format!("failed to create {}", dir.display()))?;
    }
    std::fs::write(path, text).with_context(|| format!("failed to write {}", path.display()))
}
