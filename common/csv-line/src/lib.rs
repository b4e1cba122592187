//! Splits one CSV record into cells, with the quoting of RFC 4180. Streams and SQL share it.

#![doc(hidden)]

use std::borrow::Cow;

/// The column limit of spreadsheets.
const MAX_CELLS: usize = 16_384;
const INITIAL_CELLS: usize = 16;
const BYTE_ORDER_MARK: char = '\u{feff}';

/// An invalid separator or line.
#[derive(Debug, thiserror::Error)]
pub enum LineError {
    #[error(
        "a CSV separator is one character other than a quote or a line break, such as \";\" or \"\\t\""
    )]
    Separator,
    #[error("cell {0} has no closing quote: a row with a line break must be a single record")]
    OpenQuote(usize),
    #[error(
        "cell {0} continues after its closing quote: double the quotes in it, or set a separator other than {1:?}"
    )]
    AfterQuote(usize, char),
    #[error("the record has several CSV rows: write one row per record")]
    MultipleRows,
    #[error("the row exceeds {MAX_CELLS} cells")]
    TooManyCells,
}

/// The syntax of a line.
#[derive(Clone, Copy, Debug)]
pub struct Dialect {
    pub separator: char,
    /// Whether whitespace around unquoted cells is removed.
    pub trims: bool,
}

impl Dialect {
    /// The default separator is a comma.
    pub fn new(separator: Option<&str>) -> Result<Dialect, LineError> {
        match separator.unwrap_or(",").parse() {
            Ok('"' | '\r' | '\n') | Err(_) => Err(LineError::Separator),
            Ok(separator) => Ok(Dialect { separator, trims: false }),
        }
    }

    /// Splits a line into cells, ignoring a byte order mark and the line ending.
    /// A cell is [`Cow::Owned`] if and only if it was quoted.
    pub fn split(self, line: &str) -> Result<Vec<Cow<'_, str>>, LineError> {
        let mut rest = line.trim_start_matches(BYTE_ORDER_MARK).trim_end_matches(['\r', '\n']);
        let mut cells = Vec::with_capacity(INITIAL_CELLS);
        for number in 1..=MAX_CELLS {
            let (cell, after) = self.cell(rest, number)?;
            cells.push(cell);
            match after.strip_prefix(self.separator) {
                Some(next) => rest = next,
                None if after.is_empty() => return Ok(cells),
                None => return Err(LineError::AfterQuote(number, self.separator)),
            }
        }
        Err(LineError::TooManyCells)
    }

    /// Returns the first cell of `text` and the text after it.
    fn cell(self, text: &str, number: usize) -> Result<(Cow<'_, str>, &str), LineError> {
        let is_padding = |c| c == ' ' && c != self.separator;
        let Some(mut rest) = text.trim_start_matches(is_padding).strip_prefix('"') else {
            let end = text.find([self.separator, '\n']);
            let (cell, rest) = text.split_at(end.unwrap_or(text.len()));
            if rest.starts_with('\n') {
                return Err(LineError::MultipleRows);
            }
            return Ok((Cow::Borrowed(if self.trims { cell.trim() } else { cell }), rest));
        };
        let mut cell = String::new();
        loop {
            let (part, after) = rest.split_once('"').ok_or(LineError::OpenQuote(number))?;
            cell.push_str(part);
            let Some(after) = after.strip_prefix('"') else {
                return Ok((Cow::Owned(cell), after.trim_start_matches(is_padding)));
            };
            cell.push('"');
            rest = after;
        }
    }

    pub fn needs_quotes(self, cell: &str) -> bool {
        cell.contains(|c| c == self.separator || matches!(c, '"' | '\r' | '\n' | BYTE_ORDER_MARK))
            || cell.starts_with(char::is_whitespace)
            || cell.ends_with(char::is_whitespace)
    }
}
