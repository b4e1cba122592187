//! An encoding whose bytes compare as the values do, for the keys of stores and for hashing.
//!
//! Values that SQL treats as equal, such as `1.0` and `1.00`, have equal keys, so a key cannot be
//! decoded. No key is a prefix of another key of its type, so the keys of several columns can be
//! concatenated.
//!
//! # Format
//!
//! Keys are stored, so the format must not change. Null is the byte 0 if it sorts first, and 2 if
//! it sorts last. Any other value is the byte 1 and a body, whose bits are inverted in descending
//! order. Numbers are big-endian.
//!
//! | Type | Body |
//! |---|---|
//! | `boolean` | 0 or 1 |
//! | Integers, dates, times | `0x80 + n` (`0x7f - n` if negative) and the `n` significant bytes |
//! | Floats | The bits of the `f64`: all inverted if it is negative, otherwise only the sign |
//! | `numeric` | A class, then the exponent, the pairs of digits and 0, inverted if negative |
//! | Texts, `bytea` | The bytes, with 0 as `1 1` and 1 as `1 2`, then 0 |
//! | `interval` | Its length in microseconds, in 16 bytes with the sign inverted |
//! | `uuid` | Its 16 bytes |
//! | `jsonb` | See [`Jsonb::encode_key`](crate::Jsonb::encode_key) |
//! | Arrays, records | The ascending key of each item, then 0 |

use crate::{Datum, Numeric, Order};

const NULL_FIRST: u8 = 0;
const VALUE: u8 = 1;
const NULL_LAST: u8 = 2;
/// Ends a sequence. It sorts before any item, so a sequence sorts before its extensions.
const END: u8 = 0;
const ESCAPE: u8 = 1;

/// The first byte of the body of a `numeric`.
enum NumericClass {
    NegativeInfinity = 0,
    Negative = 1,
    Zero = 2,
    Positive = 3,
    Infinity = 4,
    NaN = 5,
}

/// Appends the key of `value`. Keys compare as [`Order::compare`] compares their values.
pub fn encode(value: &Datum, order: Order, out: &mut Vec<u8>) {
    if value.is_null() {
        out.push(if order.nulls_first { NULL_FIRST } else { NULL_LAST });
        return;
    }
    out.push(VALUE);
    let start = out.len();
    match value {
        Datum::Null => {}
        Datum::Bool(value) => out.push(u8::from(*value)),
        Datum::Int2(value) => encode_integer(i64::from(*value), out),
        Datum::Int4(value) => encode_integer(i64::from(*value), out),
        Datum::Int8(value) => encode_integer(*value, out),
        Datum::Float4(value) => encode_float(f64::from(*value), out),
        Datum::Float8(value) => encode_float(*value, out),
        Datum::Numeric(value) => encode_numeric(value, out),
        Datum::Text(text) => encode_bytes(text.as_bytes(), out),
        Datum::Char(text) => encode_bytes(text.trim_end_matches(' ').as_bytes(), out),
        Datum::Bytea(bytes) => encode_bytes(bytes, out),
        Datum::Date(date) => encode_integer(i64::from(date.0), out),
        Datum::Time(time) => encode_integer(time.0, out),
        Datum::Timestamp(time) | Datum::TimestampTz(time) => encode_integer(time.0, out),
        Datum::Interval(interval) => {
            out.extend_from_slice(&(interval.span() ^ i128::MIN).to_be_bytes());
        }
        Datum::Uuid(uuid) => out.extend_from_slice(&uuid.0),
        Datum::Reg(object) => encode_integer(i64::from(object.oid), out),
        Datum::Jsonb(value) => value.encode_key(out),
        Datum::Array(items) | Datum::Record(items) => {
            for item in items.iter() {
                encode(item, Order::ASCENDING, out);
            }
            out.push(END);
        }
    }
    if order.is_descending {
        invert(&mut out[start..]);
    }
}

fn invert(bytes: &mut [u8]) {
    for byte in bytes {
        *byte = !*byte;
    }
}

#[inline]
fn encode_integer(value: i64, out: &mut Vec<u8>) {
    let magnitude = if value < 0 { !value } else { value };
    let len = 8 - (magnitude.leading_zeros() / 8) as u8;
    out.push(if value < 0 { 0x7f - len } else { 0x80 + len });
    // Appending eight bytes and truncating is faster than a copy of variable length.
    let end = out.len() + usize::from(len);
    out.extend_from_slice(&value.unbounded_shl(64 - 8 * u32::from(len)).to_be_bytes());
    out.truncate(end);
}

fn encode_float(value: f64, out: &mut Vec<u8>) {
    const SIGN: u64 = 1 << 63;
    let bits = if value.is_nan() {
        u64::MAX
    } else if value < 0.0 {
        !value.to_bits()
    } else {
        // This also gives both zeros one key.
        value.to_bits() | SIGN
    };
    out.extend_from_slice(&bits.to_be_bytes());
}

fn encode_numeric(value: &Numeric, out: &mut Vec<u8>) {
    let class = match (value.is_finite(), value.is_negative()) {
        _ if value.is_nan() => NumericClass::NaN,
        _ if value.is_zero() => NumericClass::Zero,
        (false, true) => NumericClass::NegativeInfinity,
        (false, false) => NumericClass::Infinity,
        (true, true) => NumericClass::Negative,
        (true, false) => NumericClass::Positive,
    };
    out.push(class as u8);
    if value.is_zero() {
        return;
    }
    let start = out.len();
    if let Some((coefficient, scale)) = value.to_scaled() {
        encode_magnitude(itoa::Buffer::new().format(coefficient.unsigned_abs()), scale, out);
    } else if let Some((coefficient, scale)) = value.to_parts() {
        encode_magnitude(&coefficient.magnitude().to_string(), scale, out);
    }
    if value.is_negative() {
        invert(&mut out[start..]);
    }
}

/// Encodes the positive number `digits / 10^scale` in the form `0.digits * 10^exponent`.
fn encode_magnitude(digits: &str, scale: u16, out: &mut Vec<u8>) {
    encode_integer(digits.len() as i64 - i64::from(scale), out);
    for pair in digits.trim_end_matches('0').as_bytes().chunks(2) {
        let digit = |index: usize| pair.get(index).map_or(0, |digit| digit - b'0');
        // Adding one keeps the pair 00 distinct from the end.
        out.push(digit(0) * 10 + digit(1) + 1);
    }
    out.push(END);
}

fn encode_bytes(mut bytes: &[u8], out: &mut Vec<u8>) {
    while let Some(index) = bytes.iter().position(|&byte| byte <= ESCAPE) {
        out.extend_from_slice(&bytes[..index]);
        out.extend_from_slice(&[ESCAPE, bytes[index] + 1]);
        bytes = &bytes[index + 1..];
    }
    out.extend_from_slice(bytes);
    out.push(END);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::bytea::parse_hex;
    use crate::{Type, Zone, samples, text};

    fn key(value: &Datum, order: Order) -> Vec<u8> {
        let mut key = Vec::new();
        encode(value, order, &mut key);
        key
    }

    #[test]
    fn keys_compare_as_their_values_and_are_prefix_free() {
        let mut rng = fastrand::Rng::with_seed(1);
        for ty in samples::types() {
            for _ in 0..1000 {
                let order = Order { is_descending: rng.bool(), nulls_first: rng.bool() };
                let left = samples::value(&mut rng, &ty);
                let right = samples::value(&mut rng, &ty);
                let left_key = key(&left, order);
                let right_key = key(&right, order);
                let expected = order.compare(&left, &right);
                assert_eq!(left_key.cmp(&right_key), expected, "{left:?}, {right:?}");
                assert_eq!(left_key.starts_with(&right_key), expected.is_eq());
            }
        }
    }

    #[test]
    fn stored_format_is_unchanged() {
        let cases = [
            (Type::Bool, "t", "01 01"),
            (Type::Int2, "0", "01 80"),
            (Type::Int4, "256", "01 82 0100"),
            (Type::Int8, "-2", "01 7e fe"),
            (Type::Float4, "-0", "01 8000000000000000"),
            (Type::Float8, "-1", "01 400fffffffffffff"),
            (Type::Numeric, "12.30", "01 03 8102 0d1f 00"),
            (Type::Numeric, "-0.01", "01 01 80 f4 ff"),
            (Type::Numeric, "NaN", "01 05"),
            (Type::Char, "a ", "01 61 00"),
            (Type::Bytea, r"\x000102", "01 0101 0102 02 00"),
            (Type::Date, "1970-01-02", "01 81 01"),
            (Type::Time, "00:00:01", "01 83 0f4240"),
            (Type::Timestamp, "1970-01-01 00:00:01", "01 83 0f4240"),
            (Type::Interval, "1 second", "01 800000000000000000000000000f4240"),
            (Type::Text.array(), "{a,NULL}", "01 016100 02 00"),
        ];
        for (ty, input, expected) in cases {
            let value = text::parse(input, &ty, &Zone::default()).unwrap();
            assert_eq!(key(&value, Order::ASCENDING), parse_hex(expected).unwrap(), "{input}");
        }
        assert_eq!(key(&Datum::Int4(1), Order::DESCENDING), [0x01, 0x7e, 0xfe]);
        assert_eq!(key(&Datum::Null, Order::DESCENDING), [0x00]);
    }
}
