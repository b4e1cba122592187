//! Top-N, which discards rows as soon as enough others precede them.

use sql_types::{Datum, Result};

use super::budget::{self, Reservation};
use super::buffer::KeySet;
use super::{Executor, Row, Sink, compare_peers, compare_rows, concat};
use crate::plan::{Ranking, TopN};

/// The rows of a partition that can still be in the result.
#[derive(Default)]
struct Candidates {
    rows: Vec<Box<[Datum]>>,
    /// The number of rows that the latest trim kept. They are first, and sorted.
    kept: usize,
    /// Whether the kept rows reach the last rank, so that no row after them can have a rank.
    is_full: bool,
}

impl Candidates {
    #[inline]
    fn accepts(&self, top: &TopN, row: &[Datum]) -> bool {
        match (self.rows[..self.kept].last(), top.ranking) {
            (Some(last), Ranking::RowNumber) if self.is_full => {
                compare_rows(&top.order, row, last).is_lt()
            }
            (Some(last), _) if self.is_full => compare_peers(&top.order, row, last).is_le(),
            _ => true,
        }
    }
}

impl Executor<'_> {
    pub(super) fn top_n(&self, top: &TopN, sink: Sink<'_>) -> Result<()> {
        if top.limit == Some(0) {
            return Ok(());
        }
        let mut numbers = KeySet::new(self.budget);
        let mut partitions = Vec::<Candidates>::new();
        let mut memory = self.budget.reservation();
        self.run(&top.input, &mut |row| {
            let (number, is_new) = numbers.insert(row, &top.partition)?;
            if is_new {
                memory.grow(size_of::<Candidates>())?;
                partitions.push(Candidates::default());
            }
            let candidates = &mut partitions[number];
            if !candidates.accepts(top, row) {
                return Ok(());
            }
            memory.add_row(row)?;
            candidates.rows.push(row.into());
            // Trimming only when the rows have doubled keeps its cost per row logarithmic.
            if candidates.rows.len() as u64 / 2 >= last_rank(top).max(candidates.kept as u64) {
                self.trim(top, candidates, &mut memory)?;
            }
            Ok(())
        })?;

        let mut output = Row::new();
        for mut candidates in partitions {
            self.trim(top, &mut candidates, &mut memory)?;
            for (row, rank) in candidates.rows.iter().zip(ranks(top, &candidates.rows)) {
                self.step()?;
                if rank.unsigned_abs() > top.offset {
                    let rank = top.has_rank.then_some(Datum::Int8(rank));
                    sink(concat(row, rank.as_slice(), &mut output))?;
                }
            }
        }
        Ok(())
    }

    /// Sorts the candidates, and removes those beyond the last rank.
    fn trim(
        &self,
        top: &TopN,
        candidates: &mut Candidates,
        memory: &mut Reservation<'_>,
    ) -> Result<()> {
        let Candidates { rows, kept, is_full } = candidates;
        self.sort_by(rows, &|left, right| compare_rows(&top.order, left, right))?;
        let last_rank = last_rank(top);
        *kept = ranks(top, rows).take_while(|rank| rank.unsigned_abs() <= last_rank).count();
        *is_full = *kept < rows.len();
        for row in rows.drain(*kept..) {
            memory.shrink(budget::row_bytes(&row));
        }
        Ok(())
    }
}

fn last_rank(top: &TopN) -> u64 {
    top.limit.map_or(u64::MAX, |limit| top.offset.saturating_add(limit))
}

/// Returns the rank of each row of a sorted partition.
fn ranks(top: &TopN, rows: &[Box<[Datum]>]) -> impl Iterator<Item = i64> {
    let mut previous: Option<(&[Datum], i64)> = None;
    rows.iter().zip(1_i64..).map(move |(row, number)| {
        let rank = match (top.ranking, previous) {
            (Ranking::RowNumber, _) | (_, None) => number,
            (_, Some((peer, rank))) if compare_peers(&top.order, peer, row).is_eq() => rank,
            (Ranking::Rank, _) => number,
            (Ranking::DenseRank, Some((_, rank))) => rank + 1,
        };
        previous = Some((row, rank));
        rank
    })
}
