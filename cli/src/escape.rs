//! Escapes untrusted text (names, records, server messages) for terminals and logs, so that it
//! cannot inject control sequences or forge output lines.

use std::borrow::Cow;

/// Escapes `text` to a single line.
pub(crate) fn line(text: &str) -> Cow<'_, str> {
    escape_if(text, char::is_control)
}

/// Escapes `text`, keeping line breaks and indenting continuation lines.
pub(crate) fn lines(text: &str) -> Cow<'_, str> {
    let escaped = record(text);
    if escaped.contains('\n') { escaped.replace('\n', "\n  ").into() } else { escaped }
}

/// Escapes a record value, keeping line breaks and tabs.
pub(crate) fn record(text: &str) -> Cow<'_, str> {
    escape_if(text, |c| c.is_control() && c != '\n' && c != '\t')
}

/// Escapes a log line, keeping colours. Those in values are escaped during formatting.
pub(crate) fn log(text: &str) -> Cow<'_, str> {
    escape_if(text, |c| c.is_control() && c != '\x1b' && c != '\t')
}

fn escape_if(text: &str, is_escaped: impl Fn(char) -> bool) -> Cow<'_, str> {
    if !text.contains(&is_escaped) {
        return Cow::Borrowed(text);
    }
    let mut escaped = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        if is_escaped(c) { escaped.extend(c.escape_default()) } else { escaped.push(c) }
    }
    Cow::Owned(escaped)
}

#[cfg(test)]
mod tests {
    use super::*;

    const FORGED: &str = "a\u{1b}[2J\r\nerror: b\tc\u{9b}";

    #[test]
    fn escapes_control_characters() {
        assert_eq!(line(FORGED), "a\\u{1b}[2J\\r\\nerror: b\\tc\\u{9b}");
        assert_eq!(lines(FORGED), "a\\u{1b}[2J\\r\n  error: b\tc\\u{9b}");
        assert_eq!(record(FORGED), "a\\u{1b}[2J\\r\nerror: b\tc\\u{9b}");
        assert_eq!(log("\u{1b}[2mINFO\u{1b}[0m a\nERROR b"), "\u{1b}[2mINFO\u{1b}[0m a\\nERROR b");
    }

    #[test]
    fn preserves_other_text() {
        assert!(matches!(line("žluťoučký 🐎 \\n"), Cow::Borrowed("žluťoučký 🐎 \\n")));
    }
}
