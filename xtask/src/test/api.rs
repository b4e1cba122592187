//! Checks with `cargo-semver-checks` that no product crate breaks the previous release's API.
//!
//! The tool receives rustdoc's JSON, because on its own it builds each crate's dependencies
//! separately.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::process::{cargo, command, run};
use crate::workspace;

/// The commit of the previous release.
pub(super) const BASELINE: &str = "760a10e0";
const TOOL: &str = "cargo-semver-checks@0.51.0";
/// The tool's packages that parse and query the JSON. Optimising the rest only lengthens its build.
const HOT: [&str; 5] = [
    "cargo-semver-checks",
    "serde_json",
    "trustfall-rustdoc-adapter",
    "trustfall_core",
    "trustfall_rustdoc",
];
/// Packages without a public API. `sim` and `fuzz` would also enable test hooks.
const INTERNAL: [&str; 8] =
    ["bench", "broker-testing", "e2e", "faults", "fuzz", "sim*", "vltava", "xtask"];

pub(super) fn check() -> Result<()> {
    let (tool, baseline) = (install()?, baseline()?);
    let current = document(&workspace::root())?;
    let mut broken = Vec::new();
    let crates = json_files(&baseline)?;
    ensure!(!crates.is_empty(), "{} is empty; delete it", baseline.display());
    for file in crates {
        let mut compare = command(&tool);
        // Before 1.0 the version number would permit any change.
        compare.args(["semver-checks", "--release-type=minor"]);
        compare.arg("--baseline-rustdoc").arg(baseline.join(&file));
        if run(compare.arg("--current-rustdoc").arg(current.join(&file))).is_err() {
            broken.push(file);
        }
    }
    ensure!(broken.is_empty(), "the API of {BASELINE} is broken in {broken:?}");
    Ok(())
}

fn install() -> Result<PathBuf> {
    let root = workspace::cache_dir()?.join("tools").join(TOOL.replace('@', "-"));
    let program = root.join("bin/cargo-semver-checks");
    if !program.is_file() {
        run(cargo()
            .args(["install", "--locked", TOOL, "--root"])
            .arg(&root)
            .args(HOT.map(|name| format!("--config=profile.release.package.{name}.opt-level=1")))
            .envs([("CARGO_PROFILE_RELEASE_OPT_LEVEL", "0"), ("CARGO_PROFILE_RELEASE_LTO", "off")])
            .env_remove("CARGO_TARGET_DIR"))?;
    }
    Ok(program)
}

/// Returns the directory with the baseline's JSON, which is cached.
fn baseline() -> Result<PathBuf> {
    let cache = workspace::cache_dir()?;
    let json = cache.join(format!("api-{BASELINE}-rust-{}", env!("CARGO_PKG_RUST_VERSION")));
    if !json.is_dir() {
        let work = tempfile::tempdir_in(&cache)?;
        let (archive, partial) = (work.path().join("source.tar"), work.path().join("json"));
        run(command("git").args(["archive", BASELINE, "--output"]).arg(&archive))
            .context("the API check needs the full history: run `git fetch --unshallow`")?;
        run(command("tar").arg("-xmf").arg(&archive).current_dir(&work))?;
        use_current_profiles(&work.path().join("Cargo.toml"))?;
        let built = document(work.path())?;
        fs::create_dir(&partial)?;
        for file in json_files(&built)? {
            fs::copy(built.join(&file), partial.join(&file))?;
        }
        fs::rename(partial, &json)?;
    }
    Ok(json)
}

/// Replaces the profiles at the end of `manifest`, so that both versions share dependencies.
fn use_current_profiles(manifest: &Path) -> Result<()> {
    let start = |text: &str| text.find("[profile.").unwrap_or(text.len());
    let old = fs::read_to_string(manifest)?;
    let new = fs::read_to_string(workspace::root().join("Cargo.toml"))?;
    Ok(fs::write(manifest, [&old[..start(&old)], &new[start(&new)..]].concat())?)
}

/// Documents the product crates of a checkout and returns the output directory.
fn document(checkout: &Path) -> Result<PathBuf> {
    let out = workspace::target_dir().join("doc");
    // A stale file would hide the removal of a crate.
    workspace::recreate_dir(&out)?;
    run(cargo()
        .current_dir(checkout)
        .args([
            "doc",
            "--locked",
            "--workspace",
            "--lib",
            "--no-deps",
            "--features=transport/kerberos",
        ])
        .args(INTERNAL.map(|package| format!("--exclude={package}")))
        .env("RUSTDOC", workspace::root().join("xtask/rustdoc-json.sh")))?;
    Ok(out)
}

fn json_files(dir: &Path) -> Result<Vec<String>> {
    let mut names = workspace::file_names(dir)?;
    names.retain(|name| name.ends_with(".json"));
    Ok(names)
}
