//! System packages. Missing ones are installed when running as root on Debian and reported
//! otherwise.

use std::path::Path;

use anyhow::{Result, bail};

use crate::process::{command, have, output, run};

/// A program that a stage needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Need {
    /// The program, as found in `PATH`.
    pub(crate) program: &'static str,
    /// The Debian package, or `None` if Debian's version is too old.
    pub(crate) package: Option<&'static str>,
    /// The program's purpose, shown when it is missing.
    pub(crate) why: &'static str,
}

pub(crate) const MICROMAMBA: Need = Need::elsewhere("micromamba", "programs from conda-forge");

impl Need {
    pub(crate) const fn debian(
        program: &'static str,
        package: &'static str,
        why: &'static str,
    ) -> Self {
        Self { program, package: Some(package), why }
    }

    pub(crate) const fn elsewhere(program: &'static str, why: &'static str) -> Self {
        Self { program, package: None, why }
    }
}

/// Returns whether this process runs as root on Debian or a derivative.
pub(crate) fn can_install() -> bool {
    Path::new("/etc/debian_version").exists()
        && output(command("id").arg("-u")).is_ok_and(|uid| uid == "0")
}

/// Installs missing programs where possible and fails with a list of the rest.
pub(crate) fn ensure(needs: &[Need]) -> Result<()> {
    let missing = |needs: &[Need]| -> Vec<Need> {
        needs.iter().filter(|need| !have(need.program)).copied().collect()
    };
    let installable: Vec<&str> = missing(needs).iter().filter_map(|need| need.package).collect();
    if !installable.is_empty() && can_install() {
        install(&installable)?;
    }
    let missing = missing(needs);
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

fn describe(missing: &[Need]) -> String {
    let mut text = String::from("missing on this machine:");
    for need in missing {
        text.push_str(&format!("\n  {} ({})", need.program, need.why));
        if let Some(package) = need.package {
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
        let need = Need::debian("no-such-program", "no-such-package", "to be missed");
        let text = describe(&[need]);
        assert!(text.contains("no-such-program (to be missed), Debian's package no-such-package"));
    }

    #[test]
    fn succeeds_when_all_programs_are_installed() {
        assert!(ensure(&[Need::elsewhere("sh", "every script")]).is_ok());
    }
}
