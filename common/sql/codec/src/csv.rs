//! CSV with one row per record. As in PostgreSQL's `COPY`, an unquoted empty cell is null.

use std::borrow::Cow;

use csv_line::{Dialect, LineError};
use sql_types::{Datum, Field, Result, Type, Zone, text};

use super::options::{Options, invalid_value};
use super::scalar::{Scalar, Settings};
use super::{in_column, invalid_data};

#[derive(Clone, Debug)]
pub(super) struct Csv {
    dialect: Dialect,
    /// The text of a null cell.
    null: String,
    has_header: bool,
}

/// The role of a line.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Line {
    Row,
    /// A header or a blank line.
    Skipped,
    /// A header that differs from the columns at this index.
    WrongHeader(usize),
}

impl Csv {
    pub(super) fn for_writing(options: &mut Options<'_>) -> Result<Self> {
        let mut dialect = Dialect { separator: ',', trims: false };
        if let Some(option) = options.get("delimiter") {
            // A backslash is not an escape in an SQL string.
            let delimiter = if option.value == "\\t" { "\t" } else { option.value.as_str() };
            let hint = "use one character other than a quote or a line break, such as ';' or '\\t'";
            dialect = Dialect::new(Some(delimiter)).map_err(|_| invalid_value(option, hint))?;
        }
        let null = match options.get("null") {
            Some(option) if dialect.needs_quotes(&option.value) => {
                return Err(invalid_value(option, "use a text that needs no quotes"));
            }
            Some(option) => option.value.clone(),
            None => String::new(),
        };
        Ok(Self { dialect, null, has_header: false })
    }

    pub(super) fn for_reading(options: &mut Options<'_>) -> Result<Self> {
        let mut csv = Self::for_writing(options)?;
        csv.has_header = options.flag("header")?;
        csv.dialect.trims = options.flag("trim")?;
        Ok(csv)
    }

    /// Returns the options that affect writing.
    pub(super) fn describe(&self) -> serde_json::Value {
        serde_json::json!([self.dialect.separator, self.null])
    }

    pub(super) fn split<'a>(&self, line: &'a str) -> Result<Vec<Cow<'a, str>>> {
        self.dialect.split(line).map_err(|error| {
            let error = match error {
                LineError::AfterQuote(cell, _) => {
                    invalid_data(format_args!("cell {cell} continues after its closing quote"))
                        .with_hint("double the quotes in it, or set the option \"delimiter\"")
                }
                other => invalid_data(other),
            };
            error.with_value(line)
        })
    }

    /// Recognizes a header by its names, because it reaches only one partition, at any offset.
    pub(super) fn classify(&self, cells: &[Cow<'_, str>], columns: &[Field]) -> Line {
        let is_empty_line = cells.len() == 1 && columns.len() > 1;
        if (self.has_header || is_empty_line) && are_blank(cells) {
            return Line::Skipped;
        }
        let is_named = |column: &&Field| cells.iter().any(|cell| is_name(cell, &column.name));
        if !self.has_header || 2 * columns.iter().filter(is_named).count() <= columns.len() {
            return Line::Row;
        }
        let pairs = cells.iter().zip(columns);
        let matching = pairs.take_while(|(cell, column)| is_name(cell, &column.name)).count();
        if matching == columns.len() && cells.get(matching..).is_some_and(are_blank) {
            Line::Skipped
        } else {
            Line::WrongHeader(matching)
        }
    }

    /// Converts the cells of the columns that have a slot in `row`.
    pub(super) fn read(
        &self,
        cells: &[Cow<'_, str>],
        columns: &[Field],
        slots: &[Option<usize>],
        settings: &Settings,
        row: &mut [Option<Datum>],
    ) -> Result<()> {
        // Spreadsheets export unused columns as empty cells.
        if !cells.get(columns.len()..).is_some_and(are_blank) {
            let error = invalid_data(format_args!(
                "expected {} cells separated by {:?}, found {}",
                columns.len(),
                self.dialect.separator,
                cells.len()
            ));
            return Err(error.with_hint("check the columns and the option \"delimiter\""));
        }
        for ((cell, column), slot) in cells.iter().zip(columns).zip(slots) {
            let Some(slot) = *slot else { continue };
            let is_quoted = matches!(cell, Cow::Owned(_));
            let is_text = matches!(column.ty, Type::Text | Type::Varchar | Type::Char);
            let is_null = (!is_quoted && **cell == *self.null) || (!is_text && cell.is_empty());
            row[slot] = Some(if is_null {
                Datum::Null
            } else {
                (Scalar::plain(&column.ty, settings).text(cell))
                    .and_then(|value| settings.constrain(value, column))
                    .map_err(|error| in_column(&column.name, error))?
            });
        }
        Ok(())
    }

    /// Appends a line without a line ending.
    pub(super) fn write<'a>(
        &self,
        values: impl Iterator<Item = &'a Datum>,
        zone: &Zone,
        out: &mut String,
    ) -> Result<()> {
        for (index, value) in values.enumerate() {
            if index > 0 {
                out.push(self.dialect.separator);
            }
            if value.is_null() {
                out.push_str(&self.null);
                continue;
            }
            let start = out.len();
            text::write(value, zone, out)?;
            let cell = &out[start..];
            if cell == self.null || self.dialect.needs_quotes(cell) {
                let escaped = cell.replace('"', "\"\"");
                out.truncate(start);
                out.extend(["\"", escaped.as_str(), "\""]);
            }
        }
        Ok(())
    }
}

/// Ignores case and separators, so that `Unit Price` names the column `unit_price`.
fn is_name(cell: &str, column: &str) -> bool {
    fn letters(text: &str) -> impl Iterator<Item = char> {
        text.chars().filter(|c| !matches!(c, ' ' | '_' | '-')).flat_map(char::to_lowercase)
    }
    letters(cell).eq(letters(column))
}

fn are_blank(cells: &[Cow<'_, str>]) -> bool {
    cells.iter().all(|cell| cell.trim().is_empty())
}
