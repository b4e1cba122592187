//! Formats rows as an aligned table, with bounded memory.
//!
//! The first rows decide the widths. A later, wider value widens its column from there on. No
//! value is truncated, and control characters are escaped.

use sql_types::{Datum, Field, Result, Type, Zone, text};
use unicode_width::UnicodeWidthStr;

use crate::escape;

/// Limits on the rows that are held back to measure them.
const MAX_PENDING_ROWS: usize = 1000;
const MAX_PENDING_BYTES: usize = 4 << 20;
/// A wider value overflows its column, so that it does not add padding to every other row.
const MAX_COLUMN_WIDTH: usize = 120;
const NULL: &str = "NULL";

#[derive(Debug)]
pub(super) struct TableWriter {
    columns: Vec<Column>,
    zone: Zone,
    /// Whether each value is on a separate line.
    is_expanded: bool,
    has_header: bool,
    pending: Vec<Vec<String>>,
    pending_bytes: usize,
    rows: u64,
}

#[derive(Debug)]
struct Column {
    name: String,
    width: usize,
    is_right_aligned: bool,
}

impl TableWriter {
    pub(super) fn new(fields: &[Field], zone: &Zone, is_expanded: bool) -> Self {
        let columns = fields.iter().map(|field| {
            let name = escape::line(&field.name).into_owned();
            Column { width: name.width(), name, is_right_aligned: is_number(&field.ty) }
        });
        Self {
            columns: columns.collect(),
            zone: zone.clone(),
            is_expanded,
            has_header: false,
            pending: Vec::new(),
            pending_bytes: 0,
            rows: 0,
        }
    }

    /// Adds a row, which may be held back until [`Self::flush`].
    pub(super) fn write_row(&mut self, row: &[Datum], out: &mut String) -> Result<()> {
        let cells = row.iter().map(|value| self.cell(value)).collect::<Result<Vec<_>>>()?;
        self.rows += 1;
        if self.is_expanded {
            self.write_record(&cells, out);
            return Ok(());
        }
        for (column, cell) in self.columns.iter_mut().zip(&cells) {
            column.width = column.width.max(cell.width().min(MAX_COLUMN_WIDTH));
            self.pending_bytes += size_of::<String>() + cell.len();
        }
        self.pending.push(cells);
        if self.pending.len() >= MAX_PENDING_ROWS || self.pending_bytes >= MAX_PENDING_BYTES {
            self.flush(out);
        }
        Ok(())
    }

    /// Appends the rows that were held back.
    pub(super) fn flush(&mut self, out: &mut String) {
        if self.pending.is_empty() {
            return;
        }
        self.write_header(out);
        for cells in &self.pending {
            self.write_line(cells.iter(), out);
        }
        self.pending.clear();
        self.pending_bytes = 0;
    }

    /// Appends the remaining rows and the number of all rows.
    pub(super) fn finish(&mut self, out: &mut String) {
        self.write_header(out);
        self.flush(out);
        let unit = if self.rows == 1 { "row" } else { "rows" };
        out.push_str(&format!("({} {unit})\n", self.rows));
    }

    fn cell(&self, value: &Datum) -> Result<String> {
        if value.is_null() {
            return Ok(NULL.to_owned());
        }
        Ok(escape::line(&text::to_string(value, &self.zone)?).into_owned())
    }

    fn write_header(&mut self, out: &mut String) {
        if self.has_header || self.is_expanded {
            return;
        }
        self.has_header = true;
        self.write_line(self.columns.iter().map(|column| &column.name), out);
        let rules: Vec<_> = self.columns.iter().map(|it| "-".repeat(it.width + 2)).collect();
        out.push_str(&rules.join("+"));
        out.push('\n');
    }

    fn write_line<'a>(&self, cells: impl Iterator<Item = &'a String>, out: &mut String) {
        for (index, (column, cell)) in self.columns.iter().zip(cells).enumerate() {
            out.push_str(if index == 0 { " " } else { " | " });
            if column.is_right_aligned {
                pad(cell, column.width, out);
            }
            out.push_str(cell);
            if !column.is_right_aligned && index + 1 < self.columns.len() {
                pad(cell, column.width, out);
            }
        }
        out.push('\n');
    }

    fn write_record(&self, cells: &[String], out: &mut String) {
        let width = self.columns.iter().map(|column| column.width).max().unwrap_or(0);
        out.push_str(&format!("-[ RECORD {} ]-\n", self.rows));
        for (column, cell) in self.columns.iter().zip(cells) {
            out.push_str(&column.name);
            pad(&column.name, width, out);
            out.push_str(&format!(" | {cell}\n"));
        }
    }
}

/// Appends the spaces that `text` lacks to occupy `width` cells of a terminal.
fn pad(text: &str, width: usize, out: &mut String) {
    out.extend(std::iter::repeat_n(' ', width.saturating_sub(text.width())));
}

fn is_number(ty: &Type) -> bool {
    matches!(ty, Type::Int2 | Type::Int4 | Type::Int8 | Type::Float4 | Type::Float8 | Type::Numeric)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn writer(is_expanded: bool) -> TableWriter {
        let fields = [Field::new("city", Type::Text), Field::new("n\x07", Type::Int4)];
        TableWriter::new(&fields, Zone::utc(), is_expanded)
    }

    fn render(is_expanded: bool, rows: &[(&str, Option<i32>)]) -> String {
        let mut writer = writer(is_expanded);
        let mut out = String::new();
        for (city, count) in rows {
            writer.write_row(&[Datum::from(*city), Datum::from(*count)], &mut out).unwrap();
        }
        writer.finish(&mut out);
        out
    }

    #[test]
    fn aligns_wide_characters_and_escapes_control_characters() {
        let rows = [("東京都", Some(-1)), ("e\u{301}", None), ("\x1b[2J\n", Some(20))];
        let expected = [
            r" city        | n\u{7}",
            r"-------------+--------",
            r" 東京都      |     -1",
            " e\u{301}           |   NULL",
            r" \u{1b}[2J\n |     20",
            r"(3 rows)",
        ];
        assert_eq!(render(false, &rows).lines().collect::<Vec<_>>(), expected);
    }

    #[test]
    fn expanded_table_has_a_line_per_value() {
        let expected = "-[ RECORD 1 ]-\ncity   | Brno\nn\\u{7} | 2\n(1 row)\n";
        assert_eq!(render(true, &[("Brno", Some(2))]), expected);
    }

    #[test]
    fn long_value_is_complete_and_does_not_pad_other_rows() {
        let long = "a".repeat(10_000);
        let table = render(false, &[(&long, None), ("b", None)]);
        assert!(table.contains(&long) && table.len() < 11_000);
    }

    #[test]
    fn holds_back_a_limited_number_of_rows_and_bytes() {
        for (length, rows) in [(1, MAX_PENDING_ROWS), (MAX_PENDING_BYTES / 2, 2)] {
            let mut writer = writer(false);
            let mut out = String::new();
            for _ in 0..rows {
                assert_eq!(out, "");
                writer.write_row(&["a".repeat(length).into(), Datum::Null], &mut out).unwrap();
            }
            assert_eq!(out.lines().count(), rows + 2);
        }
    }
}
