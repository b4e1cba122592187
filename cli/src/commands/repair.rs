//! `vltava repair`: explains the problems of a stopped node or a running cluster, and repairs them.

mod cluster;
mod preconditions;
mod retry;
mod survey;

use std::io::{self, IsTerminal, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, ensure};
use broker::repair::{MetadataAction, Problem, Repair};
use clap::Args;

use super::cluster::ClusterArgs;
use crate::input::Lines;
use crate::{escape, output};

const PROBLEMS_REMAIN: &str = "some problems remain; see their remedies";

/// Find and repair what a stopped node or a running cluster cannot repair automatically
///
/// Explains each problem, its remedy and what the remedy would lose, and asks before it changes
/// anything. Replaced files are kept in the directory `discarded`. Exits with 0 if no problem
/// remains.
#[derive(Debug, Args)]
pub(crate) struct RepairArgs {
    /// A stopped node's data directory, followed by its additional log directories. Without any, the
    /// running cluster is inspected
    #[arg(value_name = "DIR")]
    dirs: Vec<PathBuf>,
    /// Apply the plan without asking
    #[arg(short, long)]
    yes: bool,
    /// Fetch the metadata from the other nodes again, although it is not damaged
    #[arg(long, requires = "dirs")]
    discard_metadata: bool,
    /// Let the node vote although its metadata may be outdated, because a voter is lost permanently
    #[arg(long, requires = "dirs", conflicts_with = "discard_metadata")]
    trust_metadata: bool,
    /// Make the node the only voter, because a majority of voters has lost its disks
    #[arg(long, requires = "dirs", conflicts_with_all = ["discard_metadata", "trust_metadata"])]
    sole_voter: bool,
    /// Replace the only voter's lost or damaged metadata with the copy in a stopped broker's data directory
    #[arg(long, value_name = "OTHER_DIR", requires = "dirs")]
    #[arg(conflicts_with_all = ["discard_metadata", "trust_metadata"])]
    metadata_from: Option<PathBuf>,
    /// In a running cluster, elect leaders only for this topic; repeatable
    #[arg(long, value_name = "TOPIC", conflicts_with = "dirs")]
    topic: Vec<String>,
    /// Elect a leader only for this partition of the topic
    #[arg(long, value_name = "PARTITION", requires = "topic", conflicts_with = "dirs")]
    partition: Option<i32>,
    #[command(flatten)]
    cluster: ClusterArgs,
}

/// A problem as the user reads it.
struct Item {
    problem: String,
    remedy: String,
    loss: Option<String>,
}

pub(crate) async fn run(args: RepairArgs) -> anyhow::Result<ExitCode> {
    let Some((data_dir, additional)) = args.dirs.split_first() else {
        return cluster::run(&args).await;
    };
    let metadata = match &args {
        RepairArgs { discard_metadata: true, .. } => MetadataAction::Discard,
        RepairArgs { trust_metadata: true, .. } => MetadataAction::Trust,
        RepairArgs { sole_voter: true, metadata_from: Some(dir), .. } => {
            MetadataAction::TakeOverFrom(dir.as_path())
        }
        RepairArgs { sole_voter: true, .. } => MetadataAction::TakeOver,
        RepairArgs { metadata_from: Some(dir), .. } => MetadataAction::CopyFrom(dir.as_path()),
        _ => MetadataAction::Keep,
    };
    let repair = Repair::plan(data_dir, additional, metadata)?;
    let items = repair.problems().iter().map(|problem| Item {
        problem: problem.to_string(),
        remedy: problem.remedy().to_owned(),
        loss: problem.loss(),
    });
    print(&items.collect::<Vec<_>>())?;
    let is_complete = repair.problems().iter().all(Problem::needs_change);
    if repair.problems().iter().any(Problem::needs_change) {
        confirm(args.yes).await?;
        let kept = repair.apply()?;
        let mut out = output::stdout();
        for dir in kept {
            writeln!(out, "The original files are in {}.", escape::line(&dir.to_string_lossy()))?;
        }
        writeln!(out, "Applied.")?;
        out.flush()?;
    }
    ensure!(is_complete, PROBLEMS_REMAIN);
    Ok(ExitCode::SUCCESS)
}

fn print(items: &[Item]) -> io::Result<()> {
    let mut out = output::stdout();
    if items.is_empty() {
        writeln!(out, "No problem found.")?;
    }
    for Item { problem, remedy, loss } in items {
        writeln!(out, "{}", escape::line(problem))?;
        writeln!(out, "  Remedy: {}", escape::line(remedy))?;
        if let Some(loss) = loss {
            writeln!(out, "  Loses:  {}", escape::line(loss))?;
        }
    }
    out.flush()
}

/// Fails unless the user agrees.
async fn confirm(has_agreed: bool) -> anyhow::Result<()> {
    if has_agreed {
        return Ok(());
    }
    ensure!(io::stdin().is_terminal(), "nothing was changed: add --yes to apply this plan");
    let mut out = io::stdout();
    write!(out, "Apply this plan? (y/n) ")?;
    out.flush()?;
    let mut input = Lines::stdin();
    let (_, response) = input.read().await?.context("nothing was changed")?;
    let response = response.trim_ascii().to_ascii_lowercase();
    ensure!(response == b"y" || response == b"yes", "nothing was changed");
    Ok(())
}
