//! Values.

use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::mem;
use std::sync::Arc;

use crate::{Date, Error, Interval, Jsonb, Numeric, Result, Time, Timestamp, Uuid, float};

/// Text without NUL characters. Short text is stored inline, and longer text is shared by clones.
pub type Text = smol_str::SmolStr;

/// The size limit of a text, a byte string, an array or a `jsonb` value that a function builds.
pub const MAX_VALUE_BYTES: usize = 64 << 20;

/// A value of any [`Type`](crate::Type). A clone does not allocate.
///
/// `==` and `Hash` tell identical values from those that SQL only treats as equal.
#[derive(Clone, Debug, Default)]
pub enum Datum {
    #[default]
    Null,
    Bool(bool),
    Int2(i16),
    Int4(i32),
    Int8(i64),
    Float4(f32),
    Float8(f64),
    Numeric(Numeric),
    /// A `text` or a `varchar`.
    Text(Text),
    /// A `char(n)`, with its padding.
    Char(Arc<str>),
    Bytea(Arc<[u8]>),
    Date(Date),
    Time(Time),
    Timestamp(Timestamp),
    /// An instant, as the timestamp in UTC.
    TimestampTz(Timestamp),
    Interval(Interval),
    Uuid(Uuid),
    Jsonb(Jsonb),
    Array(Arc<[Datum]>),
    Record(Arc<[Datum]>),
    /// A [`Type::Reg`](crate::Type::Reg). It is compared by its OID, and written as its name.
    Reg(Arc<Object>),
}

/// An object of the system catalog.
#[derive(Debug)]
pub struct Object {
    pub oid: u32,
    pub name: String,
}

// Batches and state consist of datums, so their size decides how much fits in the CPU's caches.
const _: () = assert!(size_of::<Datum>() == 24);

impl Datum {
    #[inline]
    pub fn is_null(&self) -> bool {
        matches!(self, Self::Null)
    }

    /// Compares two values of one type as `ORDER BY` does. Null equals null, and is last.
    pub fn sql_cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Self::Bool(left), Self::Bool(right)) => left.cmp(right),
            (Self::Int2(left), Self::Int2(right)) => left.cmp(right),
            (Self::Int4(left), Self::Int4(right)) => left.cmp(right),
            (Self::Int8(left), Self::Int8(right)) => left.cmp(right),
            (Self::Float4(left), Self::Float4(right)) => {
                float::sql_cmp(f64::from(*left), f64::from(*right))
            }
            (Self::Float8(left), Self::Float8(right)) => float::sql_cmp(*left, *right),
            (Self::Numeric(left), Self::Numeric(right)) => left.sql_cmp(right),
            (Self::Text(left), Self::Text(right)) => left.cmp(right),
            (Self::Char(left), Self::Char(right)) => {
                left.trim_end_matches(' ').cmp(right.trim_end_matches(' '))
            }
            (Self::Bytea(left), Self::Bytea(right)) => left.cmp(right),
            (Self::Date(left), Self::Date(right)) => left.cmp(right),
            (Self::Time(left), Self::Time(right)) => left.cmp(right),
            (Self::Timestamp(left), Self::Timestamp(right))
            | (Self::TimestampTz(left), Self::TimestampTz(right)) => left.cmp(right),
            (Self::Interval(left), Self::Interval(right)) => left.sql_cmp(right),
            (Self::Uuid(left), Self::Uuid(right)) => left.cmp(right),
            (Self::Jsonb(left), Self::Jsonb(right)) => left.sql_cmp(right),
            (Self::Array(left), Self::Array(right)) | (Self::Record(left), Self::Record(right)) => {
                let pairs = left.iter().zip(right.iter());
                let mut orderings = pairs.map(|(left, right)| left.sql_cmp(right));
                orderings.find(|ordering| ordering.is_ne()).unwrap_or(left.len().cmp(&right.len()))
            }
            (Self::Reg(left), Self::Reg(right)) => left.oid.cmp(&right.oid),
            // The planner casts both operands to one type, so one of them is null.
            _ => self.is_null().cmp(&other.is_null()),
        }
    }

    /// Returns an integer of any size.
    #[inline]
    pub fn as_integer(&self) -> Result<i64> {
        match self {
            Self::Int2(value) => Ok(i64::from(*value)),
            Self::Int4(value) => Ok(i64::from(*value)),
            Self::Int8(value) => Ok(*value),
            _ => Err(unexpected_type("an integer")),
        }
    }

    /// Returns a value of type `oid`.
    pub fn oid(oid: u32) -> Self {
        Self::Int8(oid.into())
    }

    /// Returns a value of a type such as `regclass`.
    pub fn object(oid: u32, name: impl Into<String>) -> Self {
        Self::Reg(Arc::new(Object { oid, name: name.into() }))
    }

    /// Returns an `oid`, or the OID of a type such as `regclass`.
    pub fn as_oid(&self) -> Result<u32> {
        match self {
            Self::Reg(object) => Ok(object.oid),
            _ => self.as_int8()?.try_into().map_err(|_| unexpected_type("an oid")),
        }
    }

    /// Returns a `text`, a `varchar`, or a `char` with its padding.
    #[inline]
    pub fn as_text(&self) -> Result<&str> {
        match self {
            Self::Text(text) => Ok(text),
            Self::Char(text) => Ok(text),
            _ => Err(unexpected_type("a text")),
        }
    }

    /// Returns a `timestamp`, or a `timestamptz` in UTC.
    #[inline]
    pub fn as_timestamp(&self) -> Result<Timestamp> {
        match self {
            Self::Timestamp(value) | Self::TimestampTz(value) => Ok(*value),
            _ => Err(unexpected_type("a timestamp")),
        }
    }

    /// Returns the approximate memory that the value uses apart from the datum itself.
    pub fn heap_size(&self) -> usize {
        match self {
            Self::Numeric(value) => value.heap_size(),
            Self::Text(text) if text.is_heap_allocated() => text.len(),
            Self::Char(text) => text.len(),
            Self::Reg(object) => size_of::<Object>() + object.name.len(),
            Self::Bytea(bytes) => bytes.len(),
            Self::Jsonb(value) => value.heap_size(),
            Self::Array(items) | Self::Record(items) => {
                items.iter().map(|item| size_of::<Self>() + item.heap_size()).sum()
            }
            _ => 0,
        }
    }
}

#[cold]
fn unexpected_type(expected: &str) -> Error {
    Error::internal(format_args!("a value is not {expected}"))
}

/// Defines methods that return the content of one variant, and an internal error for the others.
macro_rules! accessors {
    ($($name:ident: $variant:ident($value:ident) => $result:expr, $ty:ty;)*) => {
        impl Datum {
            $(
                #[inline]
                pub fn $name(&self) -> Result<$ty> {
                    match self {
                        Self::$variant($value) => Ok($result),
                        _ => Err(unexpected_type(stringify!($variant))),
                    }
                }
            )*
        }
    };
}

accessors! {
    as_bool: Bool(value) => *value, bool;
    as_int2: Int2(value) => *value, i16;
    as_int4: Int4(value) => *value, i32;
    as_int8: Int8(value) => *value, i64;
    as_float4: Float4(value) => *value, f32;
    as_float8: Float8(value) => *value, f64;
    as_numeric: Numeric(value) => value, &Numeric;
    as_bytea: Bytea(value) => value, &[u8];
    as_date: Date(value) => *value, Date;
    as_time: Time(value) => *value, Time;
    as_interval: Interval(value) => *value, Interval;
    as_uuid: Uuid(value) => *value, Uuid;
    as_jsonb: Jsonb(value) => value, &Jsonb;
    as_array: Array(value) => value, &[Datum];
    as_record: Record(value) => value, &[Datum];
}

macro_rules! conversions {
    ($($ty:ty => $variant:ident,)*) => {
        $(
            impl From<$ty> for Datum {
                #[inline]
                fn from(value: $ty) -> Self {
                    Self::$variant(value.into())
                }
            }
        )*
    };
}

// A `Timestamp` has no conversion, because it can be either of two types.
conversions! {
    bool => Bool,
    i16 => Int2,
    i32 => Int4,
    i64 => Int8,
    f32 => Float4,
    f64 => Float8,
    Numeric => Numeric,
    &str => Text,
    String => Text,
    Text => Text,
    Vec<u8> => Bytea,
    Date => Date,
    Time => Time,
    Interval => Interval,
    Uuid => Uuid,
    Jsonb => Jsonb,
}

impl<T: Into<Self>> From<Option<T>> for Datum {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

impl PartialEq for Datum {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Float4(left), Self::Float4(right)) => {
                float::bits(f64::from(*left)) == float::bits(f64::from(*right))
            }
            (Self::Float8(left), Self::Float8(right)) => float::bits(*left) == float::bits(*right),
            (Self::Numeric(left), Self::Numeric(right)) => left == right,
            (Self::Text(left), Self::Text(right)) => left == right,
            (Self::Char(left), Self::Char(right)) => left == right,
            (Self::Interval(left), Self::Interval(right)) => left == right,
            (Self::Jsonb(left), Self::Jsonb(right)) => left == right,
            (Self::Array(left), Self::Array(right)) | (Self::Record(left), Self::Record(right)) => {
                left == right
            }
            _ => mem::discriminant(self) == mem::discriminant(other) && self.sql_cmp(other).is_eq(),
        }
    }
}

impl Eq for Datum {}

impl Hash for Datum {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self {
            Self::Null => state.write_u8(0),
            Self::Bool(value) => value.hash(state),
            Self::Int2(value) => value.hash(state),
            Self::Int4(value) => value.hash(state),
            Self::Int8(value) => value.hash(state),
            Self::Float4(value) => float::bits(f64::from(*value)).hash(state),
            Self::Float8(value) => float::bits(*value).hash(state),
            Self::Numeric(value) => value.hash(state),
            Self::Text(value) => value.hash(state),
            Self::Char(value) => value.hash(state),
            Self::Bytea(value) => value.hash(state),
            Self::Date(value) => value.hash(state),
            Self::Time(value) => value.hash(state),
            Self::Timestamp(value) | Self::TimestampTz(value) => value.hash(state),
            Self::Interval(value) => value.hash(state),
            Self::Uuid(value) => value.hash(state),
            Self::Jsonb(value) => value.hash(state),
            Self::Array(items) | Self::Record(items) => items.hash(state),
            Self::Reg(object) => object.oid.hash(state),
        }
    }
}
