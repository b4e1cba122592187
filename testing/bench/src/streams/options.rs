use clap::ValueEnum;

use super::job::{Guarantee, System};

/// Options of the part `streams`.
#[derive(Debug, Clone, clap::Args)]
#[group(id = "streams")]
pub(crate) struct Options {
    /// Streams: only this guarantee.
    #[arg(long)]
    guarantee: Option<Guarantee>,
    /// Streams: only these systems. Without Kafka Streams the tables go to standard output.
    #[arg(long, value_delimiter = ',')]
    system: Vec<System>,
    /// Streams: records that are generated for each row, in place of the row's own number.
    #[arg(long)]
    records: Option<u64>,
    /// Streams: MB of state that are restored.
    #[arg(long, default_value_t = 5_000)]
    restore_mb: u64,
    /// Streams: a command that runs our worker, such as "perf record -g -o /tmp/{app}.data --".
    #[arg(long)]
    wrap: Option<String>,
    /// Set from `--row`: parts of names, separated by commas.
    #[arg(skip)]
    rows: String,
    /// Set from `--shrink`.
    #[arg(skip = 1u64)]
    pub(super) shrink: u64,
}

impl Options {
    /// Applies the options common to all parts.
    pub(crate) fn with(&self, rows: Option<&str>, shrink: u64) -> Self {
        Self { rows: rows.unwrap_or_default().to_owned(), shrink: shrink.max(1), ..self.clone() }
    }

    /// Whether the figures are unfit for the documentation.
    pub(crate) fn is_for_profiling(&self) -> bool {
        self.wrap.is_some() || !self.runs(System::Kafka)
    }

    /// Formats the workload size options.
    pub(super) fn as_typed(&self) -> String {
        let guarantee = self.guarantee.map(|one| format!(" --guarantee {}", one.name()));
        let records = self.records.map(|records| format!(" --records {records}"));
        let (guarantee, records) = (guarantee.unwrap_or_default(), records.unwrap_or_default());
        format!("--restore-mb {}{guarantee}{records}", self.restore_mb)
    }

    pub(super) fn has(&self, row: &str) -> bool {
        self.rows.split(',').any(|part| row.contains(part.trim()))
    }

    pub(super) fn guarantees(&self) -> Vec<Guarantee> {
        self.guarantee.map_or_else(|| Guarantee::value_variants().to_vec(), |one| vec![one])
    }

    pub(super) fn runs(&self, system: System) -> bool {
        self.system.is_empty() || self.system.contains(&system)
    }

    pub(super) fn among(&self, systems: &[System]) -> Vec<System> {
        systems.iter().copied().filter(|system| self.runs(*system)).collect()
    }

    pub(super) fn records(&self, of_row: u64) -> u64 {
        self.records.unwrap_or((of_row / self.shrink).max(crate::MIN_RECORDS))
    }

    pub(super) fn restore_bytes(&self) -> u64 {
        self.restore_mb * 1_000_000 / self.shrink
    }

    /// Returns the command prefix for our worker.
    pub(super) fn wrapper(&self, app: &str) -> Vec<String> {
        crate::driver::words(&self.wrap.as_deref().unwrap_or_default().replace("{app}", app))
    }
}
