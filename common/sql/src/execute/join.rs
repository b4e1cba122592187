//! Hash joins, and dependent joins as nested loops.

use std::collections::HashMap;

use sql_expr::ExprKind;
use sql_types::{Datum, Error, Result};

use super::budget::Reservation;
use super::{Executor, Row, Sink, concat, encode_key};
use crate::Plan;
use crate::plan::{Join, JoinKey, JoinKind, JoinMode, Node};

/// The right input of a join.
struct HashTable<'a> {
    rows: Vec<Row>,
    /// Whether each row has matched a left row.
    is_matched: Vec<bool>,
    /// The indexes of the rows with each key.
    buckets: HashMap<Vec<u8>, Vec<usize>>,
    _memory: Reservation<'a>,
}

impl Executor<'_> {
    pub(super) fn join(&self, join: &Join, sink: Sink<'_>) -> Result<()> {
        match join.mode {
            JoinMode::Regular => self.hash_join(join, sink),
            JoinMode::Dependent { scope } => self.run(&join.left, &mut |row| {
                let mut right = (*join.right).clone();
                bind_outer(&mut right, scope, &row);
                let mut table = self.build(join, &right)?;
                self.probe(join, &mut table, row, sink)
            }),
            JoinMode::Temporal { .. } => Err(Error::unsupported(
                "FOR SYSTEM_TIME AS OF a column outside a materialized view",
                "create a materialized view with the join, or join the table's current rows",
            )),
        }
    }

    fn hash_join(&self, join: &Join, sink: Sink<'_>) -> Result<()> {
        let mut table = self.build(join, &join.right)?;
        self.run(&join.left, &mut |row| self.probe(join, &mut table, row, sink))?;
        if matches!(join.kind, JoinKind::Right | JoinKind::Full) {
            let padding = vec![Datum::Null; join.left.width()];
            for (row, is_matched) in table.rows.iter().zip(&table.is_matched) {
                if !is_matched {
                    sink(concat(&padding, row))?;
                }
            }
        }
        Ok(())
    }

    fn build(&self, join: &Join, right: &Plan) -> Result<HashTable<'_>> {
        let mut memory = self.budget.reservation();
        let rows = self.collect(right, &mut memory)?;
        let mut buckets = HashMap::<_, Vec<_>>::new();
        for (index, row) in rows.iter().enumerate() {
            if let Some(key) = join_key(join, row, |key| key.right) {
                memory.add_key(&key)?;
                buckets.entry(key).or_default().push(index);
            }
        }
        Ok(HashTable { is_matched: vec![false; rows.len()], rows, buckets, _memory: memory })
    }

    fn probe(
        &self,
        join: &Join,
        table: &mut HashTable<'_>,
        left: Row,
        sink: Sink<'_>,
    ) -> Result<()> {
        let bucket = join_key(join, &left, |key| key.left).and_then(|key| table.buckets.get(&key));
        let mut has_match = false;
        for &index in bucket.into_iter().flatten() {
            self.step()?;
            let pair = concat(&left, &table.rows[index]);
            if !join.condition.is_true(&pair, self.context)? {
                continue;
            }
            has_match = true;
            if matches!(join.kind, JoinKind::Semi | JoinKind::Anti) {
                break;
            }
            table.is_matched[index] = true;
            sink(pair)?;
        }
        match (join.kind, has_match) {
            (JoinKind::Semi, true) | (JoinKind::Anti, false) => sink(left),
            (JoinKind::Left | JoinKind::Full, false) => {
                sink(concat(&left, &vec![Datum::Null; join.right.width()]))
            }
            _ => Ok(()),
        }
    }
}

/// Returns the encoded key of a row, unless it has a null that matches nothing.
fn join_key(join: &Join, row: &[Datum], side: fn(&JoinKey) -> usize) -> Option<Vec<u8>> {
    let can_match = join.keys.iter().all(|key| key.matches_null || !row[side(key)].is_null());
    let columns: Vec<_> = join.keys.iter().map(side).collect();
    can_match.then(|| encode_key(row, &columns))
}

/// Replaces the references to the outer row of `scope` with its values.
fn bind_outer(plan: &mut Plan, scope: usize, row: &[Datum]) {
    for expr in plan.exprs_mut() {
        expr.rewrite(&mut |part| match part.kind {
            ExprKind::Outer { scope: other, column } if other == scope => {
                part.kind = ExprKind::Literal(row[column].clone());
            }
            _ => {}
        });
    }
    match &mut plan.node {
        // An inlined view can use the same number for a scope that hides this one.
        Node::Join(join) if join.mode == (JoinMode::Dependent { scope }) => {
            bind_outer(&mut join.left, scope, row);
        }
        _ => plan.inputs_mut().into_iter().for_each(|input| bind_outer(input, scope, row)),
    }
}
