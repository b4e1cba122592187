//! Functions that split text at a delimiter.

use sql_types::text::check_size;
use sql_types::{Datum, Error, Result, SqlState};

use crate::Args;

pub(super) fn split_part(args: Args<'_>) -> Result<Datum> {
    let text = args[0].as_text()?;
    let delimiter = args[1].as_text()?;
    let position = args[2].as_int4()?;
    let distance = position.unsigned_abs() as usize;
    let part = match position {
        0 => {
            let message = "field position must not be zero";
            return Err(Error::new(SqlState::InvalidParameterValue, message));
        }
        _ if delimiter.is_empty() => (distance == 1).then_some(text),
        1.. => text.split(delimiter).nth(distance - 1),
        // Splitting from the end would find other delimiters where they overlap.
        _ => {
            let index = text.split(delimiter).count().checked_sub(distance);
            index.and_then(|index| text.split(delimiter).nth(index))
        }
    };
    Ok(part.unwrap_or_default().into())
}

/// Returns the fields of `(text, delimiter[, null_text])`. A null delimiter splits everywhere.
pub(super) fn fields(args: Args<'_>) -> Result<Vec<Datum>> {
    let optional = |index: usize| {
        args.values.get(index).filter(|arg| !arg.is_null()).map(|arg| arg.as_text()).transpose()
    };
    let text = optional(0)?.unwrap_or_default();
    let null_text = optional(2)?;
    let mut fields = Vec::new();
    let mut push = |field: &str| {
        fields.push(if Some(field) == null_text { Datum::Null } else { field.into() });
        check_size(fields.len() * size_of::<Datum>())
    };
    match optional(1)? {
        _ if text.is_empty() => {}
        None => text.split_inclusive(|_: char| true).try_for_each(push)?,
        Some("") => push(text)?,
        Some(delimiter) => text.split(delimiter).try_for_each(push)?,
    }
    Ok(fields)
}
