//! Static types of keys, values and expressions.
//!
//! Every type also admits null: a record's key or value may be absent on the wire.

pub(crate) mod expression;
mod result;

pub(crate) use result::ResultType;

use std::fmt;

/// The static type of a [`crate::Value`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Type {
    Null,
    Bool,
    /// 64-bit signed.
    Int,
    Double,
    String,
    Bytes,
    List(Box<Type>),
    /// Keys are strings.
    Map(Box<Type>),
    /// Known only at runtime: JSON and values derived from it.
    Dyn,
}

impl Type {
    pub fn list(element: Type) -> Type {
        Type::List(Box::new(element))
    }

    pub fn map(value: Type) -> Type {
        Type::Map(Box::new(value))
    }

    /// Returns whether this type is assignable to `expected`. `Dyn` on either side is checked at
    /// runtime.
    pub fn fits(&self, expected: &Type) -> bool {
        expression::Type::from(self).fits(&expected.into())
    }

    /// Returns the common supertype, or `None` if that is only `Dyn`.
    pub fn join(&self, other: &Type) -> Option<Type> {
        expression::Type::from(self).join(&other.into()).map(|ty| (&ty).into())
    }

    pub(crate) fn has_bytes(&self) -> bool {
        match self {
            Type::List(inner) | Type::Map(inner) => inner.has_bytes(),
            other => *other == Type::Bytes,
        }
    }

    pub fn is_number(&self) -> bool {
        matches!(self, Type::Int | Type::Double)
    }
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Type::Null => f.write_str("null"),
            Type::Bool => f.write_str("bool"),
            Type::Int => f.write_str("int"),
            Type::Double => f.write_str("double"),
            Type::String => f.write_str("string"),
            Type::Bytes => f.write_str("bytes"),
            Type::List(element) => write!(f, "list({element})"),
            Type::Map(value) => write!(f, "map(string, {value})"),
            Type::Dyn => f.write_str("dyn"),
        }
    }
}
