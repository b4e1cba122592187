//! Records the commit and the enabled features for `vltava --version` and for error messages.

use std::env;
use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-env-changed=VLTAVA_COMMIT");
    let commit = env::var("VLTAVA_COMMIT").ok().filter(|commit| !commit.is_empty()).or_else(head);
    println!("cargo::rustc-env=BUILD_COMMIT={}", commit.as_deref().unwrap_or("unknown"));

    let features = env::var("CARGO_CFG_FEATURE").unwrap_or_default();
    println!(
        "cargo::rustc-env=BUILD_FEATURES={}",
        if features.is_empty() { "none" } else { &features }
    );

    // The command that repeats this build, ready for one more feature to be appended.
    let profile = if env::var("PROFILE").as_deref() == Ok("release") { " --release" } else { "" };
    let comma = if features.is_empty() { "" } else { "," };
    println!(
        "cargo::rustc-env=BUILD_COMMAND=cargo build{profile} --bin vltava --features={features}{comma}"
    );
}

fn head() -> Option<String> {
    // The reflog changes with every commit and checkout. Watching a missing file would rerun this
    // script on every build.
    let reflog = git(&["rev-parse", "--git-path", "logs/HEAD"])?;
    if Path::new(&reflog).exists() {
        println!("cargo::rerun-if-changed={reflog}");
    }
    git(&["rev-parse", "--short=8", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    // An explicit directory keeps a source archive from reporting an enclosing repository.
    let output = Command::new("git").arg("--git-dir=../.git").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
