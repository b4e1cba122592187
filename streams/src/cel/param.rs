//! Parameter types of built-in functions.

use super::op::Result;
use super::types::Type;
use super::{encodings, time_text, times};
use crate::Value;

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
    Timestamp,
    /// A `strftime` pattern.
    TimePattern,
    /// An optional number of decimal places.
    Places,
    /// An optional CSV separator.
    CsvSeparator,
    /// A string or one of the listed types.
    TextOr(&'static [Type]),
    /// A value that `<` accepts.
    Ordered,
    /// A list of such values.
    Sortable,
    /// Such a list, or a number.
    SortableOrNumber,
    Numbers,
    TextOrList,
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
    pub(super) fn is_optional(self) -> bool {
        matches!(self, Param::Zone | Param::Places | Param::CsvSeparator)
    }

    /// Rejects a literal argument with which every call would fail.
    pub(super) fn check_literal(self, literal: &Value) -> Result<()> {
        match self {
            Param::Zone => times::to_zone(literal).map(drop),
            Param::TimePattern => time_text::check_pattern(literal),
            Param::CsvSeparator => encodings::dialect(Some(literal)).map(drop),
            _ => Ok(()),
        }
    }

    pub(super) fn accepts(self, ty: &Type, first: &Type) -> bool {
        if matches!(ty, Type::Dyn) {
            return !matches!(self, Param::Pattern | Param::Separator);
        }
        match self {
            Param::String
            | Param::TimePattern
            | Param::CsvSeparator
            | Param::Zone
            | Param::Pattern
            | Param::Separator => *ty == Type::String,
            Param::Int | Param::Places => *ty == Type::Int,
            Param::Timestamp => *ty == Type::Timestamp,
            Param::TextOr(others) => *ty == Type::String || others.contains(ty),
            Param::Ordered => !matches!(ty, Type::Null | Type::List(_) | Type::Map(_)),
            Param::Sortable => {
                matches!(ty, Type::List(element) if Param::Ordered.accepts(element, first))
            }
            Param::SortableOrNumber => ty.is_number() || Param::Sortable.accepts(ty, first),
            Param::Numbers => {
                matches!(ty, Type::List(element) if Param::Number.accepts(element, first))
            }
            Param::TextOrList => matches!(ty, Type::String | Type::List(_)),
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
            Param::Same => ty.is_comparable(first) && Param::Ordered.accepts(ty, first),
        }
    }

    /// Describes the expected type for error messages.
    pub(super) fn needs(self, first: &Type) -> String {
        match self {
            Param::String | Param::TimePattern | Param::CsvSeparator | Param::Zone => {
                "string".to_owned()
            }
            Param::Pattern | Param::Separator => {
                "a literal regular expression such as r'\\W+'".to_owned()
            }
            Param::Int | Param::Places => "int".to_owned(),
            Param::Timestamp => "a timestamp".to_owned(),
            Param::TextOr(others) => {
                let others: Vec<String> = others.iter().map(Type::to_string).collect();
                format!("{} or string", others.join(", "))
            }
            Param::Ordered => "a value with an order, such as a number".to_owned(),
            Param::Sortable | Param::SortableOrNumber => {
                "a list of values with an order, such as numbers".to_owned()
            }
            Param::Numbers => "a list of numbers".to_owned(),
            Param::TextOrList => "a string or a list".to_owned(),
            Param::Number => "a number".to_owned(),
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
    pub(super) fn expected(self, first: &Type) -> Option<Type> {
        match self {
            Param::String | Param::TextOrBytes => Some(Type::String),
            Param::Int | Param::Number => Some(Type::Int),
            Param::Time | Param::Timestamp => Some(Type::Timestamp),
            Param::Same => Some(first.clone()),
            _ => None,
        }
    }
}
