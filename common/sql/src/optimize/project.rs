//! Merges and adds projections.

use sql_expr::Expr;

use super::scalar;
use crate::Plan;
use crate::plan::Node;

/// Merges adjacent projections, and removes those that change nothing.
pub(super) fn merge(plan: &mut Plan) {
    plan.rewrite(&mut |plan| {
        let Node::Project { input, exprs } = &mut plan.node else { return };
        if let Node::Project { input: inner, exprs: definitions } = &mut input.node
            && let Some(merged) = scalar::substitute(exprs, definitions)
        {
            *exprs = merged;
            **input = inner.take();
        }
        if exprs.iter().map(Expr::as_column).eq((0..input.width()).map(Some)) {
            let input = input.take();
            *plan = input.with_columns(std::mem::take(&mut plan.columns));
        }
    });
}

/// Returns a column for each expression, and appends those to `plan` that it does not yet have.
pub(crate) fn materialize(plan: &mut Plan, exprs: Vec<Expr>) -> Vec<usize> {
    let width = plan.width();
    let mut added = Vec::new();
    let mut columns = Vec::new();
    for expr in exprs {
        columns.push(expr.as_column().unwrap_or(width + added.len()));
        if expr.as_column().is_none() {
            added.push(expr);
        }
    }
    if !added.is_empty() {
        *plan = plan.take().append(added);
    }
    columns
}
