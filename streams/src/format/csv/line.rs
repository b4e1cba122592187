//! One CSV record, with the quoting of RFC 4180.

use super::CsvError;
use crate::Value;
use crate::value::NumberText;
use std::borrow::Cow;

/// The column limit of spreadsheets.
pub(super) const MAX_CELLS: usize = 16_384;
pub(super) const MAX_LINE_BYTES: usize = 16 * 1024 * 1024;
const INITIAL_LINE_BYTES: usize = 64;
const INITIAL_CELLS: usize = 16;
const BYTE_ORDER_MARK: char = '\u{feff}';

/// The syntax of a line.
#[derive(Clone, Copy, Debug)]
pub struct Dialect {
    pub separator: char,
    /// Whether whitespace around unquoted cells is removed.
    pub trims: bool,
}

impl Dialect {
    /// The default separator is a comma.
    pub fn new(separator: Option<&str>) -> Result<Dialect, CsvError> {
        match separator.unwrap_or(",").parse() {
            Ok('"' | '\r' | '\n') | Err(_) => Err(CsvError::Separator),
            Ok(separator) => Ok(Dialect { separator, trims: false }),
        }
    }

    /// Splits a line into cells, ignoring a byte order mark and the line ending.
    /// A cell is [`Cow::Owned`] if and only if it was quoted.
    pub fn split(self, line: &str) -> Result<Vec<Cow<'_, str>>, CsvError> {
        let mut rest = line.trim_start_matches(BYTE_ORDER_MARK).trim_end_matches(['\r', '\n']);
        let mut cells = Vec::with_capacity(INITIAL_CELLS);
        for number in 1..=MAX_CELLS {
            let (cell, after) = self.cell(rest, number)?;
            cells.push(cell);
            match after.strip_prefix(self.separator) {
                Some(next) => rest = next,
                None if after.is_empty() => return Ok(cells),
                None => return Err(CsvError::AfterQuote(number, self.separator)),
            }
        }
        Err(CsvError::TooLarge)
    }

    /// Returns the first cell of `text` and the text after it.
    fn cell(self, text: &str, number: usize) -> Result<(Cow<'_, str>, &str), CsvError> {
        let is_padding = |c| c == ' ' && c != self.separator;
        let Some(mut rest) = text.trim_start_matches(is_padding).strip_prefix('"') else {
            let end = text.find([self.separator, '\n']);
            let (cell, rest) = text.split_at(end.unwrap_or(text.len()));
            if rest.starts_with('\n') {
                return Err(CsvError::MultipleRows);
            }
            return Ok((Cow::Borrowed(if self.trims { cell.trim() } else { cell }), rest));
        };
        let mut cell = String::new();
        loop {
            let (part, after) = rest.split_once('"').ok_or(CsvError::OpenQuote(number))?;
            cell.push_str(part);
            let Some(after) = after.strip_prefix('"') else {
                return Ok((Cow::Owned(cell), after.trim_start_matches(is_padding)));
            };
            cell.push('"');
            rest = after;
        }
    }

    /// Writes scalars as a line without a line ending. Null is an empty cell.
    pub(crate) fn join<'a>(
        self,
        cells: impl IntoIterator<Item = &'a Value>,
    ) -> Result<String, CsvError> {
        let mut line = String::with_capacity(INITIAL_LINE_BYTES);
        let mut digits = itoa::Buffer::new();
        for (i, cell) in cells.into_iter().enumerate() {
            let cell = &*cell.raw();
            let text: Cow<'_, str> = match cell {
                Value::Null => "".into(),
                Value::String(text) => {
                    NumberText::of(cell).map_or(text.as_str(), NumberText::as_str).into()
                }
                Value::Double(double) => format!("{double:?}").into(),
                Value::Bool(flag) => if *flag { "true" } else { "false" }.into(),
                Value::Int(int) => digits.format(*int).into(),
                other => return Err(CsvError::NotScalar(i + 1, other.type_of())),
            };
            if i > 0 {
                line.push(self.separator);
            }
            let is_plain_int =
                matches!(cell, Value::Int(_)) && !matches!(self.separator, '-' | '0'..='9');
            if !is_plain_int && self.needs_quotes(&text) {
                line.extend(["\"", &text.replace('"', "\"\""), "\""]);
            } else {
                line.push_str(&text);
            }
            if line.len() > MAX_LINE_BYTES {
                return Err(CsvError::TooLarge);
            }
        }
        Ok(line)
    }

    pub fn needs_quotes(self, cell: &str) -> bool {
        cell.contains(|c| c == self.separator || matches!(c, '"' | '\r' | '\n' | BYTE_ORDER_MARK))
            || cell.starts_with(char::is_whitespace)
            || cell.ends_with(char::is_whitespace)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_round_trip_and_arbitrary_lines_never_panic() {
        let mut rng = fastrand::Rng::with_seed(1);
        let alphabet = [',', ';', '\t', '"', ' ', '\r', '\n', 'a', 'ž', BYTE_ORDER_MARK];
        for count in (1..6).cycle().take(5_000) {
            let separator = rng.choice([',', ';', '\t', ' ', 'ž']).unwrap();
            let dialect = Dialect { separator, trims: rng.bool() };
            let cell = |_| (0..rng.usize(..5)).map(|_| rng.choice(alphabet).unwrap()).collect();
            let cells: Vec<String> = (0..count).map(cell).collect();
            let values: Vec<Value> = cells.iter().map(|cell| Value::text(cell)).collect();
            let line = dialect.join(&values).unwrap();
            assert_eq!(dialect.split(&line).unwrap(), cells, "{line:?}");
            let _ = dialect.split(&cells.concat());
        }
    }
}
