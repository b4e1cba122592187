//! The tables of the report, each with its target.

use std::collections::BTreeMap;

use clap::ValueEnum;

use super::job::{Guarantee, System};
use super::report::{Cost, Report};
use super::rows;
use crate::figures::figure;
use crate::stats::{ratios, spread};

const MIN_SPEEDUP: f64 = 8.0;
const MIN_DECLARED_SHARE: f64 = 0.7;
const MIN_RESTORATION_SPEEDUP: f64 = 10.0;
const MAX_P99_MS: f64 = 10.0;
const MAX_IDLE_MB: f64 = 40.0;

/// `None` without lines. Cells are separated by ` | `.
fn table(heading: &str, lines: impl Iterator<Item = String>) -> Option<String> {
    let lines: Vec<String> = lines.map(|line| format!("| {line} |")).collect();
    let rule = "|---".repeat(heading.split(" | ").count());
    (!lines.is_empty()).then(|| format!("| {heading} |\n{rule}|\n{}", lines.join("\n")))
}

/// By the median.
fn verdict(figures: &[f64], is_met: impl Fn(f64) -> bool) -> &'static str {
    spread(figures).map_or("–", |s| if is_met(s.median) { "met" } else { "missed" })
}

/// One figure of each run.
fn of<K: Ord, T>(runs: &BTreeMap<K, Vec<T>>, key: K, part: impl Fn(&T) -> f64) -> Vec<f64> {
    runs.get(&key).into_iter().flatten().map(part).collect()
}

/// The rows that `system` has run.
fn measured(report: &Report, system: System) -> impl Iterator<Item = (&'static str, Guarantee)> {
    let all = Guarantee::value_variants().iter();
    all.flat_map(|guarantee| rows::ALL.map(|row| (row.name, *guarantee)))
        .filter(move |(row, guarantee)| report.throughput.contains_key(&(*row, *guarantee, system)))
}

pub(super) fn throughput(report: &Report) -> Option<String> {
    let heading = format!(
        "row | guarantee | records | Vltava | Kafka Streams | ratio | {MIN_SPEEDUP}× | wall s, Vltava : Kafka | peak MB, Vltava : Kafka"
    );
    let lines = measured(report, System::Rust).map(|(row, guarantee)| {
        let both = |part: fn(&Cost) -> f64| {
            [System::Rust, System::Kafka].map(|s| of(&report.throughput, (row, guarantee, s), part))
        };
        let shown = |figures: [Vec<f64>; 2], factor, digits, unit| {
            figures.map(|figures| figure(&figures, factor, digits, unit))
        };
        let ([records, _], rates) = (both(|c| c.amount), both(Cost::per_cpu_second));
        let ratio = ratios(&rates[0], &rates[1]);
        let cells = [
            format!("{row} | {} | {:.0}", guarantee.name(), records[0]),
            shown(rates, 1e-3, 0, " k").join(" | "),
            format!("**{}**", figure(&ratio, 1.0, 2, "×")),
            verdict(&ratio, |ratio| ratio >= MIN_SPEEDUP).to_owned(),
            shown(both(|c| c.wall_seconds), 1.0, 1, "").join(" : "),
            shown(both(|c| c.peak_bytes), 1e-6, 0, "").join(" : "),
        ];
        cells.join(" | ")
    });
    table(&heading, lines)
}

pub(super) fn declared(report: &Report) -> Option<String> {
    let target = MIN_DECLARED_SHARE * 100.0;
    let lines = measured(report, System::Declared).map(|(row, guarantee)| {
        let [yaml, rust] = [System::Declared, System::Rust]
            .map(|system| of(&report.throughput, (row, guarantee, system), Cost::per_cpu_second));
        let share = ratios(&yaml, &rust);
        let met = verdict(&share, |share| share >= MIN_DECLARED_SHARE);
        let [yaml, rust] = [yaml, rust].map(|rates| figure(&rates, 1e-3, 0, " k"));
        let share = figure(&share, 100.0, 0, " %");
        format!("{row} | {} | {yaml} | {rust} | **{share}** | {met}", guarantee.name())
    });
    table(&format!("row | guarantee | YAML | Rust | YAML : Rust | {target:.0} %"), lines)
}

pub(super) fn restoration(report: &Report) -> Option<String> {
    let megabytes = report.restoration.values().flatten().next()?.amount / 1e6;
    let line = |name: &str, part: fn(&Cost) -> f64, has_target: bool| {
        let [ours, kafka] = [System::Rust, System::Kafka].map(|s| of(&report.restoration, s, part));
        let ratio = ratios(&kafka, &ours);
        let met =
            if has_target { verdict(&ratio, |r| r >= MIN_RESTORATION_SPEEDUP) } else { "–" };
        let [ours, kafka] = [ours, kafka].map(|figures| figure(&figures, 1.0, 1, ""));
        format!("{name} | {ours} | {kafka} | **{}** | {met}", figure(&ratio, 1.0, 2, "×"))
    };
    let lines = [
        line("CPU seconds", |cost| cost.cpu_seconds, true),
        line("wall seconds", |cost| cost.wall_seconds, true),
        line("peak MB", |cost| cost.peak_bytes / 1e6, false),
    ];
    let heading = format!(
        "{megabytes:.0} MB of state | Vltava | Kafka Streams | Kafka : Vltava | {MIN_RESTORATION_SPEEDUP}×"
    );
    table(&heading, lines.into_iter())
}

pub(super) fn latency(report: &Report) -> Option<String> {
    let lines = report.latency.keys().map(|&key| {
        let rate = figure(&of(&report.latency, key, |l| l.rate), 1e-3, 0, " k");
        let p50 = figure(&of(&report.latency, key, |l| l.p50_ms), 1.0, 1, " ms");
        let (p99, (rate_of, system)) = (of(&report.latency, key, |l| l.p99_ms), key);
        let met =
            if system == System::Kafka { "–" } else { verdict(&p99, |ms| ms <= MAX_P99_MS) };
        let p99 = figure(&p99, 1.0, 1, " ms");
        format!("{} | {} | {rate} | {p50} | **{p99}** | {met}", system.name(), rate_of.name())
    });
    table(&format!("worker | half load of | records a second | p50 | p99 | {MAX_P99_MS} ms"), lines)
}

pub(super) fn idle(report: &Report) -> Option<String> {
    let lines = report.idle_bytes.iter().map(|(system, bytes)| {
        let is_small = |bytes| bytes <= MAX_IDLE_MB * 1e6;
        let met = if *system == System::Kafka { "–" } else { verdict(bytes, is_small) };
        format!("{} | **{}** | {met}", system.name(), figure(bytes, 1e-6, 0, " MB"))
    });
    table(&format!("worker | resident memory | {MAX_IDLE_MB} MB"), lines)
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command, FromArgMatches};

    use super::*;
    use crate::streams::Options;

    #[test]
    fn a_row_says_whether_it_meets_its_target() {
        let no_options = Options::augment_args(Command::new("bench")).get_matches_from(["bench"]);
        let mut report = Report::new(Options::from_arg_matches(&no_options).unwrap());
        assert!(report.section("").is_none());
        let systems = [(System::Kafka, 4.0), (System::Rust, 0.5), (System::Declared, 1.0)];
        for (system, cpu_seconds) in systems {
            let cost = Cost { amount: 1e5, cpu_seconds, wall_seconds: 2.0, peak_bytes: 5e7 };
            report.throughput.insert(("word count", Guarantee::ExactlyOnce, system), vec![cost]);
        }
        let line = "| word count | exactly-once | 100000 | 200 k | 25 k | **8.00×** | met | 2.0 : 2.0 | 50 : 50 |";
        assert_eq!(throughput(&report).unwrap().lines().last(), Some(line));
        assert!(declared(&report).unwrap().ends_with("| 100 k | 200 k | **50 %** | missed |"));
    }
}
