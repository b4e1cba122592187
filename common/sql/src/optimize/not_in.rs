//! Gives keys to the anti joins of `NOT IN`.
//!
//! `a NOT IN (SELECT b ..)` rejects a row if `a = b` is not false for some `b`. That is a plain
//! equality if neither operand can be null. Otherwise, the rejections because of nulls become a
//! second anti join, whose right input has at most two rows.

use sql_expr::{Expr, ExprKind};
use sql_types::{Datum, Type};

use super::scalar::{self, Equality};
use crate::Plan;
use crate::plan::{Join, JoinKind, JoinMode, Node};

/// The size of a subquery that may be copied. The limit keeps nested copies from multiplying.
const MAX_COPIED_OPERATORS: usize = 64;

pub(super) fn run(plan: &mut Plan) {
    plan.rewrite(&mut |plan| {
        let Node::Join(join) = &mut plan.node else { return };
        if join.kind != JoinKind::Anti || join.mode != JoinMode::Regular {
            return;
        }
        let nullable = [join.left.nullable_columns(), join.right.nullable_columns()].concat();
        let conjuncts = scalar::take(&mut join.condition).into_conjuncts().into_iter();
        join.condition = Expr::and(conjuncts.map(|conjunct| simplify(conjunct, &nullable)));
        if let Some((right, condition)) = split_nulls(join, &nullable) {
            *plan = plan.take().join(JoinKind::Anti, right, condition, JoinMode::Regular);
        }
    });
}

/// Applies `IS NOT FALSE` to only those conjuncts of its operand that can be null.
fn simplify(conjunct: Expr, nullable: &[bool]) -> Expr {
    let Some(test) = tested_not_false(&conjunct) else { return conjunct };
    Expr::and(scalar::conjuncts(test).into_iter().cloned().map(|part| {
        if scalar::is_nullable(&part, nullable) {
            Expr::new(ExprKind::Coalesce(vec![part, Expr::boolean(true)]), Type::Bool)
        } else {
            part
        }
    }))
}

/// Returns `test` for the forms of `test IS NOT FALSE`.
fn tested_not_false(expr: &Expr) -> Option<&Expr> {
    match &expr.kind {
        ExprKind::Coalesce(operands) => match operands.as_slice() {
            [test, default] if scalar::is_true(default) => Some(test),
            _ => None,
        },
        ExprKind::Not(operand) => match &operand.kind {
            ExprKind::NotDistinct(test, value)
                if value.as_literal() == Some(&Datum::Bool(false)) =>
            {
                Some(test)
            }
            _ => None,
        },
        _ => None,
    }
}

/// If the whole condition is `(a = b) IS NOT FALSE`, reduces it to `a = b`. Returns the right input
/// and the condition of the anti join for the other cases.
fn split_nulls(join: &mut Join, nullable: &[bool]) -> Option<(Plan, Expr)> {
    let width = join.left.width();
    let test = tested_not_false(&join.condition)?.clone();
    let equality = Equality::across(&test, &|column| column < width)?;
    // Both copies read the same columns, so they break ties in the same way.
    if super::size(&join.right) > MAX_COPIED_OPERATORS || super::has_volatile(&join.right) {
        return None;
    }
    let value = scalar::remapped(equality.right.clone(), &|column| column - width);
    let nulls = (*join.right).clone().project(vec![value.null_test()]).distinct();
    let mut rejections = vec![Expr::column(width, Type::Bool)];
    if scalar::is_nullable(equality.left, nullable) {
        rejections.push(equality.left.clone().null_test());
    }
    join.condition = test;
    Some((nulls, Expr::or(rejections)))
}
