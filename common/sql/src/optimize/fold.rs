//! Constant folding.
//!
//! As in PostgreSQL, a constant is evaluated unless an earlier constant makes it unreachable. So
//! `CASE WHEN false THEN 1 / 0 END` is null, but `CASE WHEN x > 0 THEN 1 / 0 END` is an error.

use std::mem;

use sql_expr::{Comparison, Context, Expr, ExprKind, When};
use sql_types::{Datum, Result, Type};

use super::scalar;
use crate::Plan;

/// A larger value remains an expression, so that the plan and its text stay small.
const MAX_LITERAL_BYTES: usize = 64 << 10;

/// The treatment of a constant whose evaluation fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OnError {
    Fail,
    /// Leaves it to fail for a row that reaches it. This is for constants formed by rewrites.
    Defer,
}

pub(super) fn run(plan: &mut Plan, context: &Context, on_error: OnError) -> Result<()> {
    for input in plan.inputs_mut() {
        run(input, context, on_error)?;
    }
    let folder = Folder { context, on_error };
    let location = plan.location;
    for expr in plan.exprs_mut() {
        folder.fold(expr).map_err(|error| error.at(location))?;
    }
    Ok(())
}

struct Folder<'a> {
    context: &'a Context,
    on_error: OnError,
}

impl Folder<'_> {
    fn fold(&self, expr: &mut Expr) -> Result<()> {
        let ty = expr.ty.clone();
        *expr = match &mut expr.kind {
            ExprKind::Column(_) | ExprKind::Outer { .. } | ExprKind::Literal(_) => return Ok(()),
            ExprKind::And(operands) => self.connective(mem::take(operands), false)?,
            ExprKind::Or(operands) => self.connective(mem::take(operands), true)?,
            ExprKind::Case { branches, otherwise } => {
                self.case(mem::take(branches), scalar::take(otherwise), ty)?
            }
            ExprKind::Coalesce(operands) => self.coalesce(mem::take(operands), ty)?,
            _ => {
                expr.operands_mut().into_iter().try_for_each(|operand| self.fold(operand))?;
                return self.evaluate(expr);
            }
        };
        Ok(())
    }

    /// Folds `OR` if `decisive` is true, and otherwise `AND`.
    fn connective(&self, operands: Vec<Expr>, decisive: bool) -> Result<Expr> {
        let mut kept = Vec::new();
        for mut operand in operands {
            self.fold(&mut operand)?;
            match operand.kind {
                ExprKind::Literal(Datum::Bool(value)) if value == decisive => return Ok(operand),
                ExprKind::Literal(Datum::Bool(_)) => {}
                ExprKind::Or(nested) if decisive => kept.extend(nested),
                _ => kept.push(operand),
            }
        }
        if !kept.is_empty() && kept.iter().all(is_null) {
            return Ok(Expr::null(Type::Bool));
        }
        Ok(if decisive { Expr::or(kept) } else { Expr::and(kept) })
    }

    fn case(&self, branches: Vec<When>, mut otherwise: Expr, ty: Type) -> Result<Expr> {
        let mut kept = Vec::new();
        for mut branch in branches {
            self.fold(&mut branch.condition)?;
            if scalar::is_true(&branch.condition) {
                otherwise = branch.result;
                break;
            }
            if branch.condition.as_literal().is_none() {
                self.fold(&mut branch.result)?;
                kept.push(branch);
            }
        }
        self.fold(&mut otherwise)?;
        if kept.is_empty() {
            return Ok(otherwise);
        }
        Ok(Expr::new(ExprKind::Case { branches: kept, otherwise: Box::new(otherwise) }, ty))
    }

    fn coalesce(&self, operands: Vec<Expr>, ty: Type) -> Result<Expr> {
        let mut kept = Vec::new();
        for mut operand in operands {
            self.fold(&mut operand)?;
            if is_null(&operand) {
                continue;
            }
            let is_last = operand.as_literal().is_some();
            kept.push(operand);
            if is_last {
                break;
            }
        }
        if kept.len() > 1 {
            return Ok(Expr::new(ExprKind::Coalesce(kept), ty));
        }
        Ok(kept.pop().unwrap_or_else(|| Expr::null(ty)))
    }

    /// Folds an expression that evaluates all its operands, which are already folded.
    fn evaluate(&self, expr: &mut Expr) -> Result<()> {
        let is_strict = match &expr.kind {
            ExprKind::UserCall { .. } => return Ok(()),
            ExprKind::Call { function, .. } => function.is_strict,
            kind => matches!(kind, ExprKind::Compare { .. }),
        };
        let operands = expr.operands();
        let has_null = operands.iter().copied().any(is_null);
        let is_constant = operands.iter().all(|operand| operand.as_literal().is_some());
        if is_strict && has_null {
            expr.kind = ExprKind::Literal(Datum::Null);
        } else if is_constant && scalar::is_immutable(expr) {
            self.context.start_row();
            match expr.eval(&[], self.context) {
                Ok(value) if value.heap_size() <= MAX_LITERAL_BYTES => {
                    expr.kind = ExprKind::Literal(value);
                }
                Err(error) if self.on_error == OnError::Fail => return Err(error),
                _ => {}
            }
        } else {
            remove_negation(expr);
        }
        Ok(())
    }
}

fn is_null(expr: &Expr) -> bool {
    expr.as_literal().is_some_and(Datum::is_null)
}

/// Simplifies `NOT NOT a` and `NOT a <> b`, so that other rules recognize them.
fn remove_negation(expr: &mut Expr) {
    let ExprKind::Not(operand) = &mut expr.kind else { return };
    match &mut operand.kind {
        ExprKind::Not(inner) => *expr = scalar::take(inner),
        ExprKind::Compare { comparison, .. } => {
            *comparison = match *comparison {
                Comparison::Eq => Comparison::Ne,
                Comparison::Ne => Comparison::Eq,
                Comparison::Lt => Comparison::Ge,
                Comparison::Le => Comparison::Gt,
                Comparison::Gt => Comparison::Le,
                Comparison::Ge => Comparison::Lt,
            };
            *expr = scalar::take(operand);
        }
        _ => {}
    }
}
