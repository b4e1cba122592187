//! Selects workloads, runs them on their fixtures and saves the results.

#![allow(clippy::print_stdout, reason = "the results are this program's output")]

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use tempfile::TempDir;

use super::contender::compare;
use super::{Contender, Environment, Options, Workload};
use crate::report::{self, Measurement, Results};

/// Runs the selected workloads.
///
/// Calls `workloads` twice. The first call only collects their names, so anything expensive belongs
/// in a fixture or a workload.
pub(crate) fn run(options: Options, workloads: impl Fn(&mut Bench)) -> Result<()> {
    let mut bench = Bench {
        options,
        catalog: Vec::new(),
        is_running: false,
        measured: Vec::new(),
        failed: Vec::new(),
    };
    workloads(&mut bench);
    for name in &bench.options.names {
        let is_known = bench.catalog.iter().any(|workload| workload.matches(name));
        ensure!(is_known, "no workload or table matches {name:?}; see --list");
    }
    if bench.options.list {
        for workload in bench.catalog.iter().filter(|workload| bench.selects(workload)) {
            println!("{:<18} {:<36} {}", workload.table, workload.name, workload.title);
        }
        return Ok(());
    }
    // Also detects a wrong directory before anything is measured.
    bench.save(None)?;
    bench.is_running = true;
    workloads(&mut bench);
    print!("{}", report::summary(&Vec::from_iter(&bench.measured)));
    ensure!(bench.failed.is_empty(), "failed workloads: {}", bench.failed.join(" "));
    Ok(())
}

pub(crate) struct Bench {
    options: Options,
    catalog: Vec<Workload>,
    is_running: bool,
    measured: Vec<Measurement>,
    failed: Vec<String>,
}

impl Bench {
    /// Begins a group of workloads for `table`: `broker`, `streams`, `connect` or another table
    /// in `docs/performance.md`.
    ///
    /// `start` creates their fixture on first use, and again after a failure. Drop the suite before
    /// beginning the next one, which stops the fixture.
    pub(crate) fn suite<'a, F>(
        &'a mut self,
        table: &'a str,
        start: impl Fn(&Environment) -> Result<F> + 'a,
    ) -> Suite<'a, F> {
        Suite { bench: self, table, start: Box::new(start), fixture: None }
    }

    fn selects(&self, workload: &Workload) -> bool {
        let Options { names, render, .. } = &self.options;
        !render && (names.is_empty() || names.iter().any(|name| workload.matches(name)))
    }

    fn save(&self, measurement: Option<Measurement>) -> Result<()> {
        if !self.options.saves_results() {
            return Ok(());
        }
        let mut results = Results::load(&self.options.docs)?;
        results.merge(measurement, &self.catalog);
        report::write(&results, &self.options.docs)
    }
}

type Start<'a, F> = Box<dyn Fn(&Environment) -> Result<F> + 'a>;

/// Workloads that share a fixture of type `F`.
pub(crate) struct Suite<'a, F> {
    bench: &'a mut Bench,
    table: &'a str,
    start: Start<'a, F>,
    fixture: Option<(F, TempDir)>,
}

impl<F> Suite<'_, F> {
    /// Measures `workload` if it is selected. A failure is reported and does not stop the others.
    pub(crate) fn run(
        &mut self,
        workload: Workload,
        contenders: impl FnOnce(&F) -> Result<Vec<Contender<'_>>>,
    ) {
        let workload =
            if workload.table.is_empty() { workload.table(self.table) } else { workload };
        if !self.bench.is_running {
            self.bench.catalog.push(workload);
        } else if self.bench.selects(&workload) {
            let name = workload.name.clone();
            let started = Instant::now();
            eprintln!("{name}: {}", workload.title);
            let outcome = catch_unwind(AssertUnwindSafe(|| self.measure(workload, contenders)));
            match outcome.unwrap_or_else(|_| Err(anyhow!("panicked"))) {
                Ok(()) => eprintln!("{name}: finished in {} s", started.elapsed().as_secs()),
                Err(error) => {
                    eprintln!("{name}: failed: {error:#}");
                    self.bench.failed.push(name);
                }
            }
        }
    }

    fn measure(
        &mut self,
        workload: Workload,
        contenders: impl FnOnce(&F) -> Result<Vec<Contender<'_>>>,
    ) -> Result<()> {
        let options = &self.bench.options;
        let fixture = match self.fixture.take() {
            Some(fixture) => fixture,
            None => {
                let directory = TempDir::with_prefix("vltava-bench-")?;
                let scratch = directory.path().to_owned();
                ((self.start)(&Environment { options: options.clone(), scratch })?, directory)
            }
        };
        let limit = (!workload.is_cold).then(|| Duration::from_secs(options.warm_up_limit));
        let mut contenders = contenders(&fixture.0)?;
        contenders.retain(|contender| options.includes(contender));
        ensure!(!contenders.is_empty(), "no system of this workload matches --only");
        let series = compare(contenders, limit, options.rounds)?;
        // A fixture is reused only after a success, when its state is known.
        self.fixture = Some(fixture);
        let measurement = Measurement::new(workload, series);
        println!("{}", report::tables(&[&measurement]));
        self.bench.measured.push(measurement.clone());
        self.bench.save(Some(measurement))
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use clap::Parser;

    use super::*;
    use crate::harness::Round;

    /// Returns the outcome and the number of fixtures started.
    fn run_with(docs: &TempDir, names: &[&str], records: u64) -> (Result<()>, u32) {
        let page = "<!-- begin table -->\n<!-- end -->\n";
        std::fs::write(docs.path().join("performance.md"), page).unwrap();
        let arguments = [&["bench", "--docs", docs.path().to_str().unwrap()], names].concat();
        let starts = Cell::new(0);
        let outcome = run(Options::parse_from(arguments), |bench| {
            let mut suite = bench.suite("table", |_| Ok(starts.replace(starts.get() + 1)));
            for name in ["first", "fails", "panics", "last"] {
                suite.run(Workload::new(name, name), |_| {
                    Ok(vec![Contender::subject("Vltava", move || {
                        ensure!(name != "fails", "wrong output");
                        assert_ne!(name, "panics");
                        Ok(Round { records, seconds: 1.0, cpu_seconds: 1.0, ..Round::default() })
                    })])
                });
            }
        });
        (outcome, starts.get())
    }

    fn saved(docs: &TempDir) -> Vec<String> {
        let results = Results::load(docs.path()).unwrap().measurements.into_iter();
        results.map(|m| format!("{}={}", m.workload.name, m.series[0].rounds[0].records)).collect()
    }

    #[test]
    fn failure_restarts_the_fixture_and_keeps_other_results() {
        let docs = TempDir::new().unwrap();
        let (outcome, starts) = run_with(&docs, &[], 1);
        assert_eq!(outcome.unwrap_err().to_string(), "failed workloads: fails panics");
        assert_eq!(starts, 3);
        assert_eq!(saved(&docs), ["first=1", "last=1"]);
    }

    #[test]
    fn replaces_only_the_selected_results() {
        let docs = TempDir::new().unwrap();
        run_with(&docs, &["last", "first"], 1).0.unwrap();
        run_with(&docs, &["fir*"], 2).0.unwrap();
        assert_eq!(saved(&docs), ["first=2", "last=1"]);
    }

    #[test]
    fn rejects_an_unknown_name_before_starting() {
        let (outcome, starts) = run_with(&TempDir::new().unwrap(), &["first", "lats"], 1);
        assert!(outcome.unwrap_err().to_string().contains("\"lats\""));
        assert_eq!(starts, 0);
    }
}
