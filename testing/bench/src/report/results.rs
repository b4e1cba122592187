//! The results file, which holds every measured round.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use crate::harness::{Series, Workload};

pub(super) const FILE: &str = "performance.json";

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Results {
    pub(crate) measurements: Vec<Measurement>,
}

/// The latest run of a workload.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Measurement {
    #[serde(flatten)]
    pub(crate) workload: Workload,
    pub(super) date: String,
    pub(super) machine: String,
    pub(crate) series: Vec<Series>,
}

impl Measurement {
    pub(crate) fn new(workload: Workload, series: Vec<Series>) -> Self {
        let date = jiff::Timestamp::now().strftime("%F").to_string();
        let cpus = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
        let model = cpus.lines().find_map(|line| line.strip_prefix("model name\t: "));
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let machine = format!("{cores} cores of {}", model.unwrap_or(std::env::consts::ARCH));
        Self { workload, date, machine, series }
    }
}

impl Results {
    pub(crate) fn load(docs: &Path) -> Result<Self> {
        let path = docs.join(FILE);
        let context = || format!("failed to read {}", path.display());
        match std::fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Self::default()),
            json => serde_json::from_slice(&json.with_context(context)?).with_context(context),
        }
    }

    /// Adds or replaces a measurement, and takes the order and descriptions from `catalog`. Results
    /// of workloads that no longer exist are removed.
    pub(crate) fn merge(&mut self, new: Option<Measurement>, catalog: &[Workload]) {
        let merged = catalog.iter().filter_map(|workload| {
            let mut all = new.iter().chain(&self.measurements);
            let latest = all.find(|measurement| measurement.workload.name == workload.name)?;
            Some(Measurement { workload: workload.clone(), ..latest.clone() })
        });
        self.measurements = merged.collect();
    }

    /// Writes one line per workload, so that a diff shows which ones were measured again.
    pub(super) fn to_json(&self) -> Result<String> {
        let lines = self.measurements.iter().map(serde_json::to_string);
        let lines = lines.collect::<Result<Vec<_>, _>>()?;
        Ok(format!("{{\"measurements\":[\n{}\n]}}\n", lines.join(",\n")))
    }
}
