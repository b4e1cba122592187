//! Data types.

use std::fmt;
use std::sync::Arc;

/// The type of a value. As in PostgreSQL, a length or a precision is a separate [`Modifier`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Type {
    /// The type of a quoted literal or `NULL` until its context decides. No plan contains it.
    Unknown,
    Bool,
    Int2,
    Int4,
    Int8,
    Float4,
    Float8,
    Numeric,
    Text,
    /// Has the values of [`Type::Text`].
    Varchar,
    /// Text whose trailing spaces are ignored in comparisons.
    Char,
    Bytea,
    Date,
    Time,
    Timestamp,
    TimestampTz,
    Interval,
    Uuid,
    Jsonb,
    /// An array with one dimension, whose first index is 1. Its elements are not arrays.
    Array(Arc<Type>),
    Record(Arc<[Field]>),

    // The remaining types exist for the system catalog, and only ad-hoc queries have them.
    /// An object identifier. Its values are those of [`Type::Int8`] that fit a `u32`.
    Oid,
    /// An object identifier that is written as a name, such as `regclass`.
    Reg(ObjectKind),
    /// An identifier. Has the values of [`Type::Text`].
    Name,
    /// `"char"`. Has the values of [`Type::Text`] with at most one ASCII character.
    InternalChar,
    /// Has the values of [`Type::Text`] that are valid JSON.
    Json,
    /// A list whose first index is 0. Its value is its text, such as `1 2`.
    Int2Vector,
    /// As [`Type::Int2Vector`], with elements of [`Type::Oid`].
    OidVector,
}

/// The kind of object that a [`Type::Reg`] identifies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ObjectKind {
    Relation,
    Type,
    Function,
    Schema,
    Role,
}

/// A constraint that a cast applies to a value, or to the elements of an array.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Modifier {
    /// `numeric(precision, scale)`.
    Decimal { precision: u16, scale: i16 },
    /// `varchar(n)` and `char(n)`.
    Length(u32),
    /// The digits of a second in `time(n)`, `timestamp(n)` and `interval(n)`.
    Precision(u8),
}

/// A column of a relation, or a field of a record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Field {
    pub name: String,
    pub ty: Type,
    pub modifier: Option<Modifier>,
}

impl Field {
    pub fn new(name: impl Into<String>, ty: Type) -> Self {
        Self { name: name.into(), ty, modifier: None }
    }
}

impl Type {
    /// Returns the type of arrays of this type.
    pub fn array(self) -> Self {
        Self::Array(Arc::new(self))
    }

    /// Returns the type of an array's elements.
    pub fn element(&self) -> Option<&Self> {
        match self {
            Self::Array(element) => Some(element),
            _ => None,
        }
    }

    /// Returns the type of the elements of an `int2vector` or an `oidvector`.
    pub fn vector_element(&self) -> Option<&'static Self> {
        match self {
            Self::Int2Vector => Some(&Self::Int2),
            Self::OidVector => Some(&Self::Oid),
            _ => None,
        }
    }

    /// Returns whether sources and views can have the type.
    pub fn is_storable(&self) -> bool {
        match self {
            Self::Oid | Self::Reg(_) | Self::Name | Self::InternalChar | Self::Json => false,
            Self::Int2Vector | Self::OidVector => false,
            Self::Array(element) => element.is_storable(),
            Self::Record(fields) => fields.iter().all(|field| field.ty.is_storable()),
            _ => true,
        }
    }

    /// Returns whether equal values are always identical. `1.0` and `1.00` are only equal.
    pub fn has_unique_representation(&self) -> bool {
        match self {
            Self::Float4 | Self::Float8 | Self::Numeric => false,
            Self::Char | Self::Interval | Self::Jsonb => false,
            Self::Array(element) => element.has_unique_representation(),
            Self::Record(fields) => fields.iter().all(|field| field.ty.has_unique_representation()),
            _ => true,
        }
    }
}

/// Writes the name that PostgreSQL's `pg_typeof` returns.
impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unknown => "unknown",
            Self::Bool => "boolean",
            Self::Int2 => "smallint",
            Self::Int4 => "integer",
            Self::Int8 => "bigint",
            Self::Float4 => "real",
            Self::Float8 => "double precision",
            Self::Numeric => "numeric",
            Self::Text => "text",
            Self::Varchar => "character varying",
            Self::Char => "character",
            Self::Bytea => "bytea",
            Self::Date => "date",
            Self::Time => "time without time zone",
            Self::Timestamp => "timestamp without time zone",
            Self::TimestampTz => "timestamp with time zone",
            Self::Interval => "interval",
            Self::Uuid => "uuid",
            Self::Jsonb => "jsonb",
            Self::Array(element) => return write!(f, "{element}[]"),
            Self::Record(_) => "record",
            Self::InternalChar => "\"char\"",
            Self::Oid
            | Self::Reg(_)
            | Self::Name
            | Self::Json
            | Self::Int2Vector
            | Self::OidVector => return f.write_str(&self.catalog_name()),
        })
    }
}
