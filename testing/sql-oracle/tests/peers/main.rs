//! Compares generated SQL expressions and views with PostgreSQL 15.
//!
//! ```text
//! cargo test --package sql-oracle --test peers -- --nocapture [expressions|views]
//! ```
//!
//! | Variable | Meaning |
//! |---|---|
//! | `VLTAVA_SQL_EXPRESSIONS` | The number of expressions, not counting their subexpressions |
//! | `VLTAVA_SQL_VIEWS` | The number of views |
//! | `VLTAVA_SQL_SEED` | The first seed. With a count of 1, it repeats a reported case |
//! | `VLTAVA_SQL_POSTGRES` | A running server to use, such as `host=localhost user=postgres` |
//!
//! A case that we reject as unsupported (0A000) or as too large (54000) is only counted, and the
//! share of such cases is limited. Any other difference fails the test.

mod expressions;
mod outcome;
mod postgres;
mod report;
mod views;

use std::env;
use std::ops::Range;

use anyhow::{Context, Result};

/// Returns one seed for each case.
fn seeds(count_variable: &str, default_count: u64) -> Result<Range<u64>> {
    let read = |name: &str, default: u64| match env::var(name) {
        Ok(text) => text.parse::<u64>().with_context(|| format!("{name} is not a number")),
        Err(_) => Ok(default),
    };
    let first = read("VLTAVA_SQL_SEED", 0)?;
    Ok(first..first.saturating_add(read(count_variable, default_count)?))
}

/// Random choices of the generators.
#[derive(Debug)]
struct Random(fastrand::Rng);

impl Random {
    fn new(seed: u64) -> Self {
        Self(fastrand::Rng::with_seed(seed))
    }

    fn below(&mut self, end: usize) -> usize {
        self.0.usize(..end)
    }

    fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())].clone()
    }

    fn shuffle<T>(&mut self, items: &mut [T]) {
        self.0.shuffle(items);
    }
}
