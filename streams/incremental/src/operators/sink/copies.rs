//! Numbers the copies of identical rows.
//!
//! Rows can be equal without being identical, as `1.0` and `1.00` are, and a reader that decodes
//! their keys would merge them. If a column allows that, a row's numbers start after a hash of its
//! exact values. Otherwise they start at 1. The numbers are in record keys, so they must not change.

use sql::Plan;
use sql_types::{Datum, Field, Result, Type};
use xxhash_rust::xxh3::xxh3_64;

use crate::encoding::append_identity;
use crate::operator::{Context, Input, Operator};
use crate::operators::expiry::{Expiry, Lifetime};
use crate::plan::{Planner, Properties, Step, Stream};
use crate::state::{State, Table};
use crate::{Batch, Progress};

/// Keeps the numbers exact for readers that parse them as `f64`.
const HASH_BITS: u32 = 52;

pub(super) fn plan(planner: &mut Planner, scan: &Plan, input: Stream) -> Stream {
    let all: Vec<_> = (0..input.columns.len()).collect();
    let input = planner.partition(scan, "sink", input, &all);
    let lifetime = Lifetime::new(&input, &all);
    let store = planner.store(scan, "sink-copies", lifetime.retention());
    let mut name = "copy".to_owned();
    while input.columns.iter().any(|column| column.name == name) {
        name.insert(0, '_');
    }
    let mut properties = Properties::new(&input.columns, input.distribution.clone());
    properties.columns.push(Field::new(name, Type::Int8));
    let step =
        Step { title: "Number copies", details: String::new(), store: Some(store), properties };
    let is_hashed = input.columns.iter().any(equal_values_can_differ);
    planner.add(&[&input], step, move || {
        Box::new(Copies {
            is_hashed,
            counts: Table::new(store, 0),
            expiry: Expiry::new(lifetime, store, 1),
            applied: 0,
            key: Vec::new(),
        })
    })
}

fn equal_values_can_differ(column: &Field) -> bool {
    match column.ty {
        Type::Numeric | Type::Char => column.modifier.is_none(),
        Type::Float4 | Type::Float8 | Type::Interval | Type::Jsonb => true,
        Type::Array(_) | Type::Record(_) => true,
        _ => false,
    }
}

#[derive(Debug)]
struct Copies {
    /// Whether a row's numbers start after its hash.
    is_hashed: bool,
    counts: Table<i64>,
    expiry: Expiry,
    /// The part of the current row's weight that earlier calls have applied.
    applied: i64,
    key: Vec<u8>,
}

impl Operator for Copies {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.peek(out) {
            self.key.clear();
            append_identity(&mut self.key, row.values);
            self.expiry.track(row.values, &self.key)?;
            let slot = self.counts.slot(&self.key, cx.storage)?;
            let count = self.counts.get_mut(slot);
            let hash = if self.is_hashed { xxh3_64(&self.key) } else { 0 };
            let base = (hash >> (u64::BITS - HASH_BITS)).cast_signed();
            let sign = row.weight.signum();
            while self.applied != row.weight {
                if out.is_full() {
                    return Ok(());
                }
                let number = if sign > 0 { *count + 1 } else { *count };
                if number > 0 {
                    out.push(row.values.iter().cloned().chain([Datum::Int8(base + number)]), sign);
                }
                *count += sign;
                self.applied += sign;
            }
            self.applied = 0;
            input.advance();
        }
        Ok(())
    }

    fn flush(&mut self, _: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        self.expiry.run(cx, &mut |key, storage| self.counts.remove(key, storage))
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![&mut self.counts, &mut self.expiry.timers]
    }
}

#[cfg(test)]
mod tests {
    use sql_types::Datum;

    use crate::tests::Harness;

    /// Returns the copy numbers of the rows that have these values in a column of the type `ty`.
    fn numbers(ty: &str, values: &[&str]) -> Vec<i64> {
        let sql = format!(
            "CREATE TABLE t (k int PRIMARY KEY, a {ty});
             CREATE MATERIALIZED VIEW v AS SELECT a FROM t;"
        );
        let mut harness = Harness::new(&sql, 0);
        for (key, value) in values.iter().enumerate() {
            harness.insert("t", &format!("{key}, {value}"));
        }
        let number = |row: &[Datum]| match row {
            [_, Datum::Int8(number)] => *number,
            _ => panic!("no copy number: {row:?}"),
        };
        let mut numbers: Vec<_> = harness.sink_rows("v").iter().map(|row| number(row)).collect();
        numbers.sort_unstable();
        numbers
    }

    #[test]
    fn numbers_start_at_one_if_equal_rows_are_identical() {
        assert_eq!(numbers("text", &["x", "x", "y"]), [1, 1, 2]);
        assert_eq!(numbers("numeric(5, 2)", &["1.00", "1.00"]), [1, 2]);
    }

    #[test]
    fn equal_rows_have_different_numbers() {
        let cases = [
            ("numeric", "1.0", "1.00"),
            ("float8", "0", "-0"),
            ("interval", "1 day", "24 hours"),
            ("jsonb", "[1.0]", "[1.00]"),
            ("numeric[]", "{1.0}", "{1.00}"),
        ];
        for (ty, first, second) in cases {
            let mut numbers = numbers(ty, &[first, second, first]);
            numbers.dedup();
            assert_eq!(numbers.len(), 3, "{ty}");
        }
    }

    #[test]
    fn numbers_have_a_fixed_format() {
        assert_eq!(numbers("numeric", &["1.0"]), [980_155_375_677_018]);
    }
}
