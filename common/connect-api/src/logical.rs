//! Kafka's logical types: a schema name that gives a physical value its meaning.
//!
//! | name | physical | meaning |
//! |---|---|---|
//! | [`DECIMAL`] | bytes | big-endian two's complement unscaled value; parameter `scale` = digits after the point |
//! | [`DATE`] | int32 | days since 1970-01-01 |
//! | [`TIME`] | int32 | milliseconds since midnight |
//! | [`TIMESTAMP`] | int64 | milliseconds since 1970-01-01T00:00Z |

use super::schema::{Schema, SchemaBuilder, Type};

pub const DECIMAL: &str = "org.apache.kafka.connect.data.Decimal";
pub const DATE: &str = "org.apache.kafka.connect.data.Date";
pub const TIME: &str = "org.apache.kafka.connect.data.Time";
pub const TIMESTAMP: &str = "org.apache.kafka.connect.data.Timestamp";

/// The parameter of a [`DECIMAL`] schema that holds its scale.
pub const SCALE: &str = "scale";

/// The parameter with which a SQL view declares the type of a column, such as `timestamptz`. A sink
/// that creates tables can follow it without changing how it treats other producers' records.
pub const SQL_TYPE: &str = "vltava.sql.type";

/// The start of the name of every schema that a SQL view registers. The name of an updating view's
/// key ends with `.Key`.
pub const VIEW_NAMESPACE: &str = "vltava.sql.";

/// Maximum unscaled size in bytes for formatting, whose cost is quadratic.
pub const MAX_DECIMAL_BYTES: usize = 1024;

/// Maximum absolute scale. A 1024-byte value has about 2466 digits.
pub const MAX_SCALE: i32 = 4096;

/// Returns a builder for a decimal schema with `scale` fractional digits.
pub fn decimal(scale: i32) -> SchemaBuilder {
    SchemaBuilder::new(Type::Bytes).name(DECIMAL).version(1).parameter(SCALE, scale.to_string())
}

/// Returns the scale of a decimal schema, if it is within [`MAX_SCALE`].
pub fn decimal_scale(schema: &Schema) -> Option<i32> {
    if schema.name() != Some(DECIMAL) || schema.type_() != Type::Bytes {
        return None;
    }
    let scale: i32 = schema.parameters().get(SCALE)?.parse().ok()?;
    (-MAX_SCALE..=MAX_SCALE).contains(&scale).then_some(scale)
}

/// Formats an unscaled value (`-12.340`) like `BigDecimal.toPlainString`.
///
/// `None` when the value is empty or longer than [`MAX_DECIMAL_BYTES`].
pub fn decimal_to_string(unscaled: &[u8], scale: i32) -> Option<String> {
    if unscaled.is_empty() || unscaled.len() > MAX_DECIMAL_BYTES || scale.abs() > MAX_SCALE {
        return None;
    }
    let is_negative = unscaled[0] & 0x80 != 0;
    let mut magnitude = unscaled.to_vec();
    if is_negative {
        negate(&mut magnitude);
    }
    let mut digits = Vec::new();
    while magnitude.iter().any(|byte| *byte != 0) {
        let mut remainder = 0u32;
        for byte in &mut magnitude {
            let value = remainder << 8 | u32::from(*byte);
            *byte = (value / 10) as u8;
            remainder = value % 10;
        }
        digits.push(b'0' + remainder as u8);
    }
    if scale < 0 && !digits.is_empty() {
        digits.splice(0..0, std::iter::repeat_n(b'0', scale.unsigned_abs() as usize));
    }
    let point = usize::try_from(scale).unwrap_or(0);
    while digits.len() <= point {
        digits.push(b'0');
    }
    let mut text = String::with_capacity(digits.len() + 2);
    if is_negative {
        text.push('-');
    }
    for (position, digit) in digits.iter().enumerate().rev() {
        text.push(char::from(*digit));
        if position == point && point > 0 {
            text.push('.');
        }
    }
    Some(text)
}

/// Parses a decimal number into its unscaled value at `scale`.
///
/// Returns `None` if the text is not a plain or exponential decimal, or has more than `scale`
/// fractional digits.
pub fn decimal_from_str(text: &str, scale: i32) -> Option<Vec<u8>> {
    let (mantissa, exponent) = match text.find(['e', 'E']) {
        Some(at) => (&text[..at], text[at + 1..].parse::<i32>().ok()?),
        None => (text, 0),
    };
    let (is_negative, mantissa) = match mantissa.strip_prefix('-') {
        Some(rest) => (true, rest),
        None => (false, mantissa.strip_prefix('+').unwrap_or(mantissa)),
    };
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let mut digits: Vec<u8> = whole.bytes().chain(fraction.bytes()).collect();
    if digits.is_empty() || digits.len() > 3 * MAX_DECIMAL_BYTES {
        return None;
    }
    if !digits.iter().all(u8::is_ascii_digit) {
        return None;
    }
    let input_scale = i32::try_from(fraction.len()).ok()?.checked_sub(exponent)?;
    let scale_delta = scale.checked_sub(input_scale)?;
    if scale_delta.abs() > MAX_SCALE {
        return None;
    }
    digits.extend(std::iter::repeat_n(b'0', usize::try_from(scale_delta).unwrap_or(0)));
    for _ in 0..(-scale_delta).max(0) {
        if digits.pop().is_some_and(|digit| digit != b'0') {
            return None;
        }
    }
    let mut bytes = to_big_endian(&digits);
    if is_negative {
        negate(&mut bytes);
    }
    Some(bytes)
}

/// Converts ASCII digits to minimal non-negative two's complement bytes.
fn to_big_endian(digits: &[u8]) -> Vec<u8> {
    let mut little_endian: Vec<u8> = Vec::new();
    for digit in digits {
        let mut carry = u32::from(digit - b'0');
        for byte in &mut little_endian {
            let value = u32::from(*byte) * 10 + carry;
            *byte = value as u8;
            carry = value >> 8;
        }
        if carry > 0 {
            little_endian.push(carry as u8);
        }
    }
    if little_endian.last().is_none_or(|top| top & 0x80 != 0) {
        little_endian.push(0);
    }
    little_endian.reverse();
    little_endian
}

fn negate(bytes: &mut [u8]) {
    let mut carry = true;
    for byte in bytes.iter_mut().rev() {
        let (value, overflow) = (!*byte).overflowing_add(u8::from(carry));
        *byte = value;
        carry = overflow;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimal_formatting_matches_java() {
        for (bytes, scale, text) in [
            (&[0x00][..], 0, "0"),
            (&[0x00], 2, "0.00"),
            (&[0x04, 0xd2], 2, "12.34"),
            (&[0xfb, 0x2e], 2, "-12.34"),
            (&[0x05], 3, "0.005"),
            (&[0x80], 0, "-128"),
            (&[0x00, 0x80], 0, "128"),
            (&[0x05], -2, "500"),
        ] {
            assert_eq!(decimal_to_string(bytes, scale).as_deref(), Some(text));
        }
        assert_eq!(decimal_to_string(&[], 0), None);
        assert_eq!(decimal_to_string(&vec![1; MAX_DECIMAL_BYTES + 1], 0), None);
    }

    #[test]
    fn decimals_round_trip() {
        for (text, scale) in [
            ("0.00", 2),
            ("12.34", 2),
            ("-12.34", 2),
            ("340282366920938463463374607431768211456", 0),
            ("-0.001", 3),
            ("-128", 0),
        ] {
            let bytes = decimal_from_str(text, scale).unwrap();
            assert_eq!(decimal_to_string(&bytes, scale).as_deref(), Some(text));
        }
        assert_eq!(decimal_from_str("1.5e2", 1), decimal_from_str("150", 1));
        assert_eq!(decimal_from_str("1.230", 2), decimal_from_str("1.23", 2));
        for bad in ["", "-", "1.234", "1x", "1e999999999", "."] {
            assert_eq!(decimal_from_str(bad, 2), None, "{bad}");
        }
    }
}
