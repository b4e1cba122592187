//! Support for syntax whose lowering uses an operand several times, such as `BETWEEN`.
//!
//! Copies keep the result simple for the optimizer. However, nested copies grow exponentially, and
//! copies of a volatile call have different values.

use sql_expr::{Expr, ExprKind, Quantifier, Volatility};
use sql_types::{Datum, Error, Result, SqlState, Type};

use super::literal::{field, record};

/// The number of nodes that all copies of an operand may have.
const MAX_COPIED_NODES: usize = 1024;

/// An operand up to this size may be copied once for each branch or item of the statement.
const SMALL_OPERAND_NODES: usize = 8;

fn size(expr: &Expr) -> usize {
    let mut nodes = 0;
    expr.any(&mut |part| {
        nodes += 1;
        if let ExprKind::Quantified { predicate, .. } = &part.kind {
            nodes += size(predicate);
        }
        false
    });
    nodes
}

/// Checks that `construct` may contain `copies` copies of `operand`.
pub(super) fn check_copies(operand: &Expr, copies: usize, construct: &str) -> Result<()> {
    const ALTERNATIVE: &str = "compute it as a column of a subquery";
    if copies > 1 && operand.volatility() == Volatility::Volatile {
        let feature = format!("a volatile function in the operand of {construct}");
        return Err(Error::unsupported(feature, ALTERNATIVE));
    }
    let nodes = size(operand);
    if copies > 1 && nodes > SMALL_OPERAND_NODES && nodes.saturating_mul(copies) > MAX_COPIED_NODES
    {
        let message = format!("operand of {construct} is too large");
        return Err(Error::new(SqlState::StatementTooComplex, message).with_hint(ALTERNATIVE));
    }
    Ok(())
}

/// Prepares the operands of a condition that uses them up to `copies` times.
///
/// If they may not be copied, this replaces them with the fields of a record. The condition then
/// becomes the predicate of `ROW(operands) .. ANY (one element)`, which evaluates each just once.
pub(super) fn share(mut operands: Vec<&mut Expr>, copies: usize) -> Shared {
    if operands.iter().all(|operand| check_copies(operand, copies, "a condition").is_ok()) {
        return Shared(None);
    }
    // A literal stays in place, because it can still be of unknown type.
    operands.retain(|operand| operand.as_literal().is_none());
    let values = operands.iter_mut().map(|operand| {
        let placeholder = Expr::null(operand.ty.clone());
        std::mem::replace(&mut **operand, placeholder)
    });
    let values = record(values.collect());
    for (index, operand) in operands.into_iter().enumerate() {
        *operand = field(Expr::column(0, values.ty.clone()), index, operand.ty.clone());
    }
    Shared(Some(values))
}

/// The operands that [`share`] replaced, if any.
#[must_use]
pub(super) struct Shared(Option<Expr>);

impl Shared {
    /// Completes a condition that was built from the operands, and refers to nothing else.
    pub(super) fn finish(self, condition: Expr) -> Expr {
        let Some(values) = self.0 else { return condition };
        let once = Expr::literal(Datum::Array([Datum::Bool(true)].into()), Type::Bool.array());
        let kind = ExprKind::Quantified {
            quantifier: Quantifier::Any,
            value: Box::new(values),
            array: Box::new(once),
            predicate: Box::new(condition),
        };
        Expr::new(kind, Type::Bool)
    }
}
