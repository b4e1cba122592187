//! The part of a result that fits on a page.

use serde::Serialize;
use sql_types::{Datum, Field, Result, Type, Zone, text};

const MAX_ROWS: usize = 1000;
/// Limits a wide result, which a browser would take long to lay out.
const MAX_CELLS: usize = 30_000;
/// Limits the memory of the rows. The last row may exceed it.
const MAX_BYTES: usize = 8 << 20;
const MAX_CELL_BYTES: usize = 1024;

/// The first rows of a result.
#[derive(Default)]
pub(super) struct Preview {
    pub(super) rows: Vec<Vec<Datum>>,
    /// Whether the result has more rows.
    pub(super) is_truncated: bool,
    bytes: usize,
}

impl Preview {
    pub(super) fn extend(&mut self, batch: Vec<Vec<Datum>>) {
        for row in batch {
            let count = self.rows.len();
            if count >= MAX_ROWS || count * row.len() >= MAX_CELLS || self.bytes >= MAX_BYTES {
                self.is_truncated = true;
                return;
            }
            self.bytes += row.iter().map(Datum::heap_size).sum::<usize>();
            self.rows.push(row);
        }
    }
}

/// A [`Preview`] as text.
#[derive(Serialize)]
pub(super) struct Table {
    columns: Vec<Column>,
    /// `None` is SQL's null.
    rows: Vec<Vec<Option<Cell>>>,
    is_truncated: bool,
}

#[derive(Serialize)]
struct Column {
    name: String,
    type_name: String,
    is_numeric: bool,
}

#[derive(Debug, PartialEq, Serialize)]
struct Cell {
    text: String,
    omitted_bytes: usize,
}

impl Table {
    pub(super) fn new(columns: &[Field], preview: &Preview, zone: &Zone) -> Result<Self> {
        let column = |field: &Field| Column {
            name: field.name.clone(),
            type_name: type_name(&field.ty),
            is_numeric: is_numeric(&field.ty),
        };
        let cells = |row: &Vec<Datum>| row.iter().map(|value| cell(value, zone)).collect();
        Ok(Self {
            columns: columns.iter().map(column).collect(),
            rows: preview.rows.iter().map(cells).collect::<Result<_>>()?,
            is_truncated: preview.is_truncated,
        })
    }
}

fn cell(value: &Datum, zone: &Zone) -> Result<Option<Cell>> {
    let text = match value {
        Datum::Null => return Ok(None),
        Datum::Bool(value) => value.to_string(),
        _ => text::to_string(value, zone)?,
    };
    let (shown, omitted) = text.split_at(text.floor_char_boundary(MAX_CELL_BYTES));
    Ok(Some(Cell { text: shown.to_owned(), omitted_bytes: omitted.len() }))
}

pub(super) fn is_numeric(ty: &Type) -> bool {
    matches!(ty, Type::Int2 | Type::Int4 | Type::Int8 | Type::Float4 | Type::Float8 | Type::Numeric)
}

/// Returns a name of the type that is short enough for a column's heading.
pub(super) fn type_name(ty: &Type) -> String {
    match ty {
        Type::Float8 => "float8".to_owned(),
        Type::Varchar => "varchar".to_owned(),
        Type::Time => "time".to_owned(),
        Type::Timestamp => "timestamp".to_owned(),
        Type::TimestampTz => "timestamptz".to_owned(),
        Type::Array(element) => format!("{}[]", type_name(element)),
        _ => ty.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_truncated_only_if_a_row_is_omitted() {
        let large = Datum::Bytea(vec![0; MAX_BYTES].into());
        for (row, capacity) in [
            (vec![Datum::Null], MAX_ROWS),
            (vec![Datum::Null; 100], MAX_CELLS / 100),
            (vec![large], 1),
        ] {
            let mut preview = Preview::default();
            preview.extend(vec![row.clone(); capacity]);
            assert!(!preview.is_truncated);
            preview.extend(vec![row]);
            assert!(preview.is_truncated);
            assert_eq!(preview.rows.len(), capacity);
        }
    }

    #[test]
    fn shortens_a_long_value_between_characters() {
        let value = text::parse(&"€".repeat(400), &Type::Text, Zone::utc()).unwrap();
        let expected = Cell { text: "€".repeat(341), omitted_bytes: 59 * 3 };
        assert_eq!(cell(&value, Zone::utc()).unwrap(), Some(expected));
    }
}
