//! `GROUP BY` and aggregates.
//!
//! Several grouping sets become a union with one aggregate operator for each.

use std::collections::BTreeSet;

use sql_expr::Expr;
use sql_expr::aggregate::{AggregateCall, Strategy};
use sql_types::{Error, Location, Result, SqlState, Type};
use sqlparser::ast;

use super::columns::Derivation;
use super::expr::{self, CallKind};
use super::scope::Clause;
use super::set_operation::union_all;
use super::stage::Stage;
use super::targets::Targets;
use super::{Binder, ColumnId, size};
use crate::{Plan, syntax};

/// A `CUBE` of eight keys has this many sets.
const MAX_GROUPING_SETS: usize = 256;

/// Indexes of [`Grouping::keys`].
type GroupingSet = BTreeSet<usize>;

pub(super) struct Grouping {
    /// The distinct expressions of all sets.
    keys: Vec<Expr>,
    /// There is at least one set. Without `GROUP BY`, it is empty.
    sets: Vec<GroupingSet>,
}

impl Grouping {
    fn key_index(&self, key: &Expr) -> Option<usize> {
        self.keys.iter().position(|other| other == key)
    }

    fn is_in_all_sets(&self, id: ColumnId) -> bool {
        let index = self.keys.iter().position(|key| key.as_column() == Some(id));
        index.is_some_and(|index| self.sets.iter().all(|set| set.contains(&index)))
    }

    fn add_key(&mut self, key: Expr) -> usize {
        self.key_index(&key).unwrap_or_else(|| {
            self.keys.push(key);
            self.keys.len() - 1
        })
    }

    /// Returns the result of `GROUPING(args)` for the rows of `set`.
    fn mask(&self, set: &GroupingSet, args: &[Expr]) -> Result<i32> {
        args.iter().try_fold(0, |mask, arg| {
            let index = self.key_index(arg).ok_or_else(|| {
                let message = "arguments to GROUPING must be grouping expressions of the \
                               associated query level";
                Error::new(SqlState::GroupingError, message)
            })?;
            Ok((mask << 1) | i32::from(!set.contains(&index)))
        })
    }
}

/// Returns the union of each set of `left` with each set of `right`.
fn product(left: &[GroupingSet], right: &[GroupingSet]) -> Result<Vec<GroupingSet>> {
    check_set_count(left.len().saturating_mul(right.len()))?;
    Ok(left.iter().flat_map(|left| right.iter().map(move |right| left | right)).collect())
}

fn check_set_count(count: usize) -> Result<()> {
    if count > MAX_GROUPING_SETS {
        let message = format!("too many grouping sets present (maximum {MAX_GROUPING_SETS})");
        return Err(Error::new(SqlState::StatementTooComplex, message));
    }
    Ok(())
}

impl Binder<'_> {
    pub(super) fn group_by(
        &mut self,
        targets: &mut Targets,
        items: &[ast::Expr],
    ) -> Result<Grouping> {
        self.block.clause = Clause::GroupBy;
        let mut grouping = Grouping { keys: Vec::new(), sets: vec![GroupingSet::new()] };
        for item in items {
            let sets = self.grouping_sets(&mut grouping, targets, item)?;
            grouping.sets = product(&grouping.sets, &sets)?;
        }
        Ok(grouping)
    }

    fn grouping_sets(
        &mut self,
        grouping: &mut Grouping,
        targets: &mut Targets,
        item: &ast::Expr,
    ) -> Result<Vec<GroupingSet>> {
        let (ast::Expr::Rollup(lists) | ast::Expr::Cube(lists) | ast::Expr::GroupingSets(lists)) =
            item
        else {
            return Ok(vec![self.grouping_set(grouping, targets, std::slice::from_ref(item))?]);
        };
        check_set_count(lists.len())?;
        let mut elements = Vec::new();
        for list in lists {
            elements.push(self.grouping_set(grouping, targets, list)?);
        }
        match item {
            ast::Expr::Rollup(_) => {
                let prefix = |length: usize| elements[..length].iter().flatten().copied().collect();
                Ok((0..=elements.len()).rev().map(prefix).collect())
            }
            ast::Expr::Cube(_) => {
                elements.into_iter().try_fold(vec![GroupingSet::new()], |sets, element| {
                    product(&sets, &[element, GroupingSet::new()])
                })
            }
            _ => Ok(elements),
        }
    }

    fn grouping_set(
        &mut self,
        grouping: &mut Grouping,
        targets: &mut Targets,
        items: &[ast::Expr],
    ) -> Result<GroupingSet> {
        let mut set = GroupingSet::new();
        for item in items {
            if let ast::Expr::Tuple(items) = syntax::unnested(item) {
                set.extend(self.grouping_set(grouping, targets, items)?);
                continue;
            }
            let key = match self.output_reference(targets, item)? {
                Some(index) => targets.resolve_unknown(index).clone(),
                None => expr::bind_value(self, item)?,
            };
            self.check_key(&key).map_err(|error| error.at(syntax::location(item)))?;
            set.insert(grouping.add_key(key));
            size::check_columns(grouping.keys.len(), "GROUP BY")?;
        }
        Ok(set)
    }

    /// Rejects the calls that a key has because it refers to the select list.
    fn check_key(&self, key: &Expr) -> Result<()> {
        for derived in self.columns.derivations([key]) {
            let kind = match derived.derivation {
                Derivation::Aggregate(_) => CallKind::Aggregate,
                Derivation::Grouping(_) => CallKind::Grouping,
                Derivation::Window(..) => CallKind::Window,
                Derivation::Set { .. } | Derivation::Row(_) | Derivation::Any { .. } => continue,
            };
            if derived.level == self.level() {
                Clause::GroupBy.check(kind)?;
            }
        }
        Ok(())
    }

    /// Groups the rows and computes the block's aggregates. Later clauses read `outputs`.
    pub(super) fn group(
        &mut self,
        mut stage: Stage,
        mut grouping: Grouping,
        outputs: &BTreeSet<ColumnId>,
        location: Option<Location>,
    ) -> Result<Stage> {
        self.add_dependent_keys(&mut grouping, outputs);
        self.expand_sets(&mut stage, &grouping.keys.iter().collect::<Vec<_>>(), false)?;
        let positions = self.materialize(&mut stage, grouping.keys.clone())?;
        // A key that is a column keeps its ID, by which subqueries refer to it.
        let mut ids: Vec<_> = positions.iter().map(|&position| stage.ids[position]).collect();
        let keys = grouping.keys.iter().cloned().zip(ids.iter().copied()).collect();

        let derived = self.block.derived.clone();
        let mut calls = Vec::new();
        let mut masks = Vec::new();
        let mut mask_ids = Vec::<ColumnId>::new();
        for derived in &derived {
            match &derived.derivation {
                Derivation::Aggregate(call) => {
                    calls.push(self.lower_aggregate(&mut stage, call.clone())?);
                    ids.extend(&derived.outputs);
                }
                Derivation::Grouping(args) => {
                    masks.push(args.as_slice());
                    mask_ids.extend(&derived.outputs);
                }
                _ => {}
            }
        }
        ids.extend(mask_ids);

        let operator = GroupOperator { grouping: &grouping, positions, calls, masks, location };
        let mut plans = Vec::new();
        for (index, set) in grouping.sets.iter().enumerate() {
            let is_last = index + 1 == grouping.sets.len();
            let input = if is_last { stage.plan.take() } else { self.budget.copy(&stage.plan)? };
            plans.push(operator.plan(input, set)?);
        }
        Ok(Stage { keys: Some(keys), ..Stage::new(union_all(plans), ids) })
    }

    fn lower_aggregate(
        &mut self,
        stage: &mut Stage,
        mut call: AggregateCall,
    ) -> Result<AggregateCall> {
        if call.order.is_empty() && !call.is_distinct && call.strategy() == Strategy::Sorted {
            call.order.clone_from(&stage.order);
        }
        self.lower_in_place(stage, call.exprs_mut())?;
        Ok(call)
    }

    /// Adds the columns of `outputs` that a grouped primary key determines. No group changes.
    fn add_dependent_keys(&self, grouping: &mut Grouping, outputs: &BTreeSet<ColumnId>) {
        for table in &self.block.namespace.keys {
            if !table.key.iter().all(|&id| grouping.is_in_all_sets(id)) {
                continue;
            }
            for &id in table.columns.iter().filter(|id| outputs.contains(*id)) {
                let key = self.columns.expr(id);
                if grouping.key_index(&key).is_some() {
                    continue;
                }
                let index = grouping.add_key(key);
                for set in &mut grouping.sets {
                    set.insert(index);
                }
            }
        }
    }
}

/// Builds the plan of each grouping set. It returns all keys, the calls, and then the masks.
struct GroupOperator<'a> {
    grouping: &'a Grouping,
    /// The position of each key in the input.
    positions: Vec<usize>,
    calls: Vec<AggregateCall>,
    /// The arguments of each `GROUPING`.
    masks: Vec<&'a [Expr]>,
    location: Option<Location>,
}

impl GroupOperator<'_> {
    fn plan(&self, input: Plan, set: &GroupingSet) -> Result<Plan> {
        let keys = set.iter().map(|&index| self.positions[index]).collect();
        let plan = input.aggregate(keys, self.calls.clone()).at(self.location);
        if set.len() == self.positions.len() && self.masks.is_empty() {
            return Ok(plan);
        }
        let mut exprs: Vec<_> =
            self.grouping.keys.iter().map(|key| Expr::null(key.ty.clone())).collect();
        for (position, &index) in set.iter().enumerate() {
            exprs[index] = plan.column(position);
        }
        exprs.extend((set.len()..plan.width()).map(|position| plan.column(position)));
        for args in &self.masks {
            exprs.push(Expr::literal(self.grouping.mask(set, args)?, Type::Int4));
        }
        Ok(plan.project(exprs))
    }
}
