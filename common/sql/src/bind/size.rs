//! Limits on the size of plans.
//!
//! A short text can describe a huge plan, because each reference to a view or to a common table
//! expression copies it. These limits bound the memory of planning and the depth of its recursion.

use sql_types::{Error, Result, SqlState};

use crate::Plan;

/// The columns of a relation or a select list. PostgreSQL has the same limit for the latter.
const MAX_COLUMNS: usize = 1664;
/// The columns of an intermediate result, such as a join.
const MAX_OPERATOR_COLUMNS: usize = 4096;
const MAX_PLAN_DEPTH: usize = 200;
const MAX_PLAN_OPERATORS: usize = 5000;
/// The sum of the columns of all operators of a plan.
const MAX_PLAN_COLUMNS: usize = 250_000;
/// The columns and parts of expressions that all statements of a text may copy.
const MAX_COPIED_ITEMS: usize = 1_000_000;

/// Counts what is built without text of a corresponding length.
#[derive(Default)]
pub(super) struct Budget {
    spent: usize,
}

impl Budget {
    pub(super) fn spend(&mut self, items: usize) -> Result<()> {
        self.spent = self.spent.saturating_add(items);
        if self.spent > MAX_COPIED_ITEMS {
            return Err(too_complex(MAX_COPIED_ITEMS, "columns and expressions"));
        }
        Ok(())
    }

    pub(super) fn copy(&mut self, plan: &Plan) -> Result<Plan> {
        let mut items = 0;
        plan.any(&mut |operator| {
            items += 1 + operator.width();
            for expr in operator.exprs() {
                expr.any(&mut |_| {
                    items += 1;
                    false
                });
            }
            false
        });
        self.spend(items)?;
        Ok(plan.clone())
    }
}

/// Checks a plan. Every loop that adds operators calls this, so no plan grows far beyond a limit.
pub(super) fn check_plan(plan: &Plan) -> Result<()> {
    let mut operators = 0;
    let mut columns = 0;
    let mut pending = vec![(plan, 1)];
    while let Some((operator, depth)) = pending.pop() {
        operators += 1;
        columns += operator.width();
        if depth > MAX_PLAN_DEPTH {
            return Err(too_complex(MAX_PLAN_DEPTH, "levels of operators"));
        }
        if operators > MAX_PLAN_OPERATORS {
            return Err(too_complex(MAX_PLAN_OPERATORS, "operators"));
        }
        if operator.width() > MAX_OPERATOR_COLUMNS {
            return Err(too_complex(MAX_OPERATOR_COLUMNS, "columns in one operator"));
        }
        if columns > MAX_PLAN_COLUMNS {
            return Err(too_complex(MAX_PLAN_COLUMNS, "columns in all operators"));
        }
        pending.extend(operator.inputs().into_iter().map(|input| (input, depth + 1)));
    }
    Ok(())
}

/// Checks the length of a list of columns, which `list` names.
pub(crate) fn check_columns(count: usize, list: &str) -> Result<()> {
    if count > MAX_COLUMNS {
        let message = format!("{list} can have at most {MAX_COLUMNS} entries");
        return Err(Error::new(SqlState::TooManyColumns, message));
    }
    Ok(())
}

fn too_complex(limit: usize, items: &str) -> Error {
    let message = format!("statement is too complex: its plan has more than {limit} {items}");
    Error::new(SqlState::StatementTooComplex, message)
        .with_hint("move parts of it to materialized views")
}
