//! The order of a `topN` list.

use crate::cel::{Bindings, Expression};
use crate::compiler::expressions::bindings;
use crate::record::{Origin, Record};
use crate::value::Decimal;
use crate::{ProcessError, Serde, Value};

#[derive(Clone)]
pub(super) struct Ranking {
    pub by: Expression,
    pub is_ascending: bool,
    pub limit: usize,
}

/// Bytes that sort as the values of a list do. Only equal values have the same rank, so a list does
/// not depend on the order of arrival.
pub(super) type Rank = Vec<u8>;

impl Ranking {
    /// Ranks `value` in the group of `record`.
    pub(super) fn rank(&self, record: &Record, value: &Value) -> Result<Rank, ProcessError> {
        let origin = Origin::default();
        let by = self.by.eval(&Bindings { value, ..bindings(record, &Value::Null, &origin) })?;
        let by = by.unwrapped();
        let mut rank = match (by.as_text(), Decimal::of(&by)) {
            (_, Some(number)) => number.sort_key(),
            // Strings follow numbers. UTF-8 has no byte 0xff, so shifting frees 0 for a terminator.
            (Some(text), _) => {
                [u8::MAX].into_iter().chain(text.bytes().map(|b| b + 1)).chain([0]).collect()
            }
            _ => {
                let (source, ty) = (self.by.source(), by.type_of());
                return Err(ProcessError::Record(format!(
                    "`{source}` is {ty} here, and a rank is a finite number or a string"
                )));
            }
        };
        if !self.is_ascending {
            rank.iter_mut().for_each(|byte| *byte = !*byte);
        }
        rank.extend_from_slice(&Serde::Json.write(value)?.unwrap_or_default());
        Ok(rank)
    }

    /// Finds `rank` in a sorted list, as `binary_search` does.
    pub(super) fn search(
        &self,
        record: &Record,
        top: &[Value],
        rank: &Rank,
    ) -> Result<usize, usize> {
        // A value was ranked before it entered the list, so this does not fail.
        top.binary_search_by(|value| self.rank(record, value).unwrap_or_default().cmp(rank))
    }

    /// Returns the list `top` with those of `values` that rank high enough.
    pub(super) fn with(
        &self,
        record: &Record,
        top: &Value,
        values: &[Value],
    ) -> Result<Value, ProcessError> {
        let mut top = elements(top).to_vec();
        for value in values.iter().filter(|value| !value.is_null()) {
            let (Ok(index) | Err(index)) = self.search(record, &top, &self.rank(record, value)?);
            top.insert(index, value.clone());
        }
        top.truncate(self.limit);
        Ok(Value::list(top))
    }
}

pub(super) fn elements(list: &Value) -> &[Value] {
    if let Value::List(elements) = list { elements } else { &[] }
}
