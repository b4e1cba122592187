//! The shortest decimal digits that identify a float.
//!
//! The standard library finds them, but differs from PostgreSQL in two cases, which are corrected:
//!
//! - PostgreSQL never writes a number that is exactly between two floats, although a parser rounds
//!   it to the right one. It writes `1e23` as `9.999999999999999e+22`.
//! - Of two equally near candidates, PostgreSQL chooses the even one.

use std::fmt::{self, Write};

/// This many digits identify any double.
const MAX_DIGITS: u32 = 17;

#[derive(Clone, Copy, Debug)]
pub(super) enum Width {
    Single,
    Double,
}

impl Width {
    /// Returns the number of decimal digits that the type always preserves.
    pub(super) fn decimal_digits(self) -> i32 {
        match self {
            Self::Single => f32::DIGITS as i32,
            Self::Double => f64::DIGITS as i32,
        }
    }

    /// Returns the mantissa and the exponent of the last bit of a finite number of this width.
    pub(super) fn decompose(self, value: f64) -> (u64, i32) {
        let magnitude = value.abs();
        let (bits, digits, min_exponent) = match self {
            Self::Single => {
                (u64::from((magnitude as f32).to_bits()), f32::MANTISSA_DIGITS, f32::MIN_EXP)
            }
            Self::Double => (magnitude.to_bits(), f64::MANTISSA_DIGITS, f64::MIN_EXP),
        };
        let hidden_bit = 1_u64 << (digits - 1);
        let subnormal_exponent = min_exponent - digits as i32;
        match (bits / hidden_bit) as i32 {
            0 => (bits, subnormal_exponent),
            biased => (hidden_bit + bits % hidden_bit, subnormal_exponent + biased - 1),
        }
    }
}

/// The number `digits * 10^exponent`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scientific {
    pub(crate) digits: u64,
    pub(crate) exponent: i32,
}

impl Scientific {
    /// Rounds the magnitude of a finite number to at most 17 digits, and drops trailing zeros.
    pub(crate) fn rounded(value: f64, digits: u32) -> Self {
        let precision = digits as usize - 1;
        Self::from_format(format_args!("{:.precision$e}", value.abs()))
    }

    /// Returns the shortest form of a finite number that is not negative.
    pub(super) fn shortest(value: f64, width: Width) -> Self {
        let candidate = match width {
            Width::Single => Self::from_format(format_args!("{:e}", value as f32)),
            Width::Double => Self::from_format(format_args!("{value:e}")),
        };
        let Some(log) = candidate.digits.checked_ilog10() else { return candidate };
        let identifies =
            |other: &Self| other.parses_as(value, width) && !other.is_tie(value, width);
        if candidate.is_tie(value, width) {
            let mut longer = (log + 1..=MAX_DIGITS).map(|digits| Self::rounded(value, digits));
            return longer.find(identifies).unwrap_or(candidate);
        }
        let (mantissa, exponent) = width.decompose(value);
        let has_equally_near_neighbor =
            [candidate.digits * 10 - 5, candidate.digits * 10 + 5].into_iter().any(|digits| {
                Self { digits, exponent: candidate.exponent - 1 }.equals(mantissa, exponent)
            });
        if has_equally_near_neighbor {
            return Some(Self::rounded(value, log + 1)).filter(identifies).unwrap_or(candidate);
        }
        candidate
    }

    fn from_format(arguments: fmt::Arguments<'_>) -> Self {
        let mut reader = Reader::default();
        // The reader accepts all text.
        let _ = reader.write_fmt(arguments);
        reader.finish()
    }

    fn parses_as(self, value: f64, width: Width) -> bool {
        let text = format!("{}e{}", self.digits, self.exponent);
        match width {
            Width::Single => text.parse::<f32>() == Ok(value as f32),
            Width::Double => text.parse::<f64>() == Ok(value),
        }
    }

    /// Returns whether this number is exactly between a positive float and one of its neighbors.
    fn is_tie(self, value: f64, width: Width) -> bool {
        let (mantissa, exponent) = width.decompose(value);
        // The floats below a power of two are twice as dense.
        let gap_below = if mantissa.is_power_of_two() { 1 } else { 2 };
        self.equals(4 * mantissa + 2, exponent - 2)
            || self.equals(4 * mantissa - gap_below, exponent - 2)
    }

    /// Returns whether this number is `mantissa * 2^exponent`. Neither is zero.
    fn equals(self, mantissa: u64, exponent: i32) -> bool {
        let own_twos = self.digits.trailing_zeros();
        let other_twos = mantissa.trailing_zeros();
        if self.exponent + own_twos as i32 != exponent + other_twos as i32 {
            return false;
        }
        let own_odd = self.digits >> own_twos;
        let other_odd = mantissa >> other_twos;
        let Some(fives) = 5_u64.checked_pow(self.exponent.unsigned_abs()) else { return false };
        if self.exponent < 0 {
            other_odd.checked_mul(fives) == Some(own_odd)
        } else {
            own_odd.checked_mul(fives) == Some(other_odd)
        }
    }
}

/// Reads the output of the format `{:e}` as it is written, which avoids a buffer.
#[derive(Default)]
struct Reader {
    digits: u64,
    digit_count: i32,
    is_in_exponent: bool,
    is_exponent_negative: bool,
    exponent: i32,
}

impl Reader {
    fn finish(self) -> Scientific {
        let written = if self.is_exponent_negative { -self.exponent } else { self.exponent };
        let mut digits = self.digits;
        let mut exponent = if digits == 0 { 0 } else { written + 1 - self.digit_count };
        while digits != 0 && digits.is_multiple_of(10) {
            digits /= 10;
            exponent += 1;
        }
        Scientific { digits, exponent }
    }
}

impl Write for Reader {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for byte in text.bytes() {
            match byte {
                b'0'..=b'9' if self.is_in_exponent => {
                    self.exponent = self.exponent * 10 + i32::from(byte - b'0');
                }
                b'0'..=b'9' => {
                    self.digits = self.digits * 10 + u64::from(byte - b'0');
                    self.digit_count += 1;
                }
                b'e' => self.is_in_exponent = true,
                b'-' => self.is_exponent_negative = true,
                _ => {}
            }
        }
        Ok(())
    }
}
