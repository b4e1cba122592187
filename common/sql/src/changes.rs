//! The rules by which the records of a topic change its rows. Views and queries share them.

use sql_expr::{Context, Expr};
use sql_types::{Datum, Error, Result, SqlState};

use crate::Relation;
use crate::relation::{Origin, Source};

/// Orders the changes of one key in different partitions. At equal times, the partition that was
/// added later wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Stamp {
    /// The record's timestamp in microseconds.
    pub time: i64,
    pub partition: i64,
}

impl Stamp {
    /// Returns whether to ignore a change, given the highest stamp of its key so far.
    ///
    /// The changes of one partition apply in their order, because their timestamps need not ascend.
    /// A record without a timestamp has no stamp, and applies when it arrives.
    #[inline]
    pub fn is_outdated(stamp: Option<Self>, highest: Option<Self>) -> bool {
        stamp
            .zip(highest)
            .is_some_and(|(stamp, highest)| stamp.partition != highest.partition && stamp < highest)
    }
}

/// Appends generated columns to a decoded row, and checks `NOT NULL`.
#[derive(Clone, Debug, Default)]
pub struct Completion {
    generated: Vec<Generated>,
    required: Vec<Required>,
}

#[derive(Clone, Debug)]
struct Generated {
    expr: Expr,
    is_key: bool,
}

#[derive(Clone, Debug)]
struct Required {
    position: usize,
    name: String,
    is_key: bool,
}

impl Completion {
    /// `columns` are those of a complete row: the decoded ones in ascending order, and then the
    /// generated ones. They must include the inputs of the latter, and all `NOT NULL` columns.
    pub fn new(relation: &Relation, source: &Source, columns: &[usize]) -> Result<Self> {
        let is_key = |column: usize| source.primary_key.iter().flatten().any(|key| *key == column);
        let generator = |column: usize| match source.origins.get(column) {
            Some(Origin::Generated(expr)) => Some(expr),
            _ => None,
        };
        let decoded = columns.partition_point(|column| generator(*column).is_none());
        let mut completion = Self::default();
        for &column in columns {
            let Some(mut expr) = generator(column).cloned() else { continue };
            expr.remap_columns(&|read| columns[..decoded].partition_point(|other| *other < read));
            completion.generated.push(Generated { expr, is_key: is_key(column) });
        }
        for &column in &source.not_null {
            let position = columns.iter().position(|other| *other == column);
            let position =
                position.ok_or_else(|| Error::internal("a row lacks a NOT NULL column"))?;
            let name = relation.columns[column].name.clone();
            completion.required.push(Required { position, name, is_key: is_key(column) });
        }
        Ok(completion)
    }

    /// Completes the row that begins at `start` and ends `values`. For a deletion, only the columns
    /// of the key are computed and checked.
    #[inline]
    pub fn apply(
        &self,
        values: &mut Vec<Datum>,
        start: usize,
        is_insertion: bool,
        context: &Context,
    ) -> Result<()> {
        for Generated { expr, is_key } in &self.generated {
            let is_needed = is_insertion || *is_key;
            let value = if is_needed { expr.eval(&values[start..], context)? } else { Datum::Null };
            values.push(value);
        }
        for Required { position, name, is_key } in &self.required {
            if (is_insertion || *is_key) && values[start + position].is_null() {
                let message =
                    format!("null value in column \"{name}\" violates not-null constraint");
                return Err(Error::new(SqlState::NotNullViolation, message));
            }
        }
        Ok(())
    }
}
