//! Keeps the current row of each key of a table, to retract it when the key changes.

use sql::Plan;
use sql_types::Result;

use crate::encoding::set_key;
use crate::operator::{Context, Input, Operator};
use crate::plan::{Planner, Properties, Step, Stream, names};
use crate::state::{Counted, State, Table};
use crate::{Batch, Retention};

/// `input` must be partitioned by `key`.
pub(super) fn plan(planner: &mut Planner, scan: &Plan, input: &Stream, key: Vec<usize>) -> Stream {
    let store = planner.store(scan, "table", Retention::Unbounded);
    let details = format!("by ({})", names(&input.columns, &key));
    let properties = Properties { unique_key: Some(key.clone()), ..input.properties.clone() };
    let step = Step { title: "Upsert", details, store: Some(store), properties };
    planner.add(&[input], step, move || {
        Box::new(Upsert { columns: key.clone(), rows: Table::new(store, 0), key: Vec::new() })
    })
}

#[derive(Debug)]
struct Upsert {
    columns: Vec<usize>,
    /// Each count is 0 or 1.
    rows: Table<Counted>,
    key: Vec<u8>,
}

impl Operator for Upsert {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            if let Err(error) = set_key(&mut self.key, row.values, &self.columns) {
                cx.failures.row(row, error);
                continue;
            }
            let slot = self.rows.slot(&self.key, cx.storage)?;
            let current = self.rows.get(slot);
            let new = (row.weight > 0).then_some(row.values);
            if new == (current.count > 0).then_some(&current.row[..]) {
                continue;
            }
            let current = self.rows.get_mut(slot);
            let old = std::mem::take(current);
            out.push(old.row, -old.count);
            if let Some(new) = new {
                current.add(new, 1);
                out.push_slice(new, 1);
            }
        }
        Ok(())
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![&mut self.rows]
    }
}
