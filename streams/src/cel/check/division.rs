//! Finds divisions that truncate only some records: JSON may spell the amount 10.0 as `10`.

use super::Checker;
use crate::cel::show::show;
use crate::cel::types::Type;
use cel::common::ast::{CallExpr, Expr, IdedExpr, LiteralValue};

/// Calls that show that a whole quotient is intended as their first argument.
const WHOLE_NUMBER_CALLS: [&str; 4] = ["int", "timestamp", "timestampMillis", "_%_"];

impl Checker<'_> {
    pub(super) fn note_division(&mut self, expr: &IdedExpr, sides: [(&IdedExpr, &Type); 2]) {
        if !matches!(
            sides.map(|(_, ty)| ty),
            [Type::Dyn, Type::Dyn | Type::Int] | [Type::Int, Type::Dyn]
        ) || sides.iter().any(|(side, _)| is_fractional(side))
        {
            return;
        }
        let [a, b] = sides.map(|(side, _)| show(&side.expr));
        let whole = show(&expr.expr);
        let message = format!(
            "`{whole}` drops the fraction whenever a record has two whole numbers: \
             write double({a}) / double({b}), decimal({a}) / decimal({b}), or int({whole}) to always drop it"
        );
        self.divisions.push((expr.id, self.problem(expr, message)));
    }

    pub(super) fn accept_whole_quotient(&mut self, call: &CallExpr) {
        if WHOLE_NUMBER_CALLS.contains(&call.func_name.as_str())
            && let Some(first) = call.args.first()
        {
            self.divisions.retain(|(id, _)| *id != first.id);
        }
    }
}

/// Returns whether `expr` is a double or a decimal, even if an operand has an unknown type.
fn is_fractional(expr: &IdedExpr) -> bool {
    match &expr.expr {
        Expr::Literal(LiteralValue::Double(_)) => true,
        Expr::Call(call) => match call.func_name.as_str() {
            "double" | "decimal" => true,
            "_+_" | "_-_" | "_*_" | "_/_" | "-_" | "abs" => call.args.iter().any(is_fractional),
            _ => false,
        },
        _ => false,
    }
}
