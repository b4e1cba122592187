//! Calls of scalar, set-returning and user-defined functions, and syntax that looks like a call.

use std::sync::Arc;

use sql_expr::cast::CastContext;
use sql_expr::environment::{INFORMATION_SCHEMA, PUBLIC_SCHEMA};
use sql_expr::user::UserFunction;
use sql_expr::{Body, Expr, ExprKind, Param, Table};
use sql_types::{Error, Field, Result, SqlState, Type};
use sqlparser::ast::{self, FunctionArg, FunctionArgExpr, FunctionArguments};

use super::coercion::{can_coerce, convert};
use super::overload::{Request, coerce_all, resolve_function, types_of};
use super::{
    CallKind, Context, ExprBinder, Scope, SubqueryKind, coerce, data_type, hints, literal,
};
use crate::plan::SetCall;
use crate::syntax::{self, BETWEEN_SYMMETRIC, BUILTIN_SCHEMA, syntax_error};

/// PostgreSQL's limit on the arguments of a function.
const MAX_ARGUMENTS: usize = 100;

/// The result of `GROUPING` has one bit for each argument.
const MAX_GROUPING_ARGUMENTS: usize = 31;

/// The parameters of `make_interval`, the only function that takes named arguments.
const INTERVAL_PARTS: [&str; 7] = ["years", "months", "weeks", "days", "hours", "mins", "secs"];

/// A function in `FROM`.
#[derive(Debug)]
pub(crate) enum TableCall {
    /// A single column without a name has that of the function.
    Set {
        call: SetCall,
        columns: Vec<Field>,
    },
    Scalar(Expr),
}

/// The function that a name refers to.
enum Callee {
    User(Arc<UserFunction>),
    Builtin(String, Option<CallKind>),
}

/// Calls a built-in scalar function.
pub(crate) fn call(name: &str, args: Vec<Expr>, context: &Context) -> Result<Expr> {
    resolve_function(name, &args)?.call(args, context)
}

/// Binds a function in `FROM`, without announcing the call to the scope.
pub(crate) fn bind_table_call(
    scope: &mut dyn Scope,
    name: &ast::ObjectName,
    args: &[FunctionArg],
) -> Result<TableCall> {
    ExprBinder::new(scope)
        .table_call(name, args)
        .map_err(|error| error.at(syntax::name_location(name)))
}

pub(super) fn argument_list(call: &ast::Function) -> &[FunctionArg] {
    match &call.args {
        FunctionArguments::List(list) => &list.args,
        _ => &[],
    }
}

pub(super) fn is_star(args: &[FunctionArg]) -> bool {
    matches!(args, [FunctionArg::Unnamed(FunctionArgExpr::Wildcard)])
}

/// Returns the first clause of a call that only an aggregate may have.
pub(super) fn aggregate_clause(call: &ast::Function) -> Option<&'static str> {
    let FunctionArguments::List(list) = &call.args else { return None };
    let clauses = [
        (list.duplicate_treatment == Some(ast::DuplicateTreatment::Distinct), "DISTINCT"),
        (!list.clauses.is_empty(), "ORDER BY"),
        (!call.within_group.is_empty(), "WITHIN GROUP"),
        (call.filter.is_some(), "FILTER"),
    ];
    clauses.into_iter().find_map(|(is_present, clause)| is_present.then_some(clause))
}

/// Returns the arguments of a call that has nothing but positional arguments.
pub(super) fn plain_arguments(call: &ast::Function) -> Option<Vec<&ast::Expr>> {
    if call.over.is_some() || aggregate_clause(call).is_some() {
        return None;
    }
    positional(argument_list(call))
}

fn positional(args: &[FunctionArg]) -> Option<Vec<&ast::Expr>> {
    args.iter()
        .map(|arg| match arg {
            FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => Some(expr),
            _ => None,
        })
        .collect()
}

pub(super) fn wrong_kind(message: String) -> Error {
    Error::new(SqlState::WrongObjectType, message)
}

impl ExprBinder<'_> {
    pub(super) fn function(&mut self, call: &ast::Function) -> Result<Expr> {
        if let FunctionArguments::Subquery(query) = &call.args {
            return self.subquery(query, SubqueryKind::Array);
        }
        let callee = self.callee(&call.name)?;
        let name = match &callee {
            Callee::User(function) => &function.name,
            Callee::Builtin(name, Some(kind @ (CallKind::Aggregate | CallKind::Window))) => {
                return match &call.over {
                    Some(over) => self.window_call(name, *kind, call, over),
                    None if *kind == CallKind::Aggregate => self.group_aggregate(name, call),
                    None if !call.within_group.is_empty() => {
                        Err(Error::unsupported("a hypothetical-set aggregate", "use OVER"))
                    }
                    None => Err(wrong_kind(format!("window function {name} requires OVER"))),
                };
            }
            Callee::Builtin(name, _) => name,
        };
        if let Some(clause) = aggregate_clause(call).or(call.over.as_ref().map(|_| "OVER")) {
            return Err(self.not_an_aggregate(name, clause));
        }
        let args = argument_list(call);
        match callee {
            Callee::Builtin(name, Some(CallKind::Set)) => self.set_expression(&name, args),
            callee => self.scalar(callee, args),
        }
    }

    fn not_an_aggregate(&self, name: &str, clause: &str) -> Error {
        let catalog = self.scope.catalog();
        if Table::get().overloads(name).is_empty() && catalog.function(name).is_none() {
            return hints::undefined_function(name, catalog);
        }
        wrong_kind(format!("{clause} specified, but {name} is not an aggregate function"))
    }

    /// A user's function hides a built-in one, so that a new built-in cannot change a statement.
    fn callee(&self, name: &ast::ObjectName) -> Result<Callee> {
        let mut parts = syntax::fold_parts(name);
        let name = parts.pop().unwrap_or_default();
        let schema = parts.join(".");
        if !matches!(schema.as_str(), "" | PUBLIC_SCHEMA | BUILTIN_SCHEMA | INFORMATION_SCHEMA) {
            let message = format!("schema \"{schema}\" does not exist");
            return Err(Error::new(SqlState::InvalidSchemaName, message));
        }
        if schema != BUILTIN_SCHEMA
            && let Some(function) = self.scope.catalog().function(&name)
        {
            return Ok(Callee::User(function));
        }
        let kind = Table::get().overloads(&name).first().and_then(|function| match function.body {
            Body::Scalar(_) => None,
            Body::Set(_) => Some(CallKind::Set),
            Body::Aggregate(_) => Some(CallKind::Aggregate),
            Body::Window(_) => Some(CallKind::Window),
        });
        Ok(Callee::Builtin(name, kind))
    }

    fn scalar(&mut self, callee: Callee, args: &[FunctionArg]) -> Result<Expr> {
        let name = match callee {
            Callee::User(function) => return self.user_call(function, args),
            Callee::Builtin(name, _) => name,
        };
        match (name.as_str(), positional(args)) {
            ("row", Some(args)) => self.row_fields(args).map(literal::record),
            ("coalesce", Some(args)) => self.coalesce(args),
            ("nullif", Some(args)) => self.nullif(args),
            ("greatest" | "least", Some(args)) => self.extreme(&name, args),
            ("grouping", Some(args)) => self.grouping(args),
            (BETWEEN_SYMMETRIC, Some(args)) => self.between_symmetric(&args),
            ("current_timestamp", Some(args)) => self.clock("now", &Type::TimestampTz, &args),
            ("localtimestamp", Some(args)) => self.clock(&name, &Type::Timestamp, &args),
            ("localtime", Some(args)) => self.clock(&name, &Type::Time, &args),
            ("current_time", _) => {
                Err(Error::unsupported("CURRENT_TIME", "use LOCALTIME or now()"))
            }
            ("make_interval", _) => self.make_interval(args),
            _ => self.builtin(&name, args),
        }
    }

    fn builtin(&mut self, name: &str, args: &[FunctionArg]) -> Result<Expr> {
        let target = Type::from_catalog_name(name)
            .filter(|ty| ty.is_storable() || self.context().has_environment());
        // The name is checked first, since arguments in another dialect's style may not be columns.
        if target.is_none() && Table::get().overloads(name).is_empty() {
            return Err(hints::undefined_function(name, self.scope.catalog()));
        }
        let mut args = self.arguments(name, args)?;
        if let (Some(ty), [value]) = (&target, args.as_slice())
            && can_coerce(&value.ty, ty, CastContext::Explicit)
        {
            return coerce(args.remove(0), ty, CastContext::Explicit, self.context());
        }
        if name == "pg_typeof" && matches!(args.as_slice(), [value] if value.ty == Type::Unknown) {
            return Ok(Expr::literal(Type::Unknown.to_string(), Type::Text));
        }
        call(name, args, self.context())
    }

    pub(super) fn arguments(&mut self, name: &str, args: &[FunctionArg]) -> Result<Vec<Expr>> {
        if args.len() > MAX_ARGUMENTS {
            let message = format!("cannot pass more than {MAX_ARGUMENTS} arguments to a function");
            return Err(Error::new(SqlState::TooManyArguments, message));
        }
        match positional(args) {
            Some(args) => self.bind_all(args),
            None if is_star(args) => Err(wrong_kind(format!(
                "{name}(*) specified, but {name} is not an aggregate function"
            ))),
            None => Err(Error::unsupported("a named argument", "pass the arguments by position")),
        }
    }

    fn user_call(&mut self, function: Arc<UserFunction>, args: &[FunctionArg]) -> Result<Expr> {
        let args = self.arguments(&function.name, args)?;
        let signature: Vec<_> = function.params.iter().cloned().map(Param::Exact).collect();
        let request = Request { name: &function.name, args: &types_of(&args), is_operator: false };
        request.choose(&[signature]).map_err(|error| {
            let params: Vec<_> = function.params.iter().map(Type::to_string).collect();
            error.with_hint(format!("its parameters are ({})", params.join(", ")))
        })?;
        let args = coerce_all(args, &function.params, self.context())?;
        let ty = function.returns.clone();
        Ok(Expr::new(ExprKind::UserCall { function, args }, ty))
    }

    fn set_expression(&mut self, name: &str, args: &[FunctionArg]) -> Result<Expr> {
        self.scope.begin_call(CallKind::Set)?;
        self.set_calls += 1;
        let (call, columns) = self.set_call(name, args)?;
        self.scope.set_call(call, columns)
    }

    fn set_call(&mut self, name: &str, args: &[FunctionArg]) -> Result<(SetCall, Vec<Field>)> {
        let args = self.arguments(name, args)?;
        let resolved = resolve_function(name, &args)?;
        let args = resolved.coerce(args, self.context())?;
        let mut columns = resolved.columns;
        if columns.is_empty() {
            columns.push(Field::new(name, resolved.ty));
        }
        Ok((SetCall { function: resolved.function, args }, columns))
    }

    fn table_call(&mut self, name: &ast::ObjectName, args: &[FunctionArg]) -> Result<TableCall> {
        match self.callee(name)? {
            Callee::Builtin(name, Some(CallKind::Set)) => {
                let (call, columns) = self.set_call(&name, args)?;
                Ok(TableCall::Set { call, columns })
            }
            Callee::Builtin(name, Some(CallKind::Window)) => {
                Err(wrong_kind(format!("window function {name} requires OVER")))
            }
            Callee::Builtin(_, Some(_)) => {
                let message = "aggregate functions are not allowed in functions in FROM";
                Err(Error::new(SqlState::GroupingError, message))
            }
            callee => self.scalar(callee, args).map(TableCall::Scalar),
        }
    }

    fn grouping(&mut self, args: Vec<&ast::Expr>) -> Result<Expr> {
        if !(1..=MAX_GROUPING_ARGUMENTS).contains(&args.len()) {
            let message = format!("GROUPING must have 1 to {MAX_GROUPING_ARGUMENTS} arguments");
            return Err(Error::new(SqlState::TooManyArguments, message));
        }
        self.scope.begin_call(CallKind::Grouping)?;
        let args = self.bind_all(args)?;
        self.scope.grouping(args.into_iter().map(super::resolve_unknown).collect())
    }

    /// Binds the current time as a value of `ty`, with an optional precision.
    fn clock(&self, function: &str, ty: &Type, args: &[&ast::Expr]) -> Result<Expr> {
        let digits = match args {
            [] => Some(None),
            [ast::Expr::Value(digits)] => digits.to_string().parse::<u64>().ok().map(Some),
            _ => None,
        };
        let digits = digits.ok_or_else(|| syntax_error("the precision must be an integer"))?;
        let modifier = digits.map(data_type::second_digits);
        let now = call(function, Vec::new(), self.context())?;
        convert(now, ty, modifier, CastContext::Explicit, self.context())
    }

    fn make_interval(&mut self, args: &[FunctionArg]) -> Result<Expr> {
        let mut parts: [Option<Expr>; INTERVAL_PARTS.len()] = Default::default();
        for (position, arg) in args.iter().enumerate() {
            let (index, value) = match arg {
                FunctionArg::Unnamed(FunctionArgExpr::Expr(value)) => (Some(position), value),
                FunctionArg::Named { name, arg: FunctionArgExpr::Expr(value), .. } => {
                    let name = syntax::fold(name);
                    (INTERVAL_PARTS.iter().position(|part| *part == name), value)
                }
                _ => return Err(syntax_error("invalid argument of make_interval")),
            };
            let Some(part @ None) = index.and_then(|index| parts.get_mut(index)) else {
                let message = "function make_interval does not exist with these arguments";
                let hint = format!("its parameters are {}", INTERVAL_PARTS.join(", "));
                return Err(Error::new(SqlState::UndefinedFunction, message).with_hint(hint));
            };
            *part = Some(self.bind(value)?);
        }
        let args = parts.map(|part| part.unwrap_or(Expr::literal(0, Type::Int4)));
        call("make_interval", args.into(), self.context())
    }
}
