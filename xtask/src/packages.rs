//! System packages. Missing ones are installed when running as root on Debian and reported
//! otherwise.

use std::path::Path;

use anyhow::{Result, bail};

use crate::process::{command, is_installed, output, run};

/// A program that a stage needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Tool {
    /// The program, as found in `PATH`.
    pub(crate) program: &'static str,
    /// The Debian package, or `None` if Debian's version is too old.
    pub(crate) package: Option<&'static str>,
    /// The program's purpose, shown when it is missing.
    pub(crate) purpose: &'static str,
}

pub(crate) const MICROMAMBA: Tool = Tool::manual("micromamba", "programs from conda-forge");
pub(crate) const JDK: Tool = Tool::manual("javac", "clients and servers in Java; JDK 25 or later");
pub(crate) const MAVEN: Tool = Tool::manual("mvn", "fetching Java libraries; 3.10 or later");

impl Tool {
    pub(crate) const fn debian(
        program: &'static str,
        package: &'static str,
        purpose: &'static str,
    ) -> Self {
        Self { program, package: Some(package), purpose }
    }

    pub(crate) const fn manual(program: &'static str, purpose: &'static str) -> Self {
        Self { program, package: None, purpose }
    }
}

/// Returns whether this process runs as root on Debian or a derivative.
pub(crate) fn can_install() -> bool {
    Path::new("/etc/debian_version").exists()
        && output(command("id").arg("-u")).is_ok_and(|uid| uid == "0")
}

/// Installs missing programs where possible and fails with a list of the rest.
pub(crate) fn ensure(tools: &[Tool]) -> Result<()> {
    let missing = |tools: &[Tool]| -> Vec<Tool> {
        tools.iter().filter(|tool| !is_installed(tool.program)).copied().collect()
    };
    let installable: Vec<&str> = missing(tools).iter().filter_map(|tool| tool.package).collect();
    if !installable.is_empty() && can_install() {
        install(&installable)?;
    }
    let missing = missing(tools);
    if !missing.is_empty() {
        bail!("{}", describe(&missing));
    }
    Ok(())
}

/// Runs `apt-get install` after an update, since package lists may be empty or stale. Fails unless
/// running as root on Debian.
pub(crate) fn install(packages: &[&str]) -> Result<()> {
    if !can_install() {
        bail!("missing on this machine: Debian's {}, or an equivalent", packages.join(", "));
    }
    run(command("apt-get").args(["update", "-qq"]))?;
    run(command("apt-get")
        .args(["install", "-y", "-qq", "--no-install-recommends"])
        .args(packages)
        .env("DEBIAN_FRONTEND", "noninteractive"))
}

fn describe(missing: &[Tool]) -> String {
    let mut text = String::from("missing on this machine:");
    for tool in missing {
        text.push_str(&format!("\n  {} ({})", tool.program, tool.purpose));
        if let Some(package) = tool.package {
            text.push_str(&format!(", Debian's package {package}"));
        }
    }
    text.push_str("\ninstall it, or skip the stage with `--skip STAGE`");
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_missing_program_with_purpose_and_package() {
        let tool = Tool::debian("no-such-program", "no-such-package", "to be missed");
        let text = describe(&[tool]);
        assert!(text.contains("no-such-program (to be missed), Debian's package no-such-package"));
    }

    #[test]
    fn succeeds_when_all_programs_are_installed() {
        assert!(ensure(&[Tool::manual("sh", "every script")]).is_ok());
    }
}
