//! Stores the results and generates the documentation's tables and chart from them.

mod chart;
mod metric;
mod results;
mod summary;
mod table;

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result, ensure};

pub(crate) use self::results::{Measurement, Results};
pub(crate) use self::summary::summary;
pub(crate) use self::table::tables;

const PAGE: &str = "performance.md";
const CHART: &str = "images/performance.svg";
const BEGIN: &str = "<!-- begin ";
const END: &str = "<!-- end -->";

/// Saves the results, and then the files generated from them.
pub(crate) fn write(results: &Results, docs: &Path) -> Result<()> {
    let page = std::fs::read_to_string(docs.join(PAGE))
        .with_context(|| format!("failed to read {PAGE} in {}; set --docs", docs.display()))?;
    replace(&docs.join(results::FILE), &results.to_json()?)?;
    replace(&docs.join(CHART), &chart::svg(&results.measurements))?;
    replace(&docs.join(PAGE), &fill(&page, &results.measurements)?)
}

/// Writes atomically, so that an interrupted run keeps the earlier results.
fn replace(path: &Path, contents: &str) -> Result<()> {
    let temporary = path.with_extension("tmp");
    path.parent()
        .map_or(Ok(()), std::fs::create_dir_all)
        .and_then(|()| std::fs::write(&temporary, contents))
        .and_then(|()| std::fs::rename(&temporary, path))
        .with_context(|| format!("failed to write {}", path.display()))
}

/// Replaces the text between each `<!-- begin TABLE -->` and the next `<!-- end -->`.
fn fill(page: &str, measurements: &[Measurement]) -> Result<String> {
    let mut missing: BTreeSet<_> = measurements.iter().map(|m| m.workload.table.as_str()).collect();
    let mut sections = page.split(BEGIN);
    let mut filled = sections.next().unwrap_or_default().to_owned();
    for section in sections {
        let table = section.split(' ').next().unwrap_or_default();
        let (_, rest) =
            section.split_once(END).with_context(|| format!("{PAGE}: {table} lacks {END}"))?;
        let rows: Vec<_> = measurements.iter().filter(|m| m.workload.table == table).collect();
        filled += &format!("{BEGIN}{table} -->\n\n{}\n{END}{rest}", tables(&rows));
        missing.remove(table);
    }
    ensure!(missing.is_empty(), "{PAGE} needs a `{BEGIN}TABLE -->` marker for {missing:?}");
    Ok(filled)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::harness::{Kind, Role, Round, Series, WarmUp, Workload};

    fn example() -> Measurement {
        let series = |name: &str, role, warm_up, peak_bytes, cpu: [f64; 3]| {
            let round = Round { records: 12_000, seconds: 2.0, peak_bytes, ..Round::default() };
            let rounds = cpu.map(|cpu_seconds| Round { cpu_seconds, ..round }).into();
            Series { name: name.to_owned(), role, is_averaged: false, warm_up, rounds }
        };
        let stable = WarmUp::Stable { rounds: 2 };
        let rising = WarmUp::LimitReached { rounds: 9 };
        let series = vec![
            series("Vltava", Role::Subject, stable, 10 << 20, [1.0, 2.0, 4.0]),
            series("Kafka", Role::Peer, rising, 50 << 20, [3.0, 12.0, 8.0]),
        ];
        Measurement::new(Workload::new("a", "A & B").table("broker").charted(), series)
    }

    #[test]
    fn documentation_matches_the_results() {
        let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs");
        let measurements = Results::load(&docs).unwrap().measurements;
        let read = |name| std::fs::read_to_string(docs.join(name)).unwrap();
        let remedy = "is outdated; run `cargo run --bin bench -- --render`";
        assert!(read(PAGE) == fill(&read(PAGE), &measurements).unwrap(), "{PAGE} {remedy}");
        assert!(read(CHART) == chart::svg(&measurements), "{CHART} {remedy}");
    }

    #[test]
    fn table_pairs_rounds_and_marks_an_incomplete_warm_up() {
        let table = tables(&[&example()]);
        let rows = "| A & B | Vltava | 6.00 | 6.00 (3.00–12.0) | 10.0 |\n\
                    | | Kafka † | 6.00 | 1.50 (1.00–4.00) | 50.0 |\n\
                    | | Vltava vs Kafka † | **1.00×** | **3.00×** (2.00–6.00) | **5.00×** |\n";
        assert!(table.contains(rows) && table.contains(metric::WARM_UP_NOTE), "{table}");
    }

    #[test]
    fn table_reports_commits_per_second() {
        let mut measurement = example();
        measurement.workload.kind = Kind::Commits;
        let table = tables(&[&measurement]);
        for text in ["| Commits/s | Commits/CPU s |", "| Kafka † | 6000 | 1500 (", "**3.00×**"] {
            assert!(table.contains(text), "{text}: {table}");
        }
    }

    #[test]
    fn summary_has_the_geometric_mean_of_averaged_subjects() {
        let mut first = example();
        assert_eq!(summary(&[&first, &first]), "");
        first.series[0].is_averaged = true;
        let mut second = first.clone();
        second.series[0].rounds.iter_mut().for_each(|round| round.records *= 4);
        let rows = "| A & B † | 3.00× |\n| A & B † | 12.0× |\n| Geometric mean | **6.00×** |\n";
        let table = tables(&[&first, &second]);
        assert!(table.contains(rows), "{table}");
    }

    #[test]
    fn chart_escapes_text_and_marks_an_incomplete_warm_up() {
        let svg = chart::svg(&[example()]);
        for text in [">A &amp; B<", ">3.0× †<", metric::WARM_UP_NOTE] {
            assert!(svg.contains(text), "{text}: {svg}");
        }
    }

    #[test]
    fn replaces_only_marked_sections() {
        let page = fill("a\n<!-- begin broker -->\nstale\n<!-- end -->\nz", &[example()]).unwrap();
        assert!(page.starts_with("a\n") && page.ends_with("\nz") && !page.contains("stale"));
        assert_eq!(fill(&page, &[example()]).unwrap(), page);
        assert!(fill("<!-- begin broker -->", &[example()]).is_err());
        assert!(fill("no marker", &[example()]).is_err());
    }
}
