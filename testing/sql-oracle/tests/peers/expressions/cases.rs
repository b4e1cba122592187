//! The distinct expressions of one time zone, with our results.

use std::collections::HashMap;

use anyhow::Result;
use sql::Query;
use sql::execute::{self, Limits, Scan, Sources};
use sql_expr::Context;
use sql_types::{Datum, Error};

use crate::outcome::{EmptyCatalog, Failure, Outcome, capture, to_text};
use crate::postgres::{Column, Postgres};
use crate::report::Report;

/// The number of expressions in one round trip.
const BATCH_SIZE: usize = 250;
/// Limits the rows of a set-returning function.
const MAX_ROWS: u32 = 2000;
/// A longer value does not become an operand, so that sizes do not multiply.
const MAX_OPERAND_BYTES: usize = 500;
/// The length of a result in the report.
const MAX_SHOWN_CHARS: usize = 300;
/// The functions for which PostgreSQL returns the inexact result of its C library, each with the
/// largest difference from glibc in units in the last place.
const INEXACT: [(&str, u64); 5] =
    [("cbrt", 3), ("||/", 3), ("asinh", 1), ("acosh", 1), ("atanh", 1)];

pub(super) type CaseId = usize;

#[derive(Debug)]
pub(super) struct Cases {
    zone: &'static str,
    /// Each case follows its operands.
    cases: Vec<Case>,
    by_query: HashMap<String, CaseId>,
}

#[derive(Debug)]
struct Case {
    query: String,
    /// The top-level function or syntax.
    label: String,
    operands: Vec<CaseId>,
    seed: u64,
    actual: Outcome<Column>,
}

impl Case {
    fn tolerance(&self) -> Option<u64> {
        INEXACT.iter().find(|(label, _)| *label == self.label).map(|(_, ulps)| *ulps)
    }

    fn matches(&self, expected: &Outcome<Column>) -> bool {
        let is_close = || {
            let difference =
                finite_float(&self.actual)?.to_bits().abs_diff(finite_float(expected)?.to_bits());
            Some(difference <= self.tolerance()?)
        };
        self.actual == *expected || is_close() == Some(true)
    }
}

impl Cases {
    pub(super) fn new(zone: &'static str) -> Self {
        Self { zone, cases: Vec::new(), by_query: HashMap::new() }
    }

    /// Evaluates an expression, unless it is already a case.
    pub(super) fn add(
        &mut self,
        sql: &str,
        label: &str,
        operands: Vec<CaseId>,
        seed: u64,
    ) -> CaseId {
        let query = format!("SELECT {sql}");
        if let Some(id) = self.by_query.get(&query) {
            return *id;
        }
        let statements = format!("SET TIME ZONE '{}'; {query}", self.zone);
        let actual = capture(&statements, || evaluate(&statements));
        let id = self.cases.len();
        self.by_query.insert(query.clone(), id);
        self.cases.push(Case { query, label: label.to_owned(), operands, seed, actual });
        id
    }

    pub(super) fn can_be_operand(&self, id: CaseId) -> bool {
        let case = &self.cases[id];
        case.tolerance().is_none()
            && case.actual.as_ref().is_ok_and(|column| {
                column.texts.iter().flatten().all(|text| text.len() <= MAX_OPERAND_BYTES)
            })
    }

    pub(super) fn compare(&self, postgres: &Postgres, report: &mut Report) -> Result<()> {
        postgres.execute(&format!("SET TIME ZONE '{}'", self.zone))?;
        let mut accepted = Vec::new();
        for (id, case) in self.cases.iter().enumerate() {
            match case.actual.as_ref().err().filter(|failure| failure.is_rejection()) {
                Some(failure) => report.add_rejection(failure),
                None => accepted.push(id),
            }
        }
        // Whether the case, or one of its subexpressions, is a mismatch.
        let mut contains_mismatch = vec![false; self.cases.len()];
        for batch in accepted.chunks(BATCH_SIZE) {
            let queries: Vec<_> = batch.iter().map(|id| self.cases[*id].query.as_str()).collect();
            for (id, expected) in batch.iter().zip(postgres.evaluate(&queries, MAX_ROWS)?) {
                let Case { query, label, operands, seed, actual } = &self.cases[*id];
                if operands.iter().any(|operand| contains_mismatch[*operand]) {
                    contains_mismatch[*id] = true;
                } else if self.cases[*id].matches(&expected) {
                    report.add_match();
                } else {
                    contains_mismatch[*id] = true;
                    let details = format!(
                        "PostgreSQL: {}\nVltava:     {}\nseed {seed}, time zone {}",
                        describe(&expected),
                        describe(actual),
                        self.zone
                    );
                    report.add_mismatch(label, query, &details);
                }
            }
        }
        Ok(())
    }
}

pub(super) fn evaluate(statements: &str) -> sql_types::Result<Column> {
    let Query { plan, zone, .. } = Query::compile(statements, &EmptyCatalog)?;
    let context = Context::new(zone);
    let limits = Limits { steps: MAX_ROWS.into(), ..Limits::default() };
    let rows = execute::run(&plan, &NoSources, &context, limits)?;
    let texts = rows.iter().map(|row| to_text(&row[0], context.zone()));
    let texts = texts.collect::<sql_types::Result<_>>()?;
    Ok(Column { type_name: plan.columns[0].ty.to_string(), texts })
}

fn finite_float(outcome: &Outcome<Column>) -> Option<f64> {
    let Column { type_name, texts } = outcome.as_ref().ok()?;
    let [Some(text)] = &texts[..] else { return None };
    let value: f64 = text.parse().ok()?;
    (type_name == "double precision" && value.is_finite()).then_some(value)
}

fn describe(outcome: &Outcome<Column>) -> String {
    let text = outcome.as_ref().map_or_else(Failure::to_string, |Column { type_name, texts }| {
        let show = |text: &Option<String>| match text {
            Some(text) => format!("{text:?}"),
            None => "NULL".to_owned(),
        };
        format!("{type_name} {}", texts.iter().map(show).collect::<Vec<_>>().join(", "))
    });
    match text.char_indices().nth(MAX_SHOWN_CHARS) {
        Some((end, _)) => format!("{}... ({} bytes)", &text[..end], text.len()),
        None => text,
    }
}

struct NoSources;

impl Sources for NoSources {
    fn scan(
        &self,
        _: &Scan<'_>,
        _: &mut dyn FnMut(&[Datum]) -> sql_types::Result<()>,
    ) -> sql_types::Result<()> {
        Err(Error::internal("an expression reads a source"))
    }
}
