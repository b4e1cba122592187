//! Rounding, divisors, logarithms and the other general functions of numbers.

use ring::rand::{SecureRandom, SystemRandom};
use sql_types::{Datum, Error, Numeric, Result, SqlState};

use super::{binary_numeric, floats, integers, total_float, unary_numeric};
use crate::functions::{FLOAT8, INT4, INT8, NUMERIC};
use crate::table::Category;
use crate::{Args, Volatility};

pub(super) fn register(category: &mut Category) {
    register_rounding(category);
    register_divisors(category);
    register_logarithms(category);
    category
        .add("sign", "Returns -1, 0 or 1 for a negative number, zero or a positive number.")
        .example("sign(-8.4)", "-1")
        .scalar(&[FLOAT8], FLOAT8, |args| total_float(args, floats::sign))
        .scalar(&[NUMERIC], NUMERIC, |args| unary_numeric(args, |value| Ok(value.signum())));
    category
        .add("random", "Returns a random number that is at least 0 and less than 1.")
        .example("random() < 1", "t")
        .scalar(&[], FLOAT8, random)
        .volatility(Volatility::Volatile);
}

fn register_rounding(category: &mut Category) {
    category
        .add(
            "round",
            "Rounds to an integer or to a number of decimal places; halves round away from zero \
             for `numeric` and to even for `double precision`.",
        )
        .example("round(42.4382, 2)", "42.44")
        .scalar(&[FLOAT8], FLOAT8, |args| total_float(args, f64::round_ties_even))
        .scalar(&[NUMERIC], NUMERIC, |args| unary_numeric(args, |value| value.round(0)))
        .scalar(&[NUMERIC, INT4], NUMERIC, |args| {
            args[0].as_numeric()?.round(args[1].as_int4()?).map(Datum::Numeric)
        });
    category
        .add("trunc", "Rounds toward zero, to an integer or to a number of decimal places.")
        .example("trunc(42.4382, 2)", "42.43")
        .scalar(&[FLOAT8], FLOAT8, |args| total_float(args, f64::trunc))
        .scalar(&[NUMERIC], NUMERIC, |args| unary_numeric(args, |value| value.trunc(0)))
        .scalar(&[NUMERIC, INT4], NUMERIC, |args| {
            args[0].as_numeric()?.trunc(args[1].as_int4()?).map(Datum::Numeric)
        });
    category
        .add("floor", "Rounds down to an integer.")
        .example("floor(-42.2)", "-43")
        .scalar(&[FLOAT8], FLOAT8, |args| total_float(args, f64::floor))
        .scalar(&[NUMERIC], NUMERIC, |args| unary_numeric(args, Numeric::floor));
    for (name, sql) in [("ceil", "ceil(42.2)"), ("ceiling", "ceiling(42.2)")] {
        category
            .add(name, "Rounds up to an integer.")
            .example(sql, "43")
            .scalar(&[FLOAT8], FLOAT8, |args| total_float(args, f64::ceil))
            .scalar(&[NUMERIC], NUMERIC, |args| unary_numeric(args, Numeric::ceil));
    }
    category
        .add("scale", "Returns the number of digits after the decimal point.")
        .example("scale(8.4100)", "4")
        .scalar(&[NUMERIC], INT4, |args| Ok(args[0].as_numeric()?.scale().map(i32::from).into()));
    category
        .add("min_scale", "Returns the number of decimal places without trailing zeros.")
        .example("min_scale(8.4100)", "2")
        .scalar(&[NUMERIC], INT4, |args| {
            Ok(args[0].as_numeric()?.min_scale().map(i32::from).into())
        });
    category
        .add("trim_scale", "Removes trailing zeros after the decimal point.")
        .example("trim_scale(8.4100)", "8.41")
        .scalar(&[NUMERIC], NUMERIC, |args| unary_numeric(args, Numeric::trim_scale));
}

fn register_divisors(category: &mut Category) {
    category
        .add("div", "Divides a number by another, and truncates the quotient to an integer.")
        .example("div(9.5, 2)", "4")
        .scalar(&[NUMERIC, NUMERIC], NUMERIC, |args| binary_numeric(args, Numeric::div_trunc));
    category
        .add("gcd", "Returns the greatest common divisor.")
        .example("gcd(12, 18)", "6")
        .scalar(&[INT4, INT4], INT4, integers::gcd)
        .scalar(&[INT8, INT8], INT8, integers::gcd)
        .scalar(&[NUMERIC, NUMERIC], NUMERIC, |args| binary_numeric(args, Numeric::gcd));
    category
        .add("lcm", "Returns the least common multiple.")
        .example("lcm(12, 18)", "36")
        .scalar(&[INT4, INT4], INT4, integers::lcm)
        .scalar(&[INT8, INT8], INT8, integers::lcm)
        .scalar(&[NUMERIC, NUMERIC], NUMERIC, |args| binary_numeric(args, Numeric::lcm));
    category
        .add("factorial", "Returns the product of the integers from 1 to the argument.")
        .example("factorial(5)", "120")
        .scalar(&[INT8], NUMERIC, |args| {
            Numeric::factorial(args[0].as_int8()?).map(Datum::Numeric)
        });
}

fn register_logarithms(category: &mut Category) {
    category
        .add("sqrt", "Returns the square root.")
        .example("sqrt(2.0)", "1.414213562373095")
        .scalar(&[FLOAT8], FLOAT8, floats::sqrt)
        .scalar(&[NUMERIC], NUMERIC, |args| unary_numeric(args, Numeric::sqrt));
    category
        .add("exp", "Raises Euler's number to a power.")
        .example("exp(1.0)", "2.7182818284590452")
        .scalar(&[FLOAT8], FLOAT8, floats::exp)
        .scalar(&[NUMERIC], NUMERIC, |args| unary_numeric(args, Numeric::exp));
    category
        .add("ln", "Returns the natural logarithm.")
        .example("ln(2.0)", "0.6931471805599453")
        .scalar(&[FLOAT8], FLOAT8, |args| floats::logarithm(args, f64::ln))
        .scalar(&[NUMERIC], NUMERIC, |args| unary_numeric(args, Numeric::ln));
    for (name, sql) in [("log10", "log10(1000)"), ("log", "log(1000)")] {
        category
            .add(name, "Returns the logarithm to base 10.")
            .example(sql, "3")
            .scalar(&[FLOAT8], FLOAT8, |args| floats::logarithm(args, f64::log10))
            .scalar(&[NUMERIC], NUMERIC, |args| {
                unary_numeric(args, |value| value.log(&Numeric::from(10)))
            });
    }
    category
        .add("log", "Returns the logarithm of the second argument to the base of the first.")
        .example("log(2, 64)", "6.0000000000000000")
        .scalar(&[NUMERIC, NUMERIC], NUMERIC, |args| {
            binary_numeric(args, |base, value| value.log(base))
        });
}

fn random(_: Args<'_>) -> Result<Datum> {
    let mut bytes = [0; 8];
    SystemRandom::new()
        .fill(&mut bytes)
        .map_err(|_| Error::new(SqlState::IoError, "cannot read the system's random numbers"))?;
    let mantissa = u64::from_le_bytes(bytes) >> (u64::BITS - f64::MANTISSA_DIGITS);
    Ok(Datum::Float8(mantissa as f64 / (1_u64 << f64::MANTISSA_DIGITS) as f64))
}
