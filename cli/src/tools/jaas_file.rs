//! The JAAS file that Kafka's scripts are given in `KAFKA_OPTS`.

use anyhow::{Context, bail};
use client::{Properties, SecurityProtocol};
use security::sasl::jaas;

const OPTION: &str = "-Djava.security.auth.login.config=";
const KEY: &str = "sasl.jaas.config";

/// Sets `sasl.jaas.config` from the file if a SASL client lacks that property.
pub(super) fn apply(properties: &mut Properties, java_options: &str) -> anyhow::Result<()> {
    let protocol =
        properties.get("security.protocol").and_then(|name| SecurityProtocol::named(name.trim()));
    if protocol.is_some_and(SecurityProtocol::has_sasl)
        && !properties.contains_key(KEY)
        && let Some(path) =
            java_options.split_whitespace().rev().find_map(|it| it.strip_prefix(OPTION))
    {
        let path = path.trim_start_matches('=').trim_start_matches("file:");
        let entry =
            read(path).with_context(|| format!("cannot use the JAAS file {path} of KAFKA_OPTS"))?;
        properties.insert(KEY.to_owned(), entry);
    }
    Ok(())
}

fn read(path: &str) -> anyhow::Result<String> {
    let mut sections = jaas::parse_file(&std::fs::read_to_string(path)?)?;
    match sections.remove("KafkaClient").as_deref() {
        Some([entry]) => Ok(entry.to_text()),
        _ => bail!("add a KafkaClient section with exactly one login module, or set {KEY}"),
    }
}
