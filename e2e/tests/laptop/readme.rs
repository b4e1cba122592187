//! The README's commands work verbatim.

use std::fs;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::repository;
use e2e::process;
use e2e::vltava;

use crate::inputs;

/// How the README starts the binary.
const PREFIX: &str = "$ cargo run -- ";

#[test]
fn readme_commands_work() -> Result<()> {
    let readme = fs::read_to_string(repository("README.md"))?;
    let commands: Vec<&str> = readme.lines().filter_map(|line| line.strip_prefix(PREFIX)).collect();
    ensure!(commands.len() >= 2, "the README has only {} commands to run", commands.len());

    let clone = tempfile::tempdir()?;
    inputs::copy(&repository("examples"), &clone.path().join("examples"))?;
    for arguments in commands {
        let mut command = vltava::command(arguments.split_whitespace())?;
        process::run(command.current_dir(clone.path()), "")
            .with_context(|| format!("`{PREFIX}{arguments}` of the README"))?;
    }
    let counts = clone.path().join("examples/wordcount/counts.txt");
    ensure!(counts.is_file(), "the README's first command left no counts.txt");
    Ok(())
}

#[test]
fn yaml_is_excerpt_of_example() -> Result<()> {
    let readme = fs::read_to_string(repository("README.md"))?;
    let yaml = readme.split("```").find_map(|block| block.strip_prefix("yaml\n"));
    let example = fs::read_to_string(repository("examples/wordcount/app.yaml"))?;
    ensure!(example.contains(yaml.context("the README has no YAML")?));
    Ok(())
}
