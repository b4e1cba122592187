//! Trigonometric and hyperbolic functions.

use std::f64::consts::PI;

use sql_types::{Datum, Error, Result, SqlState};

use super::{floats, partial_float, total_float};
use crate::functions::FLOAT8;
use crate::table::Category;
use crate::{Args, ScalarFn};

const RADIANS_PER_DEGREE: f64 = PI / 180.0;

pub(super) fn register(category: &mut Category) {
    category.add("pi", "Returns the number π.").example("pi()", "3.141592653589793").scalar(
        &[],
        FLOAT8,
        |_| Ok(Datum::Float8(PI)),
    );
    category
        .add("atan2", "Returns the angle of the point with the given y and x, in radians.")
        .example("atan2(1, 0)", "1.5707963267948966")
        .scalar(&[FLOAT8, FLOAT8], FLOAT8, |args| Ok(Datum::Float8(atan2(args)?)));

    let mut add = |name, description, sql, result, body: ScalarFn| {
        category.add(name, description).example(sql, result).scalar(&[FLOAT8], FLOAT8, body);
    };
    add("degrees", "Converts radians to degrees.", "degrees(pi())", "180", |args| {
        floats::narrow(args, args[0].as_float8()? / RADIANS_PER_DEGREE, false)
    });
    add("radians", "Converts degrees to radians.", "radians(180)", "3.141592653589793", |args| {
        let degrees = args[0].as_float8()?;
        floats::narrow(args, degrees * RADIANS_PER_DEGREE, degrees != 0.0)
    });

    add("sin", "Returns the sine of radians.", "sin(pi() / 2)", "1", |args| {
        partial_float(args, |x| Ok(angle(x)?.sin()))
    });
    add("cos", "Returns the cosine of radians.", "cos(pi())", "-1", |args| {
        partial_float(args, |x| Ok(angle(x)?.cos()))
    });
    add("tan", "Returns the tangent of radians.", "tan(0)", "0", |args| {
        partial_float(args, |x| Ok(angle(x)?.tan()))
    });
    add("cot", "Returns the cotangent of radians.", "cot(0)", "Infinity", |args| {
        partial_float(args, |x| Ok(1.0 / angle(x)?.tan()))
    });
    add("asin", "Returns the inverse sine in radians.", "asin(1)", "1.5707963267948966", |args| {
        partial_float(args, |x| Ok(ratio(x)?.asin()))
    });
    add("acos", "Returns the inverse cosine in radians.", "acos(1)", "0", |args| {
        partial_float(args, |x| Ok(ratio(x)?.acos()))
    });
    add("atan", "Returns the inverse tangent in radians.", "atan(0)", "0", |args| {
        total_float(args, f64::atan)
    });

    add("sinh", "Returns the hyperbolic sine.", "sinh(0)", "0", |args| {
        total_float(args, f64::sinh)
    });
    add("cosh", "Returns the hyperbolic cosine.", "cosh(0)", "1", |args| {
        total_float(args, f64::cosh)
    });
    add("tanh", "Returns the hyperbolic tangent.", "tanh(0)", "0", |args| {
        total_float(args, f64::tanh)
    });
    // The inverse functions of `libm` are closer to PostgreSQL's than those of `std`.
    add("asinh", "Returns the inverse hyperbolic sine.", "asinh(0)", "0", |args| {
        total_float(args, libm::asinh)
    });
    add("acosh", "Returns the inverse hyperbolic cosine.", "acosh(1)", "0", |args| {
        partial_float(args, |x| if x < 1.0 { Err(outside_domain()) } else { Ok(libm::acosh(x)) })
    });
    add("atanh", "Returns the inverse hyperbolic tangent.", "atanh(1)", "Infinity", |args| {
        partial_float(args, |x| Ok(libm::atanh(ratio(x)?)))
    });
}

fn outside_domain() -> Error {
    Error::new(SqlState::NumericValueOutOfRange, "input is out of range")
}

fn angle(value: f64) -> Result<f64> {
    if value.is_infinite() { Err(outside_domain()) } else { Ok(value) }
}

fn ratio(value: f64) -> Result<f64> {
    if value.abs() > 1.0 { Err(outside_domain()) } else { Ok(value) }
}

fn atan2(args: Args<'_>) -> Result<f64> {
    Ok(args[0].as_float8()?.atan2(args[1].as_float8()?))
}
