//! Variance, covariance and linear regression, from exact sums of values and of their products.
//!
//! The textbook formula `n Σxy - Σx Σy` loses precision with floats, but not with exact sums.

use sql_types::numeric::{Decimal, Rounding};
use sql_types::{Datum, Numeric, Result, Type};

use super::sum::{check_finite, exact_total, float_total, non_finite_total, product, term};
use super::tally::Tally;

/// The digits by which a division that is rounded to a double extends its dividend. They cover the
/// 19 digits of a count, the 17 of a double, and some more for the rounding.
const EXTRA_DIGITS: i32 = 45;

/// The divisor of a variance or a covariance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Divisor {
    /// The number of values.
    Population,
    /// One less than the number of values.
    Sample,
}

impl Divisor {
    /// Returns the divisor for a number of values, if it is positive.
    fn of(self, count: i64) -> Option<i64> {
        Some(count.saturating_sub(i64::from(self == Self::Sample))).filter(|&divisor| divisor > 0)
    }
}

/// A statistic of pairs `(y, x)`. Most are named as the functions `regr_*` are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Regression {
    AvgX,
    AvgY,
    Sxx,
    Syy,
    Sxy,
    Covariance(Divisor),
    Correlation,
    R2,
    Slope,
    Intercept,
}

pub(super) fn add_value(
    [values, squares]: &mut [Tally; 2],
    value: &Datum,
    weight: i64,
) -> Result<()> {
    let value = term(value)?;
    values.add(&value, weight);
    squares.add(&product(&value, &value), weight);
    Ok(())
}

pub(super) fn add_pair(sums: &mut [Tally; 5], y: &Datum, x: &Datum, weight: i64) -> Result<()> {
    let (x, y) = (term(x)?, term(y)?);
    let [xs, ys, xxs, yys, xys] = sums;
    xs.add(&x, weight);
    ys.add(&y, weight);
    xxs.add(&product(&x, &x), weight);
    yys.add(&product(&y, &y), weight);
    xys.add(&product(&x, &y), weight);
    Ok(())
}

/// Returns the variance, or the standard deviation if `is_root`.
pub(super) fn variance(
    [values, squares]: &[Tally; 2],
    divisor: Divisor,
    is_root: bool,
    ty: &Type,
) -> Result<Datum> {
    let Some(divisor) = divisor.of(values.count()) else { return Ok(Datum::Null) };
    if *ty == Type::Float8 {
        let variance = comoment(values, values, squares)? / divisor as f64;
        return Ok(Datum::Float8(if is_root { variance.sqrt() } else { variance }));
    }
    let Some(numerator) = scaled_comoment(values, values, squares) else {
        return Ok(Numeric::NAN.into());
    };
    if numerator.is_zero() {
        return Ok(Numeric::ZERO.into());
    }
    let denominator = Decimal::new(i128::from(values.count()) * i128::from(divisor), 0);
    let variance = numerator.quotient(&denominator).unwrap_or_default();
    let result = if is_root { variance.sqrt(variance.scale) } else { variance };
    Numeric::from_decimal(result).map(Datum::Numeric)
}

pub(super) fn regression(sums: &[Tally; 5], statistic: Regression) -> Result<Option<f64>> {
    let [xs, ys, xxs, yys, xys] = sums;
    let count = xs.count();
    if count <= 0 {
        return Ok(None);
    }
    let sxx = comoment(xs, xs, xxs)?;
    let syy = comoment(ys, ys, yys)?;
    let sxy = comoment(xs, ys, xys)?;
    // Adding zero removes the sign of a zero, as PostgreSQL's initial state does.
    let sx = float_total(xs)? + 0.0;
    let sy = float_total(ys)? + 0.0;
    let n = count as f64;
    Ok(match statistic {
        Regression::AvgX => Some(sx / n),
        Regression::AvgY => Some(sy / n),
        Regression::Sxx => Some(sxx),
        Regression::Syy => Some(syy),
        Regression::Sxy => Some(sxy),
        Regression::Covariance(divisor) => divisor.of(count).map(|divisor| sxy / divisor as f64),
        // The remaining statistics are undefined for a vertical line.
        _ if sxx == 0.0 => None,
        Regression::Correlation => (syy != 0.0).then(|| sxy / (sxx * syy).sqrt()),
        Regression::R2 => Some(if syy == 0.0 { 1.0 } else { sxy * sxy / (sxx * syy) }),
        Regression::Slope => Some(sxy / sxx),
        Regression::Intercept => Some((sy - sx * sxy / sxx) / n),
    })
}

/// Returns `Σ(x - mean x)(y - mean y)`, which is NaN if any value is not finite.
fn comoment(xs: &Tally, ys: &Tally, products: &Tally) -> Result<f64> {
    let Some(scaled) = scaled_comoment(xs, ys, products) else { return Ok(f64::NAN) };
    let count = Decimal::new(xs.count(), 0);
    let quotient = scaled.divide(&count, scaled.scale + EXTRA_DIGITS, Rounding::HalfAwayFromZero);
    check_finite(quotient.unwrap_or_default().to_f64())
}

/// Returns `n Σxy - Σx Σy`, or `None` if any value is not finite.
fn scaled_comoment(xs: &Tally, ys: &Tally, products: &Tally) -> Option<Decimal> {
    if non_finite_total(xs).is_some() || non_finite_total(ys).is_some() {
        return None;
    }
    let scaled_products = exact_total(products).times(&Decimal::new(xs.count(), 0));
    Some(scaled_products.minus(&exact_total(xs).times(&exact_total(ys))))
}
