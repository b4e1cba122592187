//! Derives conditions that can be evaluated earlier than those that the query states.

use std::collections::BTreeMap;

use indexmap::IndexSet;
use sql_expr::{Comparison, Expr, ExprKind};

use super::scalar::{self, Equality};
use crate::Plan;
use crate::plan::{Join, JoinKind, Node};

/// The number of conditions that one join copies to equal columns.
const MAX_COPIES: usize = 256;

/// Splits a condition into conjuncts, where `a AND b OR a AND c` gives `a` and `b OR c`.
pub(super) fn split(condition: Expr) -> Vec<Expr> {
    condition.into_conjuncts().into_iter().flat_map(factor).collect()
}

fn factor(conjunct: Expr) -> Vec<Expr> {
    let ExprKind::Or(operands) = &conjunct.kind else { return vec![conjunct] };
    let branches: Vec<_> = operands.iter().map(scalar::conjuncts).collect();
    let mut common = branches.first().cloned().unwrap_or_default();
    for branch in &branches {
        let members: IndexSet<_> = branch.iter().copied().collect();
        common.retain(|candidate| members.contains(candidate));
    }
    if common.is_empty() || scalar::is_volatile(&conjunct) {
        return vec![conjunct];
    }
    let shared: IndexSet<_> = common.iter().copied().collect();
    let mut rests = Vec::new();
    for branch in branches {
        rests.push(Expr::and(branch.into_iter().filter(|part| !shared.contains(part)).cloned()));
    }
    let rest = (!rests.iter().any(scalar::is_true)).then(|| disjunction(rests));
    common.into_iter().cloned().chain(rest).collect()
}

fn disjunction(operands: Vec<Expr>) -> Expr {
    Expr::or(operands.into_iter().flat_map(|operand| match operand.kind {
        ExprKind::Or(nested) => nested,
        _ => vec![operand],
    }))
}

/// Sets of equal columns. Each column maps to the least one of its set.
#[derive(Default)]
struct Classes(BTreeMap<usize, usize>);

impl Classes {
    fn new(pairs: impl IntoIterator<Item = (usize, usize)>) -> Self {
        let mut classes = Self::default();
        for (first, second) in pairs {
            classes.unite(first, second);
        }
        classes
    }

    /// Returns whether the columns were in different sets.
    fn unite(&mut self, first: usize, second: usize) -> bool {
        let first = *self.0.entry(first).or_insert(first);
        let second = *self.0.entry(second).or_insert(second);
        for class in self.0.values_mut().filter(|class| **class == first.max(second)) {
            *class = first.min(second);
        }
        first != second
    }

    fn members(&self, column: usize) -> impl Iterator<Item = usize> {
        let class = self.0.get(&column).copied();
        self.0.iter().filter(move |(_, other)| Some(**other) == class).map(|(member, _)| *member)
    }
}

/// Returns the equalities within each input of an inner join that follow from those between the
/// inputs: `a = c AND b = c` gives `a = b`. Removes the equalities that they make redundant.
pub(super) fn localize_equalities(on: &mut Vec<Expr>, pushed: &[Expr], width: usize) -> Vec<Expr> {
    let pair = |expr: &Expr| Equality::of(expr).filter(|e| !e.matches_null)?.columns();
    let all = Classes::new(on.iter().chain(pushed).filter_map(pair));
    let mut known = Classes::new(pushed.iter().filter_map(pair));
    let mut derived = Vec::new();
    for expr in on.iter().filter(|expr| pair(expr).is_some()) {
        for operand in expr.operands() {
            let Some(column) = operand.as_column() else { continue };
            let first = all.members(column).find(|&other| (other < width) == (column < width));
            if let Some(first) = first
                && known.unite(first, column)
            {
                let first = Expr::column(first, operand.ty.clone());
                derived.push(Expr::compare(Comparison::Eq, first, operand.clone()));
            }
        }
    }
    on.retain(|expr| pair(expr).is_none_or(|(left, right)| known.unite(left, right)));
    derived
}

/// Returns conditions on single inputs that hold for every pair of rows that a join matches.
///
/// `on` is the join's condition, and `pushed` has the conjuncts that will filter its inputs.
pub(super) fn implied(join: &Join, on: &[Expr], pushed: [&[Expr]; 2]) -> Vec<Expr> {
    let width = join.left.width();
    let mut facts = pushed.concat();
    for (input, offset) in [(&join.left, 0), (&join.right, width)] {
        if let Node::Filter { condition, .. } = &input.node {
            let condition = scalar::remapped(condition.clone(), &|column| column + offset);
            facts.extend(condition.into_conjuncts());
        }
    }
    facts.extend_from_slice(on);

    let mut derived = copies(&facts);
    for conjunct in on {
        derived.extend(restriction(conjunct, &|column| column < width));
        derived.extend(restriction(conjunct, &|column| column >= width));
        // This lets an outer join below become an inner one.
        for column in scalar::non_null_columns(conjunct) {
            let (input, index) =
                if column < width { (&join.left, column) } else { (&join.right, column - width) };
            if is_padded(input, index) {
                derived.push(Expr::column(column, input.column(index).ty).null_test().negated());
            }
        }
    }
    derived.into_iter().flat_map(split).collect()
}

/// Copies the conditions on one column to the columns that equal it.
fn copies(facts: &[Expr]) -> Vec<Expr> {
    let classes = Classes::new(facts.iter().filter_map(|fact| Equality::of(fact)?.columns()));
    let mut derived = Vec::new();
    for fact in facts {
        let [column] = fact.columns()[..] else { continue };
        // Arithmetic could overflow for the other input, and a join rejects nulls itself.
        let is_worthwhile =
            !fact.any(&mut |part| matches!(part.kind, ExprKind::Call { .. } | ExprKind::IsNull(_)));
        if is_worthwhile && is_safe(fact) && scalar::is_determined_by(fact, &[column]) {
            let others = classes.members(column).filter(|&other| other != column);
            let others = others.take(MAX_COPIES - derived.len());
            derived.extend(others.map(|other| scalar::remapped(fact.clone(), &|_| other)));
        }
    }
    derived
}

/// Returns the part of a disjunction that restricts one input: `a = 1 AND b = 2 OR a = 3` gives
/// `a = 1 OR a = 3`.
fn restriction(conjunct: &Expr, is_input: &dyn Fn(usize) -> bool) -> Option<Expr> {
    let ExprKind::Or(operands) = &conjunct.kind else { return None };
    let applies = |part: &&Expr| {
        let columns = part.columns();
        !columns.is_empty() && columns.into_iter().all(is_input) && is_safe(part)
    };
    let restrict = |branch: &Expr| {
        let parts = Expr::and(scalar::conjuncts(branch).into_iter().filter(applies).cloned());
        (!scalar::is_true(&parts)).then_some(parts)
    };
    operands.iter().map(restrict).collect::<Option<_>>().map(disjunction)
}

/// Returns whether a copy of a condition can be evaluated for any row. A copy of a correlated
/// condition would make its subquery harder to remove.
fn is_safe(condition: &Expr) -> bool {
    scalar::is_immutable(condition)
        && !scalar::can_fail(condition)
        && !condition.any(&mut |part| matches!(part.kind, ExprKind::Outer { .. }))
}

/// Returns whether a column comes from an input that an outer join pads with nulls.
fn is_padded(plan: &Plan, column: usize) -> bool {
    match &plan.node {
        Node::Filter { input, .. } => is_padded(input, column),
        Node::Project { input, exprs } => {
            exprs[column].as_column().is_some_and(|column| is_padded(input, column))
        }
        Node::Join(Join { kind, left, right, .. }) => match column.checked_sub(left.width()) {
            None => matches!(kind, JoinKind::Right | JoinKind::Full) || is_padded(left, column),
            Some(column) => {
                matches!(kind, JoinKind::Left | JoinKind::Full) || is_padded(right, column)
            }
        },
        _ => false,
    }
}
