//! Java's properties, as brokers and workers read them.

use std::collections::BTreeMap;

/// Whitespace that readers strip from the start of a value unless it is escaped.
const BLANKS: [char; 3] = [' ', '\t', '\u{c}'];

/// The text of a properties file, for values without line breaks.
#[must_use]
pub fn text(config: &BTreeMap<String, String>) -> String {
    let line = |(key, value): (&String, &String)| {
        let escape = if value.starts_with(BLANKS) { "\\" } else { "" };
        format!("{key}={escape}{}\n", escaped(value))
    };
    config.iter().map(line).collect()
}

/// Like [`text`], but does not escape leading whitespace. Used for brokers, since Kafka trims
/// values, and for hashes, which must match older releases to avoid restarts.
pub(crate) fn trimmed(config: &BTreeMap<String, String>) -> String {
    config.iter().map(|(key, value)| format!("{key}={}\n", escaped(value))).collect()
}

pub(crate) fn escaped(value: &str) -> String {
    value.replace('\\', "\\\\")
}

/// Describes the first entry that would not serialize to a single property line.
pub(crate) fn invalid_entry(config: &BTreeMap<String, String>) -> Option<String> {
    config.iter().find_map(|(key, value)| {
        if key.is_empty()
            || key.contains(['=', ':', '#', '!', '\\'])
            || key.contains(char::is_whitespace)
        {
            return Some(format!(
                "{key:?} is not a valid configuration key: use letters, digits, '.', '_' and '-'"
            ));
        }
        let has_line_break = value.contains(['\n', '\r']);
        has_line_break.then(|| format!("the value of {key} has a line break: write it on one line"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(key: &str, value: &str) -> BTreeMap<String, String> {
        BTreeMap::from([(key.to_owned(), value.to_owned())])
    }

    #[test]
    fn escapes_backslash_and_leading_whitespace() {
        assert_eq!(text(&config("a", r"\w+")), "a=\\\\w+\n");
        assert_eq!(text(&config("a", "  b ")), "a=\\  b \n");
        assert_eq!(trimmed(&config("a", "  b ")), "a=  b \n", "as ever");
    }

    #[test]
    fn prevents_property_injection() {
        assert_eq!(invalid_entry(&config("log.retention.hours", "1")), None);
        for (key, value) in [("a", "1\nlog.dirs=/"), ("a=b", "1"), ("a b", "1"), ("", "1")] {
            assert!(invalid_entry(&config(key, value)).is_some(), "{key:?} {value:?}");
        }
    }
}
