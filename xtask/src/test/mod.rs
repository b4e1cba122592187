//! `cargo xtask test`: runs the selected stages and prints a summary.

mod affected;
mod api;
mod budget;
mod history;
mod job;
mod lint;
mod report;
mod stage;
mod unit;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;

use self::budget::Candidate;
use self::history::Pass;
use self::job::Job;
use self::report::{Outcome, Report};
use self::stage::Stage;
use crate::binary::Build;
use crate::cluster::Cluster;
use crate::kubernetes::{Session, Set};
use crate::packages;

const CLUSTER: &str = "vltava-test";
/// The time by which an optional stage may exceed the budget before it fails.
const MAX_OVERRUN: Duration = Duration::from_mins(25);

#[derive(Debug, Default, clap::Args)]
pub(crate) struct Args {
    /// Add the extended tier: optional components, the simulation, lints, real databases, peer
    /// clients and kind. Installs them on Debian, and needs root
    #[arg(long, group = "selection")]
    all: bool,
    /// Run generated, smoke, simulation, lint and api. Then run the other extended stages that the
    /// changes since their last pass affect most, within the budget
    #[arg(long, group = "selection")]
    affected: bool,
    /// With --affected, consider the changes since this revision instead
    #[arg(long, value_name = "REV", requires = "affected")]
    since: Option<String>,
    /// With --affected, omit optional stages that are not expected to finish within this time
    #[arg(long, value_name = "MINUTES", default_value_t = 55, requires = "affected")]
    budget: u32,
    /// With --affected, the part of the budget that earlier commands have used
    #[arg(long, value_name = "SECONDS", default_value_t = 0, requires = "affected")]
    elapsed: u32,
    /// Run only these stages
    #[arg(long, value_name = "STAGE", value_delimiter = ',', group = "selection")]
    only: Vec<Stage>,
    /// Skip these stages
    #[arg(long, value_name = "STAGE", value_delimiter = ',')]
    skip: Vec<Stage>,
    /// Leave the kind cluster running
    #[arg(long, conflicts_with = "affected")]
    keep_cluster: bool,
}

impl Args {
    /// Returns the stages that run however long they take.
    fn required_stages(&self) -> Vec<Stage> {
        self.stages(|stage| match self {
            Self { all: true, .. } => true,
            Self { affected: true, .. } => !stage.is_basic() && !stage.is_optional(),
            Self { only, .. } if !only.is_empty() => only.contains(&stage),
            _ => stage.is_basic(),
        })
    }

    /// Returns the stages that compete for the budget.
    fn optional_stages(&self) -> Vec<Stage> {
        self.stages(|stage| self.affected && stage.is_optional())
    }

    fn stages(&self, is_selected: impl Fn(Stage) -> bool) -> Vec<Stage> {
        let stages = Stage::value_variants().iter().copied();
        stages.filter(|&stage| is_selected(stage) && !self.skip.contains(&stage)).collect()
    }
}

pub(crate) fn run(args: &Args) -> Result<()> {
    let budget = Duration::from_mins(args.budget.into());
    let deadline = Instant::now() + budget.saturating_sub(Duration::from_secs(args.elapsed.into()));
    // The build can replace this executable, after which `current_exe` names a deleted file.
    let xtask = std::env::current_exe()?;
    let candidates = args.optional_stages().into_iter().map(|stage| {
        let pass = history::last_pass(stage);
        let estimate = budget::estimate(stage, pass.as_ref().map(|pass| pass.duration));
        let base = args.since.clone().or(pass.and_then(|pass| pass.commit));
        Candidate { stage, impact: affected::impact_since(stage, base.as_deref()), estimate }
    });
    let candidates = candidates.collect();

    let mut report = run_required(&xtask, &args.required_stages(), args.keep_cluster)?;
    run_optional(&xtask, candidates, deadline, &mut report)?;
    println!("\n{}", report::summary(&report));
    ensure!(!report.values().any(Outcome::is_failure), "a stage failed");
    Ok(())
}

fn run_required(xtask: &Path, stages: &[Stage], keep_cluster: bool) -> Result<Report> {
    if stages.contains(&Stage::Laptop) {
        check_default_ports()?;
    }
    packages::ensure(&stages.iter().flat_map(|stage| stage.tools()).collect::<Vec<_>>())?;

    let uses_kind = stages.iter().any(|stage| stage.uses_kind());
    let mut node_image = uses_kind
        .then(|| Job::background("cluster-prepare", "e2e/cluster/prepare.sh".as_ref(), &[]))
        .transpose()?;
    // The stages on kind share one image. Only the smoke test needs no optional connector.
    let needs_connectors = stages.iter().any(|stage| stage.uses_kind() && stage.is_optional());
    let image = if needs_connectors { Build::Test } else { Build::Core };
    let mut kind = Session::new(CLUSTER, Set::Short, image, keep_cluster);

    let commit = affected::clean_head();
    let first_late_stage = stages.iter().find(|&&stage| stage > Stage::Generated);
    let mut jobs = BTreeMap::new();
    let mut report = Report::new();
    for (index, &stage) in stages.iter().enumerate() {
        if report.iter().any(|(stage, outcome)| stage.is_build() && outcome.is_failure()) {
            report.insert(stage, Outcome::Skipped("the build failed"));
            continue;
        }
        println!("\n=== [{}/{}] {stage} ===", index + 1, stages.len());
        if !stage.uses_kind() {
            kind.close();
        }
        // A background job would hold the lock on the target directory while a build waits for it.
        if Some(&stage) == first_late_stage {
            jobs.append(&mut start_background_stages(xtask, &stages[index..])?);
        }
        // Each of these stages alone leaves the CPU idle while its tests wait for servers.
        if stage == Stage::Unit && stages.contains(&Stage::Laptop) {
            let laptop = Job::concurrent("laptop", xtask, &["test", "--only", "laptop"])?;
            jobs.insert(Stage::Laptop, laptop);
        }
        let outcome = if let Some(job) = jobs.remove(&stage) {
            job.wait(Duration::MAX)?
        } else {
            let start = Instant::now();
            if let Some(job) = node_image.take_if(|_| stage.uses_kind()) {
                // If it failed, creating the cluster repeats it and fails the stage.
                println!("cluster-prepare {}", job.wait(Duration::MAX)?);
            }
            let result = stage.run(&mut kind).inspect_err(|error| eprintln!("error: {error:#}"));
            // Binaries are built once, so they do not include a commit made during the run.
            let commit = affected::clean_head().filter(|head| Some(head) == commit.as_ref());
            let duration = start.elapsed();
            history::record(stage, result.is_ok().then_some(Pass { commit, duration }))?;
            Outcome::finished(result.is_ok(), duration)
        };
        println!("{stage:<11} {outcome}");
        report.insert(stage, outcome);
    }
    Ok(report)
}

/// Runs each stage in a child process, so that it can be stopped if it overruns.
fn run_optional(
    xtask: &Path,
    mut candidates: Vec<Candidate>,
    deadline: Instant,
    report: &mut Report,
) -> Result<()> {
    let remaining = || deadline.saturating_duration_since(Instant::now());
    while !report.values().any(Outcome::is_failure)
        && let Some(stage) = budget::take_next(&mut candidates, remaining())
    {
        let job = Job::foreground(xtask, &["test", "--only", &stage.to_string()])?;
        let outcome = job.wait(remaining() + MAX_OVERRUN)?;
        if stage.uses_kind() && matches!(outcome, Outcome::TimedOut(_)) {
            Cluster::new(CLUSTER)?.down()?;
        }
        report.insert(stage, outcome);
    }
    for Candidate { stage, impact, estimate } in candidates {
        let outcome = if impact == 0 {
            Outcome::Skipped("unaffected")
        } else {
            let needed = estimate.as_secs() / 60;
            let left = remaining().as_secs() / 60;
            Outcome::Omitted(format!("needs about {needed} min; the run ended with {left} left"))
        };
        report.insert(stage, outcome);
    }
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
            jobs.insert(stage, Job::background(&name, xtask, &["test", "--only", &name])?);
        }
    }
    Ok(jobs)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn ci_runs_or_considers_every_stage() {
        let basic = Args::default().required_stages();
        assert!(basic.iter().all(|stage| stage.tools().is_empty()));
        let ci = Args { affected: true, ..Args::default() };
        let always = ci.required_stages().into_iter().map(|stage| stage.to_string());
        assert_eq!(
            always.collect::<Vec<_>>(),
            ["components", "generated", "smoke", "simulation", "lint", "api"]
        );
        let considered = [basic, ci.required_stages(), ci.optional_stages()].concat();
        let all = Args { all: true, ..Args::default() }.required_stages();
        assert_eq!(BTreeSet::from_iter(considered), BTreeSet::from_iter(all));
    }

    #[test]
    fn only_and_skip_select_stages() {
        let only = vec![Stage::Lint, Stage::Unit];
        let skip = vec![Stage::Unit];
        let args = Args { only, skip, ..Args::default() };
        assert_eq!(args.required_stages(), [Stage::Lint]);
        assert_eq!(args.optional_stages(), []);
    }
}
