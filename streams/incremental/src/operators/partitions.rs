//! The keys and the order of partitions, which window functions and top-N share.

use sql_expr::SortKey;
use sql_types::{Datum, Order, Result, key, row};
use xxhash_rust::xxh3::xxh3_128;

use super::expiry::Lifetime;
use crate::encoding::{set_key, set_sort_key};
use crate::plan::{Stream, list, names};

/// Peers whose other columns agree in this many bytes are ordered by a hash of the rest.
const MAX_TIE_BYTES: usize = 8 << 10;

/// A `PARTITION BY` and an `ORDER BY` clause.
#[derive(Clone, Debug)]
pub(crate) struct Partitioning {
    pub columns: Vec<usize>,
    pub order: Vec<SortKey>,
    /// The columns that can differ between peers.
    others: Vec<usize>,
    pub lifetime: Lifetime,
}

impl Partitioning {
    pub(crate) fn new(input: &Stream, columns: &[usize], order: &[SortKey]) -> Self {
        let is_other = |column: &usize| {
            !columns.contains(column) && order.iter().all(|key| key.column != *column)
        };
        Self {
            columns: columns.to_vec(),
            order: order.to_vec(),
            others: (0..input.columns.len()).filter(is_other).collect(),
            lifetime: Lifetime::new(input, columns),
        }
    }

    /// Returns the partition columns that have a watermark. No row changes another partition.
    pub(crate) fn partition_watermarks(&self, input: &Stream) -> Vec<usize> {
        input.watermarks.iter().copied().filter(|column| self.columns.contains(column)).collect()
    }

    /// Returns another column that keeps its watermark if no result depends on later rows.
    pub(crate) fn order_watermark(&self, input: &Stream) -> Option<usize> {
        let SortKey { column, order } =
            *self.order.iter().find(|key| !self.columns.contains(&key.column))?;
        (!order.is_descending && input.watermarks.contains(&column)).then_some(column)
    }

    /// Returns the clauses that are not empty, for `EXPLAIN`.
    pub(crate) fn describe(&self, input: &Stream) -> Vec<String> {
        let mut clauses = Vec::new();
        if !self.columns.is_empty() {
            clauses.push(format!("partition by ({})", names(&input.columns, &self.columns)));
        }
        if !self.order.is_empty() {
            let keys = self.order.iter().map(|key| {
                let direction = if key.order.is_descending { " desc" } else { "" };
                format!("{}{direction}", input.columns[key.column].name)
            });
            clauses.push(format!("order by ({})", list(keys)));
        }
        clauses
    }

    /// Replaces `partition` by the key of a row's partition, and `key` by its key within that.
    ///
    /// `key` starts with the sort key, and compares as [`sql::execute::compare_rows`] does. An error
    /// belongs to the row.
    pub(crate) fn set_keys(
        &self,
        values: &[Datum],
        partition: &mut Vec<u8>,
        key: &mut Vec<u8>,
    ) -> Result<()> {
        set_key(partition, values, &self.columns)?;
        set_sort_key(key, values, &self.order)?;
        let limit = key.len() + MAX_TIE_BYTES;
        for &column in &self.others {
            key::encode(&values[column], Order::ASCENDING, key);
        }
        for value in values.iter().filter(|value| !has_one_representation(value)) {
            row::encode(value, key);
        }
        if key.len() > limit {
            let hash = xxh3_128(&key[limit..]);
            key.truncate(limit);
            key.extend_from_slice(&hash.to_be_bytes());
        }
        Ok(())
    }
}

/// Returns whether every value that equals this one is identical to it, unlike `1.0` and `1.00`.
fn has_one_representation(value: &Datum) -> bool {
    matches!(
        value,
        Datum::Null
            | Datum::Bool(_)
            | Datum::Int2(_)
            | Datum::Int4(_)
            | Datum::Int8(_)
            | Datum::Text(_)
            | Datum::Bytea(_)
            | Datum::Date(_)
            | Datum::Time(_)
            | Datum::Timestamp(_)
            | Datum::TimestampTz(_)
            | Datum::Uuid(_)
    )
}
