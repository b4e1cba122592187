//! Checks how deep a footer's schema is nested. The crate `parquet` recurses into it without a
//! limit.
//!
//! The footer is a struct in Thrift's compact encoding. Its field 2 lists the schema's elements
//! depth first, and field 5 of an element is the number of its children.

use connect_formats::avro::take_long;
use connect_formats::limits::MAX_DEPTH;

use super::MAX_COLUMNS;
use crate::FileError;

/// A list or map of Connect is two levels in Parquet.
const MAX_LEVELS: usize = 2 * MAX_DEPTH + 1;

const MAX_THRIFT_DEPTH: usize = 16;

const I32: u8 = 5;
const BINARY: u8 = 8;
const LIST: u8 = 9;
const STRUCT: u8 = 12;

pub(super) fn check(mut footer: &[u8]) -> Result<(), FileError> {
    let mut children = Vec::new();
    let scanned = fields(&mut footer, &mut |input, id, type_| match (id, type_) {
        (2, LIST) => elements(input, &mut children),
        (2, _) => None,
        _ => skip(input, type_, 0),
    });
    scanned.ok_or_else(|| FileError::damaged("the footer cannot be decoded"))?;
    let columns = children.iter().filter(|count| **count <= 0).count();
    // Remaining children of each enclosing group.
    let mut open: Vec<i64> = Vec::new();
    for count in children {
        while open.pop_if(|remaining| *remaining <= 0).is_some() {}
        if let Some(remaining) = open.last_mut() {
            *remaining -= 1;
        }
        open.push(count);
        if open.len() > MAX_LEVELS || columns > MAX_COLUMNS {
            let reason = format!("it has more than {MAX_LEVELS} levels or {MAX_COLUMNS} columns");
            return Err(FileError::Unsupported(reason));
        }
    }
    Ok(())
}

fn elements(input: &mut &[u8], children: &mut Vec<i64>) -> Option<()> {
    let (count, _) = list_header(input).filter(|(_, type_)| *type_ == STRUCT)?;
    for _ in 0..count {
        let mut child_count = 0;
        fields(input, &mut |input, id, type_| match (id, type_) {
            (5, I32) => take_long(input).ok().map(|count| child_count = count),
            (5, _) => None,
            _ => skip(input, type_, 0),
        })?;
        children.push(child_count);
    }
    Some(())
}

type Visitor<'a> = dyn FnMut(&mut &[u8], i64, u8) -> Option<()> + 'a;

/// Calls `field` with each struct field's ID and type. It must consume the value.
fn fields(input: &mut &[u8], field: &mut Visitor<'_>) -> Option<()> {
    let mut id = 0i64;
    loop {
        let header = *input.split_off_first()?;
        id = match header >> 4 {
            _ if header == 0 => return Some(()),
            0 => take_long(input).ok()?,
            step => id.checked_add(step.into())?,
        };
        field(input, id, header & 0xf)?;
    }
}

fn skip(input: &mut &[u8], type_: u8, depth: usize) -> Option<()> {
    let mut take = |length: usize| input.split_off(..length).map(drop);
    match type_ {
        _ if depth > MAX_THRIFT_DEPTH => None,
        // The value of a boolean field is its type.
        1 | 2 => Some(()),
        3 => take(1),
        7 => take(8),
        4..=6 => read_varint(input).map(drop),
        BINARY => {
            let length = read_varint(input)?.try_into().ok()?;
            input.split_off(..length).map(drop)
        }
        LIST => {
            let (count, item) = list_header(input)?;
            // A boolean in a list is a byte.
            (0..count).try_for_each(|_| skip(input, item.max(3), depth + 1))
        }
        STRUCT => fields(input, &mut |input, _, type_| skip(input, type_, depth + 1)),
        _ => None,
    }
}

/// The number and the type of the items.
fn list_header(input: &mut &[u8]) -> Option<(u64, u8)> {
    let header = *input.split_off_first()?;
    let count = if header >> 4 == 15 { read_varint(input)? } else { (header >> 4).into() };
    Some((count, header & 0xf))
}

/// Reads an unsigned varint. Avro's `long` is the same, with the sign in the lowest bit.
pub(super) fn read_varint(input: &mut &[u8]) -> Option<u64> {
    take_long(input).ok().map(|number| ((number << 1) ^ (number >> 63)).cast_unsigned())
}
