//! Checks calls of the functions that an app declares.

use super::{Checked, Checker};
use crate::cel::Problem;
use crate::cel::op::Op;
use crate::cel::types::Type;
use crate::cel::user::{UserFunction, result_type};
use cel::common::ast::{CallExpr, Expr, IdedExpr};
use function_api::Type as Declared;
use std::sync::Arc;

impl<'a> Checker<'a> {
    /// A declared function hides a built-in one, so that a new built-in cannot change an app.
    pub(super) fn user_function(&self, call: &CallExpr) -> Option<&'a Arc<UserFunction>> {
        let mut functions = self.scope.functions().iter();
        functions.find(|function| call.target.is_none() && function.name == call.func_name)
    }

    pub(super) fn user_call(
        &mut self,
        expr: &IdedExpr,
        args: &[IdedExpr],
        function: &Arc<UserFunction>,
    ) -> Checked {
        let signature = &function.signature;
        if args.len() != signature.params.len() {
            return Err(
                self.problem(expr, format!("wrong number of arguments for {}", function.usage))
            );
        }
        let mut ops = Vec::new();
        for ((name, param), arg) in signature.params.iter().zip(args) {
            let (op, ty) = self.check(arg)?;
            if !accepts(param, &ty) {
                // `timestamp(…)` would read the usual milliseconds as seconds.
                let (needs, conversion) = match param {
                    Declared::Timestamp => {
                        (format!("a timestamp for `{name}`, such as timestampMillis(…)"), None)
                    }
                    _ => (format!("{param} for `{name}`"), Some(checked_type(param))),
                };
                return Err(self.type_mismatch(expr, arg, &ty, &needs, conversion.as_ref()));
            }
            ops.push(op);
        }
        let returns = &signature.returns;
        self.has_times |= returns.any(|ty| matches!(ty, Declared::Timestamp | Declared::Dyn));
        self.has_decimals |= returns.any(|ty| matches!(ty, Declared::Decimal(_)));
        self.calls.push(Arc::clone(function));
        Ok((Op::UserCall(Arc::clone(function), ops.into()), checked_type(returns)))
    }

    /// Returns the type of `expr` if it is a field of a record that a function returns.
    pub(super) fn result_field_type(&self, expr: &IdedExpr) -> Result<Option<Type>, Problem> {
        Ok(self.declared_type(expr)?.map(checked_type))
    }

    fn declared_type(&self, expr: &IdedExpr) -> Result<Option<&'a Declared>, Problem> {
        let select = match &expr.expr {
            Expr::Call(call) => {
                return Ok(self.user_function(call).map(|function| &function.signature.returns));
            }
            Expr::Select(select) => select,
            _ => return Ok(None),
        };
        let Some(record @ Declared::Record(fields)) = self.declared_type(&select.operand)? else {
            return Ok(None);
        };
        match fields.iter().find(|(name, _)| *name == select.field) {
            Some((_, ty)) => Ok(Some(ty)),
            None => Err(self.problem(expr, format!("{record} has no field `{}`", select.field))),
        }
    }
}

fn checked_type(ty: &Declared) -> Type {
    Type::from(&result_type(ty))
}

fn accepts(param: &Declared, arg: &Type) -> bool {
    match (param, arg) {
        (Declared::Decimal(_) | Declared::Timestamp, Type::String) => true,
        (Declared::Double | Declared::Decimal(_), _) if arg.is_number() => true,
        (Declared::List(param), Type::List(arg)) | (Declared::Map(param), Type::Map(arg)) => {
            accepts(param, arg)
        }
        _ => arg.fits(&checked_type(param)),
    }
}
