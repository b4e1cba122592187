//! Numbers the copies of identical rows from 1.

use sql::Plan;
use sql_types::{Datum, Field, Result, Type};

use crate::encoding::append_identity;
use crate::operator::{Context, Input, Operator};
use crate::operators::expiry::{Expiry, Lifetime};
use crate::plan::{Planner, Properties, Step, Stream};
use crate::state::{State, Table};
use crate::{Batch, Progress};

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
    planner.add(&[&input], step, move || {
        Box::new(Copies {
            counts: Table::new(store, 0),
            expiry: Expiry::new(lifetime, store, 1),
            applied: 0,
            key: Vec::new(),
        })
    })
}

#[derive(Debug)]
struct Copies {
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
            let sign = row.weight.signum();
            while self.applied != row.weight {
                if out.is_full() {
                    return Ok(());
                }
                let number = if sign > 0 { *count + 1 } else { *count };
                if number > 0 {
                    out.push(row.values.iter().cloned().chain([Datum::Int8(number)]), sign);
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
