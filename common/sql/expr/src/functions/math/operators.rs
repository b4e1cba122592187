//! The arithmetic operators, and the functions that are other names for them.

use sql_types::{Datum, Numeric};

use super::{binary_numeric, floats, integers, total_float};
use crate::functions::{FLOAT4, FLOAT8, INT2, INT4, INT8, NUMERIC};
use crate::table::Category;
use crate::{Entry, Param, ScalarFn};

pub(super) fn register(category: &mut Category) {
    let entry = category.add("+", "Adds two numbers.").example("2 + 3.5", "5.5");
    binary(entry, integers::add, floats::add, |args| binary_numeric(args, Numeric::checked_add));

    let entry = category.add("-", "Subtracts a number from another.").example("2 - 3", "-1");
    binary(entry, integers::subtract, floats::subtract, |args| {
        binary_numeric(args, Numeric::checked_sub)
    });

    let entry = category.add("*", "Multiplies two numbers.").example("1.5 * 0.20", "0.300");
    binary(entry, integers::multiply, floats::multiply, |args| {
        binary_numeric(args, Numeric::checked_mul)
    });

    let entry = category
        .add("/", "Divides a number by another, and truncates the quotient of two integers.")
        .example("7 / 2", "3");
    binary(entry, integers::divide, floats::divide, |args| {
        binary_numeric(args, Numeric::checked_div)
    });

    let identity: ScalarFn = |args| Ok(args[0].clone());
    let entry = category.add("+", "Returns a number unchanged.").example("+ 3.5", "3.5");
    unary(entry, identity, identity, identity);

    let entry = category.add("-", "Negates a number.").example("- (2 + 3)", "-5");
    unary(entry, integers::negate, floats::negate, |args| {
        Ok(Datum::Numeric(args[0].as_numeric()?.negated()))
    });

    for (name, sql) in [("@", "@ (-17.4)"), ("abs", "abs(-17.4)")] {
        let entry = category.add(name, "Returns the absolute value.").example(sql, "17.4");
        unary(entry, integers::abs, floats::abs, |args| {
            Ok(Datum::Numeric(args[0].as_numeric()?.abs()))
        });
    }

    for (name, sql) in [("%", "-7 % 4"), ("mod", "mod(-7, 4)")] {
        category
            .add(name, "Returns the remainder of a division, with the sign of the dividend.")
            .example(sql, "-3")
            .scalar(&[INT2, INT2], INT2, integers::remainder)
            .scalar(&[INT4, INT4], INT4, integers::remainder)
            .scalar(&[INT8, INT8], INT8, integers::remainder)
            .scalar(&[NUMERIC, NUMERIC], NUMERIC, |args| {
                binary_numeric(args, Numeric::checked_rem)
            });
    }

    for (name, sql) in [("^", "2 ^ 10"), ("power", "power(2, 10)"), ("pow", "pow(2, 10)")] {
        category
            .add(name, "Raises a number to a power.")
            .example(sql, "1024")
            .scalar(&[FLOAT8, FLOAT8], FLOAT8, floats::power)
            .scalar(&[NUMERIC, NUMERIC], NUMERIC, |args| binary_numeric(args, Numeric::pow));
    }

    category.add("|/", "Returns the square root.").example("|/ 25", "5").scalar(
        &[FLOAT8],
        FLOAT8,
        floats::sqrt,
    );

    for (name, sql) in [("||/", "||/ 64"), ("cbrt", "cbrt(64)")] {
        category.add(name, "Returns the cube root.").example(sql, "4").scalar(
            &[FLOAT8],
            FLOAT8,
            |args| total_float(args, f64::cbrt),
        );
    }
}

fn unary(entry: &mut Entry, integer: ScalarFn, float: ScalarFn, numeric: ScalarFn) {
    entry
        .scalar(&[INT2], INT2, integer)
        .scalar(&[INT4], INT4, integer)
        .scalar(&[INT8], INT8, integer)
        .scalar(&[FLOAT4], FLOAT4, float)
        .scalar(&[FLOAT8], FLOAT8, float)
        .scalar(&[NUMERIC], NUMERIC, numeric);
}

fn binary(entry: &mut Entry, integer: ScalarFn, float: ScalarFn, numeric: ScalarFn) {
    mixed_sizes(entry, &[INT2, INT4, INT8], integer);
    mixed_sizes(entry, &[FLOAT4, FLOAT8], float);
    entry.scalar(&[NUMERIC, NUMERIC], NUMERIC, numeric);
}

/// Adds an overload for each pair of `types`, which are in order of size. It returns the wider one.
fn mixed_sizes(entry: &mut Entry, types: &[Param], body: ScalarFn) {
    for (left_index, left) in types.iter().enumerate() {
        for (right_index, right) in types.iter().enumerate() {
            let wider = if left_index < right_index { right } else { left };
            entry.scalar(&[left.clone(), right.clone()], wider.clone(), body);
        }
    }
}
