//! Converts rows to the text of the selected format.

use sql_export::{CsvWriter, JsonWriter};
use sql_types::{Datum, Field, Result, Zone};

use super::table::TableWriter;
use super::{Format, OutputArgs};

#[derive(Debug)]
pub(super) enum Encoder {
    Table(TableWriter),
    /// The header is held back, so that a query that fails immediately prints nothing.
    Csv {
        writer: CsvWriter,
        header: String,
    },
    Json(JsonWriter),
}

impl Encoder {
    pub(super) fn new(options: &OutputArgs, columns: &[Field], zone: &Zone) -> Self {
        match options.format {
            Format::Table => Self::Table(TableWriter::new(columns, zone, options.expanded)),
            Format::Csv => {
                let writer = CsvWriter::new(columns, zone)
                    .with_line_feeds()
                    .with_escaped_formulas(!options.no_escape_formulas);
                let mut header = String::new();
                writer.write_header(&mut header);
                Self::Csv { writer, header }
            }
            Format::Json => Self::Json(JsonWriter::array(columns, zone)),
            Format::Jsonl => Self::Json(JsonWriter::lines(columns, zone)),
        }
    }

    pub(super) fn write_row(&mut self, row: &[Datum], out: &mut String) -> Result<()> {
        match self {
            Self::Table(writer) => writer.write_row(row, out),
            Self::Csv { writer, header } => {
                out.extend(header.drain(..));
                writer.write_row(row, out)
            }
            Self::Json(writer) => writer.write_row(row, out),
        }
    }

    /// Appends the rows that were held back.
    pub(super) fn flush(&mut self, out: &mut String) {
        if let Self::Table(writer) = self {
            writer.flush(out);
        }
    }

    /// Appends the end of a complete result.
    pub(super) fn finish(&mut self, out: &mut String) {
        match self {
            Self::Table(writer) => writer.finish(out),
            Self::Csv { header, .. } => out.extend(header.drain(..)),
            Self::Json(writer) => writer.finish(out),
        }
    }
}
