//! Subprocess helpers that echo each command and include it in errors.

use std::ffi::OsStr;
use std::fmt::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};

use crate::workspace;

/// Creates a command that runs in the repository root.
pub(crate) fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command.current_dir(workspace::root());
    command
}

/// Creates a cargo command without the variables that cargo set for `xtask`. If they differ from a
/// manual invocation, some build scripts (ring's) rerun and their dependents are rebuilt.
pub(crate) fn cargo() -> Command {
    let mut cargo = command(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            cargo.env_remove(&name);
        }
    }
    // This overrides `build.target-dir`, which would hide the binaries from `xtask`.
    cargo.env("CARGO_TARGET_DIR", workspace::target_dir());
    cargo
}

/// Returns the command that runs every crate's test target called `name`. Further arguments go to
/// the test harness.
pub(crate) fn suite(name: &str, options: &[&str]) -> Command {
    let mut cargo = cargo();
    cargo.args(["test", "--locked", "--no-fail-fast", "--test", name]);
    cargo.args(options);
    cargo.arg("--").env("RUST_LIB_BACKTRACE", "0");
    cargo
}

/// Echoes and runs the command with inherited output. Fails on a non-zero exit status.
pub(crate) fn run(command: &mut Command) -> Result<()> {
    println!("$ {}", display(command));
    let status =
        command.status().with_context(|| format!("cannot start `{}`", display(command)))?;
    if !status.success() {
        bail!("`{}` failed ({status})", display(command));
    }
    Ok(())
}

/// Runs the command silently and returns its trimmed stdout. Errors include its stderr.
pub(crate) fn output(command: &mut Command) -> Result<String> {
    let output = command
        .stdin(Stdio::null())
        .output()
        .with_context(|| format!("cannot start `{}`", display(command)))?;
    if !output.status.success() {
        let stderr = String::from_utf8_lossy(&output.stderr);
        bail!("`{}` failed ({})\n{}", display(command), output.status, stderr.trim());
    }
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// Returns whether `program` is in `PATH` or Debian's `sbin` directories.
pub(crate) fn is_installed(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path)
        .chain(["/usr/sbin".into(), "/sbin".into()])
        .any(|dir| dir.join(program).is_file())
}

/// Formats the command for display, with paths relative to the repository root.
fn display(command: &Command) -> String {
    let root = workspace::root();
    let mut text = String::new();
    for word in std::iter::once(command.get_program()).chain(command.get_args()) {
        let path = Path::new(word);
        let word = path.strip_prefix(&root).unwrap_or(path).to_string_lossy();
        let space = if text.is_empty() { "" } else { " " };
        let quote = if word.contains(' ') { "'" } else { "" };
        // Writing to a String cannot fail.
        let _ = write!(text, "{space}{quote}{word}{quote}");
    }
    text
}
