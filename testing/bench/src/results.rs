//! Per-row measurements and their table.

use std::fmt::Write;

use crate::driver::Cost;
use crate::figures::{Figures, SUBJECTS, figure};
use crate::rows::{Load, Row};
use crate::stats::ratios;

/// Results for one cluster size: `[row][subject]` → one value per run.
#[derive(Debug)]
pub(crate) struct Results {
    rows: Vec<Row>,
    /// The floor's costs come last.
    costs: Vec<[Vec<Cost>; SUBJECTS + 1]>,
    memory: Figures,
}

pub(crate) const FLOOR: usize = SUBJECTS;
const MIB: f64 = 1024.0 * 1024.0;

impl Results {
    pub(crate) fn new(rows: &[Row]) -> Self {
        let costs = rows.iter().map(|_| Default::default()).collect();
        Self { rows: rows.to_vec(), costs, memory: Figures::default() }
    }

    pub(crate) fn rows(&self) -> &[Row] {
        &self.rows
    }

    /// Records the cost of writing 1 GiB to a new file before the subject starts.
    pub(crate) fn machine(&mut self, subject: usize, cpu_seconds: f64) {
        let name = "before it, CPU of writing 1 GiB into a new file";
        self.memory.add(name, 1.0, 2, " s", subject, cpu_seconds);
    }

    pub(crate) fn start(&mut self, subject: usize, seconds: f64, rss_bytes: u64) {
        let name = "start to first acknowledged record";
        self.memory.add(name, 1000.0, 0, " ms", subject, seconds);
        self.memory.add("RSS after start", 1.0 / MIB, 1, " MiB", subject, rss_bytes as f64);
    }

    pub(crate) fn row(&mut self, row: usize, subject: usize, cost: Cost) {
        self.costs[row][subject].push(cost);
    }

    pub(crate) fn end(&mut self, subject: usize, rss_bytes: u64) {
        self.memory.add("RSS after all rows", 1.0 / MIB, 1, " MiB", subject, rss_bytes as f64);
    }

    /// Renders the rows, then startup and memory under `heading`. Returns `None` if not measured.
    pub(crate) fn tables(&self, heading: &str) -> Option<String> {
        Some(self.table() + &self.memory.table(heading)).filter(|_| !self.memory.is_empty())
    }

    fn table(&self) -> String {
        let has_floor = self.costs.iter().any(|costs| !costs[FLOOR].is_empty());
        let (heads, lines) =
            if has_floor { (" floor | Vltava : floor |", "---|---|") } else { ("", "") };
        let mut text = format!(
            "\n| row | Vltava | Apache Kafka 4.3.1 | ratio |{heads} p99 ms, Vltava | p99 ms, Kafka |\n\
             |---|---|---|---|{lines}---|---|\n"
        );
        for (row, costs) in self.rows.iter().zip(&self.costs) {
            let rate = |subject: usize| -> Vec<f64> {
                costs[subject].iter().map(|cost| cost.records as f64 / cost.cpu_seconds).collect()
            };
            let latency = |subject: usize| -> String {
                let figures: Vec<f64> =
                    costs[subject].iter().filter_map(|cost| cost.p99_ms).collect();
                figure(&figures, 1.0, 0, "")
            };
            let note = match row.load {
                Load::Consume { written_by, .. } => format!(" (what '{written_by}' wrote)"),
                Load::Produce { .. } | Load::Transactions { .. } => String::new(),
            };
            let ratio = ratios(&rate(0), &rate(1));
            let floor = if has_floor {
                let share = figure(&ratios(&rate(0), &rate(FLOOR)), 1.0, 2, "×");
                format!(" {} | {share} |", thousands(&rate(FLOOR)))
            } else {
                String::new()
            };
            // Writing to a String cannot fail.
            let _ = writeln!(
                text,
                "| {}{note} | {} | {} | **{}** |{floor} {} | {} |",
                row.name,
                thousands(&rate(0)),
                thousands(&rate(1)),
                figure(&ratio, 1.0, 2, "×"),
                latency(0),
                latency(1),
            );
        }
        text
    }
}

fn thousands(figures: &[f64]) -> String {
    figure(figures, 1.0 / 1000.0, 1, " k")
}
