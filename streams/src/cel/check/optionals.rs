//! Checks CEL's optional syntax, in which null stands for an absent value.

use super::{Checked, Checker};
use crate::Value;
use crate::cel::op::Op;
use crate::cel::types::Type;
use cel::common::ast::{Expr, IdedExpr};

pub(super) const NO_OPTIONAL_ENTRIES: &str =
    "optional entries are not supported: remove the leading `?` to get null for an absent value";

/// Returns whether selections from `expr` are optional, as they are everywhere after a `?`.
pub(super) fn is_optional(expr: &IdedExpr) -> bool {
    match &expr.expr {
        Expr::Select(select) => is_optional(&select.operand),
        Expr::Call(call) => match call.func_name.as_str() {
            "_?._" | "_[?_]" | "or" | "first" | "last" => true,
            "_[_]" => call.args.first().is_some_and(is_optional),
            _ => false,
        },
        _ => false,
    }
}

impl Checker<'_> {
    pub(super) fn or_else(
        &mut self,
        expr: &IdedExpr,
        optional: &IdedExpr,
        fallback: &IdedExpr,
    ) -> Checked {
        let ((optional_op, optional_type), (fallback_op, fallback_type)) =
            (self.check(optional)?, self.check(fallback)?);
        let Some(ty) = optional_type.join(&fallback_type) else {
            return Err(self.type_mismatch(
                expr,
                fallback,
                &fallback_type,
                &optional_type.to_string(),
                Some(&optional_type),
            ));
        };
        Ok((Op::OrElse(Box::new((optional_op, fallback_op))), ty))
    }

    pub(super) fn has_value(&mut self, optional: &IdedExpr) -> Checked {
        let sides = Box::new((self.check(optional)?.0, Op::Const(Value::Null)));
        Ok((Op::Equal { negated: true, sides }, Type::Bool))
    }
}
