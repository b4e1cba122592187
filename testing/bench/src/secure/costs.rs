//! Security benchmark results and their report section.

use std::fmt::Write;

use anyhow::Result;

use super::acls::{COUNT, Shape};
use super::{SETTINGS, TOPICS};
use crate::driver::Cost;
use crate::figures::{Figures, SUBJECTS, figure};
use crate::listeners::{CIPHER, MECHANISM, VERSION};
use crate::rows::{PARTITIONS, Row};
use crate::stats::ratios;

#[derive(Debug)]
pub(crate) struct Costs {
    pub(super) rows: Vec<Row>,
    /// Records per CPU second: `[row][setting][subject]` → one value per run.
    rates: Vec<[[Vec<f64>; SUBJECTS]; SETTINGS.len()]>,
    pub(super) connecting: Figures,
    /// Seconds, by shape.
    decisions: [Vec<f64>; Shape::ALL.len()],
}

impl Costs {
    /// Keeps only the rows that this part measures.
    pub(crate) fn new(mut rows: Vec<Row>) -> Self {
        rows.retain(|row| TOPICS.contains(&row.topic));
        let rates = rows.iter().map(|_| Default::default()).collect();
        Self { rows, rates, connecting: Figures::default(), decisions: Default::default() }
    }

    pub(super) fn add(&mut self, row: usize, setting: usize, subject: usize, cost: Cost) {
        self.rates[row][setting][subject].push(cost.records as f64 / cost.cpu_seconds);
    }

    /// Measures decisions in this process; no broker should run meanwhile.
    pub(crate) fn measure_decisions(&mut self) -> Result<()> {
        for (shape, seconds) in Shape::ALL.iter().zip(&mut self.decisions) {
            seconds.push(shape.seconds_of_decision()?);
        }
        Ok(())
    }

    /// Returns the section's text and tables, or `None` if the part was not measured.
    pub(crate) fn text_and_tables(&self) -> Option<(String, String)> {
        if self.connecting.is_empty() {
            return None;
        }
        let text = format!(
            "Records per broker CPU second, with {PARTITIONS} partitions, acks=all and \
             **Vltava's default flush off**. One broker has three listeners and uses {VERSION}, \
             `{CIPHER}`, an ECDSA P-256 server certificate and {MECHANISM}. Its {COUNT} ACLs are \
             always loaded, but the client is a super user except in the ACLs rows. A *step* is \
             the CPU per record relative to the row above.\n\nA new connection sends one \
             Metadata request and closes, without TLS session resumption. An authorization is \
             one in-process call to Vltava's authorizer, for ACLs in random order."
        );
        let connecting = self.connecting.table("broker CPU for a new connection");
        Some((text, self.table_of_rows() + &connecting + &self.table_of_decisions()))
    }

    fn table_of_rows(&self) -> String {
        let mut text = "\n| row | setting | Vltava | Apache Kafka 4.3.1 | ratio | step, Vltava | step, Kafka |\n\
                        |---|---|---|---|---|---|---|\n"
            .to_owned();
        for (row, rates) in self.rows.iter().zip(&self.rates) {
            let mut above = &Default::default();
            for (setting, rate) in SETTINGS.iter().zip(rates) {
                let [ours, kafka] = rate.each_ref().map(|rate| figure(rate, 1e-3, 1, " k"));
                let ratio = times(&rate[0], &rate[1]);
                let (name, steps) = (row.name, steps(above, rate));
                // Writing to a String cannot fail.
                let _ = writeln!(
                    text,
                    "| {name} | {setting} | {ours} | {kafka} | **{ratio}** | {steps} |"
                );
                above = rate;
            }
        }
        text
    }

    fn table_of_decisions(&self) -> String {
        let mut text = format!("\n| one authorization among {COUNT} ACLs | Vltava |\n|---|---|\n");
        for (shape, seconds) in Shape::ALL.iter().zip(&self.decisions) {
            let _ = writeln!(text, "| {} | {} |", shape.name(), figure(seconds, 1e6, 2, " µs"));
        }
        text
    }
}

fn times(a: &[f64], b: &[f64]) -> String {
    figure(&ratios(a, b), 1.0, 2, "×")
}

/// Formats each subject's change from the previous setting.
fn steps(above: &[Vec<f64>; SUBJECTS], rates: &[Vec<f64>; SUBJECTS]) -> String {
    format!("{} | {}", times(&above[0], &rates[0]), times(&above[1], &rates[1]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_is_compared_with_kafka_and_with_the_setting_above() {
        let mut costs = Costs::new(crate::rows::matching(""));
        assert_eq!(costs.rows.len(), 4);
        costs.rates[0][0] = [vec![8e3], vec![3e3]];
        costs.rates[0][1] = [vec![4e3], vec![1e3]];
        let table = costs.table_of_rows();
        assert!(table.contains("| plain | 8.0 k | 3.0 k | **2.67×** | – | – |"), "{table}");
        assert!(table.contains("| TLS | 4.0 k | 1.0 k | **4.00×** | 2.00× | 3.00× |"), "{table}");
    }
}
