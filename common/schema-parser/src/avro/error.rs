//! Errors in Avro schemas.

use std::fmt;

use super::strict::MAX_ALIASES;
use crate::MAX_NAME_BYTES;

/// An error and its position in the schema.
#[derive(Debug, thiserror::Error)]
#[error("at {}: {kind}", if pointer.is_empty() { "/" } else { pointer.as_str() })]
pub struct Error {
    /// A JSON pointer.
    pointer: String,
    pub kind: ErrorKind,
}

#[derive(Debug, thiserror::Error)]
pub enum ErrorKind {
    #[error("this is neither a type nor a field")]
    NotAnObject,
    #[error("\"{0}\" is missing")]
    Missing(&'static str),
    #[error("\"{0}\" must be {1}")]
    Expected(&'static str, &'static str),
    #[error("the type '{0}' is neither defined before nor in a reference")]
    Undefined(String),
    #[error("the type '{0}' is defined already")]
    Redefined(String),
    #[error("'{0}' must begin with a letter or _, and have only letters, digits and _")]
    InvalidName(String),
    #[error("a union cannot be a branch of a union")]
    NestedUnion,
    #[error("the union has {0} twice")]
    DuplicateBranch(String),
    #[error("the record has the field '{0}' twice")]
    DuplicateField(String),
    #[error("the enum has the symbol '{0}' twice")]
    DuplicateSymbol(String),
    #[error("the default '{0}' is not one of the symbols")]
    UnknownDefault(String),
    #[error("the full name has more than {MAX_NAME_BYTES} bytes")]
    NameTooLong,
    #[error("the types have more than {MAX_ALIASES} aliases")]
    TooManyAliases,
    #[error("the schema has more than {0} types")]
    TooManyTypes(usize),
}

impl Error {
    /// Prepends `parent` to the position.
    pub(super) fn within(self, parent: impl fmt::Display) -> Error {
        Error { pointer: format!("/{parent}{}", self.pointer), ..self }
    }
}

impl From<ErrorKind> for Error {
    fn from(kind: ErrorKind) -> Error {
        Error { pointer: String::new(), kind }
    }
}
