//! A table of named measurements per run and subject.

use std::fmt::Write;

use crate::stats::{ratios, spread};

/// Vltava and Apache Kafka.
pub(crate) const SUBJECTS: usize = 2;

#[derive(Debug, Default)]
pub(crate) struct Figures {
    lines: Vec<Line>,
    failures: Vec<String>,
}

#[derive(Debug)]
struct Line {
    name: String,
    factor: f64,
    digits: usize,
    unit: &'static str,
    figures: [Vec<f64>; SUBJECTS],
}

impl Figures {
    /// Adds a measurement to the named line. `factor`, `digits` and `unit` control its formatting.
    pub(crate) fn add(
        &mut self,
        name: impl Into<String>,
        factor: f64,
        digits: usize,
        unit: &'static str,
        subject: usize,
        figure: f64,
    ) {
        let name = name.into();
        eprintln!("  {name}: {:.digits$}{unit}", figure * factor);
        let at = self.lines.iter().position(|line| line.name == name).unwrap_or_else(|| {
            let figures = Default::default();
            self.lines.push(Line { name, factor, digits, unit, figures });
            self.lines.len() - 1
        });
        self.lines[at].figures[subject].push(figure);
    }

    /// Records a failure so that the report can explain the missing results.
    pub(crate) fn failed(&mut self, what: &str, subject: &str, error: &anyhow::Error) {
        self.failures.push(format!("{subject} did not get through {what}: {error:#}."));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty() && self.failures.is_empty()
    }

    /// Renders the table with a Kafka : Vltava ratio, for metrics where lower is better.
    pub(crate) fn table(&self, heading: &str) -> String {
        self.table_beside(heading, "Apache Kafka 4.3.1", "Kafka")
    }

    /// Renders the table against another baseline, given by full and short name.
    pub(crate) fn table_beside(&self, heading: &str, other: &str, short: &str) -> String {
        let mut text =
            format!("\n| {heading} | Vltava | {other} | {short} : Vltava |\n|---|---|---|---|\n");
        for line in &self.lines {
            let shown = |subject: usize| {
                figure(&line.figures[subject], line.factor, line.digits, line.unit)
            };
            let ratio = figure(&ratios(&line.figures[1], &line.figures[0]), 1.0, 2, "×");
            // Writing to a String cannot fail.
            let _ = writeln!(text, "| {} | {} | {} | {ratio} |", line.name, shown(0), shown(1));
        }
        for failure in &self.failures {
            let _ = writeln!(text, "\n{failure}");
        }
        text
    }

    /// Renders the table without a baseline.
    pub(crate) fn table_alone(&self, heading: &str) -> String {
        let line = |line: &Line| {
            let shown = figure(&line.figures[0], line.factor, line.digits, line.unit);
            format!("| {} | {shown} |\n", line.name)
        };
        let lines: String = self.lines.iter().map(line).collect();
        format!("\n| {heading} | Vltava |\n|---|---|\n{lines}")
    }
}

/// Formats the values, scaled by `factor`, as `median unit (min–max)`. A single value has no range.
pub(crate) fn figure(figures: &[f64], factor: f64, digits: usize, unit: &str) -> String {
    spread(figures).map_or_else(
        || "–".to_owned(),
        |s| {
            let [median, min, max] = [s.median, s.min, s.max].map(|figure| figure * factor);
            match figures {
                [_] => format!("{median:.digits$}{unit}"),
                _ => format!("{median:.digits$}{unit} ({min:.digits$}–{max:.digits$})"),
            }
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_failed_subject_and_keeps_other_results() {
        let mut figures = Figures::default();
        figures.add("1 × 10 partitions: created", 1e3, 0, " ms", 0, 0.5);
        figures.failed("1 × 10 partitions", "Apache Kafka", &anyhow::anyhow!("no descriptors"));
        let table = figures.table("many partitions");
        assert!(table.contains("| 500 ms | – | – |"), "{table}");
        let said = "Apache Kafka did not get through 1 × 10 partitions: no descriptors.";
        assert!(table.ends_with(&format!("\n\n{said}\n")), "{table}");
    }
}
