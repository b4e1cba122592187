//! The operators that evaluate a plan repeatedly: dependent joins and recursive queries.
//!
//! The optimizer puts the scans of such a plan below `Materialize`, so that each runs only once.

use std::rc::Rc;

use sql_expr::ExprKind;
use sql_types::{Datum, Error, Result};

use super::buffer::{Buffer, KeySet};
use super::{Executor, Row, Sink, break_if, concat};
use crate::Plan;
use crate::plan::{Join, JoinKind, JoinMode, Node, Recursive};

impl Executor<'_> {
    pub(super) fn nested_loops(&self, join: &Join, scope: usize, sink: Sink<'_>) -> Result<()> {
        let condition = join.full_condition();
        let is_filter = matches!(join.kind, JoinKind::Semi | JoinKind::Anti);
        let padding = vec![Datum::Null; join.right.width()];
        let mut output = Row::new();
        self.run(&join.left, &mut |left| {
            let mut plan = (*join.right).clone();
            bind_outer(&mut plan, scope, left);
            let mut has_match = false;
            self.run_until(&plan, |right| {
                let pair = concat(left, right, &mut output);
                let is_match = condition.is_true(pair, self.context)?;
                if is_match && !is_filter {
                    sink(pair)?;
                }
                has_match |= is_match;
                Ok(break_if(is_match && is_filter))
            })?;
            match (join.kind, has_match) {
                (JoinKind::Semi, true) | (JoinKind::Anti, false) => sink(left),
                (JoinKind::Left, false) => sink(concat(left, &padding, &mut output)),
                _ => Ok(()),
            }
        })
    }

    /// Returns each row as soon as it is found, so that a `LIMIT` can end an infinite recursion.
    pub(super) fn recursive(&self, recursive: &Recursive, sink: Sink<'_>) -> Result<()> {
        let Recursive { id, initial, step, is_distinct } = recursive;
        let columns: Vec<_> = (0..initial.width()).collect();
        let mut seen = KeySet::new(self.budget);
        let mut iterate = |term: &Plan| {
            let mut found = Buffer::new(columns.len(), self.budget);
            self.run(term, &mut |row| {
                let is_new = !is_distinct || seen.insert(row, &columns)?.1;
                if is_new {
                    found.push(row)?;
                    sink(row)?;
                }
                Ok(())
            })?;
            Ok::<_, Error>(found)
        };
        let mut rows = iterate(initial)?;
        while !rows.is_empty() {
            self.work_tables.borrow_mut().push((*id, Rc::new(rows)));
            let result = iterate(step);
            self.work_tables.borrow_mut().pop();
            rows = result?;
        }
        Ok(())
    }

    pub(super) fn work_table(&self, id: usize, sink: Sink<'_>) -> Result<()> {
        let table = self.work_tables.borrow().iter().rfind(|(other, _)| *other == id).cloned();
        let (_, rows) =
            table.ok_or_else(|| Error::internal("a work table is outside its recursive query"))?;
        self.emit(rows.iter(), sink)
    }

    pub(super) fn materialize(&self, id: usize, input: &Plan, sink: Sink<'_>) -> Result<()> {
        let known = self.materialized.borrow().get(&id).cloned();
        let rows = match known {
            Some(rows) => rows,
            None => {
                let rows = Rc::new(self.collect(input)?);
                self.materialized.borrow_mut().insert(id, Rc::clone(&rows));
                rows
            }
        };
        self.emit(rows.iter(), sink)
    }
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
