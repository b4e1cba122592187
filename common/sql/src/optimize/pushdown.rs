//! Filter pushdown.
//!
//! Conjuncts travel from the root towards the leaves, in the order of their evaluation. On the way,
//! they become join conditions, turn outer joins into inner ones, and turn rankings into `TopN`.
//! Every operator keeps its columns, so the pass also applies to plans with dependent joins.

use indexmap::IndexSet;
use sql_expr::{Comparison, Expr, ExprKind};
use sql_types::Location;

use super::{derive, event_time, scalar};
use crate::Plan;
use crate::plan::{Expand, Join, JoinKind, JoinMode, Node, Over, Ranking};
use crate::plan::{TimeWindow, TopN, WindowShape};

/// Moves each conjunct as close to the scans as it can go. Joins must have no keys yet.
pub(crate) fn push_filters(plan: &mut Plan) {
    push(plan, Vec::new(), None);
}

/// Filters the result of `plan` by `conjuncts`, which come from the clause at `location`.
fn push(plan: &mut Plan, mut conjuncts: Vec<Expr>, location: Option<Location>) {
    if let Node::Over(over) = &mut plan.node
        && let Some(top) = into_top_n(over, &mut conjuncts)
    {
        plan.node = Node::TopN(top);
    }
    let mut held = event_time::hold_back(plan, &mut conjuncts);
    let mut kept = match &mut plan.node {
        Node::Filter { input, condition } => {
            let mut all = derive::split(scalar::take(condition));
            all.append(&mut conjuncts);
            let location = plan.location.or(location);
            *plan = input.take();
            return push(plan, all, location);
        }
        Node::Scan { .. }
        | Node::Values(_)
        | Node::Recursive(_)
        | Node::WorkTable { .. }
        | Node::Limit { .. }
        | Node::Materialize { .. } => {
            plan.inputs_mut().into_iter().for_each(push_filters);
            conjuncts
        }
        Node::Project { input, exprs } => push_into(input, conjuncts, location, &|conjunct| {
            let mut read = conjunct.columns().into_iter().map(|column| &exprs[column]);
            if read.all(scalar::is_repeatable) {
                scalar::substitute_one(conjunct, exprs)
            } else {
                None
            }
        }),
        Node::Sort { input, .. }
        | Node::Expand(Expand { input, .. })
        | Node::TimeWindow(TimeWindow { input, shape: WindowShape::Fixed { .. }, .. }) => {
            let width = input.width();
            push_into(input, conjuncts, location, &|conjunct| {
                conjunct.columns().iter().all(|&column| column < width).then(|| conjunct.clone())
            })
        }
        Node::TopN(TopN { input, partition, .. })
        | Node::Over(Over { input, partition, .. })
        | Node::TimeWindow(TimeWindow {
            input,
            shape: WindowShape::Session { partition, .. },
            ..
        }) => push_into(input, conjuncts, location, &|conjunct| {
            scalar::is_determined_by(conjunct, partition).then(|| conjunct.clone())
        }),
        Node::Aggregate(aggregate) => {
            let keys = &aggregate.keys;
            let outputs: Vec<_> = (0..keys.len()).collect();
            push_into(&mut aggregate.input, conjuncts, location, &|conjunct| {
                // Without keys, there is a row even if the input is empty.
                let can_pass = !keys.is_empty() && scalar::is_determined_by(conjunct, &outputs);
                can_pass.then(|| scalar::remapped(conjunct.clone(), &|column| keys[column]))
            })
        }
        Node::Union(inputs) => {
            for input in inputs {
                push(input, conjuncts.clone(), location);
            }
            Vec::new()
        }
        Node::Join(join) => push_into_join(join, conjuncts, location),
    };
    kept.append(&mut held);
    if !kept.is_empty() {
        *plan = plan.take().filter(Expr::and(distinct(kept))).at(location);
    }
}

/// Pushes the conjuncts that `translate` can express over `input`, and returns the others.
fn push_into(
    input: &mut Plan,
    conjuncts: Vec<Expr>,
    location: Option<Location>,
    translate: &dyn Fn(&Expr) -> Option<Expr>,
) -> Vec<Expr> {
    let mut pushed = Vec::new();
    let mut kept = Vec::new();
    for conjunct in conjuncts {
        let is_guarded = |translated: &Expr| !kept.is_empty() && scalar::can_fail(translated);
        let translated = translate(&conjunct).filter(|t| !scalar::is_volatile(t) && !is_guarded(t));
        match translated {
            Some(translated) => pushed.extend(derive::split(translated)),
            None => kept.push(conjunct),
        }
    }
    push(input, pushed, location);
    kept
}

/// The destinations of the conjuncts at a join. All use the column numbers of its condition.
#[derive(Default)]
struct Placement {
    left: Vec<Expr>,
    right: Vec<Expr>,
    on: Vec<Expr>,
    above: Vec<Expr>,
}

/// The inputs of a join that a conjunct may filter.
#[derive(Clone, Copy)]
struct Targets {
    left: bool,
    right: bool,
    /// The number of left columns.
    width: usize,
}

impl Placement {
    /// Assigns a conjunct to the input whose columns it reads, or else returns it.
    fn place(&mut self, conjunct: Expr, targets: Targets) -> Option<Expr> {
        if scalar::is_volatile(&conjunct) {
            return Some(conjunct);
        }
        let columns = conjunct.columns();
        if targets.left && columns.iter().all(|&column| column < targets.width) {
            self.left.push(conjunct);
        } else if targets.right && columns.iter().all(|&column| column >= targets.width) {
            self.right.push(conjunct);
        } else {
            return Some(conjunct);
        }
        None
    }
}

fn push_into_join(join: &mut Join, conjuncts: Vec<Expr>, location: Option<Location>) -> Vec<Expr> {
    use JoinKind::{Anti, Inner, Left, Right, Semi};
    join.kind = simplified_kind(join, &conjuncts);
    let width = join.left.width();
    let is_regular = join.mode == JoinMode::Regular;
    // The join's condition may filter an input whose rows without a match are dropped.
    let on_targets = Targets {
        left: matches!(join.kind, Inner | Right | Semi),
        right: is_regular && matches!(join.kind, Inner | Left | Semi | Anti),
        width,
    };
    // A filter of the result may filter an input that is never padded with nulls.
    let where_targets = Targets {
        left: matches!(join.kind, Inner | Left | Semi | Anti),
        right: is_regular && matches!(join.kind, Inner | Right),
        width,
    };
    let is_inner = join.kind == Inner && !matches!(join.mode, JoinMode::Dependent { .. });

    let mut placement = Placement::default();
    let on = derive::split(scalar::take(&mut join.condition));
    let on = on.into_iter().map(|conjunct| (conjunct, true));
    for (conjunct, is_on) in on.chain(conjuncts.into_iter().map(|conjunct| (conjunct, false))) {
        let targets = if is_on { on_targets } else { where_targets };
        let Some(conjunct) = placement.place(conjunct, targets) else { continue };
        let is_condition = if is_inner { scalar::is_immutable(&conjunct) } else { is_on };
        if is_condition {
            placement.on.push(conjunct);
        } else {
            placement.above.push(conjunct);
        }
    }

    let mut derived = Vec::new();
    if is_inner && is_regular {
        let pushed = [placement.left.as_slice(), &placement.right].concat();
        derived = derive::localize_equalities(&mut placement.on, &pushed, width);
    }
    derived.extend(derive::implied(join, &placement.on, [&placement.left, &placement.right]));
    for conjunct in derived {
        // A derived conjunct is redundant, so it is dropped if no input can take it.
        placement.place(conjunct, on_targets);
    }

    let Placement { left, right, on, above } = placement;
    let right = right.into_iter().map(|expr| scalar::remapped(expr, &|column| column - width));
    join.condition = Expr::and(distinct(on));
    push(&mut join.left, distinct(left), location);
    push(&mut join.right, distinct(right.collect()), location);
    above
}

/// Returns the kind of a join without the padded rows that cannot exist or that `conjuncts` reject.
///
/// A conjunct that can fail does not count. The join may be a former subquery, and below an inner
/// join the conjunct would see results that no outer row asks for.
fn simplified_kind(join: &Join, conjuncts: &[Expr]) -> JoinKind {
    let width = join.left.width();
    let rejects = |is_null: &dyn Fn(usize) -> bool| {
        conjuncts.iter().any(|c| scalar::rejects_null(c, is_null) && !scalar::can_fail(c))
    };
    let always_matches = scalar::is_true(&join.condition) && join.right.has_exactly_one_row();
    let pads_left = || !rejects(&|column| column < width);
    let pads_right = || !always_matches && !rejects(&|column| column >= width);
    let padding = match join.kind {
        JoinKind::Left => (false, pads_right()),
        JoinKind::Right => (pads_left(), false),
        JoinKind::Full => (pads_left(), pads_right()),
        kind => return kind,
    };
    match padding {
        (false, false) => JoinKind::Inner,
        (false, true) => JoinKind::Left,
        (true, false) => JoinKind::Right,
        (true, true) => JoinKind::Full,
    }
}

/// Takes the input of a single ranking if `conjuncts` limit the rank, and removes those that do.
fn into_top_n(over: &mut Over, conjuncts: &mut Vec<Expr>) -> Option<TopN> {
    let [call] = over.calls.as_slice() else { return None };
    let ranking = Ranking::of(call)?;
    let rank = over.input.width();
    let bounds: Vec<_> = conjuncts.iter().filter_map(|c| rank_bounds(c, rank)).collect();
    let last = bounds.iter().filter_map(|&(_, last)| last).min()?;
    let offset = bounds.iter().map(|&(offset, _)| offset).max()?;
    conjuncts.retain(|conjunct| rank_bounds(conjunct, rank).is_none());
    Some(TopN {
        input: Box::new(over.input.take()),
        partition: over.partition.clone(),
        order: over.order.clone(),
        ranking,
        offset,
        limit: Some(last.saturating_sub(offset)),
        has_rank: true,
    })
}

/// Returns the number of ranks that a comparison skips, and the last one that it accepts.
fn rank_bounds(conjunct: &Expr, rank: usize) -> Option<(u64, Option<u64>)> {
    let ExprKind::Compare { comparison, left, right } = &conjunct.kind else { return None };
    let (comparison, bound) = match (left.as_column(), right.as_column()) {
        (Some(column), None) if column == rank => (*comparison, right),
        (None, Some(column)) if column == rank => (comparison.swapped(), left),
        _ => return None,
    };
    let bound = u64::try_from(bound.as_literal()?.as_integer().ok()?).unwrap_or(0);
    let previous = bound.saturating_sub(1);
    match comparison {
        Comparison::Eq => Some((previous, Some(bound))),
        Comparison::Lt => Some((0, Some(previous))),
        Comparison::Le => Some((0, Some(bound))),
        Comparison::Gt => Some((bound, None)),
        Comparison::Ge => Some((previous, None)),
        Comparison::Ne => None,
    }
}

/// Removes the repetitions of conjuncts.
fn distinct(mut conjuncts: Vec<Expr>) -> Vec<Expr> {
    let mut seen = IndexSet::new();
    conjuncts.retain(|conjunct| scalar::is_volatile(conjunct) || seen.insert(conjunct.clone()));
    conjuncts
}
