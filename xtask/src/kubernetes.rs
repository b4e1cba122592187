//! `cargo xtask kubernetes`: runs failure scenarios on a three-node Kubernetes cluster and reports
//! the impact on clients. `cargo xtask test --all` includes the short set.

use std::ffi::OsString;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;

use crate::binary::Build;
use crate::cluster::{self, Cluster};
use crate::packages::Tool;
use crate::{harness, packages, peers, process, workspace};

/// Environment variable naming the file to which each scenario appends its result.
const TABLE_VARIABLE: &str = "VLTAVA_SCENARIOS";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Which scenarios, and how long they last
    #[arg(long, value_enum, default_value_t = Set::Long)]
    set: Set,
    /// Only tests whose name contains this string
    #[arg(long, value_name = "TEXT")]
    only: Option<String>,
    /// Cluster to use; if it does not exist, it is created and removed afterwards
    #[arg(long, default_value = "vltava-scenarios")]
    name: String,
    /// Leave the cluster running
    #[arg(long)]
    keep_cluster: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Set {
    /// The scenarios that `cargo xtask test --all` runs
    Short,
    /// All scenarios, at full length
    Long,
}

/// Modules containing the load tests and the tests exclusive to the long set.
const SCENARIOS: [&str; 14] = [
    "archive::",
    "event_time::",
    "java::",
    "lake::",
    "many_topics::",
    "node_drain::",
    "rest_proxy::",
    "restore::",
    "scenarios::",
    "schema_registry::",
    "security::",
    "standby::",
    "streams::",
    "three_brokers::",
];

pub(crate) fn tools() -> Vec<Tool> {
    let mut tools = cluster::tools();
    tools.push(Tool::debian("pg_ctlcluster", "postgresql", "the databases of examples/orders"));
    tools.push(Tool::debian("psql", "postgresql-client", "the SQL endpoint"));
    tools.push(Tool::debian("haproxy", "haproxy", "the gateway of clients outside Kubernetes"));
    tools.push(Tool::debian("lua5.1", "lua5.1", "the health rules for Argo CD"));
    tools.push(Tool::debian("kcat", "kcat", "clients outside Kubernetes"));
    tools.push(Tool::debian("curl", "curl", "the object store"));
    tools.push(packages::JDK);
    tools.push(packages::MAVEN);
    tools.push(packages::MICROMAMBA);
    tools
}

pub(crate) fn run(args: &Args) -> Result<()> {
    packages::ensure(&tools())?;
    let only = args.only.as_deref().map_or(SCENARIOS.to_vec(), |only| vec![only]);
    let build = match args.set {
        Set::Short => Build::Test,
        Set::Long => Build::ReleaseWithFailPoints,
    };
    Session::new(&args.name, args.set, build, args.keep_cluster).test(&only)
}

/// A kind cluster that is created for the first test and removed on drop.
#[derive(Debug)]
pub(crate) struct Session {
    name: String,
    set: Set,
    build: Build,
    keep: bool,
    cluster: Option<Cluster>,
    /// The environment of the tests; empty until the image is loaded.
    environment: Vec<(&'static str, OsString)>,
}

impl Session {
    pub(crate) fn new(name: &str, set: Set, build: Build, keep: bool) -> Self {
        Self { name: name.to_owned(), set, build, keep, cluster: None, environment: Vec::new() }
    }

    /// Runs the tests that `filters` select and prints the results of their load generators.
    pub(crate) fn test(&mut self, filters: &[&str]) -> Result<()> {
        let features: &[_] = if self.set == Set::Long { &["e2e/kubernetes-long"] } else { &[] };
        let suite = || harness::e2e("kubernetes", features);
        let listed = process::output(suite()?.args(filters).arg("--list"))?;
        ensure!(listed.contains(": test"), "no test matches {filters:?}");
        if self.environment.is_empty() {
            let binary = self.build.binary()?;
            let cluster = self.cluster.insert(Cluster::new(&self.name)?);
            cluster.up()?;
            self.environment = cluster.environment(&cluster.load(self.build, &binary)?)?;
            self.environment.push(("VLTAVA", binary.into()));
        }
        if listed.lines().any(|test| test.starts_with("java::")) {
            peers::python::ensure_venv()?;
            let classpath = peers::kafka::install_connect()?.classpath();
            self.environment.push(("CONNECT_CLASSPATH", classpath.into()));
        }
        let table = Table::create()?;
        let result = process::run(
            suite()?.args(filters).env(TABLE_VARIABLE, &table.0).envs(self.environment.clone()),
        );
        if !table.is_empty()? {
            println!("{}", table.text()?);
        }
        result
    }

    /// Removes the cluster, if it was created and is not to be kept.
    pub(crate) fn close(&mut self) {
        let Some(cluster) = self.cluster.take() else { return };
        self.environment.clear();
        if self.keep {
            println!("remove the cluster with `cargo xtask cluster down --name {}`", self.name);
        } else if let Err(error) = cluster.down() {
            eprintln!("warning: {error:#}");
        }
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.close();
    }
}

/// The results file, with one tab-separated line per scenario.
struct Table(PathBuf);

impl Table {
    fn create() -> Result<Self> {
        let path = workspace::target_dir().join("scenarios.tsv");
        std::fs::write(&path, "").with_context(|| format!("cannot write {}", path.display()))?;
        Ok(Self(path))
    }

    fn is_empty(&self) -> Result<bool> {
        Ok(std::fs::read_to_string(&self.0)?.is_empty())
    }

    fn text(&self) -> Result<String> {
        Ok(format_table(&std::fs::read_to_string(&self.0)?))
    }
}

const HEADER: &str =
    "scenario\ttime s\tsent\tacknowledged\tfailed\tlost\tduplicated\tout of order\tlongest gap ms";

/// Formats a table with the first column left-aligned and numbers right-aligned.
fn format_table(lines: &str) -> String {
    let rows: Vec<Vec<&str>> = std::iter::once(HEADER)
        .chain(lines.lines())
        .map(|line| line.split('\t').collect())
        .collect();
    let width = |column: usize| {
        rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.len()).max().unwrap_or(0)
    };
    let mut text = String::new();
    for row in &rows {
        for (column, cell) in row.iter().enumerate() {
            let width = width(column);
            text.push_str(&match column {
                0 => format!("{cell:<width$}"),
                _ => format!("  {cell:>width$}"),
            });
        }
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn table_has_one_line_per_scenario() {
        let text = format_table(
            "trio\t90\t1000\t1000\t0\t0\t0\t0\t70\nnode-off\t200\t9\t9\t0\t0\t0\t0\t6000\n",
        );
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines.len(), 3);
        assert!(lines[1].starts_with("trio ") && lines[2].starts_with("node-off"), "{text}");
        assert!(lines.iter().all(|line| line.len() == lines[0].len()), "{text}");
    }
}
