//! Parameter types of built-in functions.

use super::types::Type;

/// The types that a parameter accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Param {
    String,
    Int,
    Number,
    /// A timestamp or a duration.
    Time,
    /// An optional time zone name.
    Zone,
    List,
    Strings,
    Map,
    /// Text, bytes, a list or a map.
    Sized,
    TextOrBytes,
    /// A literal regular expression, compiled with the expression.
    Pattern,
    /// A pattern, or a literal if it makes no sense as a pattern.
    Separator,
    Any,
    /// Of the first parameter's type.
    Same,
}

impl Param {
    pub(super) fn takes(self, ty: &Type, first: &Type) -> bool {
        if matches!(ty, Type::Dyn) {
            return !matches!(self, Param::Pattern | Param::Separator);
        }
        match self {
            Param::String | Param::Zone | Param::Pattern | Param::Separator => *ty == Type::String,
            Param::Int => *ty == Type::Int,
            Param::Number => ty.is_number(),
            Param::Time => ty.is_time(),
            Param::List => matches!(ty, Type::List(_)),
            Param::Strings => ty.fits(&Type::list(Type::String)) && *ty != Type::Null,
            Param::Map => matches!(ty, Type::Map(_)),
            Param::Sized => {
                matches!(ty, Type::String | Type::Bytes | Type::List(_) | Type::Map(_))
            }
            Param::TextOrBytes => matches!(ty, Type::String | Type::Bytes),
            Param::Any => true,
            Param::Same => ty.fits(first) && *ty != Type::Null,
        }
    }

    /// Describes the expected type for error messages.
    pub(super) fn needs(self, first: &Type) -> String {
        match self {
            Param::String | Param::Zone => "string".to_owned(),
            Param::Pattern | Param::Separator => {
                "a literal regular expression such as r'\\W+'".to_owned()
            }
            Param::Int => "int".to_owned(),
            Param::Number => "int or double".to_owned(),
            Param::Time => "a timestamp or a duration".to_owned(),
            Param::List => "a list".to_owned(),
            Param::Strings => "list(string)".to_owned(),
            Param::Map => "a map".to_owned(),
            Param::Sized => "a string, bytes, a list or a map".to_owned(),
            Param::TextOrBytes => "string or bytes".to_owned(),
            Param::Any => "any value".to_owned(),
            Param::Same => first.to_string(),
        }
    }

    /// Returns the target type for a suggested conversion, if any.
    pub(super) fn wanted(self, first: &Type) -> Option<Type> {
        match self {
            Param::String | Param::TextOrBytes => Some(Type::String),
            Param::Int | Param::Number => Some(Type::Int),
            Param::Time => Some(Type::Timestamp),
            Param::Same => Some(first.clone()),
            _ => None,
        }
    }
}
