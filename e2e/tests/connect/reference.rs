//! Generates docs/reference/connectors.md from the binary's plugin definitions.

use std::net::SocketAddr;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::repository;
use e2e::platform::get;
use e2e::vltava::{self, Server};
use serde_json::Value;

/// Set this variable to write the page instead of comparing it.
const WRITE: &str = "WRITE_REFERENCE";

const HEAD: &str = "# Connectors and converters\n\n\
    Generated from the plugins' own definitions; `GET /connector-plugins/CLASS/config` returns the same. A class may be named by its \
    last part. A converter's keys take the prefix `key.converter.` or `value.converter.`.\n";

#[test]
fn reference_lists_keys_of_every_connector_and_converter() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (_broker, bootstrap) = vltava::broker(dir.path())?;
    let rest = vltava::free_address()?;
    let command = format!("connect --bootstrap {bootstrap} --rest-listen {rest}");
    let _worker = Server::start(vltava::command(command.split(' '))?, &dir.path().join("log"))?
        .listens_on(rest)?;
    let path = repository("docs/reference/connectors.md");
    let page = page(rest)?;
    if std::env::var_os(WRITE).is_some() {
        std::fs::write(&path, &page)?;
    }
    ensure!(
        std::fs::read_to_string(&path)? == page,
        "{path:?} is stale: run this test with {WRITE}=1"
    );
    Ok(())
}

fn page(rest: SocketAddr) -> Result<String> {
    let plugins = get(rest, "/connector-plugins?connectorsOnly=false")?;
    let mut page = HEAD.to_owned();
    for (kind, title) in [("source", "Sources"), ("sink", "Sinks"), ("converter", "Converters")] {
        let mut classes = Vec::new();
        for plugin in
            plugins.as_array().into_iter().flatten().filter(|plugin| plugin["type"] == kind)
        {
            let class = plugin["class"].as_str().context("a class")?;
            let keys = get(rest, &format!("/connector-plugins/{class}/config"))?;
            classes.push((class, keys.as_array().context("a list of keys")?.clone()));
        }
        page += &section(title, &classes);
    }
    Ok(page)
}

/// Renders the common keys, then those of each class.
fn section(title: &str, classes: &[(&str, Vec<Value>)]) -> String {
    let is_common = |key: &&Value| classes.iter().all(|(_, keys)| keys.contains(key));
    let common = classes.iter().take(1).flat_map(|(_, keys)| keys).filter(is_common);
    let mut section = format!("\n## {title}\n");
    section += &table(common).map_or_default(|table| format!("\nAll have these keys:\n\n{table}"));
    for (index, (class, keys)) in classes.iter().enumerate() {
        let name = class.rsplit('.').next().unwrap_or(class);
        let same = classes[..index].iter().find(|(_, earlier)| earlier == keys);
        section += &match (table(keys.iter().filter(|key| !is_common(key))), same) {
            (None, _) => format!("\n### {name}\n\n`{class}` has no keys.\n"),
            (_, Some((other, _))) => {
                format!("\n### {name}\n\n`{class}` has the keys of `{other}`.\n")
            }
            (Some(table), None) => format!("\n### {name}\n\n`{class}`\n\n{table}"),
        };
    }
    section
}

fn table<'a>(keys: impl Iterator<Item = &'a Value>) -> Option<String> {
    let rows: String = keys.map(row).collect();
    (!rows.is_empty())
        .then(|| format!("| key | type | default | meaning |\n|---|---|---|---|\n{rows}"))
}

fn row(key: &Value) -> String {
    let text = |field: &str| {
        key[field].as_str().unwrap_or_default().replace('\n', " ").replace('|', "\\|")
    };
    let default = match key["default_value"].as_str() {
        _ if key["required"] == true => "(required)".to_owned(),
        None => String::new(),
        Some("") => "(empty)".to_owned(),
        Some(_) => format!("`{}`", text("default_value")),
    };
    let type_ = text("type").to_lowercase();
    format!("| `{}` | {type_} | {default} | {} |\n", text("name"), text("documentation"))
}
