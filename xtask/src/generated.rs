//! Generators of committed files. With `check`, a generator writes nothing and fails with a list of
//! any outdated files.

use anyhow::{Context, Result};

use crate::{chart, codegen, crds, reference};

/// A generator: its name on the command line, and the function that runs it.
type Generator = (&'static str, fn(check: bool) -> Result<()>);

/// All generators, in execution order. Later ones may read the output of earlier ones.
const GENERATORS: &[Generator] = &[
    ("codegen", codegen::run),
    ("crds", crds::run),
    ("chart", chart::run),
    ("docs", reference::run),
];

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Change nothing; fail if a generated file is out of date
    #[arg(long)]
    pub(crate) check: bool,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    for (name, generate) in GENERATORS {
        generate(args.check).with_context(|| {
            format!("generated files of `{name}`: run `cargo xtask generate` and commit the result")
        })?;
    }
    Ok(())
}

/// Fails if any generated file is out of date.
pub(crate) fn check() -> Result<()> {
    run(&Args { check: true })
}
