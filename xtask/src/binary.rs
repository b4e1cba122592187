//! Builds the `vltava` binary.

use std::path::PathBuf;
use std::process::Command;
use std::sync::{Mutex, PoisonError};

use anyhow::Result;

use crate::process::{cargo, command, run};
use crate::workspace;

const LTO: &str = "CARGO_PROFILE_RELEASE_LTO";
/// Enables every feature of the binary.
pub(crate) const FULL: &str = "--features=vltava/full";
/// Enables the features of the binary except the connectors, which take long to compile, and
/// Kerberos, which changes a library under the broker and the client.
const CORE: &str = "--features=vltava/javascript,vltava/kubernetes,vltava/registry,vltava/rest,\
                    vltava/sql,vltava/tools";

/// A way to build the binary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Build {
    /// The binary of the README's `cargo run`, without optional components.
    Basic,
    /// Unoptimised, with the features in [`CORE`].
    Core,
    /// Unoptimised. This and the following builds enable every feature.
    Test,
    /// Optimised, as by `cargo install`.
    Release,
    /// Also with link-time optimisation, which makes every link take many minutes.
    Distributed,
    /// Optimised, with the operator's fail points.
    ReleaseWithFailPoints,
}

impl Build {
    /// Returns the Cargo arguments that select the build's profile and packages.
    pub(crate) fn arguments(self) -> &'static [&'static str] {
        match self {
            Self::Basic | Self::Core | Self::Test => &[],
            Self::Release | Self::Distributed => &["--release", "--package=vltava"],
            Self::ReleaseWithFailPoints => &[
                "--release",
                "--package=vltava",
                "--config=profile.release.package.operator.debug-assertions=true",
            ],
        }
    }

    /// Returns the Cargo command for this build, without arguments.
    pub(crate) fn cargo(self) -> Command {
        let mut cargo = cargo();
        if self == Self::Distributed && std::env::var_os(LTO).is_none() {
            cargo.env(LTO, "thin");
        }
        cargo
    }

    /// Builds the binary and returns the path of a copy, which builds with other features do not
    /// overwrite. Only the first call runs Cargo.
    pub(crate) fn binary(self) -> Result<PathBuf> {
        static BUILT: Mutex<Vec<Build>> = Mutex::new(Vec::new());
        let (profile, variant, features) = match self {
            Self::Basic => ("debug", "basic", None),
            Self::Core => ("debug", "core", Some(CORE)),
            Self::Test => ("debug", "full", Some(FULL)),
            Self::Release | Self::Distributed => ("release", "full", Some(FULL)),
            Self::ReleaseWithFailPoints => ("release", "fail-points", Some(FULL)),
        };
        let profile_dir = workspace::target_dir().join(profile);
        let dir = profile_dir.join(variant);
        let mut built = BUILT.lock().unwrap_or_else(PoisonError::into_inner);
        if !built.contains(&self) {
            let build = ["build", "--locked", "--bin=vltava"];
            run(self.cargo().args(build).args(self.arguments()).args(features))?;
            let partial = dir.join(format!("partial-{}", std::process::id()));
            std::fs::create_dir_all(&dir)?;
            run(command("strip").arg("-o").arg(&partial).arg(profile_dir.join("vltava")))?;
            std::fs::rename(partial, dir.join("vltava"))?;
            built.push(self);
        }
        Ok(dir.join("vltava"))
    }
}
