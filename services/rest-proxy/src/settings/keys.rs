//! Parsing of property values.

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::str::FromStr;

use transport::{Properties, SettingsError};

/// The keys of one client, or of the proxy itself.
#[derive(Clone, Copy)]
pub(crate) struct Keys<'a> {
    properties: &'a Properties,
    /// Prefixes in order of precedence.
    prefixes: &'a [&'a str],
}

impl<'a> Keys<'a> {
    pub(crate) fn new(properties: &'a Properties, prefixes: &'a [&'a str]) -> Keys<'a> {
        Keys { properties, prefixes }
    }

    /// Returns the full key and its value, unless the value is blank.
    fn find(self, key: &str) -> Option<(&'a str, &'a str)> {
        let all = self
            .prefixes
            .iter()
            .filter_map(|it| self.properties.get_key_value(&format!("{it}{key}")));
        all.map(|(key, value)| (key.as_str(), value.trim())).find(|(_, value)| !value.is_empty())
    }

    pub(crate) fn text(self, key: &str) -> Option<&'a str> {
        Some(self.find(key)?.1)
    }

    /// Parses the lowercased value with `read`. The error includes `expected` but not the value.
    pub(crate) fn parsed<T>(
        self,
        key: &str,
        expected: impl Display,
        read: impl FnOnce(&str) -> Option<T>,
    ) -> Result<Option<T>, SettingsError> {
        let Some((key, value)) = self.find(key) else { return Ok(None) };
        let invalid = || SettingsError::new(key, format!("write {expected}"));
        read(&value.to_ascii_lowercase()).map(Some).ok_or_else(invalid)
    }

    pub(crate) fn flag(self, key: &str, default: bool) -> Result<bool, SettingsError> {
        Ok(self.parsed(key, "true or false", |text| text.parse().ok())?.unwrap_or(default))
    }

    pub(crate) fn number<N: FromStr + PartialOrd + Display>(
        self,
        key: &str,
        default: N,
        range: RangeInclusive<N>,
    ) -> Result<N, SettingsError> {
        let expected = format!("a number from {} to {}", range.start(), range.end());
        let read = |text: &str| text.parse().ok().filter(|number| range.contains(number));
        Ok(self.parsed(key, expected, read)?.unwrap_or(default))
    }
}
