//! A compact and exact encoding of values, for state and for exchanges between tasks.
//!
//! Two values have equal bytes if and only if they are identical. A value carries its type and its
//! length, so a row is the concatenation of its values.
//!
//! # Format
//!
//! Rows are stored, so the format must not change. A value is a tag of one byte and a body. Lengths
//! and scales are LEB128 varints, and signed integers are zigzag varints.
//!
//! | Type | Body |
//! |---|---|
//! | Null, `boolean`, a `numeric` that is not finite | None |
//! | Integers, dates, times | The integer |
//! | Floats | The little-endian bits, with one pattern for NaN |
//! | `numeric` | The scale and the coefficient; beyond 64 bits, as little-endian `bytea` |
//! | Texts, `bytea`, `jsonb` | The length and the bytes; `jsonb` is stored as its text |
//! | `interval` | The months, days and microseconds |
//! | `uuid` | Its 16 bytes |
//! | Arrays, records | The number of items, and the items |

use std::sync::Arc;

use num_bigint::BigInt;

use crate::{Date, Datum, Error, Interval, Jsonb, Numeric, Result, Time, Timestamp, Uuid};

/// The nesting limit of arrays and records, which protects the stack from corrupted input.
const MAX_DEPTH: usize = 256;

const FLOAT4_NAN: u32 = 0x7fc0_0000;
const FLOAT8_NAN: u64 = 0x7ff8_0000_0000_0000;

mod tag {
    pub(super) const NULL: u8 = 0;
    pub(super) const FALSE: u8 = 1;
    pub(super) const TRUE: u8 = 2;
    pub(super) const INT2: u8 = 3;
    pub(super) const INT4: u8 = 4;
    pub(super) const INT8: u8 = 5;
    pub(super) const FLOAT4: u8 = 6;
    pub(super) const FLOAT8: u8 = 7;
    pub(super) const NUMERIC: u8 = 8;
    pub(super) const BIG_NUMERIC: u8 = 9;
    pub(super) const NAN: u8 = 10;
    pub(super) const INFINITY: u8 = 11;
    pub(super) const NEGATIVE_INFINITY: u8 = 12;
    pub(super) const TEXT: u8 = 13;
    pub(super) const CHAR: u8 = 14;
    pub(super) const BYTEA: u8 = 15;
    pub(super) const DATE: u8 = 16;
    pub(super) const TIME: u8 = 17;
    pub(super) const TIMESTAMP: u8 = 18;
    pub(super) const TIMESTAMP_TZ: u8 = 19;
    pub(super) const INTERVAL: u8 = 20;
    pub(super) const UUID: u8 = 21;
    pub(super) const JSONB: u8 = 22;
    pub(super) const ARRAY: u8 = 23;
    pub(super) const RECORD: u8 = 24;
    pub(super) const REG: u8 = 25;
}

/// Appends `value`.
pub fn encode(value: &Datum, out: &mut Vec<u8>) {
    let mut writer = Writer(out);
    match value {
        Datum::Null => writer.tag(tag::NULL),
        Datum::Bool(value) => writer.tag(if *value { tag::TRUE } else { tag::FALSE }),
        Datum::Int2(value) => writer.tag(tag::INT2).signed(i64::from(*value)),
        Datum::Int4(value) => writer.tag(tag::INT4).signed(i64::from(*value)),
        Datum::Int8(value) => writer.tag(tag::INT8).signed(*value),
        Datum::Float4(value) => {
            let bits = if value.is_nan() { FLOAT4_NAN } else { value.to_bits() };
            writer.tag(tag::FLOAT4).fixed(&bits.to_le_bytes())
        }
        Datum::Float8(value) => {
            let bits = if value.is_nan() { FLOAT8_NAN } else { value.to_bits() };
            writer.tag(tag::FLOAT8).fixed(&bits.to_le_bytes())
        }
        Datum::Numeric(value) => writer.numeric(value),
        Datum::Text(text) => writer.tag(tag::TEXT).bytes(text.as_bytes()),
        Datum::Char(text) => writer.tag(tag::CHAR).bytes(text.as_bytes()),
        Datum::Bytea(bytes) => writer.tag(tag::BYTEA).bytes(bytes),
        Datum::Date(date) => writer.tag(tag::DATE).signed(i64::from(date.0)),
        Datum::Time(time) => writer.tag(tag::TIME).signed(time.0),
        Datum::Timestamp(time) => writer.tag(tag::TIMESTAMP).signed(time.0),
        Datum::TimestampTz(time) => writer.tag(tag::TIMESTAMP_TZ).signed(time.0),
        Datum::Interval(interval) => writer
            .tag(tag::INTERVAL)
            .signed(i64::from(interval.months))
            .signed(i64::from(interval.days))
            .signed(interval.micros),
        Datum::Uuid(uuid) => writer.tag(tag::UUID).fixed(&uuid.0),
        Datum::Jsonb(value) => writer.tag(tag::JSONB).bytes(value.to_string().as_bytes()),
        Datum::Array(items) => writer.tag(tag::ARRAY).items(items),
        Datum::Record(items) => writer.tag(tag::RECORD).items(items),
        Datum::Reg(object) => {
            writer.tag(tag::REG).signed(i64::from(object.oid)).bytes(object.name.as_bytes())
        }
    };
}

/// Decodes the first value of `input`, and advances `input` past it.
#[inline]
pub fn decode(input: &mut &[u8]) -> Result<Datum> {
    Reader(input).value(0).ok_or_else(|| Error::corrupted("value"))
}

struct Writer<'a>(&'a mut Vec<u8>);

impl Writer<'_> {
    fn tag(&mut self, tag: u8) -> &mut Self {
        self.0.push(tag);
        self
    }

    fn unsigned(&mut self, mut value: u64) -> &mut Self {
        while value >= 0x80 {
            self.0.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.0.push(value as u8);
        self
    }

    fn signed(&mut self, value: i64) -> &mut Self {
        self.unsigned(((value << 1) ^ (value >> 63)).cast_unsigned())
    }

    fn fixed(&mut self, bytes: &[u8]) -> &mut Self {
        self.0.extend_from_slice(bytes);
        self
    }

    fn bytes(&mut self, bytes: &[u8]) -> &mut Self {
        self.unsigned(bytes.len() as u64).fixed(bytes)
    }

    fn numeric(&mut self, value: &Numeric) -> &mut Self {
        if let Some((coefficient, scale)) = value.to_scaled() {
            self.tag(tag::NUMERIC).unsigned(u64::from(scale)).signed(coefficient)
        } else if let Some((coefficient, scale)) = value.to_parts() {
            let bytes = coefficient.to_signed_bytes_le();
            self.tag(tag::BIG_NUMERIC).unsigned(u64::from(scale)).bytes(&bytes)
        } else if value.is_nan() {
            self.tag(tag::NAN)
        } else if value.is_negative() {
            self.tag(tag::NEGATIVE_INFINITY)
        } else {
            self.tag(tag::INFINITY)
        }
    }

    fn items(&mut self, items: &[Datum]) -> &mut Self {
        self.unsigned(items.len() as u64);
        for item in items {
            encode(item, self.0);
        }
        self
    }
}

/// The remaining input. Its methods return `None` if the input is corrupted.
struct Reader<'a, 'b>(&'b mut &'a [u8]);

impl<'a> Reader<'a, '_> {
    fn value(&mut self, depth: usize) -> Option<Datum> {
        Some(match *self.0.split_off_first()? {
            tag::NULL => Datum::Null,
            tag::FALSE => Datum::Bool(false),
            tag::TRUE => Datum::Bool(true),
            tag::INT2 => Datum::Int2(self.signed()?.try_into().ok()?),
            tag::INT4 => Datum::Int4(self.signed()?.try_into().ok()?),
            tag::INT8 => Datum::Int8(self.signed()?),
            tag::FLOAT4 => Datum::Float4(f32::from_le_bytes(self.fixed()?)),
            tag::FLOAT8 => Datum::Float8(f64::from_le_bytes(self.fixed()?)),
            tag::NUMERIC => {
                let scale = self.scale()?;
                Datum::Numeric(Numeric::from_scaled(self.signed()?, scale))
            }
            tag::BIG_NUMERIC => {
                let scale = self.scale()?;
                let coefficient = BigInt::from_signed_bytes_le(self.bytes()?);
                Datum::Numeric(Numeric::from_parts(coefficient, i32::from(scale)).ok()?)
            }
            tag::NAN => Datum::Numeric(Numeric::parse("NaN").ok()?),
            tag::INFINITY => Datum::Numeric(Numeric::parse("Infinity").ok()?),
            tag::NEGATIVE_INFINITY => Datum::Numeric(Numeric::parse("-Infinity").ok()?),
            tag::TEXT => Datum::from(self.text()?),
            tag::CHAR => Datum::Char(self.text()?.into()),
            tag::BYTEA => Datum::Bytea(self.bytes()?.into()),
            tag::DATE => Datum::Date(Date(self.signed()?.try_into().ok()?)),
            tag::TIME => Datum::Time(Time(self.signed()?)),
            tag::TIMESTAMP => Datum::Timestamp(Timestamp(self.signed()?)),
            tag::TIMESTAMP_TZ => Datum::TimestampTz(Timestamp(self.signed()?)),
            tag::INTERVAL => Datum::Interval(Interval {
                months: self.signed()?.try_into().ok()?,
                days: self.signed()?.try_into().ok()?,
                micros: self.signed()?,
            }),
            tag::UUID => Datum::Uuid(Uuid(self.fixed()?)),
            tag::JSONB => Datum::Jsonb(Jsonb::parse(self.text()?).ok()?),
            tag::ARRAY => Datum::Array(self.items(depth)?),
            tag::RECORD => Datum::Record(self.items(depth)?),
            tag::REG => Datum::object(self.signed()?.try_into().ok()?, self.text()?),
            _ => return None,
        })
    }

    fn unsigned(&mut self) -> Option<u64> {
        let mut value = 0;
        for shift in (0..u64::BITS).step_by(7) {
            let byte = *self.0.split_off_first()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(value);
            }
        }
        None
    }

    fn signed(&mut self) -> Option<i64> {
        let zigzag = self.unsigned()?;
        Some((zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed())
    }

    fn scale(&mut self) -> Option<u16> {
        self.unsigned()?.try_into().ok()
    }

    fn fixed<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.0.split_off(..N)?.try_into().ok()
    }

    fn bytes(&mut self) -> Option<&'a [u8]> {
        let len = usize::try_from(self.unsigned()?).ok()?;
        self.0.split_off(..len)
    }

    fn text(&mut self) -> Option<&'a str> {
        str::from_utf8(self.bytes()?).ok()
    }

    fn items(&mut self, depth: usize) -> Option<Arc<[Datum]>> {
        if depth >= MAX_DEPTH {
            return None;
        }
        // Collecting into an `Option` reserves nothing, so a corrupted count does not allocate.
        (0..self.unsigned()?).map(|_| self.value(depth + 1)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::bytea::parse_hex;
    use crate::{SqlState, Type, Zone, samples, text};

    fn encoded(value: &Datum) -> Vec<u8> {
        let mut bytes = Vec::new();
        encode(value, &mut bytes);
        bytes
    }

    #[test]
    fn values_round_trip_and_only_identical_ones_have_equal_bytes() {
        let mut rng = fastrand::Rng::with_seed(1);
        for ty in samples::types() {
            for _ in 0..500 {
                let left = samples::value(&mut rng, &ty);
                let right = samples::value(&mut rng, &ty);
                assert_eq!(encoded(&left) == encoded(&right), left == right, "{left:?}, {right:?}");

                let row = [encoded(&left), encoded(&right)].concat();
                let mut input = row.as_slice();
                assert_eq!(decode(&mut input), Ok(left));
                assert_eq!(decode(&mut input), Ok(right));
                assert!(input.is_empty());
            }
        }
    }

    #[test]
    fn corrupted_input_does_not_panic() {
        let mut rng = fastrand::Rng::with_seed(2);
        for ty in samples::types() {
            for _ in 0..200 {
                let mut bytes = encoded(&samples::value(&mut rng, &ty));
                let index = rng.usize(..bytes.len());
                assert!(decode(&mut &bytes[..index]).is_err());
                bytes[index] = rng.u8(..);
                if let Err(error) = decode(&mut bytes.as_slice()) {
                    assert_eq!(error.state(), SqlState::DataCorrupted);
                }
            }
        }
        assert!(decode(&mut [tag::RECORD, 1].repeat(100_000).as_slice()).is_err());
    }

    #[test]
    fn stored_format_is_unchanged() {
        let cases = [
            (Type::Bool.array(), "{NULL,f,t}", "17 03 00 01 02"),
            (Type::Int2, "-1", "03 01"),
            (Type::Int4, "64", "04 8001"),
            (Type::Int8, "1", "05 02"),
            (Type::Float4, "NaN", "06 0000c07f"),
            (Type::Float8, "-0", "07 0000000000000080"),
            (Type::Numeric, "0.50", "08 02 64"),
            (Type::Numeric, "18446744073709551616", "09 00 09 000000000000000001"),
            (Type::Numeric.array(), "{NaN,Infinity,-Infinity}", "17 03 0a 0b 0c"),
            (Type::Text, "a", "0d 01 61"),
            (Type::Char, "a ", "0e 02 6120"),
            (Type::Bytea, r"\x00", "0f 01 00"),
            (Type::Date, "1970-01-02", "10 02"),
            (Type::Time, "00:00:00.000001", "11 02"),
            (Type::Timestamp, "1970-01-01", "12 00"),
            (Type::TimestampTz, "1970-01-01", "13 00"),
            (Type::Interval, "1 month 2 days", "14 02 04 00"),
            (Type::Uuid, "000102030405060708090a0b0c0d0e0f", "15 000102030405060708090a0b0c0d0e0f"),
            (Type::Jsonb, "[1,2]", "16 06 5b312c20325d"),
            (Type::Record(Arc::new([])), "()", "18 00"),
        ];
        for (ty, input, expected) in cases {
            let value = text::parse(input, &ty, &Zone::default()).unwrap();
            assert_eq!(encoded(&value), parse_hex(expected).unwrap(), "{input}");
        }
    }
}
