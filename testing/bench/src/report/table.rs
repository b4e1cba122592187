//! Markdown tables of results.

use std::collections::BTreeSet;

use super::metric::{Metric, WARM_UP_NOTE, warm_up_mark};
use super::{Measurement, summary};
use crate::harness::stats::Spread;
use crate::harness::{Kind, Role};

/// Returns a table for each kind of workload, followed by notes.
pub(crate) fn tables(measurements: &[&Measurement]) -> String {
    if measurements.is_empty() {
        return "Not measured yet.\n".to_owned();
    }
    let mut text = String::new();
    for kind in [Kind::Throughput, Kind::Commits, Kind::Latency, Kind::Duration] {
        let of_kind = measurements.iter().filter(|m| m.workload.kind == kind);
        let body: String = of_kind.map(|measurement| rows(measurement)).collect();
        if !body.is_empty() {
            let headings = Metric::of(kind).map(Metric::heading).join(" | ");
            text += &format!("| Workload | System | {headings} |\n|---|---|--:|--:|--:|\n{body}\n");
        }
    }
    text += &summary(measurements);
    if text.contains('†') {
        text += &format!("{WARM_UP_NOTE}\n\n");
    }
    let runs: BTreeSet<_> =
        measurements.iter().map(|m| format!("on {} with {}", m.date, m.machine)).collect();
    text + &format!("Measured {}.\n", Vec::from_iter(runs).join(", and "))
}

fn rows(Measurement { workload, series, .. }: &Measurement) -> String {
    let metrics = Metric::of(workload.kind);
    let mut rows = Vec::new();
    for one in series {
        let cells = metrics.map(|metric| cell(metric.spread(one), number));
        rows.push(format!("{}{} | {}", one.name, warm_up_mark(&[one]), cells.join(" | ")));
    }
    let (subjects, others): (Vec<_>, Vec<_>) = series.iter().partition(|s| s.role == Role::Subject);
    for other in others {
        for subject in &subjects {
            let bold = |ratio| format!("**{}×**", number(ratio));
            let cells = metrics.map(|metric| cell(metric.ratio(subject, other), bold)).join(" | ");
            let mark = warm_up_mark(&[subject, other]);
            rows.push(format!("{} vs {}{mark} | {cells}", subject.name, other.name));
        }
    }
    format!("| {} | {} |\n", workload.title, rows.join(" |\n| | "))
}

fn cell(spread: Option<Spread>, format_median: fn(f64) -> String) -> String {
    let Some(spread) = spread else { return "–".to_owned() };
    let median = format_median(spread.median);
    let min = number(spread.min);
    let max = number(spread.max);
    if min == max { median } else { format!("{median} ({min}–{max})") }
}

pub(super) fn number(value: f64) -> String {
    let decimals = match value {
        100.0.. => 0,
        10.0.. => 1,
        0.1.. => 2,
        _ => 3,
    };
    format!("{value:.decimals$}")
}
