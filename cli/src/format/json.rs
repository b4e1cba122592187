//! JSON compaction that preserves numbers verbatim, since no Rust type can hold them all.

use serde::de::IgnoredAny;
use serde_json::{Error, Value};

/// Compacts `text` to one line and decodes unnecessary string escapes.
///
/// # Errors
/// If `text` is not valid JSON.
pub(super) fn compact(text: &str) -> Result<String, Error> {
    serde_json::from_str::<IgnoredAny>(text)?;
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(c) = rest.chars().next() {
        let end = if c == '"' { string_end(rest) } else { c.len_utf8() };
        let (part, after) = rest.split_at(end);
        match c {
            '"' => out.push_str(&serde_json::from_str::<Value>(part)?.to_string()),
            ' ' | '\t' | '\n' | '\r' => {}
            _ => out.push(c),
        }
        rest = after;
    }
    Ok(out)
}

/// Returns the end of the string literal at the start of `text`.
fn string_end(text: &str) -> usize {
    let mut is_escaped = false;
    let quote = text.char_indices().skip(1).find(|(_, c)| {
        let is_closing_quote = !is_escaped && *c == '"';
        is_escaped = !is_escaped && *c == '\\';
        is_closing_quote
    });
    quote.map_or(text.len(), |(at, _)| at + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preserves_numbers() {
        for number in ["9223372036854775808", "23958446825181076828", "-0.10", "1e2", "7E+999"] {
            assert_eq!(compact(&format!("[ {number} ]")).unwrap(), format!("[{number}]"));
        }
    }

    #[test]
    fn removes_whitespace_outside_strings() {
        let text = "{ \"a \\\" b\" :\t[ true,\r\n null ], \"\\u00e9\\\\\": \"\\n\" }";
        assert_eq!(compact(text).unwrap(), "{\"a \\\" b\":[true,null],\"é\\\\\":\"\\n\"}");
    }

    #[test]
    fn rejects_invalid_json() {
        for text in ["", "{", "[1,]", "01", "1 2", "\"a", "\"\\ud800\"", "NaN"] {
            assert!(compact(text).is_err(), "{text}");
        }
    }
}
