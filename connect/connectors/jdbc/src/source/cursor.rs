//! The columns that put a table's rows in order.

use super::keys::{INCREMENTING, NON_NULL, TIMESTAMP};
use super::position::Position;
use super::settings::Settings;
use crate::cell::{Cell, Column, SqlType, find_column};
use crate::error::DbError;
use crate::table::TableName;

/// Indexes of the cursor columns. Empty in mode `bulk`.
#[derive(Debug, Default)]
pub(super) struct Cursor {
    /// The first that is not null counts. All have one type.
    pub(super) timestamps: Vec<usize>,
    pub(super) number: Option<usize>,
}

impl Cursor {
    pub(super) fn find(
        settings: &Settings,
        table: Option<&TableName>,
        columns: &[Column],
    ) -> Result<Cursor, DbError> {
        let mut cursor = Cursor::default();
        if settings.mode.timestamp {
            cursor.timestamps = timestamps(settings.timestamps.for_table(table), columns)?;
        }
        if settings.mode.incrementing {
            cursor.number = Some(number(settings.incrementing.for_table(table).first(), columns)?);
        }
        for indexes in [&cursor.timestamps[..], cursor.number.as_slice()] {
            if let Some(first) = indexes.first()
                && settings.non_null
                && table.is_some()
                && indexes.iter().all(|index| columns[*index].nullable)
            {
                return Err(DbError::Config(format!(
                    "the column {} may be null, and such rows would never be read; make it NOT NULL, or set {NON_NULL} to false",
                    columns[*first].name
                )));
            }
        }
        Ok(cursor)
    }

    pub(super) fn position(&self, row: &[Cell]) -> Position {
        let mut timestamps = self.timestamps.iter().filter_map(|index| row.get(*index));
        Position {
            timestamp: timestamps.find(|cell| **cell != Cell::Null).cloned(),
            number: self.number.and_then(|index| row.get(index)?.number()),
        }
    }
}

fn column_index(key: &str, name: &str, columns: &[Column]) -> Result<usize, DbError> {
    // With a query, users may qualify the column: `o.id`.
    let bare = name.rsplit('.').next().unwrap_or(name).trim_matches(['"', '`']);
    let found = find_column(columns, name).or_else(|| find_column(columns, bare));
    found.ok_or_else(|| DbError::Config(format!("there is no column {name}, which {key} names")))
}

fn timestamps(names: &[String], columns: &[Column]) -> Result<Vec<usize>, DbError> {
    let indexes: Vec<usize> = names
        .iter()
        .map(|name| column_index(TIMESTAMP, name, columns))
        .collect::<Result<_, _>>()?;
    let all_are = |type_| indexes.iter().all(|index| columns[*index].type_ == type_);
    if indexes.is_empty() || !(all_are(SqlType::WallClock) || all_are(SqlType::Instant)) {
        let message =
            format!("{TIMESTAMP} must name timestamp columns, all with a time zone or all without");
        return Err(DbError::Config(message));
    }
    Ok(indexes)
}

fn number(name: Option<&String>, columns: &[Column]) -> Result<usize, DbError> {
    let index = match name {
        Some(name) => column_index(INCREMENTING, name, columns)?,
        None => columns.iter().position(|column| column.is_generated).ok_or_else(|| {
            DbError::Config(format!(
                "there is no auto-increment column; name one with {INCREMENTING}"
            ))
        })?,
    };
    match columns[index].type_ {
        SqlType::Int8
        | SqlType::Int16
        | SqlType::Int32
        | SqlType::Int64
        | SqlType::Decimal(Some((_, 0))) => Ok(index),
        _ => Err(DbError::Config(format!(
            "the column {} does not hold whole numbers",
            columns[index].name
        ))),
    }
}
