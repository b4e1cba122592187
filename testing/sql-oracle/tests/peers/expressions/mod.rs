//! Compares the type, the text and the SQLSTATE of generated expressions.
//!
//! Expressions are built from their leaves up, and each subexpression is also a case. A mismatch is
//! therefore reported for the smallest subexpression that has one. A subexpression that fails does
//! not become an operand, because PostgreSQL leaves the order of evaluation undefined.

mod cases;
mod generator;
mod grammar;
mod values;

use anyhow::Result;

use self::cases::Cases;
use self::generator::Generator;
use self::grammar::Grammar;
use crate::postgres::Postgres;
use crate::report::Report;

const DEFAULT_COUNT: u64 = 6000;
const MAX_REJECTED_PERCENT: usize = 4;
/// They cover offsets that are not whole hours, both hemispheres and a transition of 30 minutes.
const ZONES: [&str; 5] =
    ["UTC", "America/New_York", "Europe/Prague", "Asia/Kolkata", "Australia/Lord_Howe"];

#[test]
fn expressions_have_the_results_of_postgresql() -> Result<()> {
    let postgres = Postgres::connect()?;
    let grammar = Grammar::new();
    let mut zones = ZONES.map(Cases::new);
    for seed in crate::seeds("VLTAVA_SQL_EXPRESSIONS", DEFAULT_COUNT)? {
        Generator::run(&grammar, &mut zones, seed);
    }
    let mut report = Report::default();
    for cases in &zones {
        cases.compare(&postgres, &mut report)?;
    }
    report.finish(MAX_REJECTED_PERCENT)
}
