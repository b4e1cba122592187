//! The binary has every Kafka tool that the manual or the chart names.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use e2e::kubectl::repository;

/// Names that look like a tool's, but are not one or are documented as missing.
const OTHER_NAMES: &[&str] = &[
    "connect-mirror-maker",
    "kafka-clients",
    "kafka-connect-datagen",
    "kafka-protocol",
    "kafka-signal",
    "kafka-streams-application-reset",
    "kafka-streams-test-utils",
];

fn files(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() {
            found.extend(files(&path)?);
        } else {
            found.push(path);
        }
    }
    Ok(found)
}

/// Returns the scripts, and the words starting with `kafka-` that begin a line or a code span.
fn tool_names(text: &str) -> BTreeSet<&str> {
    let is_name_part = |c: char| c.is_ascii_alphanumeric() || "-.".contains(c);
    let words = text.split(|c| !is_name_part(c)).map(|word| word.trim_end_matches('.'));
    let scripts = words.filter_map(|word| word.strip_suffix(".sh"));
    let scripts = scripts.filter(|name| name.starts_with("kafka-") || name.starts_with("connect-"));
    let commands = text.split(['`', '\n']).filter_map(|span| {
        let word = span.trim_start_matches("$ ").split(' ').next()?;
        let is_name = word.chars().all(|c| c.is_ascii_lowercase() || c == '-');
        (is_name && word.starts_with("kafka-") && !word.ends_with('-')).then_some(word)
    });
    scripts.chain(commands).collect()
}

#[test]
fn finds_tools_in_prose_and_commands() {
    let text = "Run bin/kafka-a.sh. Or `kafka-b format`:\n$ kafka-c --list\nSee kafka-tools.md.";
    assert_eq!(Vec::from_iter(tool_names(text)), ["kafka-a", "kafka-b", "kafka-c"]);
}

#[test]
fn every_tool_that_the_manual_names_exists() -> Result<()> {
    let aliases = fs::read_to_string(repository("cli/src/aliases.rs"))?;
    let aliases = aliases.split("#[cfg(test)]").next().unwrap_or_default();
    let mut missing = Vec::new();
    for file in [files(&repository("docs"))?, files(&repository("charts"))?].concat() {
        let bytes = fs::read(&file)?;
        let text = String::from_utf8_lossy(&bytes);
        for name in tool_names(&text) {
            if !OTHER_NAMES.contains(&name) && !aliases.contains(&format!("\"{name}\"")) {
                missing.push(format!("{}: {name}", file.display()));
            }
        }
    }
    ensure!(
        missing.is_empty(),
        "add these tools to cli/src/tools, or to OTHER_NAMES if they are not tools:\n{}",
        missing.join("\n")
    );
    Ok(())
}
