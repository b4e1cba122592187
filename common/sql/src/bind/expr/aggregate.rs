//! Calls of aggregate functions.

use sql_expr::aggregate::AggregateCall;
use sql_expr::{Expr, ExprKind, Volatility};
use sql_types::{Datum, Error, Order, Result, SqlState, Type};
use sqlparser::ast::{self, FunctionArgumentClause, FunctionArguments};

use super::call::{argument_list, is_star, wrong_kind};
use super::overload::resolve_function;
use super::{CallKind, Context, ExprBinder, resolve_unknown};
use crate::syntax::{self, syntax_error};

/// The aggregates whose input is given by `WITHIN GROUP`.
const ORDERED_SET_AGGREGATES: [&str; 3] = ["mode", "percentile_cont", "percentile_disc"];

/// Returns the direction of a sort key, and the position of nulls.
pub(crate) fn sort_order(key: &ast::OrderByExpr) -> Result<Order> {
    let is_descending = match key.options.sort {
        None | Some(ast::OrderBySort::Asc) => false,
        Some(ast::OrderBySort::Desc) => true,
        Some(ast::OrderBySort::Using(_)) => {
            let error = Error::unsupported("ORDER BY with USING", "use ASC or DESC");
            return Err(error.at(syntax::location(&key.expr)));
        }
    };
    Ok(Order { is_descending, nulls_first: key.options.nulls_first.unwrap_or(is_descending) })
}

/// Returns a call of a built-in aggregate without `DISTINCT`, `ORDER BY` and `FILTER`.
pub(crate) fn resolve_aggregate(
    name: &str,
    args: Vec<Expr>,
    context: &Context,
) -> Result<AggregateCall> {
    let resolved = resolve_function(name, &args)?;
    Ok(AggregateCall {
        function: resolved.function,
        args: resolved.coerce(args, context)?,
        is_distinct: false,
        filter: None,
        order: Vec::new(),
        ty: resolved.ty,
    })
}

/// Returns the value of an expression that is the same for all rows.
pub(super) fn constant(expr: &Expr, context: &Context) -> Option<Result<Datum>> {
    let is_variable = expr.volatility() != Volatility::Immutable
        || expr.any(&mut |part| {
            matches!(
                part.kind,
                ExprKind::Column(_) | ExprKind::Outer { .. } | ExprKind::UserCall { .. }
            )
        });
    (!is_variable).then(|| expr.eval(&[], context))
}

impl ExprBinder<'_> {
    pub(super) fn group_aggregate(&mut self, name: &str, call: &ast::Function) -> Result<Expr> {
        self.scope.begin_call(CallKind::Aggregate)?;
        let call = self.aggregate_call(name, call)?;
        self.scope.aggregate(call)
    }

    pub(super) fn aggregate_call(
        &mut self,
        name: &str,
        call: &ast::Function,
    ) -> Result<AggregateCall> {
        let args = match argument_list(call) {
            args if is_star(args) => Vec::new(),
            [] if name == "count" => {
                return Err(wrong_kind("count requires * or an argument".into()));
            }
            args => self.arguments(name, args)?,
        };
        let (is_distinct, keys) = distinct_and_order(call);
        let is_ordered_set = ORDERED_SET_AGGREGATES.contains(&name);
        let mut aggregate = match (is_ordered_set, call.within_group.is_empty()) {
            (false, true) => self.ordinary_aggregate(name, args, is_distinct, keys)?,
            (true, false) if is_distinct || !keys.is_empty() => {
                return Err(syntax_error("cannot use DISTINCT or ORDER BY with WITHIN GROUP"));
            }
            (true, false) => self.ordered_set_aggregate(name, args, &call.within_group)?,
            (true, true) => return Err(wrong_kind(format!("{name} requires WITHIN GROUP"))),
            (false, false) => return Err(wrong_kind(format!("{name} cannot have WITHIN GROUP"))),
        };
        if let Some(filter) = &call.filter {
            aggregate.filter = Some(self.bind_as(filter, &Type::Bool, "FILTER")?);
        }
        Ok(aggregate)
    }

    fn ordinary_aggregate(
        &mut self,
        name: &str,
        args: Vec<Expr>,
        is_distinct: bool,
        keys: &[ast::OrderByExpr],
    ) -> Result<AggregateCall> {
        let uncoerced = if is_distinct { args.clone() } else { Vec::new() };
        let mut aggregate = resolve_aggregate(name, args, self.context())?;
        aggregate.is_distinct = is_distinct;
        aggregate.order = self.sort_keys(keys)?;
        if is_distinct {
            for (key, _) in &mut aggregate.order {
                let mut pairs = uncoerced.iter().zip(&aggregate.args);
                let Some((_, arg)) =
                    pairs.find(|&(before, after)| *before == *key || *after == *key)
                else {
                    let message = "in an aggregate with DISTINCT, ORDER BY must use its arguments";
                    return Err(Error::new(SqlState::InvalidColumnReference, message));
                };
                *key = arg.clone();
            }
        }
        Ok(aggregate)
    }

    fn ordered_set_aggregate(
        &mut self,
        name: &str,
        mut args: Vec<Expr>,
        keys: &[ast::OrderByExpr],
    ) -> Result<AggregateCall> {
        let [key] = keys else {
            let message = format!("function {name} does not exist with several sort keys");
            return Err(Error::new(SqlState::UndefinedFunction, message));
        };
        args.push(self.bind(&key.expr)?);
        let mut aggregate = resolve_aggregate(name, args, self.context())?;
        if let Some((input, direct)) = aggregate.args.split_last_mut() {
            aggregate.order.push((input.clone(), sort_order(key)?));
            for arg in direct {
                let value = constant(arg, self.context()).ok_or_else(|| {
                    Error::unsupported(format!("a variable argument of {name}"), "use a constant")
                })?;
                arg.kind = ExprKind::Literal(value?);
            }
        }
        Ok(aggregate)
    }

    pub(super) fn sort_keys(&mut self, keys: &[ast::OrderByExpr]) -> Result<Vec<(Expr, Order)>> {
        let mut bound = Vec::new();
        for key in keys {
            bound.push((resolve_unknown(self.bind(&key.expr)?), sort_order(key)?));
        }
        Ok(bound)
    }
}

/// Returns whether the arguments have `DISTINCT`, and their `ORDER BY`.
pub(super) fn distinct_and_order(call: &ast::Function) -> (bool, &[ast::OrderByExpr]) {
    let FunctionArguments::List(list) = &call.args else { return (false, &[]) };
    let keys: &[ast::OrderByExpr] = match list.clauses.first() {
        Some(FunctionArgumentClause::OrderBy(keys)) => keys,
        _ => &[],
    };
    (list.duplicate_treatment == Some(ast::DuplicateTreatment::Distinct), keys)
}
