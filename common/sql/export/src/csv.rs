//! CSV, as in RFC 4180.

use sql_types::jsonb::Value;
use sql_types::{Datum, Field, Result, Zone, text};

/// Writes rows as CSV, with values in PostgreSQL's text format.
///
/// Null is an empty cell, and text is always quoted. By default, text that a spreadsheet would
/// evaluate gets a leading apostrophe.
#[derive(Debug)]
pub struct CsvWriter {
    names: Vec<String>,
    zone: Zone,
    escapes_formulas: bool,
    line_ending: &'static str,
    /// The text of the current value, reused to avoid an allocation per cell.
    value: String,
}

impl CsvWriter {
    pub fn new(columns: &[Field], zone: &Zone) -> Self {
        Self {
            names: columns.iter().map(|column| column.name.clone()).collect(),
            zone: zone.clone(),
            escapes_formulas: true,
            line_ending: "\r\n",
            value: String::new(),
        }
    }

    /// Sets whether formulas are escaped. If not, a program reads back exactly the same text.
    #[must_use]
    pub fn with_escaped_formulas(self, escapes_formulas: bool) -> Self {
        Self { escapes_formulas, ..self }
    }

    /// Ends lines with LF instead of CRLF.
    #[must_use]
    pub fn with_line_feeds(self) -> Self {
        Self { line_ending: "\n", ..self }
    }

    /// Appends the line of column names.
    pub fn write_header(&self, out: &mut String) {
        for (index, name) in self.names.iter().enumerate() {
            if index > 0 {
                out.push(',');
            }
            self.write_text(name, out);
        }
        out.push_str(self.line_ending);
    }

    /// Appends the line of a row.
    pub fn write_row(&mut self, row: &[Datum], out: &mut String) -> Result<()> {
        crate::write_atomically(out, |out| {
            for (index, value) in row.iter().enumerate() {
                if index > 0 {
                    out.push(',');
                }
                self.write_cell(value, out)?;
            }
            out.push_str(self.line_ending);
            Ok(())
        })
    }

    fn write_cell(&mut self, value: &Datum, out: &mut String) -> Result<()> {
        match value {
            Datum::Null => {}
            Datum::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
            _ => {
                self.value.clear();
                text::write(value, &self.zone, &mut self.value)?;
                if is_plain(value, &self.value) {
                    out.push_str(&self.value);
                } else {
                    self.write_text(&self.value, out);
                }
            }
        }
        Ok(())
    }

    fn write_text(&self, text: &str, out: &mut String) {
        if self.escapes_formulas {
            spreadsheet::write_text_cell(text, out);
        } else {
            out.push('"');
            out.push_str(&text.replace('"', "\"\""));
            out.push('"');
        }
    }
}

/// Returns whether `text`, the text of `value`, has no separator and cannot be a formula.
fn is_plain(value: &Datum, text: &str) -> bool {
    match value {
        Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_) => true,
        Datum::Float4(_) | Datum::Float8(_) | Datum::Numeric(_) => text != "-Infinity",
        Datum::Jsonb(json) => matches!(json.value(), Value::Number(_)),
        Datum::Date(_)
        | Datum::Time(_)
        | Datum::Timestamp(_)
        | Datum::TimestampTz(_)
        | Datum::Interval(_)
        | Datum::Uuid(_) => !text.starts_with('-'),
        _ => false,
    }
}
