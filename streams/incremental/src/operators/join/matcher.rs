//! Tests pairs of rows, and builds the rows that each kind of join returns.

use std::iter;

use sql::plan::{Join, JoinKind};
use sql_expr::Expr;
use sql_types::Datum;

use super::Side;
use crate::Batch;
use crate::operator::Failures;

#[derive(Clone, Debug)]
pub(super) struct Matcher {
    kind: JoinKind,
    left_width: usize,
    right_width: usize,
    /// The condition over `arguments`, or `None` if it is always true.
    condition: Option<Expr>,
    /// The columns of a pair that the condition reads. Only these are copied to test a pair.
    columns: Vec<usize>,
    arguments: Vec<Datum>,
}

impl Matcher {
    /// `condition` is the part of the join's condition that the operator's keys do not ensure.
    pub(super) fn new(join: &Join, mut condition: Expr) -> Self {
        let columns = condition.columns();
        condition.remap_columns(&|column| columns.partition_point(|other| *other < column));
        let is_true = condition.as_literal() == Some(&Datum::Bool(true));
        Self {
            kind: join.kind,
            left_width: join.left.width(),
            right_width: join.right.width(),
            condition: (!is_true).then_some(condition),
            columns,
            arguments: Vec::new(),
        }
    }

    /// Returns whether the result has a row for each matching pair.
    pub(super) fn emits_pairs(&self) -> bool {
        !matches!(self.kind, JoinKind::Semi | JoinKind::Anti)
    }

    /// Returns whether the result depends on which rows of `side` have a match.
    pub(super) fn tracks(&self, side: Side) -> bool {
        match self.kind {
            JoinKind::Inner => false,
            JoinKind::Left | JoinKind::Semi | JoinKind::Anti => side == Side::Left,
            JoinKind::Right => side == Side::Right,
            JoinKind::Full => true,
        }
    }

    /// Tests a pair, emits it if it belongs to the result, and returns whether it is a match.
    ///
    /// A pair whose condition fails must not cause any row. It therefore counts as a match in an
    /// outer or an anti join, which would otherwise claim that there is none.
    #[inline]
    pub(super) fn pair(
        &mut self,
        (left, right): (&[Datum], &[Datum]),
        weight: i64,
        out: &mut Batch,
        eval: &sql_expr::Context,
        failures: &mut Failures,
    ) -> bool {
        if let Some(condition) = &self.condition {
            let value =
                |&column: &usize| left.get(column).unwrap_or_else(|| &right[column - left.len()]);
            self.arguments.clear();
            self.arguments.extend(self.columns.iter().map(value).cloned());
            match condition.is_true(&self.arguments, eval) {
                Ok(true) => {}
                Ok(false) => return false,
                Err(error) => {
                    if weight > 0 {
                        failures.result(&[left, right].concat(), error);
                    }
                    return self.kind != JoinKind::Semi;
                }
            }
        }
        if self.emits_pairs() {
            out.push(left.iter().chain(right).cloned(), weight);
        }
        true
    }

    /// Emits what a row contributes apart from its pairs: itself in a semi or an anti join, and
    /// itself padded with nulls in an outer join.
    #[inline]
    pub(super) fn single(
        &self,
        side: Side,
        row: &[Datum],
        has_match: bool,
        weight: i64,
        out: &mut Batch,
    ) {
        let needs_match = self.kind == JoinKind::Semi;
        if !self.tracks(side) || has_match != needs_match {
            return;
        }
        let values = row.iter().cloned();
        let nulls = |count| iter::repeat_n(Datum::Null, count);
        match side {
            Side::Left if !self.emits_pairs() => out.push(values, weight),
            Side::Left => out.push(values.chain(nulls(self.right_width)), weight),
            Side::Right => out.push(nulls(self.left_width).chain(values), weight),
        }
    }
}
