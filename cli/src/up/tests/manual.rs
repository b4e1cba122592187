//! The commands and YAML samples of the manual are valid.

use std::path::Path;

use super::*;

/// Values for the runbooks' shell variables that do not stand for plain text.
const VARIABLES: [(&str, &str); 4] = [
    ("${KAFKA[@]}", "--bootstrap-server=localhost:9092"),
    ("$ADMIN/", "http://localhost:9644/"),
    ("$CONNECT/", "http://localhost:8083/"),
    ("$WORKER/", "http://localhost:8080/"),
];

/// Returns the code blocks below `dir`, each with its language on the first line.
fn blocks(dir: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for path in std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() && !path.ends_with("reference") {
            found.extend(blocks(&path));
        } else if path.extension().is_some_and(|extension| extension == "md") {
            let page = std::fs::read_to_string(path).unwrap();
            found.extend(page.split("```").skip(1).step_by(2).map(str::to_owned));
        }
    }
    found
}

/// Splits a command at the spaces outside quotes.
fn words(command: &str) -> impl Iterator<Item = &str> {
    let mut quote = None;
    let is_separator = move |character: char| {
        match quote {
            None if matches!(character, '\'' | '"') => quote = Some(character),
            Some(open) if character == open => quote = None,
            _ => {}
        }
        quote.is_none() && character.is_whitespace()
    };
    command.split(is_separator).filter(|word| !word.is_empty())
}

#[test]
fn commands_parse() {
    let text = blocks("../docs".as_ref()).concat().replace("\\\n", "");
    let text = VARIABLES.iter().fold(text, |text, &(name, value)| text.replace(name, value));
    let lines = text.lines().map(|line| line.trim_start().trim_start_matches("$ "));
    let commands: Vec<_> = lines.filter(|line| line.starts_with("vltava ")).collect();
    assert!(!commands.is_empty());
    for command in commands {
        if !cfg!(feature = "tools") && command.starts_with("vltava kafka-") {
            continue;
        }
        let words = words(command).take_while(|word| !word.starts_with(['|', '<', '>', '#']));
        if let Err(error) =
            crate::args::parse(words.map(|word| word.trim_matches(['\'', '"']).into()).collect())
        {
            assert_eq!(error.exit_code(), 0, "{command}\n{error}");
        }
    }
}

/// Returns whether the sample is of kind `K`. Panics if it is invalid.
fn parses<K: serde::de::DeserializeOwned>(sample: &str) -> bool {
    let kind = std::any::type_name::<K>().rsplit("::").next().unwrap();
    sample.contains(&format!("\nkind: {kind}\n"))
        && serde_saphyr::from_str::<K>(sample).map(|_| true).unwrap()
}

#[test]
fn yaml_samples_load() {
    let blocks = blocks("../docs".as_ref());
    let samples: Vec<_> = blocks.iter().filter_map(|block| block.strip_prefix("yaml\n")).collect();
    assert!(!samples.is_empty());
    for sample in samples {
        // Compose files are tested in `tests/it/containers.rs`.
        if sample.starts_with("services:") {
            continue;
        }
        // Only the operator supports these kinds.
        if parses::<crds::Rebalance>(sample)
            || parses::<crds::RemoteCluster>(sample)
            || parses::<crds::Schema>(sample)
        {
            continue;
        }
        let head = |kind| format!("{HEAD}kind: {kind}\nmetadata: {{name: sample}}\n");
        let in_spec = |kind| {
            format!(
                "{}spec:\n  clusterRef: {{name: demo}}\n  {}",
                head(kind),
                sample.replace('\n', "\n  ")
            )
        };
        // The first key of a fragment identifies its resource.
        let manifest = match sample.split(':').next().unwrap() {
            "apiVersion" => sample.to_owned(),
            "spec" => head("Cluster") + sample,
            "acls" => in_spec("User") + "authentication: {type: scram-sha-512}",
            "access" => in_spec("Connect"),
            "transforms" => format!(
                "{}spec:\n  connectRef: {{name: demo}}\n  class: FileStreamSource\n  config:\n    {}",
                head("Connector"),
                sample.replace('\n', "\n    ")
            ),
            _ => in_spec("StreamsApp"),
        };
        let loaded = load(&[("sample.yaml".into(), Ok(manifest.as_str().into()))].into());
        assert!(loaded.rejected.is_empty(), "{manifest}\n{:?}", loaded.rejected);
    }
}
