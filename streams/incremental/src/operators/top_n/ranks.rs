//! The ranks of sorted rows, and the changes that move a row from one rank to another.

use std::fmt;

use sql::plan::{Ranking, TopN};
use sql_expr::SortKey;
use sql_types::{Datum, Result};

use crate::Batch;
use crate::encoding::{read_integer, set_sort_key, write_integer};
use crate::state::{Counted, Key, Value};

/// The last rank without a limit. It leaves room for the rank after it.
const MAX_RANK: i64 = i64::MAX - 1;

/// Selects the ranks in `offset + 1..=last`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Selection {
    pub ranking: Ranking,
    pub offset: i64,
    pub last: i64,
    pub has_rank: bool,
}

impl Selection {
    pub(super) fn new(node: &TopN) -> Self {
        let rank = |rank: u64| rank.min(MAX_RANK.cast_unsigned()).cast_signed();
        let last = node.offset.saturating_add(node.limit.unwrap_or(u64::MAX));
        Self {
            ranking: node.ranking,
            offset: rank(node.offset),
            last: rank(last),
            has_rank: node.has_rank,
        }
    }

    pub(super) fn is_first_row(self) -> bool {
        self.ranking == Ranking::RowNumber && self.offset == 0 && self.last == 1
    }

    /// Returns how many of a row's `copies`, which start at `rank`, are not after the last rank.
    pub(super) fn within_limit(self, rank: i64, copies: i64) -> i64 {
        match self.ranking {
            _ if rank > self.last => 0,
            Ranking::RowNumber => copies.clamp(0, self.last - rank + 1),
            Ranking::Rank | Ranking::DenseRank => copies.max(0),
        }
    }

    /// Returns the output for copies of a row that start at `rank` and are within the limit.
    pub(super) fn output(self, rank: i64, copies: i64) -> Output {
        let skipped = match self.ranking {
            _ if rank > self.offset => 0,
            Ranking::RowNumber => copies.min(self.offset - rank + 1),
            Ranking::Rank | Ranking::DenseRank => copies,
        };
        let copies = copies - skipped;
        Output { rank: if self.has_rank && copies > 0 { rank + skipped } else { 0 }, copies }
    }
}

impl fmt::Display for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ranking = match self.ranking {
            Ranking::RowNumber => "row_number",
            Ranking::Rank => "rank",
            Ranking::DenseRank => "dense_rank",
        };
        write!(f, "{ranking} from {}", self.offset + 1)?;
        if self.last < MAX_RANK { write!(f, " to {}", self.last) } else { Ok(()) }
    }
}

/// Assigns ranks to the rows of a partition, in their order.
#[derive(Debug, Default)]
pub(super) struct Ranker {
    /// The number of rows so far.
    pub rows: i64,
    /// The key, or the prefix of the keys, of the last rows within the limit. It is empty until the
    /// limit is reached.
    pub boundary: Key,
    /// The rank and the sort key of the previous row, unless rows are numbered.
    rank: i64,
    peers: Vec<u8>,
}

impl Ranker {
    /// Returns the rank of the next row, which has this key.
    pub(super) fn peek(&self, ranking: Ranking, key: &[u8]) -> i64 {
        match ranking {
            _ if self.rank > 0 && key.starts_with(&self.peers) => self.rank,
            Ranking::RowNumber | Ranking::Rank => self.rows.saturating_add(1),
            Ranking::DenseRank => self.rank + 1,
        }
    }

    /// Counts copies of the next row, which must be within the limit.
    pub(super) fn advance(
        &mut self,
        selection: Selection,
        order: &[SortKey],
        key: &[u8],
        row: &[Datum],
        copies: i64,
    ) -> Result<()> {
        let rank = self.peek(selection.ranking, key);
        self.rows = self.rows.saturating_add(copies);
        if selection.ranking != Ranking::RowNumber && rank != self.rank {
            self.rank = rank;
            set_sort_key(&mut self.peers, row, order)?;
        }
        let (used_ranks, prefix) = match selection.ranking {
            Ranking::RowNumber => (self.rows, key),
            Ranking::Rank => (self.rows, &self.peers[..]),
            Ranking::DenseRank => (self.rank, &self.peers[..]),
        };
        if used_ranks >= selection.last {
            self.boundary = prefix.into();
        }
        Ok(())
    }
}

/// Returns whether a row's key is after a [`Ranker::boundary`]. No key is after an empty one.
#[inline]
pub(super) fn is_beyond(boundary: &[u8], key: &[u8]) -> bool {
    key > boundary && !key.starts_with(boundary)
}

/// The copies of a row in the result. Row numbers count up from `rank`, and other ranks repeat it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Output {
    /// It is 0 without copies or without a rank column, so that a row can move without a write.
    rank: i64,
    copies: i64,
}

/// A stored row.
#[derive(Debug, Default)]
pub(super) struct Candidate {
    pub input: Counted,
    pub emitted: Output,
}

impl Candidate {
    /// Emits one or two changes that bring the emitted copies closer to `target`, which differs.
    pub(super) fn step(&mut self, target: Output, selection: Selection, out: &mut Batch) {
        let mut emit = |rank: i64, weight: i64| {
            let rank = selection.has_rank.then_some(Datum::Int8(rank));
            out.push(self.input.row.iter().cloned().chain(rank), weight);
        };
        let Output { rank, copies } = self.emitted;
        if selection.ranking != Ranking::RowNumber || !selection.has_rank {
            let kept = if rank == target.rank { copies.min(target.copies) } else { 0 };
            emit(rank, kept - copies);
            emit(target.rank, target.copies - kept);
            self.emitted = target;
            return;
        }
        let (rank, copies) = if copies == 0 {
            emit(target.rank, 1);
            (target.rank, 1)
        } else if rank < target.rank {
            emit(rank, -1);
            (rank + 1, copies - 1)
        } else if rank + copies > target.rank + target.copies {
            emit(rank + copies - 1, -1);
            (rank, copies - 1)
        } else if rank > target.rank {
            emit(rank - 1, 1);
            (rank - 1, copies + 1)
        } else {
            emit(rank + copies, 1);
            (rank, copies + 1)
        };
        self.emitted = if copies == 0 { Output::default() } else { Output { rank, copies } };
    }
}

impl Value for Candidate {
    fn is_empty(&self) -> bool {
        self.input.is_empty() && self.emitted.copies == 0
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        self.input.encode(bytes);
        write_integer(self.emitted.rank, bytes);
        write_integer(self.emitted.copies, bytes);
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        let input = Counted::decode(bytes)?;
        let rank = read_integer(bytes)?;
        Ok(Self { input, emitted: Output { rank, copies: read_integer(bytes)? } })
    }

    fn heap_size(&self) -> usize {
        self.input.heap_size()
    }
}
