//! Keeps all rows of each key, and emits the first of them.

use sql::Plan;
use sql_types::Result;

use crate::encoding::set_key;
use crate::operator::{Context, Input, Operator};
use crate::operators::expiry::{Expiry, Lifetime, clear};
use crate::plan::{Planner, Properties, Step, Stream, names};
use crate::state::{Counted, Groups, State};
use crate::{Batch, Progress};

pub(super) fn plan(planner: &mut Planner, scan: &Plan, input: Stream, key: &[usize]) -> Stream {
    let input = planner.partition(scan, "sink", input, key);
    // The state depends on the key, which this plan has in its fingerprint.
    let keyed = scan.clone().aggregate(key.to_vec(), Vec::new());
    let lifetime = Lifetime::new(&input, key);
    let store = planner.store(&keyed, "sink", lifetime.retention());
    let details = format!("by ({})", names(&input.columns, key));
    let key = key.to_vec();
    let properties = Properties {
        unique_key: Some(key.clone()),
        ..Properties::new(&input.columns, input.distribution.clone())
    };
    let step = Step { title: "One row per key", details, store: Some(store), properties };
    planner.add(&[&input], step, move || {
        Box::new(FirstPerKey {
            columns: key.clone(),
            rows: Groups::new(store, 0),
            expiry: Expiry::new(lifetime, store, 1),
            key: Vec::new(),
        })
    })
}

/// A key has several rows only until a retraction arrives. Their order is arbitrary.
#[derive(Debug)]
struct FirstPerKey {
    columns: Vec<usize>,
    rows: Groups<Counted>,
    expiry: Expiry,
    key: Vec<u8>,
}

impl Operator for FirstPerKey {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            if let Err(error) = set_key(&mut self.key, row.values, &self.columns) {
                cx.failures.row(row, error);
                continue;
            }
            self.expiry.track(row.values, &self.key)?;
            let slot = self.rows.slot(&self.key, cx.storage)?;
            let old = self.rows.first(slot, cx.storage)?;
            self.key.clear();
            self.rows.add(slot, &mut self.key, row.values, row.weight, cx.storage)?;
            let new = self.rows.first(slot, cx.storage)?;
            if old == new {
                continue;
            }
            if let Some(old) = old {
                out.push(old, -1);
            }
            if let Some(new) = new {
                out.push(new, 1);
            }
        }
        Ok(())
    }

    fn flush(&mut self, _: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        self.expiry.run(cx, &mut |key, storage| clear(&mut self.rows, key, storage))
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![&mut self.rows, &mut self.expiry.timers]
    }
}
