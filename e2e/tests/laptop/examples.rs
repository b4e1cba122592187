//! Every example runs unmodified, and its embedded tests pass.

use std::collections::BTreeMap;
use std::fs;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::repository;
use e2e::text::{self, Counts};
use e2e::{dashboard, event_time, vltava};

use crate::project::Project;

#[test]
fn wordcount_counts_its_text() -> Result<()> {
    let project = Project::copy_of("wordcount")?;
    let output = project.run_once()?;
    let difference =
        text::difference(&project.expected("lines.txt")?, &project.counts("counts.txt")?);
    ensure!(difference.is_none(), "{}\n{output}", difference.unwrap_or_default());
    Ok(())
}

#[test]
fn counts_unterminated_last_line_at_end_of_input() -> Result<()> {
    let project = Project::copy_of("wordcount")?;
    fs::write(project.path("lines.txt"), "first\nlast")?;
    let output = project.run_once()?;
    let counts = project.counts("counts.txt")?;
    ensure!(counts.get("last") == Some(&1) && counts.len() == 2, "{counts:?}\n{output}");
    // The late terminator must not count as a line.
    project.append("lines.txt", "\nlast\n")?;
    project.run_once()?;
    let counts = project.counts("counts.txt")?;
    ensure!(counts.get("last") == Some(&2) && counts.len() == 2, "{counts:?}");
    Ok(())
}

#[test]
fn users_per_region_follows_moves() -> Result<()> {
    let project = Project::copy_of("users-per-region")?;
    let output = project.run_once()?;
    let mut region_of = BTreeMap::new();
    for line in fs::read_to_string(project.path("moves.txt"))?.lines() {
        if let [user, region] = line.split(' ').collect::<Vec<_>>()[..] {
            region_of.insert(user.to_owned(), region.to_owned());
        }
    }
    let mut expected = Counts::new();
    for region in region_of.values() {
        *expected.entry(region.clone()).or_default() += 1;
    }
    let mut found = project.counts("regions.txt")?;
    // An emptied region ends with a count of 0.
    found.retain(|_, count| *count > 0);
    let difference = text::difference(&expected, &found);
    ensure!(difference.is_none(), "{}\n{output}", difference.unwrap_or_default());
    Ok(())
}

#[test]
fn windows_and_joins_match_reference() -> Result<()> {
    for example in event_time::EXAMPLES {
        let project = Project::copy_of(example.name)?;
        let expected = example.expected(&fs::read_to_string(project.path(event_time::INPUT))?)?;
        let output = project.run_once()?;
        let difference = text::difference(&expected, &project.counts(event_time::OUTPUT)?);
        ensure!(difference.is_none(), "{}: {difference:?}\n{output}", example.name);
        let lines = project.lines(event_time::OUTPUT)?;
        ensure!(lines.values().all(|times| *times == 1), "{}: {lines:?}", example.name);
    }
    Ok(())
}

#[test]
fn daily_report_matches_sums_in_cents() -> Result<()> {
    let project = Project::copy_of("daily-report")?;
    let mut sales = BTreeMap::<String, Vec<u64>>::new();
    for line in fs::read_to_string(project.path("sales.csv"))?.lines().skip(1) {
        if let [time, shop, .., quantity, price] = line.split(',').collect::<Vec<_>>()[..] {
            let cents = quantity.parse::<u64>()? * price.replace('.', "").parse::<u64>()?;
            sales.entry(format!("{},{shop}", &time[..10])).or_default().push(cents);
        }
    }
    let money = |cents: u64| format!("{}.{:02}", cents / 100, cents % 100);
    let row = |(day_and_shop, cents): (String, Vec<u64>)| {
        let total: u64 = cents.iter().sum();
        let tax = (total * 21 + 50) / 100;
        (format!("{day_and_shop},{},{},{}", cents.len(), money(total), money(tax)), 1)
    };
    let expected: BTreeMap<String, u64> = sales.into_iter().map(row).collect();
    let output = project.run_once()?;
    let found = project.lines("report.csv")?;
    ensure!(found == expected, "expected {expected:?}, found {found:?}\n{output}");
    Ok(())
}

#[test]
fn dashboard_shows_stores_and_follows_new_orders() -> Result<()> {
    let project = Project::copy_of("dashboard")?;
    let server = project.start()?.wait_for_log("/stores")?;
    let log = server.log();
    let url = log.split("queries at ").nth(1).and_then(|rest| rest.split_once("/stores"));
    let url = url.with_context(|| format!("no address in {log}"))?.0;
    let orders = || fs::read_to_string(project.path(event_time::INPUT));
    dashboard::wait_for_orders(&[url], &orders()?)?;
    project.append(event_time::INPUT, dashboard::LATER_ORDER)?;
    dashboard::wait_for_orders(&[url], &orders()?)?;
    server.terminate()
}

#[test]
fn embedded_tests_pass() -> Result<()> {
    for entry in fs::read_dir(repository("examples"))? {
        let app = entry?.path().join("app.yaml");
        if app.exists() {
            vltava::run(&["app", "test", &app.to_string_lossy()], "")?;
        }
    }
    Ok(())
}

#[test]
fn processes_appended_lines_and_resumes_after_ctrl_c() -> Result<()> {
    let project = Project::copy_of("wordcount")?;
    let server = project.start()?;
    project.wait_for_counts("counts.txt", &project.expected("lines.txt")?)?;
    project.append("lines.txt", "Vltava vltava\n")?;
    project.wait_for_counts("counts.txt", &project.expected("lines.txt")?)?;
    server.terminate()?;

    let before = project.size("counts.txt");
    project.append("lines.txt", "and once more: Vltava\n")?;
    project.run_once()?;
    let difference =
        text::difference(&project.expected("lines.txt")?, &project.counts("counts.txt")?);
    ensure!(difference.is_none(), "{}", difference.unwrap_or_default());
    // Four words were new, not the whole text again.
    let written = project.size("counts.txt") - before;
    ensure!(written < 200, "{written} bytes were written for one line");
    Ok(())
}
