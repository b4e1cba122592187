//! Names of records, enums and fixed types.

use std::fmt;

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct Name {
    /// Empty for the null namespace.
    pub(super) space: String,
    pub(super) simple: String,
}

impl Name {
    /// A name without a dot is in the namespace `space`.
    pub(super) fn new(text: &str, space: &str) -> Name {
        let (space, simple) = text.rsplit_once('.').unwrap_or((space, text));
        Name { space: space.to_owned(), simple: simple.to_owned() }
    }

    /// Returns the name relative to the namespace `space`.
    pub(super) fn within(&self, space: &str) -> String {
        match self.space.as_str() {
            own if own == space => self.simple.clone(),
            own => format!("{own}.{}", self.simple),
        }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.within(""))
    }
}

/// Returns whether `text` is a valid type, field or symbol name. Allows any Unicode letter, as
/// Avro's Java library does.
pub(super) fn is_valid(text: &str) -> bool {
    text.starts_with(|first: char| first.is_alphabetic() || first == '_')
        && text.chars().all(|c| c.is_alphanumeric() || c == '_')
}
