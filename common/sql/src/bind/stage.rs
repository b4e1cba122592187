//! A plan under construction, and the translation of column IDs to positions in it.

use std::collections::BTreeSet;

use sql_expr::{Expr, ExprKind, SortKey};
use sql_types::{Order, Result};

use super::{Binder, ColumnId};
use crate::Plan;

/// The scope of an `Outer` expression whose dependent join does not exist yet. Its column is an ID.
const UNRESOLVED: usize = usize::MAX;

/// The operators of a block so far.
pub(super) struct Stage {
    pub(super) plan: Plan,
    /// The ID of each column of `plan`.
    pub(super) ids: Vec<ColumnId>,
    /// The order in which PostgreSQL would return the rows. It is empty if that is unspecified.
    pub(super) order: Vec<(Expr, Order)>,
    /// After grouping, each key's expression and the column that has its value.
    pub(super) keys: Option<Vec<(Expr, ColumnId)>>,
}

impl Stage {
    pub(super) fn new(plan: Plan, ids: Vec<ColumnId>) -> Self {
        Self { plan, ids, order: Vec::new(), keys: None }
    }

    pub(super) fn unit() -> Self {
        Self::new(Plan::unit(), Vec::new())
    }

    pub(super) fn has(&self, id: ColumnId) -> bool {
        self.ids.contains(&id)
    }

    /// Returns a reference to the grouping key that equals `expr`.
    pub(super) fn key(&self, expr: &Expr) -> Option<Expr> {
        let (key, id) = self.keys.iter().flatten().find(|(key, _)| key == expr)?;
        Some(Expr::column(*id, key.ty.clone()))
    }

    /// Replaces the parts of `expr` that are grouping keys. Literals stay, as in PostgreSQL.
    pub(super) fn replace_keys(&self, expr: &mut Expr) {
        if self.keys.is_none() || expr.as_literal().is_some() {
            return;
        }
        match self.key(expr) {
            Some(key) => *expr = key,
            None => expr.operands_mut().into_iter().for_each(|operand| self.replace_keys(operand)),
        }
    }
}

impl Binder<'_> {
    /// Returns `expr` over the positions of `stage`, after adding the subqueries that it needs.
    ///
    /// This only appends columns, so the results of earlier calls stay valid.
    pub(super) fn lower(&mut self, stage: &mut Stage, mut expr: Expr) -> Result<Expr> {
        self.prepare(stage, &mut expr)?;
        Ok(resolve(expr, &stage.ids))
    }

    pub(super) fn lower_in_place(
        &mut self,
        stage: &mut Stage,
        exprs: Vec<&mut Expr>,
    ) -> Result<()> {
        for expr in exprs {
            *expr = self.lower(stage, expr.clone())?;
        }
        Ok(())
    }

    /// Makes the columns of `expr` available in `stage`. The expression still has IDs afterwards.
    pub(super) fn prepare(&mut self, stage: &mut Stage, expr: &mut Expr) -> Result<()> {
        stage.replace_keys(expr);
        expr.columns().into_iter().try_for_each(|id| self.provide(stage, id))
    }

    pub(super) fn provide(&mut self, stage: &mut Stage, id: ColumnId) -> Result<()> {
        if stage.has(id) {
            return Ok(());
        }
        match self.columns.derived(id).cloned() {
            Some(derived) => self.join_subquery(stage, &derived),
            None if stage.keys.is_some() => self.columns.check_grouped(id, self.level()),
            None => Ok(()),
        }
    }

    /// Returns the position of each expression in `stage`, and appends those that are not columns.
    pub(super) fn materialize(
        &mut self,
        stage: &mut Stage,
        mut exprs: Vec<Expr>,
    ) -> Result<Vec<usize>> {
        self.lower_in_place(stage, exprs.iter_mut().collect())?;
        let width = stage.plan.width();
        let mut appended = Vec::new();
        let mut positions = Vec::new();
        for expr in exprs {
            positions.push(expr.as_column().unwrap_or(width + appended.len()));
            if expr.as_column().is_none() {
                appended.push(expr);
            }
        }
        if !appended.is_empty() {
            stage.plan = stage.plan.take().append(appended);
            stage.ids.extend(self.columns.add_internal(&stage.plan.columns[width..]));
        }
        Ok(positions)
    }
}

/// Replaces each column ID by its position in `ids`, or else by an unresolved outer reference.
pub(super) fn resolve(mut expr: Expr, ids: &[ColumnId]) -> Expr {
    expr.rewrite(&mut |part| {
        if let ExprKind::Column(id) = part.kind {
            part.kind = match ids.iter().position(|&other| other == id) {
                Some(position) => ExprKind::Column(position),
                None => ExprKind::Outer { scope: UNRESOLVED, column: id },
            };
        }
    });
    expr
}

/// Returns the columns of enclosing queries that `plan` reads.
pub(super) fn unresolved(plan: &Plan) -> BTreeSet<ColumnId> {
    let mut ids = BTreeSet::new();
    plan.any(&mut |operator| {
        for expr in operator.exprs() {
            expr.any(&mut |part| {
                if let ExprKind::Outer { scope: UNRESOLVED, column } = part.kind {
                    ids.insert(column);
                }
                false
            });
        }
        false
    });
    ids
}

/// Replaces each unresolved reference to one of `ids` by `reference` of its position. Returns
/// whether there was any.
pub(super) fn resolve_outer(
    plan: &mut Plan,
    ids: &[ColumnId],
    reference: &dyn Fn(usize) -> ExprKind,
) -> bool {
    let mut is_correlated = false;
    rewrite_exprs(plan, &mut |part| {
        if let ExprKind::Outer { scope: UNRESOLVED, column } = part.kind
            && let Some(position) = ids.iter().position(|&id| id == column)
        {
            part.kind = reference(position);
            is_correlated = true;
        }
    });
    is_correlated
}

pub(super) fn rename_scope(plan: &mut Plan, old: usize, new: usize) {
    rewrite_exprs(plan, &mut |part| {
        if let ExprKind::Outer { scope, .. } = &mut part.kind
            && *scope == old
        {
            *scope = new;
        }
    });
}

fn rewrite_exprs(plan: &mut Plan, rewrite: &mut dyn FnMut(&mut Expr)) {
    plan.rewrite(&mut |operator| {
        for expr in operator.exprs_mut() {
            expr.rewrite(rewrite);
        }
    });
}

pub(super) fn sort_keys(columns: &[usize], order: &[(Expr, Order)]) -> Vec<SortKey> {
    columns.iter().zip(order).map(|(&column, &(_, order))| SortKey { column, order }).collect()
}
