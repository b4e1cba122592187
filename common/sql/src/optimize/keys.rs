//! Converts between the keys of a join and equalities in its condition.

use std::mem;

use sql_expr::{Comparison, Expr, ExprKind};
use sql_types::{Datum, Type};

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
        // Nested loops gain nothing from keys.
        if matches!(join.mode, JoinMode::Dependent { .. }) {
            return;
        }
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
    let mut rest = Vec::new();
    let mut left_exprs = Vec::new();
    let mut right_exprs = Vec::new();
    let mut matches_null = Vec::new();
    for conjunct in join.condition.clone().into_conjuncts() {
        let equality = Equality::across(&conjunct, &is_left);
        let Some((left, right, is_null_safe)) = equality.and_then(|equality| {
            let (left, right) = operands(equality, join.mode)?;
            Some((left, right, equality.matches_null))
        }) else {
            rest.push(conjunct);
            continue;
        };
        left_exprs.push(guard(&left, &rest, &is_left));
        let right = guard(&right, &rest, &|column| !is_left(column));
        right_exprs.push(scalar::remapped(right, &|column| column - width));
        matches_null.push(is_null_safe);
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

/// Returns the operands of a key. That of a temporal join's table must be a column, so a cast moves
/// to the left operand. For `varchar`, this also spares other joins a copy of the column.
fn operands(equality: Equality<'_>, mode: JoinMode) -> Option<(Expr, Expr)> {
    let Equality { left, right, matches_null } = equality;
    if left.ty == Type::Text
        && let Some(right) = cast_from(right, &Type::Varchar)
    {
        let converted = || scalar::cast(left.clone(), Type::Varchar);
        let left = cast_from(left, &Type::Varchar).map_or_else(converted, Expr::clone);
        return Some((left, right.clone()));
    }
    if mode == JoinMode::Regular || right.as_column().is_some() {
        return Some((left.clone(), right.clone()));
    }
    let (column, least, greatest) = match cast_from(right, &Type::Int2) {
        Some(column) => (column, Datum::Int2(i16::MIN), Datum::Int2(i16::MAX)),
        None => (cast_from(right, &Type::Int4)?, Datum::Int4(i32::MIN), Datum::Int4(i32::MAX)),
    };
    if matches_null || !matches!(left.ty, Type::Int4 | Type::Int8) {
        return None;
    }
    // A wider integer that is out of range matches nothing.
    let limit = |comparison, bound: Datum| {
        let bound = scalar::cast(Expr::literal(bound, column.ty.clone()), left.ty.clone());
        Expr::compare(comparison, left.clone(), bound)
    };
    let fits = Expr::and([limit(Comparison::Ge, least), limit(Comparison::Le, greatest)]);
    Some((scalar::guarded(fits, scalar::cast(left.clone(), column.ty.clone())), column.clone()))
}

/// Returns the column of type `ty` that `expr` casts.
fn cast_from<'a>(expr: &'a Expr, ty: &Type) -> Option<&'a Expr> {
    let ExprKind::Cast { value, modifier: None, .. } = &expr.kind else { return None };
    (value.ty == *ty && value.as_column().is_some()).then_some(&**value)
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
