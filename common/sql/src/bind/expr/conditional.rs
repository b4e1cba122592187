//! `CASE`, `COALESCE`, `NULLIF`, `GREATEST` and `LEAST`.

use sql_expr::{Expr, ExprKind, When};
use sql_types::{Error, Result, Type};
use sqlparser::ast;

use super::coercion::coerce_implicitly;
use super::duplication::check_copies;
use super::operator::Comparable;
use super::{Context, ExprBinder, call, operator, resolve_unknown, unify};
use crate::syntax::{self, syntax_error};

impl ExprBinder<'_> {
    pub(super) fn case(
        &mut self,
        operand: Option<&ast::Expr>,
        branches: &[ast::CaseWhen],
        otherwise: Option<&ast::Expr>,
    ) -> Result<Expr> {
        let set_calls = self.set_calls;
        let operand = match operand {
            Some(operand) => Some(resolve_unknown(self.bind(operand)?)),
            None => None,
        };
        if let Some(operand) = &operand {
            check_copies(operand, branches.len(), "CASE")?;
        }
        let mut conditions = Vec::new();
        let mut results = Vec::new();
        for branch in branches {
            conditions.push(self.case_condition(operand.as_ref(), &branch.condition)?);
            results.push(self.bind(&branch.result)?);
        }
        let otherwise = match otherwise {
            Some(otherwise) => self.bind(otherwise)?,
            None => Expr::null(Type::Unknown),
        };
        self.reject_set_calls_since(set_calls, "CASE")?;
        // `ELSE` comes first in the choice of the type.
        results.insert(0, otherwise);
        let (mut results, ty) = unify(results, "CASE", self.context())?;
        let otherwise = Box::new(results.remove(0));
        let pairs = conditions.into_iter().zip(results);
        let branches = pairs.map(|(condition, result)| When { condition, result }).collect();
        Ok(Expr::new(ExprKind::Case { branches, otherwise }, ty))
    }

    fn case_condition(&mut self, operand: Option<&Expr>, when: &ast::Expr) -> Result<Expr> {
        let Some(operand) = operand else { return self.bind_as(when, &Type::Bool, "CASE/WHEN") };
        let value = self.bind(when)?;
        operator("=", operand.clone(), value, self.context())
            .map_err(|error| error.at(syntax::location(when)))
    }

    pub(super) fn coalesce(&mut self, args: Vec<&ast::Expr>) -> Result<Expr> {
        let set_calls = self.set_calls;
        let (args, ty) = self.unified_arguments(args, "COALESCE")?;
        self.reject_set_calls_since(set_calls, "COALESCE")?;
        Ok(Expr::new(ExprKind::Coalesce(args), ty))
    }

    /// Binds `greatest` or `least`.
    pub(super) fn extreme(&mut self, name: &str, args: Vec<&ast::Expr>) -> Result<Expr> {
        let (args, _) = self.unified_arguments(args, &name.to_uppercase())?;
        call(name, args, self.context())
    }

    pub(super) fn nullif(&mut self, args: Vec<&ast::Expr>) -> Result<Expr> {
        match <[Expr; 2]>::try_from(self.bind_all(args)?) {
            Ok([value, other]) => nullif(value, other, self.context()),
            Err(_) => Err(syntax_error("NULLIF requires two arguments")),
        }
    }

    fn unified_arguments(
        &mut self,
        args: Vec<&ast::Expr>,
        construct: &str,
    ) -> Result<(Vec<Expr>, Type)> {
        if args.is_empty() {
            return Err(syntax_error(format!("{construct} requires at least one argument")));
        }
        let args = self.bind_all(args)?;
        unify(args, construct, self.context())
    }

    /// A set-returning call is evaluated before its expression, so it cannot be conditional.
    fn reject_set_calls_since(&self, earlier_calls: usize, construct: &str) -> Result<()> {
        if self.set_calls == earlier_calls {
            return Ok(());
        }
        let feature = format!("a set-returning function in {construct}");
        Err(Error::unsupported(feature, "move the function into a LATERAL item of FROM"))
    }
}

/// The result has the type of the left parameter of `=`, so that of `nullif(1, 2.0)` is `numeric`.
fn nullif(value: Expr, other: Expr, context: &Context) -> Result<Expr> {
    check_copies(&value, 2, "NULLIF")?;
    let ty = Comparable::resolve("=", &value.ty, &other.ty)?.left;
    let condition = operator("=", value.clone(), other, context)?;
    let branches = vec![When { condition, result: Expr::null(ty.clone()) }];
    let otherwise = Box::new(coerce_implicitly(value, &ty, context)?);
    Ok(Expr::new(ExprKind::Case { branches, otherwise }, ty))
}
