//! Aggregates that return the first or last values in some order.

use super::entry;
use crate::{SerdeError, Value};
use bytes::Bytes;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Selection {
    First,
    Last,
    /// The first `limit` values.
    List {
        limit: usize,
        is_distinct: bool,
    },
}

impl Selection {
    pub(super) fn limit(self) -> usize {
        match self {
            Selection::First | Selection::Last => 1,
            Selection::List { limit, .. } => limit,
        }
    }

    /// Offers `copies` of an entry to the sorted entries that are `selected` so far. It follows
    /// those with an equal sort key.
    pub(super) fn offer(self, selected: &mut Vec<Bytes>, new: &Bytes, copies: usize) {
        let key = entry::sort_key(new);
        let index = selected.partition_point(|other| entry::sort_key(other) <= key);
        let is_outranked = match self {
            Selection::Last => index < selected.len(),
            _ => index >= self.limit(),
        };
        if is_outranked {
            return;
        }
        let copies = match self {
            Selection::List { is_distinct: true, .. } => usize::from(
                selected[..index].last().is_none_or(|previous| entry::sort_key(previous) != key),
            ),
            _ => copies.min(self.limit()),
        };
        selected.splice(index..index, std::iter::repeat_n(new.clone(), copies));
        if self == Selection::Last {
            selected.reverse();
        }
        selected.truncate(self.limit());
    }

    pub(super) fn result(self, selected: &[Bytes]) -> Result<Value, SerdeError> {
        match (self, selected) {
            (_, []) => Ok(Value::Null),
            (Selection::First | Selection::Last, [only, ..]) => entry::value(only),
            (Selection::List { .. }, _) => {
                selected.iter().map(entry::value).collect::<Result<_, _>>().map(Value::list)
            }
        }
    }
}
