//! Converts the scalars of any format to the type of a column.

use connect_api::TimeUnit;
use sql_expr::cast::{self, CastContext};
use sql_types::datetime::{MICROS_PER_DAY, out_of_range};
use sql_types::{
    Date, Datum, Error, Field, Interval, Numeric, Result, SqlState, Time, Timestamp, Type, Zone,
    text,
};

use super::logical::{self, Logical};
use super::options::Options;

const SECOND_NANOS: i64 = 1_000_000_000;
/// The units of options, with their lengths in nanoseconds.
const UNITS: [(&str, i64); 4] = [
    ("seconds", SECOND_NANOS),
    ("milliseconds", 1_000_000),
    ("microseconds", 1_000),
    ("nanoseconds", 1),
];
const DATE_UNITS: [(&str, i64); 1] = [("days", 86_400 * SECOND_NANOS)];

/// The settings of a source that decide how its scalars are read.
#[derive(Clone, Debug, Default)]
pub(super) struct Settings {
    pub(super) zone: Zone,
    /// Whether a JSON string in a `jsonb` column contains JSON, as it does in a change event.
    pub(super) has_json_in_strings: bool,
    /// Whether a JSON string without a schema can be a decimal in Base64, as in a change event.
    pub(super) has_base64_decimals: bool,
    /// The units, in nanoseconds, of numbers to which no schema gives one.
    timestamp_unit: Option<i64>,
    date_unit: Option<i64>,
    time_unit: Option<i64>,
}

impl Settings {
    pub(super) fn new(zone: &Zone, options: &mut Options<'_>) -> Result<Self> {
        Ok(Self {
            zone: zone.clone(),
            has_json_in_strings: false,
            has_base64_decimals: false,
            timestamp_unit: options.choice("timestamp.unit", &UNITS)?,
            date_unit: options.choice("date.unit", &DATE_UNITS)?,
            time_unit: options.choice("time.unit", &UNITS)?,
        })
    }

    /// Applies the length or precision of a column, as an assignment does.
    #[inline]
    pub(super) fn constrain(&self, value: Datum, field: &Field) -> Result<Datum> {
        if field.modifier.is_none() {
            return Ok(value);
        }
        cast::apply(&value, &field.ty, &field.ty, field.modifier, false, &self.zone)
    }
}

/// The conversion of a value with the type `logical` to `ty`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scalar<'a> {
    pub(super) ty: &'a Type,
    pub(super) logical: Logical,
    pub(super) settings: &'a Settings,
}

impl<'a> Scalar<'a> {
    pub(super) fn plain(ty: &'a Type, settings: &'a Settings) -> Self {
        Self { ty, logical: Logical::Plain, settings }
    }

    #[inline]
    pub(super) fn integer(self, number: i64) -> Result<Datum> {
        match (self.ty, self.logical) {
            (_, Logical::Unsigned) => {
                self.numeric(Numeric::from_i128(number.cast_unsigned().into()))
            }
            (Type::Int8, _) => Ok(Datum::Int8(number)),
            (Type::Int4, _) => {
                number.try_into().map(Datum::Int4).map_err(|_| self.overflow(number))
            }
            (Type::Int2, _) => {
                number.try_into().map(Datum::Int2).map_err(|_| self.overflow(number))
            }
            (Type::Numeric, _) => Ok(Datum::Numeric(number.into())),
            (Type::Float8, _) => Ok(Datum::Float8(number as f64)),
            (Type::Float4, _) => Ok(Datum::Float4(number as f32)),
            _ => self.non_number(number),
        }
    }

    /// Converts an integer for a column that is not a number.
    fn non_number(self, number: i64) -> Result<Datum> {
        match (self.ty, self.logical) {
            (_, Logical::Time(_, Some(unit))) => self.count(number.into(), unit),
            (ty, _) if is_temporal(ty) => temporal(ty, number.into(), self.unit()?.into()),
            (Type::Bool | Type::Text | Type::Varchar | Type::Char | Type::Jsonb, _) => {
                self.parse(itoa::Buffer::new().format(number))
            }
            _ => Err(self.mismatch("a number")),
        }
    }

    /// Converts a count of a logical type's unit.
    pub(super) fn count(self, count: i128, unit: TimeUnit) -> Result<Datum> {
        let Some(natural) = self.logical.sql_type() else { return Err(self.mismatch("a time")) };
        self.cast(temporal(&natural, count, unit.nanos())?, &natural)
    }

    /// Converts the text of a decimal number, which may have an exponent.
    pub(super) fn digits(self, digits: &str) -> Result<Datum> {
        match self.ty {
            Type::Numeric => Numeric::parse(digits).map(Datum::Numeric),
            // Parsing the text keeps the sign of -0, and the notation in a text column.
            Type::Float4 | Type::Float8 | Type::Jsonb => self.parse(digits),
            Type::Text | Type::Varchar | Type::Char if self.logical == Logical::Plain => {
                self.parse(digits)
            }
            _ => match digits.parse() {
                Ok(number) => self.integer(number),
                Err(_) => self.numeric(Numeric::parse(digits)?),
            },
        }
    }

    pub(super) fn numeric(self, number: Numeric) -> Result<Datum> {
        match self.ty {
            Type::Int2 | Type::Int4 | Type::Int8 => {
                if number.trunc(0)?.sql_cmp(&number).is_ne() {
                    let error = self.mismatch("a number with a fraction");
                    return Err(error.with_value(&number.to_string()));
                }
                self.cast(number.into(), &Type::Numeric)
            }
            Type::Jsonb => self.parse(&number.to_string()),
            // A fraction of a day is not a date.
            ty if is_temporal(ty) && *ty != Type::Date && self.logical == Logical::Plain => {
                let unit_micros = Numeric::from_scaled(self.unit()?, 3);
                let micros = number.checked_mul(&unit_micros)?.to_i64()?;
                temporal(ty, micros.into(), TimeUnit::Micros.nanos())
            }
            _ => self.cast(number.into(), &Type::Numeric),
        }
    }

    pub(super) fn bytes(self, bytes: &[u8]) -> Result<Datum> {
        match (self.ty, self.logical) {
            (_, Logical::Decimal(scale)) => self.numeric(logical::decimal(bytes, scale)?),
            (Type::Bytea, _) => Ok(Datum::Bytea(bytes.into())),
            (Type::Text | Type::Varchar | Type::Char, _) => self.parse(utf8(bytes)?),
            _ => Err(self.mismatch("a byte string")),
        }
    }

    pub(super) fn text(self, text: &str) -> Result<Datum> {
        if !is_temporal(self.ty) {
            return self.parse(text);
        }
        match self.logical.sql_type() {
            Some(natural) => {
                let value = Scalar::plain(&natural, self.settings).text(text)?;
                self.cast(value, &natural)
            }
            None => self.temporal_text(text.trim_ascii()),
        }
    }

    /// Reads only the forms that have one meaning. PostgreSQL also accepts `01/02/03` and `today`.
    fn temporal_text(self, text: &str) -> Result<Datum> {
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
        let digits = unsigned.bytes().take_while(u8::is_ascii_digit).count();
        let rest = unsigned.as_bytes().get(digits..).unwrap_or_default();
        let is_number = match rest {
            [] => digits > 0,
            [b'.', fraction @ ..] => fraction.iter().all(u8::is_ascii_digit),
            _ => false,
        };
        if is_number {
            return self.digits(text).map_err(|error| error.with_value(text));
        }
        let is_unambiguous = match (self.ty, rest) {
            (Type::Interval, _) | (Type::Time, [b':', ..]) => true,
            (_, [b'-' | b'/', ..]) => digits >= 4,
            _ => unsigned.eq_ignore_ascii_case("infinity"),
        };
        if !is_unambiguous {
            let message = format!("the text is not a {} in ISO 8601 format", self.ty);
            let hint =
                "declare the column as text, and convert it with to_timestamp() or to_date()";
            let error = Error::new(SqlState::InvalidDatetimeFormat, message);
            return Err(error.with_hint(hint).with_value(text));
        }
        match self.ty {
            // Debezium marks these as UTC.
            Type::Date | Type::Time => self.parse(text.strip_suffix('Z').unwrap_or(text)),
            _ => self.parse(text),
        }
    }

    fn parse(self, text: &str) -> Result<Datum> {
        text::parse(text, self.ty, &self.settings.zone)
    }

    /// Converts a value of the type `from`, if an assignment could.
    pub(super) fn cast(self, value: Datum, from: &Type) -> Result<Datum> {
        if from == self.ty {
            return Ok(value);
        }
        if cast::context(from, self.ty).is_none_or(|context| context == CastContext::Explicit) {
            return Err(self.mismatch(&format!("a value of type {from}")));
        }
        cast::apply(&value, from, self.ty, None, false, &self.settings.zone)
    }

    /// Returns the unit, in nanoseconds, that an option gives to numbers in this column.
    fn unit(self) -> Result<i64> {
        let (unit, example) = match self.ty {
            Type::Date => (self.settings.date_unit, "'date.unit' = 'days'"),
            Type::Time | Type::Interval => {
                (self.settings.time_unit, "'time.unit' = 'microseconds'")
            }
            _ => (self.settings.timestamp_unit, "'timestamp.unit' = 'milliseconds'"),
        };
        unit.ok_or_else(|| {
            let hint = format!("give the unit in an option, such as WITH ({example})");
            self.mismatch("a number without a unit").with_hint(hint)
        })
    }

    #[cold]
    pub(super) fn mismatch(self, found: &str) -> Error {
        Error::new(SqlState::DatatypeMismatch, format!("cannot read {found} as type {}", self.ty))
    }

    #[cold]
    fn overflow(self, number: i64) -> Error {
        Error::out_of_range(&self.ty.to_string()).with_value(&number.to_string())
    }
}

#[inline]
pub(super) fn utf8(bytes: &[u8]) -> Result<&str> {
    simdutf8::basic::from_utf8(bytes).map_err(|_| invalid_utf8(bytes))
}

#[cold]
fn invalid_utf8(bytes: &[u8]) -> Error {
    let valid = bytes.utf8_chunks().next().map_or(0, |chunk| chunk.valid().len());
    let message = format!("byte {} is not valid UTF-8", valid + 1);
    Error::new(SqlState::CharacterNotInRepertoire, message)
}

fn is_temporal(ty: &Type) -> bool {
    matches!(ty, Type::Date | Type::Time | Type::Timestamp | Type::TimestampTz | Type::Interval)
}

/// Converts a count of units since 1970 or since midnight. Nanoseconds are rounded down.
fn temporal(ty: &Type, count: i128, unit_nanos: i128) -> Result<Datum> {
    let micros = count.saturating_mul(unit_nanos).div_euclid(TimeUnit::Micros.nanos());
    let overflow = || out_of_range(&ty.to_string()).with_value(&count.to_string());
    let timestamp = || match i64::try_from(count) {
        Ok(logical::INFINITY) => Ok(Timestamp::INFINITY),
        Ok(logical::NEG_INFINITY) => Ok(Timestamp::NEG_INFINITY),
        _ => Timestamp::from_micros(micros).map_err(|_| overflow()),
    };
    Ok(match ty {
        Type::Timestamp => Datum::Timestamp(timestamp()?),
        Type::TimestampTz => Datum::TimestampTz(timestamp()?),
        Type::Date => match i32::try_from(count).map_err(|_| overflow())? {
            days @ (i32::MIN | i32::MAX) => Datum::Date(Date(days)),
            days => Datum::Date(Date::from_days(days.into())?),
        },
        Type::Time => match i64::try_from(micros) {
            Ok(micros @ 0..=MICROS_PER_DAY) => Datum::Time(Time(micros)),
            _ => return Err(overflow()),
        },
        _ => Datum::Interval(Interval::from_micros(micros.try_into().map_err(|_| overflow())?)),
    })
}
