//! Kafka's message JSON (`common/protocol/schemas`) → Rust (`common/protocol/src/generated`).
//!
//! `schema` parses the JSON. `field` and `structs` generate fields and structs, and `module`
//! generates each message's file and the module list.

mod field;
mod module;
mod schema;
mod structs;
mod versions;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};

use self::module::Edition;
use self::schema::Message;

/// Generates the messages. With `check` nothing is written, and a difference to the committed files
/// is an error.
pub(crate) fn run(check: bool) -> anyhow::Result<()> {
    let protocol = Path::new(env!("CARGO_MANIFEST_DIR")).join("../common/protocol");
    let expected = generate(&protocol.join("schemas"))?;
    let target = protocol.join("src/generated");
    let stale = stale_files(&target, &expected)?;
    if check {
        if let Some(first) = stale.first() {
            bail!(
                "{} of {} generated files are out of date, such as {}: run `cargo xtask codegen`",
                stale.len(),
                expected.len(),
                first.display()
            );
        }
        return Ok(());
    }
    fs::create_dir_all(target.join(Edition::Latest.dir()))?;
    for path in stale {
        match expected.get(path.strip_prefix(&target)?) {
            Some(text) => fs::write(&path, text)?,
            None => fs::remove_file(&path)?,
        }
    }
    Ok(())
}

/// Returns the files that are outdated, missing or obsolete.
fn stale_files(
    target: &Path,
    expected: &BTreeMap<PathBuf, String>,
) -> anyhow::Result<Vec<PathBuf>> {
    let mut stale = Vec::new();
    for (name, text) in expected {
        let path = target.join(name);
        if fs::read_to_string(&path).ok().as_ref() != Some(text) {
            stale.push(path);
        }
    }
    let dirs = [Edition::Stable, Edition::Latest].map(|edition| target.join(edition.dir()));
    for dir in dirs.iter().filter(|dir| dir.is_dir()) {
        for entry in fs::read_dir(dir)? {
            let path = entry?.path();
            if path.is_file() && !expected.contains_key(path.strip_prefix(target)?) {
                stale.push(path);
            }
        }
    }
    Ok(stale)
}

/// Returns the messages that the directories define, sorted by name.
fn read_schemas(dirs: &[&Path]) -> anyhow::Result<Vec<Message>> {
    let mut messages = Vec::new();
    for dir in dirs {
        for entry in fs::read_dir(dir).with_context(|| dir.display().to_string())? {
            let path = entry?.path();
            if path.extension().is_some_and(|e| e == "json") {
                let text = fs::read_to_string(&path)?;
                let message = schema::parse(&text).with_context(|| path.display().to_string())?;
                messages.extend(message);
            }
        }
    }
    messages.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(messages)
}

/// Returns the generated contents by relative path.
fn generate(schemas: &Path) -> anyhow::Result<BTreeMap<PathBuf, String>> {
    let stable = read_schemas(&[schemas, &schemas.join("own")])?;
    let latest = read_schemas(&[&schemas.join(Edition::Latest.dir())])?;
    let mut files = BTreeMap::new();
    // The latest messages replace the stable ones of the same name.
    let mut by_name = BTreeMap::new();
    for (edition, messages, contents) in [
        (Edition::Stable, &stable, module::stable_contents(&stable, &latest)),
        (Edition::Latest, &latest, module::latest_contents(&stable, &latest)),
    ] {
        let dir = Path::new(edition.dir());
        for message in messages {
            let text = module::message(message, edition).with_context(|| message.name.clone())?;
            files.insert(dir.join(format!("{}.rs", module::file_stem(&message.name))), text);
            by_name.insert(message.name.as_str(), message);
        }
        files.insert(dir.join("mod.rs"), contents);
        files.insert(dir.join("api_key.rs"), module::api_key(&by_name, edition)?);
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    #[test]
    fn generated_messages_are_up_to_date() {
        super::run(true).unwrap();
    }
}
