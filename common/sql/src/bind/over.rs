//! The calls of a select list that follow grouping: window functions, then set-returning functions.

use std::collections::BTreeMap;

use sql_expr::window::{Units, WindowCall, WindowFunction, WindowKind};
use sql_expr::{Body, Expr};
use sql_types::{Field, Order, Result, Type};

use super::columns::Derivation;
use super::expr::Window;
use super::stage::{Stage, sort_keys};
use super::{Binder, ColumnId, size};

/// Calls that one operator computes, with their columns.
struct Batch<T> {
    calls: Vec<T>,
    ids: Vec<ColumnId>,
}

impl<T> Batch<T> {
    fn new() -> Self {
        Self { calls: Vec::new(), ids: Vec::new() }
    }

    fn push(&mut self, call: T, ids: &[ColumnId]) {
        self.calls.push(call);
        self.ids.extend(ids);
    }
}

impl Binder<'_> {
    /// Adds the window functions of `outputs`, with one operator for each distinct window.
    pub(super) fn compute_windows(&mut self, stage: &mut Stage, outputs: &[&Expr]) -> Result<()> {
        let mut batches = Vec::<(Window, Batch<WindowCall>)>::new();
        for derived in self.columns.derivations(outputs.iter().copied()) {
            let Derivation::Window(call, window) = &derived.derivation else { continue };
            let mut window = window.clone();
            if window.order.is_empty() && ignores_peers(call) {
                window.order.clone_from(&stage.order);
            }
            let existing = batches.iter().position(|(other, _)| {
                other.partition == window.partition && other.order == window.order
            });
            let index = existing.unwrap_or_else(|| {
                batches.push((window, Batch::new()));
                batches.len() - 1
            });
            batches[index].1.push(call.clone(), &derived.outputs);
        }
        for (window, batch) in batches {
            let location = window.location;
            self.over(stage, window, batch).map_err(|error| error.at(location))?;
        }
        Ok(())
    }

    fn over(&mut self, stage: &mut Stage, window: Window, batch: Batch<WindowCall>) -> Result<()> {
        let Window { partition, order, location } = window;
        let Batch { mut calls, ids } = batch;
        let partition = self.materialize(stage, partition)?;
        let columns =
            self.materialize(stage, order.iter().map(|(key, _)| key.clone()).collect())?;
        self.lower_in_place(stage, calls.iter_mut().flat_map(WindowCall::exprs_mut).collect())?;
        let order = sort_keys(&columns, &order);
        stage.plan = stage.plan.take().over(partition, order, calls).at(location);
        stage.ids.extend(ids);
        size::check_plan(&stage.plan)
    }

    /// Adds the set-returning functions of `outputs`. Those of the same depth advance together.
    ///
    /// If the rows of `stage` are ordered, the results of each row keep their order too.
    pub(super) fn expand_sets(
        &mut self,
        stage: &mut Stage,
        outputs: &[&Expr],
        is_ordered: bool,
    ) -> Result<()> {
        let mut batches = BTreeMap::new();
        for derived in self.columns.derivations(outputs.iter().copied()) {
            if let Derivation::Set { call, depth } = &derived.derivation
                && !derived.outputs.iter().all(|&id| stage.has(id))
            {
                let batch = batches.entry(*depth).or_insert_with(Batch::new);
                batch.push(call.clone(), &derived.outputs);
            }
        }
        for Batch { mut calls, ids } in batches.into_values() {
            self.lower_in_place(stage, calls.iter_mut().flat_map(|call| &mut call.args).collect())?;
            stage.plan = stage.plan.take().expand(calls, is_ordered);
            stage.ids.extend(ids);
            if is_ordered {
                for id in self.columns.add_internal(&[Field::new("ordinality", Type::Int8)]) {
                    stage.ids.push(id);
                    stage.order.push((self.columns.expr(id), Order::ASCENDING));
                }
            }
            size::check_plan(&stage.plan)?;
        }
        Ok(())
    }
}

/// Returns whether a call treats rows with equal sort keys like any others. Its window can then
/// have a finer order than the statement specifies.
fn ignores_peers(call: &WindowCall) -> bool {
    let WindowFunction::Builtin { function, .. } = &call.function else {
        return call.frame.units == Units::Rows;
    };
    matches!(
        function.body,
        Body::Window(
            WindowKind::RowNumber | WindowKind::Ntile | WindowKind::Lag | WindowKind::Lead
        )
    )
}
