use std::collections::BTreeMap;

use clap::ValueEnum;

use super::job::{Guarantee, System};
use super::report::{Cost, Report};
use super::rows;
use crate::figures::figure;
use crate::stats::ratios;

/// `None` without lines. Cells are separated by ` | `.
fn table(heading: &str, lines: impl Iterator<Item = String>) -> Option<String> {
    let lines: Vec<String> = lines.map(|line| format!("| {line} |")).collect();
    let rule = "|---".repeat(heading.split(" | ").count());
    (!lines.is_empty()).then(|| format!("| {heading} |\n{rule}|\n{}", lines.join("\n")))
}

/// One figure of each run.
fn of<K: Ord, T>(runs: &BTreeMap<K, Vec<T>>, key: K, part: impl Fn(&T) -> f64) -> Vec<f64> {
    runs.get(&key).into_iter().flatten().map(part).collect()
}

fn measured(report: &Report, system: System) -> impl Iterator<Item = (&'static str, Guarantee)> {
    let all = Guarantee::value_variants().iter();
    all.flat_map(|guarantee| rows::ALL.map(|row| (row.name, *guarantee)))
        .filter(move |(row, guarantee)| report.throughput.contains_key(&(*row, *guarantee, system)))
}

pub(super) fn throughput(report: &Report) -> Option<String> {
    let heading = "row | guarantee | records | Vltava | Kafka Streams | ratio | wall s, Vltava : Kafka | peak MB, Vltava : Kafka";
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
            shown(both(|c| c.wall_seconds), 1.0, 1, "").join(" : "),
            shown(both(|c| c.peak_bytes), 1e-6, 0, "").join(" : "),
        ];
        cells.join(" | ")
    });
    table(heading, lines)
}

pub(super) fn declared(report: &Report) -> Option<String> {
    let lines = measured(report, System::Declared).map(|(row, guarantee)| {
        let [yaml, rust] = [System::Declared, System::Rust]
            .map(|system| of(&report.throughput, (row, guarantee, system), Cost::per_cpu_second));
        let share = ratios(&yaml, &rust);
        let [yaml, rust] = [yaml, rust].map(|rates| figure(&rates, 1e-3, 0, " k"));
        let share = figure(&share, 100.0, 0, " %");
        format!("{row} | {} | {yaml} | {rust} | **{share}**", guarantee.name())
    });
    table("row | guarantee | YAML | Rust | YAML : Rust", lines)
}

pub(super) fn restoration(report: &Report) -> Option<String> {
    let megabytes = report.restoration.values().flatten().next()?.amount / 1e6;
    let line = |name: &str, part: fn(&Cost) -> f64| {
        let [ours, kafka] = [System::Rust, System::Kafka].map(|s| of(&report.restoration, s, part));
        let ratio = ratios(&kafka, &ours);
        let [ours, kafka] = [ours, kafka].map(|figures| figure(&figures, 1.0, 1, ""));
        format!("{name} | {ours} | {kafka} | **{}**", figure(&ratio, 1.0, 2, "×"))
    };
    let lines = [
        line("CPU seconds", |cost| cost.cpu_seconds),
        line("wall seconds", |cost| cost.wall_seconds),
        line("peak MB", |cost| cost.peak_bytes / 1e6),
    ];
    let heading = format!("{megabytes:.0} MB of state | Vltava | Kafka Streams | Kafka : Vltava");
    table(&heading, lines.into_iter())
}

pub(super) fn latency(report: &Report) -> Option<String> {
    let lines = report.latency.keys().map(|&key| {
        let rate = figure(&of(&report.latency, key, |l| l.rate), 1e-3, 0, " k");
        let p50 = figure(&of(&report.latency, key, |l| l.p50_ms), 1.0, 1, " ms");
        let (p99, (rate_of, system)) = (of(&report.latency, key, |l| l.p99_ms), key);
        let p99 = figure(&p99, 1.0, 1, " ms");
        format!("{} | {} | {rate} | {p50} | **{p99}**", system.name(), rate_of.name())
    });
    table("worker | half load of | records a second | p50 | p99", lines)
}

pub(super) fn idle(report: &Report) -> Option<String> {
    let lines = report.idle_bytes.iter().map(|(system, bytes)| {
        format!("{} | **{}**", system.name(), figure(bytes, 1e-6, 0, " MB"))
    });
    table("worker | resident memory", lines)
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command, FromArgMatches};

    use super::*;
    use crate::streams::Options;

    #[test]
    fn rows_show_rates_and_ratios() {
        let no_options = Options::augment_args(Command::new("bench")).get_matches_from(["bench"]);
        let mut report = Report::new(Options::from_arg_matches(&no_options).unwrap());
        assert!(report.section("").is_none());
        let systems = [(System::Kafka, 4.0), (System::Rust, 0.5), (System::Declared, 1.0)];
        for (system, cpu_seconds) in systems {
            let cost = Cost { amount: 1e5, cpu_seconds, wall_seconds: 2.0, peak_bytes: 5e7 };
            report.throughput.insert(("word count", Guarantee::ExactlyOnce, system), vec![cost]);
        }
        let line = "| word count | exactly-once | 100000 | 200 k | 25 k | **8.00×** | 2.0 : 2.0 | 50 : 50 |";
        assert_eq!(throughput(&report).unwrap().lines().last(), Some(line));
        assert!(declared(&report).unwrap().ends_with("| 100 k | 200 k | **50 %** |"));
    }
}
