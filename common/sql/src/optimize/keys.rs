//! Converts between the keys of a join and equalities in its condition.

use std::mem;

use sql_expr::Expr;

use super::materialize;
use super::scalar::{self, Equality};
use crate::Plan;
use crate::plan::{Join, JoinKey, JoinKind, JoinMode, Node};

/// Moves the keys of all joins into their conditions, where the other rules expect them.
pub(crate) fn inline_keys(plan: &mut Plan) {
    plan.rewrite(&mut |plan| {
        if let Node::Join(join) = &mut plan.node {
            join.condition = join.full_condition();
            join.keys.clear();
        }
    });
}

/// Turns the equalities between the inputs of each join into keys.
pub(super) fn extract(plan: &mut Plan) {
    plan.rewrite(&mut |plan| {
        let Node::Join(join) = &mut plan.node else { return };
        let left_width = join.left.width();
        let right_width = join.right.width();
        extract_from(join);

        // The columns that were added for keys are not part of the result.
        let mut outputs: Vec<_> = (0..left_width).collect();
        if !matches!(join.kind, JoinKind::Semi | JoinKind::Anti) {
            outputs.extend((join.left.width()..).take(right_width));
        }
        let columns = mem::replace(&mut plan.columns, plan.node.columns());
        if plan.width() > columns.len() {
            *plan = plan.take().select(outputs);
        }
        plan.columns = columns;
    });
}

fn extract_from(join: &mut Join) {
    let width = join.left.width();
    let is_left = |column: usize| column < width;
    let is_key = |equality: &Equality<'_>| {
        join.mode == JoinMode::Regular || equality.right.as_column().is_some()
    };
    let mut rest = Vec::new();
    let mut left_exprs = Vec::new();
    let mut right_exprs = Vec::new();
    let mut matches_null = Vec::new();
    for conjunct in join.condition.clone().into_conjuncts() {
        let Some(equality) = Equality::across(&conjunct, &is_left).filter(is_key) else {
            rest.push(conjunct);
            continue;
        };
        left_exprs.push(guard(equality.left, &rest, &is_left));
        let right = guard(equality.right, &rest, &|column| !is_left(column));
        right_exprs.push(scalar::remapped(right, &|column| column - width));
        matches_null.push(equality.matches_null);
    }

    let left_columns = materialize(&mut join.left, left_exprs);
    let right_columns = materialize(&mut join.right, right_exprs);
    let pairs = left_columns.into_iter().zip(right_columns);
    for ((left, right), matches_null) in pairs.zip(matches_null) {
        let matches_null =
            matches_null && join.left.is_nullable(left) && join.right.is_nullable(right);
        let key = JoinKey { left, right, matches_null };
        if !join.keys.contains(&key) {
            join.keys.push(key);
        }
    }
    let added = join.left.width() - width;
    let shift = |column| if is_left(column) { column } else { column + added };
    join.condition = scalar::remapped(Expr::and(rest), &shift);
}

/// A key is computed for every row of its input. One that can fail is therefore null unless the
/// preceding conjuncts on that input hold, without which the row has no match anyway.
fn guard(key: &Expr, preceding: &[Expr], is_input: &dyn Fn(usize) -> bool) -> Expr {
    let applies = |conjunct: &&Expr| {
        scalar::is_immutable(conjunct) && conjunct.columns().into_iter().all(is_input)
    };
    let condition = Expr::and(preceding.iter().filter(applies).cloned());
    if scalar::can_fail(key) && !scalar::is_true(&condition) {
        scalar::guarded(condition, key.clone())
    } else {
        key.clone()
    }
}
