//! Plans and runs SQL text over a few fixed relations. The fuzz target `sql_planner` shares it.

use std::sync::Arc;

use sql::execute::{self, Limits, Row, Scan, Sources};
use sql::{Catalog, Program, Query, Relation};
use sql_expr::Context;
use sql_expr::user::UserFunction;
use sql_types::{Datum, Result, SqlState, Timestamp, Type, Zone, text};

const RELATIONS: &str = "
    CREATE TABLE t (k int PRIMARY KEY, a int, name text, price numeric(8, 2));
    CREATE SOURCE s (k int, a int, doc jsonb, tags text[], ts timestamp,
        WATERMARK FOR ts AS ts - INTERVAL '1 second');";
const LIMITS: Limits = Limits { memory_bytes: 4 << 20, steps: 10_000 };
/// 2024-01-15 12:00 UTC.
const NOW: Timestamp = Timestamp(1_705_320_000_000_000);

/// Returns the text of all values of a query's result.
pub(crate) fn run(query: &str) -> Result<Vec<String>> {
    let query = Query::compile(&format!("{RELATIONS}{query}"), &Fixture)?;
    let mut context = Context::new(query.zone);
    context.set_now(NOW);
    let rows = execute::run(&query.plan, &Fixture, &context, LIMITS)?;
    let texts = rows.iter().flatten().map(|value| match value {
        Datum::Null => Ok("NULL".to_owned()),
        value => text::to_string(value, context.zone()),
    });
    texts.collect()
}

/// Treats any text as a query and as a program, and returns the program.
///
/// # Panics
///
/// Panics on an internal error, because invalid text must have a specific one.
pub(crate) fn check(text: &str) -> Result<Program> {
    let result = run(text);
    let prefix = if result.is_ok() { "CREATE MATERIALIZED VIEW result AS " } else { "" };
    let program = Program::compile(&format!("{RELATIONS}{prefix}{text}"), &Fixture);
    for error in [result.as_ref().err(), program.as_ref().err()].into_iter().flatten() {
        assert_ne!(error.state(), SqlState::InternalError, "{error}");
    }
    program
}

/// Has no undeclared topics, and gives every source three rows.
struct Fixture;

impl Catalog for Fixture {
    fn topic(&self, _: &str) -> Result<Option<Relation>> {
        Ok(None)
    }

    fn function(&self, _: &str) -> Option<Arc<UserFunction>> {
        None
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}

impl Sources for Fixture {
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()> {
        for number in 1..=3 {
            let types = scan.columns.iter().map(|column| &scan.relation.columns[*column].ty);
            sink(&types.map(|ty| sample(ty, number)).collect::<Row>())?;
        }
        Ok(())
    }
}

/// Returns a different value for each number, or null if the type accepts none of the texts.
fn sample(ty: &Type, number: u8) -> Datum {
    let texts = [format!("{number}"), format!("2024-01-15 11:0{number}"), format!("{{{number}}}")];
    texts.iter().find_map(|it| text::parse(it, ty, &Zone::default()).ok()).unwrap_or_default()
}
