//! Reorders inner joins to avoid joins without keys.
//!
//! The written order is the user's means of tuning a view, so it only changes if another order has
//! fewer such joins. Each input is then joined as early as an equality connects it to the earlier
//! ones.

use std::ops::Range;

use sql_expr::Expr;

use super::scalar::{self, Equality};
use crate::Plan;
use crate::plan::{Join, JoinKind, JoinMode, Node};

/// Leaves the conditions of reordered joins in a filter above them.
pub(super) fn run(plan: &mut Plan) {
    let mut region = Region::default();
    region.add(plan, 0);
    if region.inputs.len() == 1 {
        return plan.inputs_mut().into_iter().for_each(run);
    }
    let components = region.components();
    let is_better = components.len() - 1 < region.keyless_joins;
    let columns = plan.columns.clone();
    let location = plan.location;
    let mut inputs = inputs_of(plan);
    inputs.iter_mut().for_each(|input| run(input));
    if !is_better {
        return;
    }

    let product = |left: Plan, right: Plan| {
        left.join(JoinKind::Inner, right, Expr::boolean(true), JoinMode::Regular).at(location)
    };
    let mut join_all =
        |members: &Vec<usize>| members.iter().map(|&index| inputs[index].take()).reduce(product);
    let Some(joined) = components.iter().filter_map(&mut join_all).reduce(product) else { return };
    let mut positions = vec![0; columns.len()];
    let order = components.iter().flatten().flat_map(|&index| region.inputs[index].clone());
    for (position, column) in order.enumerate() {
        positions[column] = position;
    }
    let condition = scalar::remapped(Expr::and(region.conjuncts), &|column| positions[column]);
    *plan = joined.filter(condition).select(positions).with_columns(columns);
}

/// A tree of adjacent inner joins, in the column numbers of its result.
#[derive(Default)]
struct Region {
    /// The columns of each input.
    inputs: Vec<Range<usize>>,
    conjuncts: Vec<Expr>,
    keyless_joins: usize,
}

impl Region {
    fn add(&mut self, plan: &Plan, offset: usize) {
        let join = match &plan.node {
            Node::Join(join) if is_movable(join) => join,
            _ => return self.inputs.push(offset..offset + plan.width()),
        };
        let width = join.left.width();
        self.add(&join.left, offset);
        self.add(&join.right, offset + width);
        let conjuncts = scalar::conjuncts(&join.condition);
        if !conjuncts.iter().any(|c| Equality::across(c, &|column| column < width).is_some()) {
            self.keyless_joins += 1;
        }
        self.conjuncts.push(scalar::remapped(join.condition.clone(), &|column| column + offset));
    }

    /// Returns the groups of inputs that equalities connect, each in the order in which to join it.
    fn components(&self) -> Vec<Vec<usize>> {
        let inputs_read = |expr: &Expr| -> Vec<usize> {
            let input = |column| self.inputs.partition_point(|range| range.end <= column);
            expr.columns().into_iter().map(input).collect()
        };
        let mut edges = Vec::new();
        let conjuncts = self.conjuncts.iter().flat_map(scalar::conjuncts);
        for equality in conjuncts.filter_map(Equality::of) {
            let left = inputs_read(equality.left);
            let right = inputs_read(equality.right);
            if !left.is_empty() && !right.is_empty() {
                edges.push((left.clone(), right.clone()));
                edges.push((right, left));
            }
        }
        let connects = |joined: &[usize], next: usize| {
            edges.iter().any(|(from, to)| {
                to.iter().all(|&input| input == next) && from.iter().all(|i| joined.contains(i))
            })
        };

        let mut remaining: Vec<_> = (0..self.inputs.len()).collect();
        let mut components = Vec::new();
        while !remaining.is_empty() {
            let mut joined = vec![remaining.remove(0)];
            while let Some(index) = remaining.iter().position(|&next| connects(&joined, next)) {
                joined.push(remaining.remove(index));
            }
            components.push(joined);
        }
        components
    }
}

fn is_movable(join: &Join) -> bool {
    join.kind == JoinKind::Inner && join.mode == JoinMode::Regular
}

fn inputs_of(plan: &mut Plan) -> Vec<&mut Plan> {
    if matches!(&plan.node, Node::Join(join) if is_movable(join)) {
        plan.inputs_mut().into_iter().flat_map(inputs_of).collect()
    } else {
        vec![plan]
    }
}
