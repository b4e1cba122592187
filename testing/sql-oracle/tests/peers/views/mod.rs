//! Compares generated views with PostgreSQL's result for their query, after each round of changes.
//!
//! Both executors are checked: the batch executor on the current rows, and the incremental one on
//! their changes, with varied partitions, batch sizes, memory and restarts.

mod database;
mod query;
mod scalar;

use std::sync::Arc;

use anyhow::Result;
use sql::execute;
use sql::{Program, Query};
use sql_expr::Context;
use sql_incremental::{Dataflow, Driver, DriverOptions, Limits, Options};
use sql_types::{Datum, Error, Zone};

use self::database::{Change, Database};
use self::query::{Generator, View};
use crate::Random;
use crate::outcome::{EmptyCatalog, Failure, Outcome, TextRow, capture, to_text};
use crate::postgres::Postgres;
use crate::report::Report;

const DEFAULT_COUNT: u64 = 150;
const MAX_REJECTED_PERCENT: usize = 5;
/// The first round has no changes, so it checks the view of empty inputs.
const ROUNDS: usize = 6;
const MAX_CHANGES_PER_ROUND: usize = 24;
/// A dataflow that needs more steps in one round is treated as stuck.
const MAX_STEPS: usize = 200_000;
/// The number of differing rows in the report.
const MAX_SHOWN_ROWS: usize = 8;

#[test]
fn views_have_the_rows_of_postgresql() -> Result<()> {
    let postgres = Postgres::connect()?;
    let mut report = Report::default();
    for seed in crate::seeds("VLTAVA_SQL_VIEWS", DEFAULT_COUNT)? {
        let mut random = Random::new(seed);
        let view = Generator::view(&mut random);
        let problem = check(&postgres, &view, &mut random)?;
        match problem {
            None => report.add_match(),
            Some(Problem::Rejected(failure)) => report.add_rejection(&failure),
            Some(Problem::Mismatch { group, details }) => {
                report.add_mismatch(&group, &view.as_program(), &format!("seed {seed}\n{details}"));
            }
        }
    }
    report.finish(MAX_REJECTED_PERCENT)
}

enum Problem {
    Rejected(Failure),
    Mismatch { group: String, details: String },
}

impl Problem {
    fn failed(executor: &str, failure: Failure) -> Self {
        if failure.is_rejection() {
            return Self::Rejected(failure);
        }
        Self::Mismatch { group: format!("{executor}: {failure}"), details: String::new() }
    }

    /// Compares two bags of rows.
    fn find(executor: &str, actual: Outcome<Vec<TextRow>>, expected: &[TextRow]) -> Option<Self> {
        let mut extra = match actual {
            Ok(rows) => rows,
            Err(failure) => return Some(Self::failed(executor, failure)),
        };
        extra.sort();
        let mut missing = Vec::new();
        for row in expected {
            match extra.binary_search(row) {
                Ok(index) => drop(extra.remove(index)),
                Err(_) => missing.push(row.clone()),
            }
        }
        if missing.is_empty() && extra.is_empty() {
            return None;
        }
        let details = format!("missing {}\nextra {}\n", describe(&missing), describe(&extra));
        Some(Self::Mismatch { group: format!("{executor}: other rows"), details })
    }

    fn with_context(mut self, context: &str) -> Self {
        if let Self::Mismatch { details, .. } = &mut self {
            details.push_str(context);
        }
        self
    }
}

/// Returns the first problem of a view. If only the dataflow rejects it, the batch executor is still
/// checked.
fn check(postgres: &Postgres, view: &View, random: &mut Random) -> Result<Option<Problem>> {
    let declarations = Database::declarations();
    let text = format!("{declarations}{}", view.as_query());
    let query = match capture(&text, || Query::compile(&text, &EmptyCatalog)) {
        Ok(query) => query,
        Err(failure) => return Ok(Some(Problem::failed("planner", failure))),
    };
    let program = format!("{declarations}{}", view.as_program());
    let options = Options { is_single_task: random.chance(15) };
    let driver_options = driver_options(random);
    let mut driver = capture(&program, || {
        let dataflow = Dataflow::plan(&Program::compile(&program, &EmptyCatalog)?, options)?;
        Driver::new(Arc::new(dataflow), driver_options)
    });

    let mut database = Database::default();
    for round in 0..ROUNDS {
        let count = if round == 0 { 0 } else { 1 + random.below(MAX_CHANGES_PER_ROUND) };
        let changes: Vec<_> = (0..count).map(|_| database.change(random)).collect();
        let reference = view.as_reference(database.common_table_expressions());
        let context = format!("round {round}, {options:?}, {driver_options:?}\n{reference}");
        let expected = match postgres.rows(&reference)? {
            Ok(rows) => rows,
            Err(failure) => {
                let group = format!("PostgreSQL: {failure}");
                return Ok(Some(Problem::Mismatch { group, details: context }));
            }
        };
        let actual = capture(&text, || {
            let limits = execute::Limits::default();
            to_texts(&execute::run(&query.plan, &database, &Context::default(), limits)?)
        });
        let mut problem = Problem::find("batch executor", actual, &expected);
        if let (None, Ok(driver)) = (&problem, &mut driver) {
            let actual = capture(&program, || apply(driver, &changes, random));
            problem = Problem::find("dataflow", actual, &expected);
        }
        if let Some(problem) = problem {
            return Ok(Some(problem.with_context(&context)));
        }
    }
    Ok(driver.err().map(|failure| Problem::failed("dataflow planner", failure)))
}

fn driver_options(random: &mut Random) -> DriverOptions {
    let seed = random.below(1 << 30) as u64;
    DriverOptions {
        partitions: random.pick(&[1, 2, 3, 5]),
        seed: random.chance(85).then_some(seed),
        batch_rows: random.pick(&[1, 3, 16, 512]),
        restart_one_in: random.pick(&[0, 5, 20]),
        limits: Limits { memory_bytes: random.pick(&[2000, 1 << 20]), ..Limits::default() },
        ..DriverOptions::default()
    }
}

/// Processes changes, and returns the contents of the view's topic.
fn apply(
    driver: &mut Driver,
    changes: &[Change],
    random: &mut Random,
) -> sql_types::Result<Vec<TextRow>> {
    for change in changes {
        if let Some(source) = driver.source(change.relation) {
            driver.append(source, change.partition, &change.values()?, change.weight);
        }
        // Some changes arrive while the results of earlier ones are still in an exchange.
        if random.chance(30) {
            driver.step()?;
        }
    }
    let mut steps = 0;
    while driver.step()? {
        steps += 1;
        if steps > MAX_STEPS {
            return Err(Error::internal("the dataflow does not finish"));
        }
    }
    if let Some(rejection) = driver.take_rejections().first() {
        return Err(Error::internal(format_args!("a row failed: {:?}", rejection.failure.cause)));
    }
    let sink = driver.sink(View::NAME).ok_or_else(|| Error::internal("the view has no sink"))?;
    to_texts(&driver.rows(sink))
}

fn to_texts(rows: &[Vec<Datum>]) -> sql_types::Result<Vec<TextRow>> {
    let zone = Zone::default();
    rows.iter().map(|row| row.iter().map(|value| to_text(value, &zone)).collect()).collect()
}

fn describe(rows: &[TextRow]) -> String {
    let shown = rows.iter().take(MAX_SHOWN_ROWS).map(|row| {
        let values: Vec<_> = row.iter().map(|value| value.as_deref().unwrap_or("NULL")).collect();
        format!("({})", values.join(", "))
    });
    format!("{} rows: {}", rows.len(), shown.collect::<Vec<_>>().join(" "))
}
