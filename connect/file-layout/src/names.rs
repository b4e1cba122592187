//! File names and path segment escaping.

use std::borrow::Cow;
use std::fmt::Write as _;

use connect_api::TopicPartition;
use connect_api::config::Parsed;

use crate::keys;

/// A parsed file name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileName {
    pub partition: i32,
    pub first: i64,
    pub last: Option<i64>,
}

#[derive(Clone, Debug)]
pub(crate) struct Names {
    delimiter: String,
    width: usize,
}

impl Names {
    pub(crate) fn new(parsed: &Parsed) -> Names {
        Names {
            delimiter: parsed.text(keys::FILE_DELIMITER).unwrap_or("+").to_owned(),
            width: parsed.int(keys::OFFSET_WIDTH).unwrap_or_default() as usize,
        }
    }

    pub(crate) fn write(
        &self,
        partition: &TopicPartition,
        first: i64,
        last: Option<i64>,
        extension: &str,
    ) -> String {
        let Names { delimiter, width } = self;
        let topic = escape(&partition.topic);
        let number = partition.partition;
        let last = last.map_or_default(|last| format!("{delimiter}{last:0width$}"));
        format!("{topic}{delimiter}{number}{delimiter}{first:0width$}{last}{extension}")
    }

    pub(crate) fn read(&self, topic: &str, name: &str) -> Option<FileName> {
        let (partition, rest) = self.number(name.strip_prefix(&*escape(topic))?)?;
        let (first, rest) = self.number(rest)?;
        let last = self.number(rest).map(|(last, _)| last);
        Some(FileName { partition: partition.try_into().ok()?, first, last })
    }

    /// The number after a delimiter, and the text after it.
    fn number<'a>(&self, text: &'a str) -> Option<(i64, &'a str)> {
        let text = text.strip_prefix(&self.delimiter)?;
        let (digits, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
        Some((digits.parse().ok()?, rest))
    }
}

/// Escapes text as one path segment. Percent-encodes the characters that Hive escapes in partition
/// values, which query engines decode, and the dots of `.` and `..`. Empty text becomes `%`.
pub fn escape(text: &str) -> Cow<'_, str> {
    let is_dots = matches!(text, "." | "..");
    let is_special = |c: char| {
        let is_reserved =
            matches!(c, '"' | '#' | '%' | '\'' | '*' | '/' | ':' | '=' | '?' | '{' | '['..='^');
        is_dots || is_reserved || c.is_ascii_control()
    };
    if text.is_empty() {
        return Cow::Borrowed("%");
    }
    if !text.contains(is_special) {
        return Cow::Borrowed(text);
    }
    let mut escaped = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        if is_special(c) {
            // Writing to a String cannot fail.
            _ = write!(escaped, "%{:02X}", u32::from(c));
        } else {
            escaped.push(c);
        }
    }
    Cow::Owned(escaped)
}

/// Undoes [`escape`].
pub fn unescape(part: &str) -> String {
    if part == "%" {
        return String::new();
    }
    let mut pieces = part.split('%');
    let mut text = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let digits = piece.get(..2).filter(|digits| digits.bytes().all(|b| b.is_ascii_hexdigit()));
        match digits.and_then(|digits| u8::from_str_radix(digits, 16).ok()).filter(u8::is_ascii) {
            Some(byte) => text.extend([char::from(byte)].into_iter().chain(piece[2..].chars())),
            None => text.extend(["%", piece]),
        }
    }
    text
}

/// An invalid directory in a configuration.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DirectoryError {
    #[error("no part of a directory may be . or ..")]
    DotSegment,
    #[error("a directory may have no control character")]
    ControlCharacter,
}

/// Normalizes a user-supplied directory by removing empty segments.
pub(crate) fn normalize_dir(text: &str) -> Result<String, DirectoryError> {
    let parts: Vec<&str> = text.split('/').filter(|part| !part.is_empty()).collect();
    if parts.iter().any(|part| matches!(*part, "." | "..")) {
        return Err(DirectoryError::DotSegment);
    }
    if text.contains(|c: char| c.is_ascii_control()) {
        return Err(DirectoryError::ControlCharacter);
    }
    Ok(parts.join("/"))
}
