//! Writes values as one CSV record.

use super::CsvError;
use crate::Value;
use crate::value::NumberText;
use csv_line::Dialect;
use std::borrow::Cow;

pub(super) const MAX_LINE_BYTES: usize = 16 * 1024 * 1024;
const INITIAL_LINE_BYTES: usize = 64;

/// Writes scalars as a line without a line ending. Null is an empty cell.
pub(crate) fn join<'a>(
    dialect: Dialect,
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
            line.push(dialect.separator);
        }
        let is_plain_int =
            matches!(cell, Value::Int(_)) && !matches!(dialect.separator, '-' | '0'..='9');
        if !is_plain_int && dialect.needs_quotes(&text) {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_round_trip_and_arbitrary_lines_never_panic() {
        let mut rng = fastrand::Rng::with_seed(1);
        let alphabet = [',', ';', '\t', '"', ' ', '\r', '\n', 'a', 'ž', '\u{feff}'];
        for count in (1..6).cycle().take(5_000) {
            let separator = rng.choice([',', ';', '\t', ' ', 'ž']).unwrap();
            let dialect = Dialect { separator, trims: rng.bool() };
            let cell = |_| (0..rng.usize(..5)).map(|_| rng.choice(alphabet).unwrap()).collect();
            let cells: Vec<String> = (0..count).map(cell).collect();
            let values: Vec<Value> = cells.iter().map(|cell| Value::text(cell)).collect();
            let line = join(dialect, &values).unwrap();
            assert_eq!(dialect.split(&line).unwrap(), cells, "{line:?}");
            let _ = dialect.split(&cells.concat());
        }
    }
}
