//! CSV, with one row per record.
//!
//! Columns are declared and not learned from the header, which reaches only one partition and
//! expires with the topic's retention.

mod line;

pub(crate) use line::join;

use super::{Codec, FormatError};
use crate::value::{MapTemplate, map};
use crate::{SerdeError, Type, Value};
use app_spec::CsvOptions;
use bytes::Bytes;
use csv_line::{Dialect, LineError};
use line::MAX_LINE_BYTES;
use protocol::Str;
use std::borrow::Cow;

#[derive(Debug, thiserror::Error)]
pub(crate) enum CsvError {
    #[error(transparent)]
    Line(#[from] LineError),
    #[error("the column `{0}` is listed twice: rename one")]
    DuplicateColumn(String),
    #[error("a header is recognized by its names: list them in csv.columns")]
    HeaderWithoutColumns,
    #[error(
        "the CSV header differs from csv.columns in column {0}: list the columns as the header does"
    )]
    Header(usize),
    #[error(
        "expected {columns} cells separated by {separator:?}, found {cells}: check csv.columns and csv.separator"
    )]
    Width { cells: usize, columns: usize, separator: char },
    #[error("the row exceeds {MAX_LINE_BYTES} bytes")]
    TooLarge,
    #[error("cell {0} is {1}: convert it with string(…)")]
    NotScalar(usize, Type),
    #[error("the value has no field for the column `{0}`: set it to null for an empty cell")]
    MissingField(Str),
}

impl From<CsvError> for FormatError {
    fn from(error: CsvError) -> FormatError {
        FormatError::Codec(error.to_string())
    }
}

/// A codec for rows, which are maps if there are columns and lists otherwise.
#[derive(Clone, Debug)]
pub(crate) struct Csv {
    dialect: Dialect,
    columns: Vec<Str>,
    /// `None` if rows are lists.
    template: Option<MapTemplate>,
    has_header: bool,
    is_file: bool,
}

impl Csv {
    pub(crate) fn new(options: &CsvOptions) -> Result<Csv, CsvError> {
        let mut columns = Vec::new();
        for name in &options.columns {
            if columns.contains(&Str::from(name)) {
                return Err(CsvError::DuplicateColumn(name.clone()));
            }
            columns.push(name.into());
        }
        let has_header = options.header == Some(true);
        let trims = options.trim == Some(true);
        if has_header && columns.is_empty() {
            return Err(CsvError::HeaderWithoutColumns);
        }
        let dialect = Dialect { trims, ..Dialect::new(options.separator.as_deref())? };
        let template = if columns.is_empty() { None } else { MapTemplate::new(&columns) };
        Ok(Csv { dialect, columns, template, has_header, is_file: false })
    }

    /// Reads headers and empty rows as strings, which the caller passes to [`Csv::check_skipped`].
    pub(crate) fn for_lines_of_file(self) -> Csv {
        Csv { is_file: true, ..self }
    }

    /// Fails for a header under which the following rows would be misread.
    pub(crate) fn check_skipped(&self, line: &str) -> Result<(), CsvError> {
        let cells = self.dialect.split(line)?;
        let matching =
            cells.iter().zip(&self.columns).take_while(|(cell, name)| is_name(cell, name)).count();
        if are_empty(&cells) || matching == self.columns.len() && are_empty(&cells[matching..]) {
            return Ok(());
        }
        Err(CsvError::Header(matching + 1))
    }

    /// A header has most of the columns' names, in any order.
    fn is_header(&self, cells: &[Cow<'_, str>]) -> bool {
        if !self.has_header {
            return false;
        }
        let cells: Vec<&str> = cells.iter().map(|cell| cell.trim()).collect();
        let is_named = |name: &&Str| cells.iter().any(|cell| cell.eq_ignore_ascii_case(name));
        2 * self.columns.iter().filter(is_named).count() > self.columns.len()
    }
}

fn is_name(cell: &str, column: &str) -> bool {
    cell.trim().eq_ignore_ascii_case(column)
}

fn are_empty(cells: &[Cow<'_, str>]) -> bool {
    cells.iter().all(|cell| cell.trim().is_empty())
}

impl Codec for Csv {
    fn name(&self) -> String {
        let Dialect { separator, trims } = self.dialect;
        format!("csv({separator:?}, {:?}{})", self.columns, if trims { ", trimmed" } else { "" })
    }

    fn type_of(&self) -> Type {
        if self.columns.is_empty() { Type::list(Type::String) } else { Type::map(Type::String) }
    }

    fn read(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        let line = str::from_utf8(bytes).map_err(|error| SerdeError::Utf8(error.to_string()))?;
        let cells = self.dialect.split(line).map_err(CsvError::from)?;
        if self.is_file && (are_empty(&cells) || self.is_header(&cells)) {
            return Ok(Value::text(line));
        }
        let values = cells.iter().map(|cell| Value::text(cell));
        let columns = self.columns.len();
        let Some(template) = &self.template else { return Ok(Value::list(values.collect())) };
        // Spreadsheets export unused columns as empty cells.
        if !cells.get(columns..).is_some_and(are_empty) {
            let separator = self.dialect.separator;
            return Err(CsvError::Width { cells: cells.len(), columns, separator }.into());
        }
        template.fill(values.map(Ok))
    }

    fn write(&self, value: &Value) -> Result<Bytes, FormatError> {
        let line = match value {
            Value::List(cells) if self.columns.is_empty() => join(self.dialect, cells.iter()),
            Value::Map(fields) if !self.columns.is_empty() => {
                let cell = |name: &Str| {
                    map::get(fields, name).ok_or_else(|| CsvError::MissingField(name.clone()))
                };
                join(self.dialect, self.columns.iter().map(cell).collect::<Result<Vec<_>, _>>()?)
            }
            other => return Err(FormatError::wrong_type(other, self)),
        };
        Ok(line?.into())
    }
}
