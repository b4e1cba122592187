//! [`Str`]: UTF-8 text that shares its bytes.
//!
//! The only `unsafe` code in the workspace. [`Str`] is validated on creation and immutable, so
//! conversion to `&str` skips validation. This matters because every produce and fetch compares and
//! hashes strings.
#![allow(unsafe_code)]

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::str::Utf8Error;

use bytes::Bytes;

/// Immutable UTF-8 text over shared [`Bytes`]; a clone costs one reference count.
///
/// A `Str` from a decoder is a view into the frame and keeps the frame's memory alive: use
/// [`Str::copy`] for what outlives the request.
#[derive(Clone, Default)]
pub struct Str {
    text: Bytes,
    kind: TextKind,
}

/// The type of value that a [`Str`] represents. Unused by the protocol and ignored in comparisons.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TextKind {
    #[default]
    Text,
    /// The digits of an integer.
    Number,
    /// An RFC 3339 timestamp in UTC.
    Timestamp,
    /// A duration in seconds, such as `3.5s`.
    Duration,
}

impl Str {
    /// The empty string.
    pub const EMPTY: Self = Self::plain(Bytes::new());

    /// `text` must be valid UTF-8.
    const fn plain(text: Bytes) -> Self {
        Self { text, kind: TextKind::Text }
    }

    /// Wraps a static string without allocating.
    pub const fn from_static(text: &'static str) -> Self {
        Self::plain(Bytes::from_static(text.as_bytes()))
    }

    /// Copies `text` into a new allocation.
    pub fn copy(text: &str) -> Self {
        Self::plain(Bytes::copy_from_slice(text.as_bytes()))
    }

    /// Wraps `bytes` if they are valid UTF-8.
    pub fn from_utf8(bytes: Bytes) -> Result<Self, Utf8Error> {
        std::str::from_utf8(&bytes)?;
        Ok(Self::plain(bytes))
    }

    /// Returns the string slice.
    pub fn as_str(&self) -> &str {
        // SAFETY: every constructor takes a `str`, a `String` or bytes that were validated, and
        // nothing changes the bytes afterwards.
        unsafe { std::str::from_utf8_unchecked(&self.text) }
    }

    /// Returns the underlying shared bytes.
    pub fn as_bytes(&self) -> &Bytes {
        &self.text
    }

    /// Converts the string into its bytes.
    pub fn into_bytes(self) -> Bytes {
        self.text
    }

    /// Returns the kind of value represented.
    pub fn kind(&self) -> TextKind {
        self.kind
    }

    /// Sets the kind of value represented.
    #[must_use]
    pub fn with_kind(self, kind: TextKind) -> Self {
        Self { kind, ..self }
    }
}

impl Deref for Str {
    type Target = str;
    fn deref(&self) -> &str {
        self.as_str()
    }
}

impl AsRef<str> for Str {
    fn as_ref(&self) -> &str {
        self.as_str()
    }
}

/// Allows `&str` lookups in maps keyed by `Str`.
impl Borrow<str> for Str {
    fn borrow(&self) -> &str {
        self.as_str()
    }
}

impl From<&'static str> for Str {
    fn from(text: &'static str) -> Self {
        Self::from_static(text)
    }
}

impl From<String> for Str {
    fn from(text: String) -> Self {
        Self::plain(Bytes::from(text.into_bytes()))
    }
}

impl From<&String> for Str {
    fn from(text: &String) -> Self {
        Self::copy(text)
    }
}

impl From<Str> for String {
    fn from(text: Str) -> Self {
        text.as_str().to_owned()
    }
}

impl PartialEq for Str {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Str {}

impl PartialEq<str> for Str {
    fn eq(&self, other: &str) -> bool {
        self.as_str() == other
    }
}

impl PartialEq<&str> for Str {
    fn eq(&self, other: &&str) -> bool {
        self.as_str() == *other
    }
}

impl PartialEq<String> for Str {
    fn eq(&self, other: &String) -> bool {
        self.as_str() == other
    }
}

impl PartialOrd for Str {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Str {
    fn cmp(&self, other: &Self) -> Ordering {
        self.as_str().cmp(other.as_str())
    }
}

impl Hash for Str {
    fn hash<H: Hasher>(&self, state: &mut H) {
        // `Borrow<str>` requires the same hash as `str`.
        self.as_str().hash(state);
    }
}

impl fmt::Display for Str {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self.as_str(), f)
    }
}

impl fmt::Debug for Str {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashMap;

    #[test]
    fn rejects_invalid_utf8() {
        assert!(Str::from_utf8(Bytes::from_static(b"\xff\xfe")).is_err());
        assert_eq!(Str::from_utf8(Bytes::from_static("Vltava ž".as_bytes())).unwrap(), "Vltava ž");
    }

    #[test]
    fn map_lookup_accepts_str_slice() {
        let map = HashMap::from([(Str::copy("a"), 1), (Str::from("b"), 2)]);
        assert_eq!(map.get("a"), Some(&1));
        assert_eq!(map.get("b"), Some(&2));
        assert_eq!(map.get("c"), None);
    }

    #[test]
    fn kind_is_preserved_and_ignored_in_comparisons() {
        let digits = Str::copy("12").with_kind(TextKind::Number);
        assert_eq!((digits.clone().kind(), &digits), (TextKind::Number, &Str::copy("12")));
        assert_eq!(HashMap::from([(digits, 1)]).get("12"), Some(&1));
    }
}
