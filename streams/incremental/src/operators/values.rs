//! Constant rows, which a single task emits once.

use std::sync::Arc;

use sql::Plan;
use sql_expr::Expr;
use sql_types::{Datum, Error, Result};

use crate::operator::{Context, Input, Operator};
use crate::plan::{Distribution, Planner, Properties, Step, Stream};
use crate::state::{State, Table};
use crate::{Batch, Progress, Retention};

pub(crate) fn plan(planner: &mut Planner, plan: &Plan, rows: &[Vec<Expr>]) -> Result<Stream> {
    let context = sql_expr::Context::new(planner.zone().clone());
    let evaluate = |row: &Vec<Expr>| -> Result<Vec<Datum>> {
        row.iter().map(|expr| expr.eval(&[], &context)).collect()
    };
    let rows: Arc<[Vec<Datum>]> = rows.iter().map(evaluate).collect::<Result<_>>()?;
    let store = planner.store(plan, "values", Retention::Constant);
    let properties =
        Properties { is_append_only: true, ..Properties::new(&plan.columns, Distribution::Single) };
    let details = if rows.len() == 1 { "1 row".to_owned() } else { format!("{} rows", rows.len()) };
    let step = Step { title: "Values", details, store: Some(store), properties };
    Ok(planner.add(&[], step, move || {
        Box::new(Values { rows: rows.clone(), emitted: Table::new(store, 0) })
    }))
}

#[derive(Debug)]
struct Values {
    rows: Arc<[Vec<Datum>]>,
    /// The number of rows that have been emitted, under the empty key.
    emitted: Table<i64>,
}

impl Operator for Values {
    fn push(&mut self, _: &mut Input<'_>, _: &mut Batch, _: &mut Context<'_>) -> Result<()> {
        Err(Error::internal("constant rows have no input"))
    }

    fn flush(&mut self, out: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        let slot = self.emitted.slot(&[], cx.storage)?;
        while let Some(row) = self.rows.get(*self.emitted.get(slot) as usize) {
            if out.is_full() {
                return Ok(Progress::More);
            }
            out.push_slice(row, 1);
            *self.emitted.get_mut(slot) += 1;
        }
        Ok(Progress::Done)
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![&mut self.emitted]
    }
}
