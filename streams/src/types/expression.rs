//! Expression types: the value types, plus times and decimals. Outside expressions, times are
//! strings and decimals are `dyn`.

use std::fmt;

/// Like [`crate::Type`], with decimals, timestamps and durations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    Null,
    Bool,
    Int,
    Double,
    Decimal,
    Timestamp,
    Duration,
    String,
    Bytes,
    List(Box<Type>),
    Map(Box<Type>),
    Dyn,
}

impl Type {
    pub(crate) fn list(element: Type) -> Type {
        Type::List(Box::new(element))
    }

    pub(crate) fn map(value: Type) -> Type {
        Type::Map(Box::new(value))
    }

    /// Returns whether this type is assignable to `expected`. `Dyn` on either side is checked at
    /// runtime.
    pub(crate) fn fits(&self, expected: &Type) -> bool {
        match (self, expected) {
            (Type::Dyn | Type::Null, _) | (_, Type::Dyn) => true,
            (Type::List(a), Type::List(b)) | (Type::Map(a), Type::Map(b)) => a.fits(b),
            (a, b) => a == b,
        }
    }

    /// Returns the common supertype, or `None` if that is only `Dyn`.
    pub(crate) fn join(&self, other: &Type) -> Option<Type> {
        match (self, other) {
            (a, b) if a == b => Some(a.clone()),
            (Type::Null, t) | (t, Type::Null) => Some(t.clone()),
            (Type::Dyn, _) | (_, Type::Dyn) => Some(Type::Dyn),
            (Type::List(a), Type::List(b)) => a.join(b).map(Type::list),
            (Type::Map(a), Type::Map(b)) => a.join(b).map(Type::map),
            _ => None,
        }
    }
}

impl From<&crate::Type> for Type {
    fn from(ty: &crate::Type) -> Type {
        match ty {
            crate::Type::Null => Type::Null,
            crate::Type::Bool => Type::Bool,
            crate::Type::Int => Type::Int,
            crate::Type::Double => Type::Double,
            crate::Type::String => Type::String,
            crate::Type::Bytes => Type::Bytes,
            crate::Type::List(element) => Type::list(Type::from(&**element)),
            crate::Type::Map(value) => Type::map(Type::from(&**value)),
            crate::Type::Dyn => Type::Dyn,
        }
    }
}

/// Converts to the type used outside expressions.
impl From<&Type> for crate::Type {
    fn from(ty: &Type) -> crate::Type {
        match ty {
            Type::Null => crate::Type::Null,
            Type::Bool => crate::Type::Bool,
            Type::Int => crate::Type::Int,
            Type::Double => crate::Type::Double,
            Type::Timestamp | Type::Duration | Type::String => crate::Type::String,
            Type::Bytes => crate::Type::Bytes,
            Type::List(element) => crate::Type::list((&**element).into()),
            Type::Map(value) => crate::Type::map((&**value).into()),
            Type::Decimal | Type::Dyn => crate::Type::Dyn,
        }
    }
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Type::Decimal => f.write_str("decimal"),
            Type::Timestamp => f.write_str("timestamp"),
            Type::Duration => f.write_str("duration"),
            Type::List(element) => write!(f, "list({element})"),
            Type::Map(value) => write!(f, "map(string, {value})"),
            other => crate::Type::from(other).fmt(f),
        }
    }
}
