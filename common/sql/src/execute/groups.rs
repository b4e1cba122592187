//! The operators that work on groups of rows with equal keys.

use indexmap::IndexMap;
use sql_expr::{SortKey, aggregate, window};
use sql_types::{Datum, Order, Result};

use super::budget::Reservation;
use super::windows::{bound, shift};
use super::{Executor, Row, Sink, compare_peers, compare_rows, concat, encode_key, pick};
use crate::Plan;
use crate::plan::{Aggregate, Over, Ranking, TopN};

/// A `TopN` discards the rows beyond its limit once it holds at least this many.
const MIN_ROWS_TO_TRIM: usize = 1024;

/// The rows of each key, in the order in which the keys first appeared.
type Groups = IndexMap<Vec<u8>, Vec<Row>>;

impl Executor<'_> {
    pub(super) fn aggregate(&self, aggregate: &Aggregate, sink: Sink<'_>) -> Result<()> {
        let Aggregate { input, keys, calls } = aggregate;
        let mut memory = self.budget.reservation();
        let mut groups = self.group(input, keys, &mut memory)?;
        if keys.is_empty() {
            groups.entry(Vec::new()).or_default();
        }
        for rows in groups.into_values() {
            // Equal keys can differ, as `1.0` and `1.00` do. The least one represents the group.
            let candidates = rows.iter().map(|row| pick(row, keys));
            let mut output = candidates.min_by(|a, b| compare_rows(&[], a, b)).unwrap_or_default();
            let rows = slices(&rows);
            for call in calls {
                output.push(aggregate::compute(call, &rows, self.context)?);
            }
            sink(output)?;
        }
        Ok(())
    }

    pub(super) fn top_n(&self, top: &TopN, sink: Sink<'_>) -> Result<()> {
        let mut memory = self.budget.reservation();
        let mut groups = Groups::new();
        let mut held = 0;
        let mut threshold = MIN_ROWS_TO_TRIM;
        self.run(&top.input, &mut |row| {
            insert(&mut groups, &top.partition, row, &mut memory)?;
            held += 1;
            if held < threshold {
                return Ok(());
            }
            memory = self.budget.reservation();
            held = 0;
            for (key, rows) in &mut groups {
                trim(top, rows);
                memory.add_key(key)?;
                rows.iter().try_for_each(|row| memory.add_row(row))?;
                held += rows.len();
            }
            threshold = MIN_ROWS_TO_TRIM.max(2 * (held + groups.len()));
            Ok(())
        })?;
        for mut rows in groups.into_values() {
            let ranks = trim(top, &mut rows);
            for (mut row, rank) in rows.into_iter().zip(ranks) {
                if rank.unsigned_abs() > top.offset {
                    row.extend(top.has_rank.then_some(Datum::Int8(rank)));
                    sink(row)?;
                }
            }
        }
        Ok(())
    }

    pub(super) fn over(&self, over: &Over, sink: Sink<'_>) -> Result<()> {
        let mut memory = self.budget.reservation();
        for mut rows in self.group(&over.input, &over.partition, &mut memory)?.into_values() {
            rows.sort_unstable_by(|left, right| compare_rows(&over.order, left, right));
            let mut result_memory = self.budget.reservation();
            let mut results = Vec::new();
            let partition = slices(&rows);
            for call in &over.calls {
                let values = window::compute(call, &partition, &over.order, self.context)?;
                result_memory.add_row(&values)?;
                results.push(values.into_iter());
            }
            for mut row in rows {
                row.extend(results.iter_mut().filter_map(Iterator::next));
                sink(row)?;
            }
        }
        Ok(())
    }

    /// As in Flink, a row exactly `gap` microseconds after the previous one extends its session.
    pub(super) fn sessions(
        &self,
        input: &Plan,
        time: usize,
        gap: i64,
        partition: &[usize],
        sink: Sink<'_>,
    ) -> Result<()> {
        let order = [SortKey { column: time, order: Order::ASCENDING }];
        let is_connected = |earlier: &Row, later: &Row| match (&earlier[time], &later[time]) {
            (Datum::Timestamp(earlier), Datum::Timestamp(later))
            | (Datum::TimestampTz(earlier), Datum::TimestampTz(later)) => {
                later.0 <= earlier.0.saturating_add(gap)
            }
            _ => false,
        };
        let mut memory = self.budget.reservation();
        for mut rows in self.group(input, partition, &mut memory)?.into_values() {
            rows.sort_unstable_by(|left, right| compare_rows(&order, left, right));
            for session in rows.chunk_by(is_connected) {
                let bounds = match (session.first(), session.last()) {
                    (Some(first), Some(last)) if !first[time].is_null() => {
                        let end = shift(last[time].as_timestamp()?, gap)?;
                        [first[time].clone(), bound(&first[time], end)]
                    }
                    _ => [Datum::Null, Datum::Null],
                };
                session.iter().try_for_each(|row| sink(concat(row, &bounds)))?;
            }
        }
        Ok(())
    }

    fn group(&self, input: &Plan, keys: &[usize], memory: &mut Reservation<'_>) -> Result<Groups> {
        let mut groups = Groups::new();
        self.run(input, &mut |row| insert(&mut groups, keys, row, memory))?;
        Ok(groups)
    }
}

fn insert(
    groups: &mut Groups,
    keys: &[usize],
    row: Row,
    memory: &mut Reservation<'_>,
) -> Result<()> {
    let key = encode_key(&row, keys);
    if !groups.contains_key(&key) {
        memory.add_key(&key)?;
    }
    memory.add_row(&row)?;
    groups.entry(key).or_default().push(row);
    Ok(())
}

/// Sorts a partition and removes the rows beyond the limit. Returns the ranks of the others.
fn trim(top: &TopN, rows: &mut Vec<Row>) -> Vec<i64> {
    rows.sort_unstable_by(|left, right| compare_rows(&top.order, left, right));
    let last_rank = top.limit.map_or(u64::MAX, |limit| top.offset.saturating_add(limit));
    let mut ranks = Vec::new();
    let mut previous: Option<(&Row, i64)> = None;
    for (row, number) in rows.iter().zip(1_i64..) {
        let rank = match (top.ranking, previous) {
            (Ranking::RowNumber, _) | (_, None) => number,
            (_, Some((peer, rank))) if compare_peers(&top.order, peer, row).is_eq() => rank,
            (Ranking::Rank, _) => number,
            (Ranking::DenseRank, Some((_, rank))) => rank + 1,
        };
        if rank.unsigned_abs() > last_rank {
            break;
        }
        ranks.push(rank);
        previous = Some((row, rank));
    }
    rows.truncate(ranks.len());
    ranks
}

fn slices(rows: &[Row]) -> Vec<&[Datum]> {
    rows.iter().map(Vec::as_slice).collect()
}
