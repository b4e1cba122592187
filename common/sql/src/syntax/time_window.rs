//! Calls of the table functions `TUMBLE`, `HOP` and `SESSION`.

use sql_types::{Error, Location, Result};
use sqlparser::ast;

use super::{Name, fold_parts, location, name_location, syntax_error};

/// The name of the call that stands for `TABLE t PARTITION BY (a, b)`: `"TABLE"(t, a, b)`.
pub(super) const TABLE_ARGUMENT: &str = "TABLE";

#[derive(Debug)]
pub(crate) struct TimeWindowCall<'a> {
    pub(crate) function: TimeWindowFunction,
    pub(crate) input: TimeWindowInput<'a>,
    /// The columns of `PARTITION BY`, which only `SESSION` has.
    pub(crate) partition: Vec<Name>,
    pub(crate) time: Name,
    /// `size [, offset]` for `TUMBLE`, `slide, size [, offset]` for `HOP`, and `gap` for `SESSION`.
    pub(crate) intervals: Vec<&'a ast::Expr>,
    pub(crate) location: Option<Location>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimeWindowFunction {
    Tumble,
    Hop,
    Session,
}

#[derive(Debug)]
pub(crate) enum TimeWindowInput<'a> {
    Relation(ast::ObjectName),
    Query(&'a ast::Query),
}

impl<'a> TimeWindowCall<'a> {
    /// Reads a call in `FROM`, and checks the number of its arguments. Returns `None` for any other
    /// function.
    pub(crate) fn recognize(
        name: &ast::ObjectName,
        args: &'a [ast::FunctionArg],
    ) -> Result<Option<Self>> {
        let function = match fold_parts(name).join(".").as_str() {
            "tumble" => TimeWindowFunction::Tumble,
            "hop" => TimeWindowFunction::Hop,
            "session" => TimeWindowFunction::Session,
            _ => return Ok(None),
        };
        let location = name_location(name);
        Self::read(function, args, location).map(Some).map_err(|error| error.at(location))
    }

    fn read(
        function: TimeWindowFunction,
        args: &'a [ast::FunctionArg],
        location: Option<Location>,
    ) -> Result<Self> {
        let args = function.positional(args)?;
        let [input, time, intervals @ ..] = args.as_slice() else {
            return Err(function.usage());
        };
        let table_argument = match arguments_of(input, TABLE_ARGUMENT) {
            Some(args) => function.positional(args)?,
            None => vec![*input],
        };
        let (input, partition) = table_argument.split_first().ok_or_else(|| function.usage())?;
        let is_valid = match function {
            TimeWindowFunction::Tumble => matches!(intervals.len(), 1 | 2) && partition.is_empty(),
            TimeWindowFunction::Hop => matches!(intervals.len(), 2 | 3) && partition.is_empty(),
            TimeWindowFunction::Session => intervals.len() == 1,
        };
        if !is_valid {
            return Err(function.usage());
        }
        let input = match *input {
            ast::Expr::Identifier(name) => TimeWindowInput::Relation(vec![name.clone()].into()),
            ast::Expr::CompoundIdentifier(names) => TimeWindowInput::Relation(names.clone().into()),
            ast::Expr::Subquery(query) => TimeWindowInput::Query(query),
            _ => return Err(function.usage()),
        };
        let time = match arguments_of(time, "descriptor") {
            Some(args @ [_]) => function.positional(args)?.pop().ok_or_else(|| function.usage())?,
            _ => *time,
        };
        Ok(Self {
            function,
            input,
            partition: partition.iter().map(|key| function.column(key)).collect::<Result<_>>()?,
            time: function.column(time)?,
            intervals: intervals.to_vec(),
            location,
        })
    }
}

impl TimeWindowFunction {
    fn positional(self, args: &[ast::FunctionArg]) -> Result<Vec<&ast::Expr>> {
        args.iter()
            .map(|arg| match arg {
                ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(expr)) => Ok(expr),
                _ => Err(self.usage()),
            })
            .collect()
    }

    fn column(self, expr: &ast::Expr) -> Result<Name> {
        let name = match expr {
            ast::Expr::Identifier(name) => Some(name),
            ast::Expr::CompoundIdentifier(names) if names.len() == 2 => names.last(),
            _ => None,
        };
        name.map(Name::from).ok_or_else(|| self.usage().at(location(expr)))
    }

    fn usage(self) -> Error {
        let usage = match self {
            Self::Tumble => "TUMBLE(relation, time_column, size [, offset])",
            Self::Hop => "HOP(relation, time_column, slide, size [, offset])",
            Self::Session => "SESSION(TABLE relation [PARTITION BY column], time_column, gap)",
        };
        syntax_error("invalid arguments of a time window").with_hint(format!("write {usage}"))
    }
}

/// Returns the arguments of `expr` if it is a call of the function `name`.
fn arguments_of<'a>(expr: &'a ast::Expr, name: &str) -> Option<&'a [ast::FunctionArg]> {
    let ast::Expr::Function(function) = expr else { return None };
    let ast::FunctionArguments::List(list) = &function.args else { return None };
    (fold_parts(&function.name) == [name]).then_some(list.args.as_slice())
}
