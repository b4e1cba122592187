//! Decimal numbers.

use bytes::Bytes;
use connect_api::{Schema, SchemaBuilder, Struct, Type, Value, logical};
use num_bigint::BigInt;

use super::in_column;

pub(super) const VARIABLE: &str = "io.debezium.data.VariableScaleDecimal";

/// The length of PostgreSQL's longest `numeric`, with its sign and point. Parsing is quadratic.
const MAX_TEXT_BYTES: usize = 131_072 + 16_383 + 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DecimalMode {
    Precise,
    Double,
    Text,
}

#[derive(Clone, Debug)]
pub(crate) enum Decimal {
    Scaled(i32),
    /// Each value is a struct with its own scale.
    Variable(Schema),
    Double,
    Text,
}

impl DecimalMode {
    pub(crate) fn map(
        self,
        precision: Option<i32>,
        scale: Option<i32>,
        is_required: bool,
    ) -> (SchemaBuilder, Decimal) {
        match (self, scale) {
            (DecimalMode::Double, _) => (SchemaBuilder::new(Type::Float64), Decimal::Double),
            (DecimalMode::Text, _) => (SchemaBuilder::new(Type::String), Decimal::Text),
            (DecimalMode::Precise, Some(scale)) => {
                let with_precision = |schema: SchemaBuilder, digits: i32| {
                    schema.parameter("connect.decimal.precision", digits.to_string())
                };
                (
                    precision.into_iter().fold(logical::decimal(scale), with_precision),
                    Decimal::Scaled(scale),
                )
            }
            (DecimalMode::Precise, None) => {
                let schema = SchemaBuilder::structure()
                    .name(VARIABLE)
                    .version(1)
                    .doc("Variable scaled decimal")
                    .field("scale", Schema::int32())
                    .field("value", Schema::bytes());
                (schema.clone(), Decimal::Variable(in_column(schema, is_required)))
            }
        }
    }
}

impl Decimal {
    /// Returns whether [`Self::value`] maps `text`, or an item of such an array, to null.
    pub(crate) fn replaces_with_null(&self, text: &[u8]) -> bool {
        let contains = |word: &[u8]| text.windows(word.len()).any(|part| part == word);
        matches!(self, Decimal::Scaled(_) | Decimal::Variable(_))
            && (contains(b"NaN") || contains(b"Infinity"))
    }

    /// Parses text such as `-12.50`. Precise modes map `NaN` and infinities to null.
    pub(crate) fn value(&self, text: &str) -> Option<Value> {
        let special = match text {
            "NaN" => Some("NAN"),
            "Infinity" => Some("POSITIVE_INFINITY"),
            "-Infinity" => Some("NEGATIVE_INFINITY"),
            _ => None,
        };
        match self {
            Decimal::Double => text.parse().ok().map(Value::Float64),
            Decimal::Text => Some(Value::string(special.unwrap_or(text))),
            _ if special.is_some() => Some(Value::Null),
            Decimal::Scaled(scale) => unscaled(text, *scale).map(Value::Bytes),
            Decimal::Variable(schema) => {
                // Strip trailing fractional zeros.
                let text = if text.contains('.') { text.trim_end_matches('0') } else { text };
                let scale = parse_scale(text)?;
                let values = vec![Value::Int32(scale), Value::Bytes(unscaled(text, scale)?)];
                Struct::new(schema.clone(), values).ok().map(Value::Struct)
            }
        }
    }
}

fn parse_scale(text: &str) -> Option<i32> {
    text.split_once('.').map_or(0, |(_, fraction)| fraction.len()).try_into().ok()
}

/// Returns the unscaled value in Java's minimal encoding.
fn unscaled(text: &str, scale: i32) -> Option<Bytes> {
    let strip_padding = |bytes: &[u8]| {
        let is_padding = |pair: &&[u8]| matches!(pair, [0, 0..0x80] | [0xff, 0x80..=0xff]);
        Bytes::copy_from_slice(&bytes[bytes.windows(2).take_while(is_padding).count()..])
    };
    match parse_small(text, scale) {
        Some(number) => Some(strip_padding(&number.to_be_bytes())),
        None if parse_scale(text)? == scale && text.len() <= MAX_TEXT_BYTES => {
            let number: BigInt = text.replacen('.', "", 1).parse().ok()?;
            Some(number.to_signed_bytes_be().into())
        }
        None => Some(strip_padding(&logical::decimal_from_str(text, scale)?)),
    }
}

/// Fast path for numbers that fit an `i64`.
fn parse_small(text: &str, scale: i32) -> Option<i64> {
    let digits = text.strip_prefix('-').unwrap_or(text);
    if digits.is_empty() || parse_scale(text)? != scale {
        return None;
    }
    let mut digit_chars = digits.chars().filter(|c| *c != '.');
    let number = digit_chars
        .try_fold(0i64, |number, c| number.checked_mul(10)?.checked_add(c.to_digit(10)?.into()))?;
    Some(if digits.len() < text.len() { -number } else { number })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn uses_minimal_encoding() {
        for (text, scale, bytes) in [
            ("-1.28", 2, &[0x80][..]),
            ("128", 0, &[0, 0x80]),
            ("0.00", 2, &[0]),
            ("500", -2, &[5]),
        ] {
            assert_eq!(unscaled(text, scale).unwrap(), bytes, "{text}");
        }
    }

    #[test]
    fn variable_scale_is_minimal_and_non_negative() {
        let (_, decimal) = DecimalMode::Precise.map(None, None, true);
        for (text, scale, byte) in
            [("1.20", 1, 12), ("100", 0, 100), ("10.00", 0, 10), ("0.0", 0, 0)]
        {
            let Some(Value::Struct(value)) = decimal.value(text) else { panic!("{text}") };
            assert_eq!(value.values(), [Value::Int32(scale), Value::Bytes(vec![byte].into())]);
        }
    }

    #[test]
    fn reads_the_longest_postgres_numeric() {
        let (_, decimal) = DecimalMode::Precise.map(None, None, true);
        for (whole, scale) in [(4200, 0), (1, 4200), (131_072, 16_383)] {
            let text = format!("-{}.{}", "9".repeat(whole), "9".repeat(scale));
            let Some(Value::Struct(value)) = decimal.value(&text) else { panic!("{whole}") };
            let expected =
                BigInt::from(1) - BigInt::from(10).pow((whole + scale).try_into().unwrap());
            let bytes = Value::Bytes(expected.to_signed_bytes_be().into());
            assert_eq!(value.values(), [Value::Int32(scale.try_into().unwrap()), bytes]);
        }
        assert_eq!(decimal.value(&"9".repeat(MAX_TEXT_BYTES + 1)), None);
    }

    proptest! {
        #![proptest_config(crate::seeded())]

        #[test]
        fn preserves_digits(text in "-?[1-9][0-9]{0,30}(\\.[0-9]{1,12})?") {
            let scale = parse_scale(&text).unwrap();
            prop_assert_eq!(logical::decimal_to_string(&unscaled(&text, scale).unwrap(), scale), Some(text));
        }
    }
}
