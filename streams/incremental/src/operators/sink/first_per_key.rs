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

#[cfg(test)]
mod tests {
    use sql_types::{Datum, Timestamp};

    use super::*;
    use crate::operator::Failures;
    use crate::{MemoryStorage, StoreId};

    /// Applies changes of a key and a value, and returns those of the output. The operator is new
    /// for each call, as after a restart.
    fn apply(storage: &mut MemoryStorage, changes: &[(i32, i32, i64)]) -> Vec<(i32, i32, i64)> {
        let mut operator = FirstPerKey {
            columns: vec![0],
            rows: Groups::new(StoreId(0), 0),
            expiry: Expiry::new(Lifetime::default(), StoreId(0), 1),
            key: Vec::new(),
        };
        let mut rows = Batch::new(2);
        for &(key, value, weight) in changes {
            rows.push([Datum::Int4(key), Datum::Int4(value)], weight);
        }
        let mut cx = Context {
            storage,
            eval: &sql_expr::Context::default(),
            failures: &mut Failures::default(),
            now: Timestamp(0),
            max_event_time: Timestamp(0),
            source_watermark: None,
            watermarks: &[],
        };
        let mut out = Batch::new(2);
        operator.push(&mut Input::new(0, &rows, 0), &mut out, &mut cx).unwrap();
        for state in operator.states() {
            state.write_back(cx.storage).unwrap();
        }
        let number = |value: &Datum| value.as_int4().unwrap();
        out.rows().map(|row| (number(&row.values[0]), number(&row.values[1]), row.weight)).collect()
    }

    #[test]
    fn new_row_that_overtakes_the_retraction_of_the_old_one_stays() {
        for (old, new) in [(10, 20), (20, 10)] {
            let storage = &mut MemoryStorage::default();
            assert_eq!(apply(storage, &[(1, old, 1)]), [(1, old, 1)]);
            let mut changes = apply(storage, &[(1, new, 1)]);
            changes.extend(apply(storage, &[(1, old, -1)]));
            assert_eq!(changes, [(1, old, -1), (1, new, 1)]);
        }
    }

    #[test]
    fn key_is_deleted_with_its_last_copy_and_leaves_no_state() {
        let storage = &mut MemoryStorage::default();
        assert_eq!(apply(storage, &[(1, 10, 2), (2, 10, 1)]), [(1, 10, 1), (2, 10, 1)]);
        assert_eq!(apply(storage, &[(1, 10, -1), (2, 10, -1)]), [(2, 10, -1)]);
        assert_eq!(apply(storage, &[(1, 10, -1)]), [(1, 10, -1)]);
        assert_eq!(storage.count(StoreId(0)), 0);
    }
}
