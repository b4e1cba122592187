//! Gives keys to the anti joins of `NOT IN`.
//!
//! `a NOT IN (SELECT b ..)` rejects a row if `a = b OR a IS NULL OR b IS NULL` for some `b`. That
//! is a plain equality if neither operand can be null. Otherwise, the rejections because of nulls
//! become a second anti join, whose right input has at most two rows.

use sql_expr::{Expr, ExprKind};
use sql_types::Type;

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
        let conjuncts = scalar::take(&mut join.condition).into_conjuncts();
        join.condition = Expr::and(conjuncts.into_iter().map(|c| simplify(c, &nullable)));
        if let Some((right, condition)) = split_nulls(join, &nullable) {
            *plan = plan.take().join(JoinKind::Anti, right, condition, JoinMode::Regular);
        }
    });
}

/// Applies `IS NOT FALSE` to only those conjuncts of its operand that can be null.
fn simplify(conjunct: Expr, nullable: &[bool]) -> Expr {
    let equality = Equality::unless_null(&conjunct).map(Equality::to_expr);
    let Some(test) = equality.or_else(|| scalar::tested_not_false(&conjunct).cloned()) else {
        return conjunct;
    };
    Expr::and(test.into_conjuncts().into_iter().map(|part| {
        if scalar::is_nullable(&part, nullable) {
            Expr::new(ExprKind::Coalesce(vec![part, Expr::boolean(true)]), Type::Bool)
        } else {
            part
        }
    }))
}

/// If the whole condition is that of `NOT IN`, reduces it to `a = b`. Returns the right input and
/// the condition of the anti join for the other cases.
fn split_nulls(join: &mut Join, nullable: &[bool]) -> Option<(Plan, Expr)> {
    let width = join.left.width();
    let test = Equality::unless_null(&join.condition)?.to_expr();
    let equality = Equality::across(&test, &|column| column < width)?;
    if super::size(&join.right) > MAX_COPIED_OPERATORS || super::has_volatile(&join.right) {
        return None;
    }
    // Both copies read the same columns, so they break ties in the same way.
    let value = scalar::remapped(equality.right.clone(), &|column| column - width);
    let nulls = (*join.right).clone().project(vec![value.null_test()]).distinct();
    let mut rejections = vec![Expr::column(width, Type::Bool)];
    if scalar::is_nullable(equality.left, nullable) {
        rejections.push(equality.left.clone().null_test());
    }
    join.condition = test;
    Some((nulls, Expr::or(rejections)))
}
