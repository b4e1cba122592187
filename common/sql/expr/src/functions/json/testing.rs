//! Calls functions in tests, without a planner.

use sql_types::{Datum, Result, Type, Zone, text};

use crate::{Context, Expr, Function, Param, Table};

/// Checks cases that consist of a name, arguments such as `int[] {1,2}`, and the expected text of
/// the rows or the SQLSTATE.
pub(in crate::functions) fn check(cases: &[(&str, &[&str], &str)]) {
    for (name, args, expected) in cases {
        let exprs: Vec<_> = args.iter().copied().map(literal).collect();
        let overloads = Table::get().overloads(name);
        let function = overloads.into_iter().find(|function| accepts(function, &exprs)).unwrap();
        let actual = call(function, &exprs).unwrap_or_else(|error| error.state().code().to_owned());
        assert_eq!(actual, *expected, "{name}{args:?}");
    }
}

fn literal(arg: &str) -> Expr {
    let (name, value) = arg.split_once(' ').unwrap();
    let ty = match name {
        "bool" => Type::Bool,
        "int" => Type::Int4,
        "bigint" => Type::Int8,
        "text" => Type::Text,
        "jsonb" => Type::Jsonb,
        "int[]" => Type::Int4.array(),
        "text[]" => Type::Text.array(),
        _ => panic!("unknown type {name}"),
    };
    if value == "NULL" {
        return Expr::null(ty);
    }
    Expr::literal(text::parse(value, &ty, &Zone::default()).unwrap(), ty)
}

fn accepts(function: &Function, args: &[Expr]) -> bool {
    let has_arity = function.is_variadic || function.params.len() == args.len();
    let mut pairs = function.params.iter().zip(args);
    has_arity
        && pairs.all(|(param, arg)| match param {
            Param::Exact(ty) => *ty == arg.ty,
            Param::AnyArray | Param::AnyCompatibleArray => arg.ty.element().is_some(),
            _ => true,
        })
}

fn call(function: &Function, args: &[Expr]) -> Result<String> {
    let context = Context::default();
    let mut rows = Vec::new();
    for row in function.rows(args, &[], &context)? {
        rows.push(match row? {
            Datum::Null => "NULL".to_owned(),
            value => text::to_string(&value, context.zone())?,
        });
    }
    Ok(rows.join(", "))
}
