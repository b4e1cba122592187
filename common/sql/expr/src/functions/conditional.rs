//! Functions that choose among their arguments or describe them.

use std::cmp::Ordering;

use sql_types::{Datum, Error, Result, SqlState};

use super::{INT4, INT8, TEXT};
use crate::Args;
use crate::Param::{Any, AnyCompatible, AnyElement};
use crate::table::Category;

pub(super) fn register(category: &mut Category) {
    category
        .add("greatest", "Returns the largest argument that is not null.")
        .example("greatest(1, NULL, 3)", "3")
        .scalar(&[AnyCompatible], AnyCompatible, |args| Ok(extreme(args, Ordering::Greater)))
        .variadic()
        .accepts_null();
    category
        .add("least", "Returns the smallest argument that is not null.")
        .example("least(1, NULL, 3)", "1")
        .scalar(&[AnyCompatible], AnyCompatible, |args| Ok(extreme(args, Ordering::Less)))
        .variadic()
        .accepts_null();
    category
        .add("num_nulls", "Returns the number of arguments that are null.")
        .example("num_nulls(1, NULL, 3)", "1")
        .scalar(&[Any], INT4, |args| Ok(count(args, Datum::is_null)))
        .variadic()
        .accepts_null();
    category
        .add("num_nonnulls", "Returns the number of arguments that are not null.")
        .example("num_nonnulls(1, NULL, 3)", "2")
        .scalar(&[Any], INT4, |args| Ok(count(args, |value| !value.is_null())))
        .variadic()
        .accepts_null();
    category
        .add("pg_typeof", "Returns the name of the argument's type as text.")
        .example("pg_typeof(1.5)", "numeric")
        .scalar(&[Any], TEXT, |args| Ok(args.exprs[0].ty.to_string().into()))
        .accepts_null();
    category
        .add("single_row", "Returns the value of a scalar subquery, given its number of rows.")
        .scalar(&[INT8, AnyElement], AnyElement, single_row)
        .accepts_null();
}

/// Returns the first argument that no other is beyond in this direction. Nulls are ignored.
fn extreme(args: Args<'_>, direction: Ordering) -> Datum {
    let values = args.iter().copied().filter(|value| !value.is_null());
    let best =
        values.reduce(|best, value| if value.sql_cmp(best) == direction { value } else { best });
    best.cloned().unwrap_or_default()
}

fn count(args: Args<'_>, predicate: fn(&Datum) -> bool) -> Datum {
    Datum::Int4(args.iter().map(|value| i32::from(predicate(value))).sum())
}

fn single_row(args: Args<'_>) -> Result<Datum> {
    if matches!(args[0], Datum::Int8(2..)) {
        let message = "more than one row returned by a subquery used as an expression";
        return Err(Error::new(SqlState::CardinalityViolation, message));
    }
    Ok(args[1].clone())
}

#[cfg(test)]
mod tests {
    use crate::functions::json::testing::check;

    #[test]
    fn ignores_nulls_and_keeps_the_first_of_equal_values() {
        check(&[
            ("greatest", &["jsonb NULL", "jsonb 1.0", "jsonb 1.00"], "1.0"),
            ("least", &["jsonb 1.0", "jsonb 1.00", "jsonb NULL"], "1.0"),
            ("least", &["int NULL"], "NULL"),
        ]);
    }

    #[test]
    fn single_row_rejects_several_rows() {
        check(&[
            ("single_row", &["bigint NULL", "int NULL"], "NULL"),
            ("single_row", &["bigint 1", "int 7"], "7"),
            ("single_row", &["bigint 2", "int NULL"], "21000"),
        ]);
    }
}
