//! Trigonometric and hyperbolic functions.

use std::f64::consts::{LN_2, PI};

use sql_types::{Datum, Error, Result, SqlState};

use super::{floats, partial_float, total_float};
use crate::functions::FLOAT8;
use crate::table::Category;
use crate::{Args, ScalarFn};

const RADIANS_PER_DEGREE: f64 = PI / 180.0;
/// Beyond this magnitude, adding 1 to a square does not change it.
const LARGE: f64 = (1 << 28) as f64;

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
    category
        .add("atan2d", "Returns the angle of the point with the given y and x, in degrees.")
        .example("atan2d(1, 0)", "90")
        .scalar(&[FLOAT8, FLOAT8], FLOAT8, |args| Ok(Datum::Float8(atan_to_degrees(atan2(args)?))));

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

    add("sind", "Returns the sine of degrees.", "sind(30)", "0.5", |args| {
        partial_float(args, |x| Ok(sin_cos_degrees(x)?.0))
    });
    add("cosd", "Returns the cosine of degrees.", "cosd(60)", "0.5", |args| {
        partial_float(args, |x| Ok(sin_cos_degrees(x)?.1))
    });
    add("tand", "Returns the tangent of degrees.", "tand(45)", "1", |args| {
        partial_float(args, |x| quotient_degrees(x, |(sin, cos)| sin / cos))
    });
    add("cotd", "Returns the cotangent of degrees.", "cotd(45)", "1", |args| {
        partial_float(args, |x| quotient_degrees(x, |(sin, cos)| cos / sin))
    });
    add("asind", "Returns the inverse sine in degrees.", "asind(0.5)", "30", |args| {
        partial_float(args, |x| Ok(asin_acos_degrees(ratio(x)?.abs()).0.copysign(x)))
    });
    add("acosd", "Returns the inverse cosine in degrees.", "acosd(0.5)", "60", |args| {
        partial_float(args, |x| {
            let (asin, acos) = asin_acos_degrees(ratio(x)?.abs());
            Ok(if x < 0.0 { 90.0 + asin } else { acos })
        })
    });
    add("atand", "Returns the inverse tangent in degrees.", "atand(1)", "45", |args| {
        total_float(args, |x| atan_to_degrees(x.atan()))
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
    add("asinh", "Returns the inverse hyperbolic sine.", "asinh(0)", "0", |args| {
        total_float(args, asinh)
    });
    add("acosh", "Returns the inverse hyperbolic cosine.", "acosh(1)", "0", |args| {
        partial_float(args, acosh)
    });
    add("atanh", "Returns the inverse hyperbolic tangent.", "atanh(1)", "Infinity", |args| {
        partial_float(args, atanh)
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

// The functions of degrees divide by their own value at 30, 45 or 60 degrees, so that their results
// are exact at those angles.

fn sin_cos_degrees(degrees: f64) -> Result<(f64, f64)> {
    let sin_to_30 =
        |x: f64| (x * RADIANS_PER_DEGREE).sin() / (30.0 * RADIANS_PER_DEGREE).sin() / 2.0;
    let versine = |x: f64| 1.0 - (x * RADIANS_PER_DEGREE).cos();
    let cos_to_60 = |x: f64| 1.0 - versine(x) / versine(60.0) / 2.0;

    let mut x = angle(degrees)? % 360.0;
    let (mut sin_sign, mut cos_sign) = (1.0, 1.0);
    if x < 0.0 {
        x = -x;
        sin_sign = -sin_sign;
    }
    if x > 180.0 {
        x = 360.0 - x;
        sin_sign = -sin_sign;
    }
    if x > 90.0 {
        x = 180.0 - x;
        cos_sign = -cos_sign;
    }
    let sin = if x <= 30.0 { sin_to_30(x) } else { cos_to_60(90.0 - x) };
    let cos = if x <= 60.0 { cos_to_60(x) } else { sin_to_30(90.0 - x) };
    Ok((sin_sign * sin, cos_sign * cos))
}

fn quotient_degrees(degrees: f64, divide: fn((f64, f64)) -> f64) -> Result<f64> {
    let quotient = divide(sin_cos_degrees(degrees)?) / divide(sin_cos_degrees(45.0)?);
    // The result is never a negative zero.
    Ok(if quotient == 0.0 { 0.0 } else { quotient })
}

/// Returns the inverse sine and cosine of a number from 0 to 1.
fn asin_acos_degrees(x: f64) -> (f64, f64) {
    if x <= 0.5 {
        let asin = x.asin() / 0.5_f64.asin() * 30.0;
        (asin, 90.0 - asin)
    } else {
        let acos = x.acos() / 0.5_f64.acos() * 60.0;
        (90.0 - acos, acos)
    }
}

fn atan_to_degrees(radians: f64) -> f64 {
    radians / 1.0_f64.atan() * 45.0
}

// The standard library's inverse hyperbolic functions differ from the C library's in the last
// digit. These use the identities of the latter, each in the range where it loses no precision.

fn asinh(value: f64) -> f64 {
    let x = value.abs();
    let magnitude = if x < 1.0 / LARGE {
        x
    } else if x > LARGE {
        x.ln() + LN_2
    } else if x > 2.0 {
        (2.0 * x + 1.0 / ((x * x + 1.0).sqrt() + x)).ln()
    } else {
        (x + x * x / (1.0 + (1.0 + x * x).sqrt())).ln_1p()
    };
    magnitude.copysign(value)
}

fn acosh(x: f64) -> Result<f64> {
    if x < 1.0 {
        return Err(outside_domain());
    }
    Ok(if x >= LARGE {
        x.ln() + LN_2
    } else if x > 2.0 {
        (2.0 * x - 1.0 / (x + (x * x - 1.0).sqrt())).ln()
    } else {
        let excess = x - 1.0;
        (excess + (2.0 * excess + excess * excess).sqrt()).ln_1p()
    })
}

fn atanh(value: f64) -> Result<f64> {
    let x = ratio(value)?.abs();
    let magnitude = if x < 1.0 / LARGE {
        x
    } else if x < 0.5 {
        0.5 * (2.0 * x + 2.0 * x * x / (1.0 - x)).ln_1p()
    } else {
        0.5 * (2.0 * x / (1.0 - x)).ln_1p()
    };
    Ok(magnitude.copysign(value))
}
