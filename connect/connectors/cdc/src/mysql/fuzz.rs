//! Fuzzes the parsers of events, statements, JSON, table maps and rows.

use std::collections::HashMap;

use bytes::Bytes;

use super::field::Representation;
use super::table_map::{self, Dialect};
use super::{cells, events, jsonb, statement};
use crate::cursor::Cursor;
use crate::mapping::time::Unit;

pub(crate) fn parse(bytes: &Bytes) {
    statement::read(&String::from_utf8_lossy(bytes), "shop", 0);
    statement::ddl::read(&String::from_utf8_lossy(bytes), "shop", 0);
    jsonb::text(bytes.clone());
    let mut event = Cursor(bytes.clone());
    event.read_u8().and_then(|type_| events::parse(type_, 1, event));
    table_and_row(Cursor(bytes.clone()));
}

fn table_and_row(mut input: Cursor) -> Option<()> {
    let mut event = Cursor(input.read_length_prefixed()?);
    let dialect = Dialect { is_mariadb: input.read_u8()? > 0, charsets: HashMap::new() };
    let table = table_map::describe(table_map::name(&mut event)?, event, &dialect).ok()?;
    for field in &table.fields {
        cells::value(
            field,
            &Representation::Time(Unit::Micros),
            cells::split_value(field, &mut input)?,
        );
    }
    Some(())
}
