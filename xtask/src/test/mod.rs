//! `cargo xtask test`: runs the selected stages and prints a summary.

mod affected;
mod api;
mod background;
mod lint;
mod stage;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;

use self::background::Job;
use self::stage::Stage;
use crate::kubernetes::{Session, Set};
use crate::packages;

#[derive(Debug, Default, clap::Args)]
pub(crate) struct Args {
    /// Add the extended tier: lints, real databases, peer clients and kind. Installs them on
    /// Debian, and needs root
    #[arg(long, group = "selection")]
    all: bool,
    /// Run lint, smoke, and the extended stages that changes since their last pass can affect
    #[arg(long, group = "selection")]
    affected: bool,
    /// With --affected, consider the changes since this revision instead
    #[arg(long, value_name = "REV", requires = "affected")]
    since: Option<String>,
    /// Run only these stages
    #[arg(long, value_name = "STAGE", value_delimiter = ',', group = "selection")]
    only: Vec<Stage>,
    /// Skip these stages
    #[arg(long, value_name = "STAGE", value_delimiter = ',')]
    skip: Vec<Stage>,
    /// Leave the kind cluster running
    #[arg(long)]
    keep_cluster: bool,
}

impl Args {
    fn stages(&self) -> Vec<Stage> {
        let is_selected = |stage: &Stage| match self {
            Self { all: true, .. } => true,
            Self { affected: true, .. } => !stage.is_basic() && *stage != Stage::Rollouts,
            Self { only, .. } if !only.is_empty() => only.contains(stage),
            _ => stage.is_basic(),
        };
        let stages = Stage::value_variants().iter().copied();
        stages.filter(is_selected).filter(|stage| !self.skip.contains(stage)).collect()
    }
}

#[derive(Debug)]
enum Outcome {
    Passed(Duration),
    Failed(Duration),
    Skipped(String),
}

pub(crate) fn run(args: &Args) -> Result<()> {
    let mut report = BTreeMap::new();
    let mut stages = args.stages();
    for &stage in stages.iter().filter(|_| args.affected) {
        if let Some(base) = affected::unaffected_since(stage, args.since.as_deref()) {
            report.insert(stage, Outcome::Skipped(format!("unaffected since {base}")));
        }
    }
    stages.retain(|stage| !report.contains_key(stage));
    if stages.contains(&Stage::Laptop) {
        check_default_ports()?;
    }
    packages::ensure(&stages.iter().flat_map(|stage| stage.tools()).collect::<Vec<_>>())?;

    // The build replaces this executable, after which `current_exe` names a deleted file.
    let xtask = std::env::current_exe()?;
    let mut jobs = None;
    let uses_kind = stages.iter().any(|stage| stage.uses_kind());
    let mut node_image = uses_kind
        .then(|| Job::start("cluster-prepare", "e2e/cluster/prepare.sh".as_ref(), &[]))
        .transpose()?;
    let mut kind = Session::new("vltava-test", Set::Short, args.keep_cluster);
    let first_commit = affected::clean_head();
    for (index, &stage) in stages.iter().enumerate() {
        if matches!(report.get(&Stage::Build), Some(Outcome::Failed(_))) {
            report.insert(stage, Outcome::Skipped("the build failed".to_owned()));
            continue;
        }
        println!("\n=== [{}/{}] {stage} ===", index + 1, stages.len());
        if !stage.uses_kind() {
            kind.close();
        }
        if stage != Stage::Build && jobs.is_none() {
            jobs = Some(start_background_stages(&xtask, &stages[index..])?);
        }
        let start = Instant::now();
        let (commit, result) = match jobs.as_mut().and_then(|jobs| jobs.remove(&stage)) {
            Some(job) => (first_commit.clone(), job.wait()),
            None => {
                let prepared = node_image.take_if(|_| stage.uses_kind()).map_or(Ok(()), Job::wait);
                // The stages on kind share one image, which an earlier commit may have built.
                let is_tested =
                    |head: &String| !stage.uses_kind() || first_commit.as_ref() == Some(head);
                (
                    affected::clean_head().filter(is_tested),
                    prepared.and_then(|()| stage.run(&mut kind)),
                )
            }
        };
        if !stage.is_basic() {
            affected::set_last_pass(stage, commit.as_deref().filter(|_| result.is_ok()))?;
        }
        let outcome = match result {
            Ok(()) => Outcome::Passed(start.elapsed()),
            Err(error) => {
                eprintln!("error: {error:#}");
                Outcome::Failed(start.elapsed())
            }
        };
        print!("{}", row(stage, &outcome));
        report.insert(stage, outcome);
    }
    kind.close();
    println!("\n{}", summary(&report));
    let has_failed = report.values().any(|outcome| matches!(outcome, Outcome::Failed(_)));
    ensure!(!has_failed, "to repeat a failed stage, run `cargo xtask test --only STAGE`");
    Ok(())
}

/// Fails before a long build if the tests of the README's commands could not run.
pub(crate) fn check_default_ports() -> Result<()> {
    for port in [9092, 8083] {
        TcpListener::bind((Ipv4Addr::LOCALHOST, port)).with_context(|| {
            format!("the tests need port {port}: stop the broker or Connect worker that uses it")
        })?;
    }
    Ok(())
}

fn start_background_stages(xtask: &Path, stages: &[Stage]) -> Result<BTreeMap<Stage, Job>> {
    let mut jobs = BTreeMap::new();
    if !stages.iter().all(|stage| stage.can_run_in_background()) {
        for &stage in stages.iter().filter(|stage| stage.can_run_in_background()) {
            let name = stage.to_string();
            jobs.insert(stage, Job::start(&name, xtask, &["test", "--only", &name])?);
        }
    }
    Ok(jobs)
}

fn row(stage: Stage, outcome: &Outcome) -> String {
    match outcome {
        Outcome::Passed(time) => format!("{stage:<11} passed  {:>5} s\n", time.as_secs()),
        Outcome::Failed(time) => format!("{stage:<11} FAILED  {:>5} s\n", time.as_secs()),
        Outcome::Skipped(reason) => format!("{stage:<11} skipped: {reason}\n"),
    }
}

fn summary(report: &BTreeMap<Stage, Outcome>) -> String {
    let rows: String = report.iter().map(|(&stage, outcome)| row(stage, outcome)).collect();
    let passed = report.values().filter(|outcome| matches!(outcome, Outcome::Passed(_))).count();
    let failed = report.values().filter(|outcome| matches!(outcome, Outcome::Failed(_))).count();
    let skipped = report.len() - passed - failed;
    format!("{rows}stages: {passed} passed, {failed} failed, {skipped} skipped")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summary_lists_and_counts_stages() {
        let report = BTreeMap::from([
            (Stage::Build, Outcome::Passed(Duration::from_secs(2))),
            (Stage::Unit, Outcome::Failed(Duration::from_secs(70))),
            (Stage::Api, Outcome::Skipped("unaffected".to_owned())),
        ]);
        let expected = "build       passed      2 s\n\
                        unit        FAILED     70 s\n\
                        api         skipped: unaffected\n\
                        stages: 1 passed, 1 failed, 1 skipped";
        assert_eq!(summary(&report), expected);
    }

    #[test]
    fn the_two_tiers_cover_every_stage_except_rollouts() {
        let basic = Args::default().stages();
        assert!(basic.iter().all(|stage| stage.tools().is_empty()));
        let extended = Args { affected: true, ..Args::default() }.stages();
        let all = Args { all: true, skip: vec![Stage::Rollouts], ..Args::default() };
        assert_eq!([basic, extended].concat(), all.stages());
    }

    #[test]
    fn only_and_skip_select_stages() {
        let (only, skip) = (vec![Stage::Lint, Stage::Unit], vec![Stage::Unit]);
        assert_eq!(Args { only, skip, ..Args::default() }.stages(), [Stage::Lint]);
    }
}
