//! Decimal conversion. Parquet requires a precision, but Connect does not.

use connect_api::{DataError, Schema, logical};

/// Schema parameter for a decimal's precision.
pub(super) const PRECISION: &str = "connect.decimal.precision";

/// Maximum precision in Hive, Spark and DuckDB.
pub(super) const DEFAULT_PRECISION: u32 = 38;

/// Maximum precision in Arrow, whose readers cannot open a file with a wider decimal.
pub(super) const ARROW_PRECISION: u32 = 76;

/// Approximate number of digits that fit in [`logical::MAX_DECIMAL_BYTES`].
const MAX_PRECISION: u32 = 2400;

/// Returns the Parquet precision for `schema`: `connect.decimal.precision`, or 38 by default. If
/// that leaves no integer digit, returns the scale plus 38.
pub fn decimal_precision(schema: &Schema) -> u32 {
    let scale = logical::decimal_scale(schema).unwrap_or(0).max(0).unsigned_abs();
    let declared = schema.parameters().get(PRECISION).and_then(|text| text.trim().parse().ok());
    match declared.filter(|digits: &u32| *digits > 0) {
        Some(digits) => digits.max(scale),
        None if scale < DEFAULT_PRECISION => DEFAULT_PRECISION,
        None => scale + DEFAULT_PRECISION,
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Decimal {
    pub(super) precision: u32,
    /// The fewest bytes that hold every value of that precision.
    pub(super) length: usize,
    /// The smallest number that exceeds the precision, if it fits in 128 bits.
    bound: Option<u128>,
}

impl Decimal {
    pub(super) fn new(schema: &Schema) -> Result<Decimal, DataError> {
        let precision = decimal_precision(schema);
        if precision > MAX_PRECISION {
            return Err(DataError::new(format!("a decimal has more than {MAX_PRECISION} digits")));
        }
        let bits = (f64::from(precision) * std::f64::consts::LOG2_10).ceil() as usize + 1;
        Ok(Decimal { precision, length: bits.div_ceil(8), bound: 10u128.checked_pow(precision) })
    }

    /// Appends an unscaled value in `length` bytes.
    pub(super) fn append(&self, unscaled: &[u8], out: &mut Vec<u8>) -> Result<(), DataError> {
        let unscaled = trim_sign_extension(unscaled);
        let sign = if unscaled.first().is_some_and(|first| *first >= 0x80) { 0xff } else { 0 };
        let is_in_range = (1..=self.length).contains(&unscaled.len())
            && match self.bound {
                Some(bound) => {
                    let mut wide = [sign; 16];
                    wide[16 - unscaled.len()..].copy_from_slice(unscaled);
                    i128::from_be_bytes(wide).unsigned_abs() < bound
                }
                None => logical::decimal_to_string(unscaled, 0).is_some_and(|digits| {
                    digits.trim_start_matches('-').len() <= self.precision as usize
                }),
            };
        if !is_in_range {
            let reason = format!("a decimal has no digits or more than {}", self.precision);
            return Err(DataError::new(reason));
        }
        out.extend(std::iter::repeat_n(sign, self.length - unscaled.len()));
        out.extend_from_slice(unscaled);
        Ok(())
    }
}

/// Strips redundant sign-extension bytes.
pub(super) fn trim_sign_extension(mut unscaled: &[u8]) -> &[u8] {
    while let [0, 0..0x80, ..] | [0xff, 0x80..=0xff, ..] = unscaled {
        unscaled = &unscaled[1..];
    }
    unscaled
}
