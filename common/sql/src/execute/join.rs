//! Hash joins.
//!
//! A join holds one input in a hash table, and streams the other. It starts with the input that it
//! estimates to be smaller. If that exceeds the memory limit, it has not returned a row yet, and
//! tries the other.

use std::iter;
use std::ops::ControlFlow;

use sql_types::{Datum, Error, Result, SqlState};

use super::budget::Reservation;
use super::buffer::{Buffer, KeySet};
use super::{Executor, Row, Sink, break_if, concat};
use crate::Plan;
use crate::optimize::scalar;
use crate::plan::{Join, JoinKey, JoinKind, JoinMode};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    Left,
    Right,
}

/// One input of a join.
struct Input<'a> {
    side: Side,
    plan: &'a Plan,
    keys: Vec<usize>,
    /// The keys in which a null matches nothing.
    strict_keys: Vec<usize>,
    /// Whether the result has the rows without a match.
    keeps_unmatched: bool,
}

impl<'a> Input<'a> {
    fn new(join: &'a Join, side: Side) -> Self {
        use JoinKind::{Anti, Full, Left, Right};
        let (plan, keeps_unmatched) = match side {
            Side::Left => (&join.left, matches!(join.kind, Left | Full | Anti)),
            Side::Right => (&join.right, matches!(join.kind, Right | Full)),
        };
        let column = |key: &JoinKey| if side == Side::Left { key.left } else { key.right };
        let keys = join.keys.iter().map(column).collect();
        let strict_keys = join.keys.iter().filter(|key| !key.matches_null).map(column).collect();
        Self { side, plan, keys, strict_keys, keeps_unmatched }
    }

    #[inline]
    fn can_match(&self, row: &[Datum]) -> bool {
        self.strict_keys.iter().all(|&column| !row[column].is_null())
    }

    /// Returns a row of this input together with one of the other, in the join's order.
    fn pair<'r>(&self, own: &[Datum], other: &[Datum], output: &'r mut Row) -> &'r [Datum] {
        match self.side {
            Side::Left => concat(own, other, output),
            Side::Right => concat(other, own, output),
        }
    }

    /// Returns the nulls that stand for this input in a row without a match.
    fn padding(&self, join: &Join) -> Row {
        vec![Datum::Null; if is_filter(join) { 0 } else { self.plan.width() }]
    }
}

/// The rows of the held input. Those with the same key form a linked list.
struct HashTable<'a> {
    rows: Buffer<'a>,
    keys: KeySet<'a>,
    /// The first and the last row of each key.
    lists: Vec<(usize, usize)>,
    /// The next row with the same key, for each row.
    next: Vec<Option<usize>>,
    is_matched: Vec<bool>,
    memory: Reservation<'a>,
}

impl HashTable<'_> {
    /// Adds a row if it can affect the result. `needs_duplicates` is false if only keys do.
    fn insert(&mut self, input: &Input<'_>, row: &[Datum], needs_duplicates: bool) -> Result<()> {
        let index = self.rows.len();
        if input.can_match(row) {
            match self.keys.insert(row, &input.keys)? {
                (_, true) => {
                    self.memory.grow(size_of::<(usize, usize)>())?;
                    self.lists.push((index, index));
                }
                (key, false) if needs_duplicates => {
                    let (_, last) = &mut self.lists[key];
                    self.next[*last] = Some(index);
                    *last = index;
                }
                _ => return Ok(()),
            }
        } else if !input.keeps_unmatched {
            return Ok(());
        }
        self.memory.grow(size_of::<Option<usize>>() + size_of::<bool>())?;
        self.next.push(None);
        self.is_matched.push(false);
        self.rows.push(row)
    }

    /// Returns the first row with the key of a row of the other input.
    #[inline]
    fn first(&mut self, input: &Input<'_>, row: &[Datum]) -> Option<usize> {
        let key = input.can_match(row).then(|| self.keys.get(row, &input.keys))??;
        Some(self.lists[key].0)
    }
}

impl<'a> Executor<'a> {
    pub(super) fn join(&self, join: &Join, sink: Sink<'_>) -> Result<()> {
        match join.mode {
            JoinMode::Regular => self.hash_join(join, sink),
            JoinMode::Dependent { scope } => self.nested_loops(join, scope, sink),
            JoinMode::Temporal { .. } => Err(Error::unsupported(
                "FOR SYSTEM_TIME AS OF a column outside a materialized view",
                "create a materialized view with the join, or join the table's current rows",
            )),
        }
    }

    fn hash_join(&self, join: &Join, sink: Sink<'_>) -> Result<()> {
        let mut held = Input::new(join, Side::Right);
        let mut streamed = Input::new(join, Side::Left);
        let needs_one_row = tests_keys_only(join) && join.keys.is_empty();
        if !needs_one_row && self.estimate(&join.left) < self.estimate(&join.right) {
            (held, streamed) = (streamed, held);
        }
        let available = self.budget.available();
        let mut table = self.new_table(&held);
        if let Err(error) = self.build(join, &held, &mut table) {
            // If the table is small, an operator below it failed, and would fail again.
            let is_too_large = error.state() == SqlState::OutOfMemory
                && self.budget.available() < available - available / 4;
            if !is_too_large {
                return Err(error);
            }
            (held, streamed) = (streamed, held);
            table = self.new_table(&held);
            self.build(join, &held, &mut table)?;
        }
        if table.rows.is_empty() && !streamed.keeps_unmatched {
            return Ok(());
        }

        if is_filter(join) && held.side == Side::Left {
            self.mark_matches(join, &streamed, &mut table, sink)?;
        } else {
            self.probe(join, &streamed, &held, &mut table, sink)?;
        }
        if held.keeps_unmatched {
            let padding = streamed.padding(join);
            let mut output = Row::new();
            for (row, is_matched) in table.rows.iter().zip(&table.is_matched) {
                self.step()?;
                if !is_matched {
                    sink(held.pair(row, &padding, &mut output))?;
                }
            }
        }
        Ok(())
    }

    fn new_table(&self, input: &Input<'_>) -> HashTable<'a> {
        HashTable {
            rows: Buffer::new(input.plan.width(), self.budget),
            keys: KeySet::new(self.budget),
            lists: Vec::new(),
            next: Vec::new(),
            is_matched: Vec::new(),
            memory: self.budget.reservation(),
        }
    }

    fn build(&self, join: &Join, input: &Input<'_>, table: &mut HashTable<'_>) -> Result<()> {
        let needs_duplicates = input.side == Side::Left || !tests_keys_only(join);
        self.run_until(input.plan, |row| {
            table.insert(input, row, needs_duplicates)?;
            Ok(break_if(!needs_duplicates && input.keys.is_empty()))
        })
    }

    /// Returns the results of each streamed row.
    fn probe(
        &self,
        join: &Join,
        streamed: &Input<'_>,
        held: &Input<'_>,
        table: &mut HashTable<'_>,
        sink: Sink<'_>,
    ) -> Result<()> {
        let padding = held.padding(join);
        let mut output = Row::new();
        self.run(streamed.plan, &mut |row| {
            let mut has_match = false;
            let first = table.first(streamed, row);
            for index in iter::successors(first, |&index| table.next[index]) {
                self.step()?;
                let pair = streamed.pair(row, table.rows.get(index), &mut output);
                if !join.condition.is_true(pair, self.context)? {
                    continue;
                }
                match join.kind {
                    JoinKind::Semi => return sink(row),
                    JoinKind::Anti => return Ok(()),
                    _ => sink(pair)?,
                }
                has_match = true;
                table.is_matched[index] = true;
            }
            if streamed.keeps_unmatched && !has_match {
                sink(streamed.pair(row, &padding, &mut output))?;
            }
            Ok(())
        })
    }

    /// Probes a semi or an anti join that holds its left input, until all its rows have a match.
    fn mark_matches(
        &self,
        join: &Join,
        right: &Input<'_>,
        table: &mut HashTable<'_>,
        sink: Sink<'_>,
    ) -> Result<()> {
        let mut unmatched = table.rows.len();
        let mut output = Row::new();
        self.run_until(right.plan, |row| {
            let first = table.first(right, row);
            // An earlier row with this key has matched the whole list.
            if tests_keys_only(join) && first.is_some_and(|first| table.is_matched[first]) {
                return Ok(ControlFlow::Continue(()));
            }
            for index in iter::successors(first, |&index| table.next[index]) {
                self.step()?;
                let left = table.rows.get(index);
                if table.is_matched[index]
                    || !join.condition.is_true(concat(left, row, &mut output), self.context)?
                {
                    continue;
                }
                table.is_matched[index] = true;
                unmatched -= 1;
                if join.kind == JoinKind::Semi {
                    sink(left)?;
                }
            }
            Ok(break_if(unmatched == 0))
        })
    }
}

/// Returns whether the result has only left rows.
fn is_filter(join: &Join) -> bool {
    matches!(join.kind, JoinKind::Semi | JoinKind::Anti)
}

/// Returns whether the result only depends on which keys the right input has.
fn tests_keys_only(join: &Join) -> bool {
    is_filter(join) && scalar::is_true(&join.condition)
}
