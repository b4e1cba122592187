//! `cargo xtask docs`: builds the manual as a searchable site.

use anyhow::Result;
use test_install::conda;

use crate::process::{self, command, is_installed};
use crate::{packages, workspace};

pub(crate) fn build() -> Result<()> {
    let mdbook = if is_installed("mdbook") {
        "mdbook".into()
    } else {
        packages::ensure(&[packages::MICROMAMBA])?;
        conda("mdbook", "0.5.2")?.join("mdbook")
    };
    let site = workspace::target_dir().join("site");
    process::run(command(mdbook).args(["build", "docs", "--dest-dir"]).arg(&site))?;
    println!("open {}", site.join("index.html").display());
    Ok(())
}
