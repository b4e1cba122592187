//! The types from which result schemas are inferred. Unlike the types of the checker, they have the
//! fields of records and the scales of decimals. They never affect how an app runs.

use super::expression::Type;
use indexmap::IndexMap;

/// Limits of a type, which could otherwise double in size with each step.
const MAX_PARTS: usize = 4_096;
const MAX_DEPTH: usize = 16;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ResultType {
    Null,
    Bool,
    Int,
    Double,
    /// With the maximum number of places, if it is known.
    Decimal(Option<u16>),
    Timestamp,
    Duration,
    String,
    Bytes,
    List(Box<ResultType>),
    Map(Box<ResultType>),
    /// A map with known keys, in the order of their definition.
    Record(IndexMap<String, ResultType>),
    Unknown,
}

impl ResultType {
    /// Returns the type that covers both.
    pub(crate) fn union(self, other: Self) -> Self {
        match (self, other) {
            (a, b) if a == b => a,
            (Self::Null, ty) | (ty, Self::Null) => ty,
            (Self::Int, ty @ (Self::Double | Self::Decimal(_)))
            | (ty @ (Self::Double | Self::Decimal(_)), Self::Int) => ty,
            (Self::Decimal(a), Self::Decimal(b)) => Self::Decimal(a.zip(b).map(|(a, b)| a.max(b))),
            (Self::List(a), Self::List(b)) => Self::List(a.union(*b).into()),
            (Self::Record(mut fields), Self::Record(others)) => {
                for (name, other) in others {
                    let field = fields.entry(name).or_insert(Self::Null);
                    *field = field.clone().union(other);
                }
                Self::Record(fields)
            }
            (a @ (Self::Map(_) | Self::Record(_)), b @ (Self::Map(_) | Self::Record(_))) => {
                Self::Map(a.element().union(b.element()).into())
            }
            _ => Self::Unknown,
        }
    }

    pub(crate) fn union_of(types: impl IntoIterator<Item = Self>) -> Self {
        types.into_iter().fold(Self::Null, Self::union)
    }

    /// Returns the type of a list's elements or a map's values.
    pub(crate) fn element(self) -> Self {
        match self {
            Self::List(element) | Self::Map(element) => *element,
            Self::Record(fields) => Self::union_of(fields.into_values()),
            Self::Null => Self::Null,
            _ => Self::Unknown,
        }
    }

    pub(crate) fn field(self, name: &str) -> Self {
        match self {
            Self::Record(mut fields) => fields.swap_remove(name).unwrap_or(Self::Null),
            other => other.element(),
        }
    }

    /// Returns the maximum number of places of an exact number.
    pub(crate) fn scale(&self) -> Option<u16> {
        match self {
            Self::Int => Some(0),
            Self::Decimal(scale) => *scale,
            _ => None,
        }
    }

    /// Returns `Unknown` if the type exceeds the limits.
    pub(crate) fn bounded(self) -> Self {
        if self.parts(0) > MAX_PARTS { Self::Unknown } else { self }
    }

    fn parts(&self, depth: usize) -> usize {
        1 + match self {
            _ if depth > MAX_DEPTH => MAX_PARTS,
            Self::List(element) | Self::Map(element) => element.parts(depth + 1),
            Self::Record(fields) => fields.values().map(|field| field.parts(depth + 1)).sum(),
            _ => 0,
        }
    }
}

impl From<Type> for ResultType {
    fn from(ty: Type) -> Self {
        match ty {
            Type::Null => Self::Null,
            Type::Bool => Self::Bool,
            Type::Int => Self::Int,
            Type::Double => Self::Double,
            Type::Decimal => Self::Decimal(None),
            Type::Timestamp => Self::Timestamp,
            Type::Duration => Self::Duration,
            Type::String => Self::String,
            Type::Bytes => Self::Bytes,
            Type::List(element) => Self::List(Self::from(*element).into()),
            Type::Map(value) => Self::Map(Self::from(*value).into()),
            Type::Dyn => Self::Unknown,
        }
    }
}

impl From<&crate::Type> for ResultType {
    fn from(ty: &crate::Type) -> Self {
        Type::from(ty).into()
    }
}

impl From<&ResultType> for Type {
    fn from(ty: &ResultType) -> Type {
        match ty {
            ResultType::Null => Type::Null,
            ResultType::Bool => Type::Bool,
            ResultType::Int => Type::Int,
            ResultType::Double => Type::Double,
            ResultType::Decimal(_) => Type::Decimal,
            ResultType::Timestamp => Type::Timestamp,
            ResultType::Duration => Type::Duration,
            ResultType::String => Type::String,
            ResultType::Bytes => Type::Bytes,
            ResultType::List(element) => Type::list((&**element).into()),
            ResultType::Map(value) => Type::map((&**value).into()),
            ResultType::Record(_) => Type::map(Type::Dyn),
            ResultType::Unknown => Type::Dyn,
        }
    }
}
