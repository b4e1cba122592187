//! `vltava init`: writes one of the embedded examples to a directory.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, ensure};
use clap::builder::PossibleValue;
use clap::{Args, ValueEnum};

use super::up;
use crate::output;

const USAGE: &str = "\
Examples:
  vltava init demo && vltava up -f demo --once
  vltava init revenue --sql
  vltava init alerts --example fraud-alerts

The examples `orders`, `outbox` and `lake` need PostgreSQL, and `lake` also needs an S3 bucket.";

/// Write an example pipeline to a directory
#[derive(Debug, Args)]
#[command(after_help = USAGE)]
pub(crate) struct InitArgs {
    /// Directory for the files; it must be empty or not exist yet
    dir: PathBuf,
    /// Example to write
    #[arg(long, value_name = "NAME", default_value = "wordcount")]
    example: Example,
    /// Write the SQL example; the same as --example sql
    #[arg(long, conflicts_with = "example")]
    sql: bool,
}

#[derive(Debug, Clone)]
struct Example {
    name: &'static str,
    /// The name and content of each file.
    files: &'static [(&'static str, &'static str)],
}

impl ValueEnum for Example {
    fn value_variants<'a>() -> &'a [Self] {
        EXAMPLES
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        Some(PossibleValue::new(self.name))
    }
}

macro_rules! embed {
    ($($name:literal: [$($file:literal),*],)*) => {
        &[$(Example {
            name: $name,
            files: &[$(($file, include_str!(concat!("../../../examples/", $name, "/", $file)))),*],
        }),*]
    };
}

// Files are listed by name, because running an example in a checkout adds its output next to them.
const EXAMPLES: &[Example] = embed! {
    "daily-report": [
        "app.yaml", "cluster.yaml", "sales.csv", "sink.yaml", "source.yaml", "topics.yaml"
    ],
    "dashboard": [
        "app.yaml", "cluster.yaml", "dashboard.py", "events.jsonl", "source.yaml", "topics.yaml"
    ],
    "fraud-alerts": [
        "app.yaml", "cluster.yaml", "events.jsonl", "sink.yaml", "source.yaml", "topics.yaml"
    ],
    "lake": [
        "Kustomization", "cluster.yaml", "orders.sql", "query.sql", "setup.sql", "sink.yaml",
        "source.yaml", "topics.yaml"
    ],
    "orders": [
        "Kustomization", "change.sql", "cluster.yaml", "orders.sql", "setup.sql", "sink.yaml",
        "source.yaml", "topics.yaml"
    ],
    "outbox": ["cluster.yaml", "order.sql", "setup.sql", "source.yaml", "topics.yaml"],
    "page-views": [
        "app.yaml", "cluster.yaml", "events.jsonl", "sink.yaml", "source.yaml", "topics.yaml"
    ],
    "payments": [
        "app.yaml", "cluster.yaml", "payments.txt", "sink.yaml", "source.yaml", "topics.yaml"
    ],
    "sql": [
        "app.yaml", "cluster.yaml", "customers.jsonl", "orders.jsonl", "sink.yaml", "source.yaml",
        "topics.yaml"
    ],
    "user-sessions": [
        "app.yaml", "cluster.yaml", "events.jsonl", "sink.yaml", "source.yaml", "topics.yaml"
    ],
    "users-per-region": [
        "app.yaml", "cluster.yaml", "moves.txt", "sink.yaml", "source.yaml", "topics.yaml"
    ],
    "wordcount": [
        "app.yaml", "cluster.yaml", "lines.txt", "sink.yaml", "source.yaml", "topics.yaml"
    ],
};

pub(crate) fn run(InitArgs { dir, example, sql }: &InitArgs) -> anyhow::Result<ExitCode> {
    let example =
        if *sql { &Example::from_str("sql", false).map_err(anyhow::Error::msg)? } else { example };
    let display = dir.display();
    fs::create_dir_all(dir).with_context(|| format!("cannot create directory {display}"))?;
    // `vltava up` applies every manifest in the directory, so existing ones would run too.
    for entry in fs::read_dir(dir).with_context(|| format!("cannot read {display}"))? {
        let is_hidden = entry?.file_name().as_encoded_bytes().starts_with(b".");
        ensure!(is_hidden, "directory {display} is not empty; choose a new or empty directory");
    }
    for (name, content) in example.files {
        let path = dir.join(name);
        create(&path, content).with_context(|| format!("cannot write {}", path.display()))?;
    }
    let mut out = output::stdout();
    writeln!(out, "Wrote the {} example to {display}.", example.name)?;
    if example.files.iter().any(|(name, _)| *name == "setup.sql") {
        writeln!(out, "It needs a PostgreSQL database: see setup.sql and source.yaml.")?;
    }
    #[cfg(not(feature = "sql"))]
    if example.name == "sql" {
        writeln!(out, "It needs SQL, but {}.", crate::plugins::NO_SQL)?;
    }
    writeln!(out, "Run it with: vltava up -f {}", shell_quote(&dir.to_string_lossy()))?;
    if Path::new(up::DEFAULT_DATA_DIR).exists() {
        // Connectors and apps with the same names would resume from their old positions.
        writeln!(
            out,
            "{} has data of an earlier run. To start without it, add --ephemeral or --data-dir.",
            up::DEFAULT_DATA_DIR
        )?;
    }
    out.flush()?;
    Ok(ExitCode::SUCCESS)
}

fn create(path: &Path, content: &str) -> io::Result<()> {
    let mode = if content.starts_with("#!") { 0o777 } else { 0o666 };
    File::options()
        .write(true)
        .create_new(true)
        .mode(mode)
        .open(path)?
        .write_all(content.as_bytes())
}

fn shell_quote(text: &str) -> String {
    if text.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c)) {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_every_manifest_of_each_example() {
        for example in EXAMPLES {
            let root = tempfile::tempdir().unwrap();
            let dir = root.path().join("new/demo");
            let args = InitArgs { dir: dir.clone(), example: example.clone(), sql: false };
            assert_eq!(run(&args).unwrap(), ExitCode::SUCCESS);
            for entry in fs::read_dir(Path::new("../examples").join(example.name)).unwrap() {
                let source = entry.unwrap().path();
                if source.extension().is_some_and(|kind| kind == "yaml" || kind == "sql") {
                    let written = fs::read(dir.join(source.file_name().unwrap())).ok();
                    assert_eq!(written, fs::read(&source).ok(), "{source:?}");
                }
            }
        }
    }

    #[test]
    fn leaves_a_non_empty_directory_unchanged() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("topics.yaml"), "mine").unwrap();
        let args =
            InitArgs { dir: dir.path().to_owned(), example: EXAMPLES[0].clone(), sql: false };
        assert!(run(&args).unwrap_err().to_string().contains("is not empty"));
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }

    #[test]
    fn quotes_the_directory_in_the_suggested_command() {
        assert_eq!(shell_quote("./demo-1"), "./demo-1");
        assert_eq!(shell_quote("it's $HOME"), r"'it'\''s $HOME'");
    }
}
