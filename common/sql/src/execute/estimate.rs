//! Rough estimates of the number of rows, by which a join chooses the input to hold.
//!
//! They never affect a result. After a bad estimate, the join tries its other input.

use super::Executor;
use crate::Plan;
use crate::optimize::scalar;
use crate::plan::{JoinKind, Node, TopN};

/// The rows of a relation whose source has no estimate.
const DEFAULT_ROWS: f64 = 1e6;
/// The part of its input that a filter keeps.
const FILTER_FRACTION: f64 = 0.25;
/// The groups or partitions for each row.
const GROUP_FRACTION: f64 = 0.1;
/// The results of a set-returning function or of a recursive query, for each row.
const EXPANSION_FACTOR: f64 = 10.0;

impl Executor<'_> {
    pub(super) fn estimate(&self, plan: &Plan) -> f64 {
        match &plan.node {
            Node::Scan { relation, .. } => {
                self.sources.estimate_rows(relation).map_or(DEFAULT_ROWS, |rows| rows as f64)
            }
            Node::Values(rows) => rows.len() as f64,
            Node::WorkTable { .. } => 1.0,
            Node::Filter { condition, .. } if scalar::is_never_true(condition) => 0.0,
            Node::Filter { input, .. } => self.estimate(input) * FILTER_FRACTION,
            Node::Expand(expand) => self.estimate(&expand.input) * EXPANSION_FACTOR,
            Node::Recursive(recursive) => self.estimate(&recursive.initial) * EXPANSION_FACTOR,
            Node::Aggregate(aggregate) if aggregate.keys.is_empty() => 1.0,
            Node::Aggregate(aggregate) => self.estimate(&aggregate.input) * GROUP_FRACTION,
            Node::TopN(TopN { input, partition, limit: Some(limit), .. }) => {
                let rows = self.estimate(input);
                if partition.is_empty() { rows.min(*limit as f64) } else { rows * GROUP_FRACTION }
            }
            Node::Limit { input, limit: Some(limit), .. } => {
                self.estimate(input).min(*limit as f64)
            }
            Node::Join(join) => match join.kind {
                JoinKind::Semi | JoinKind::Anti => self.estimate(&join.left),
                _ if join.keys.is_empty() => self.estimate(&join.left) * self.estimate(&join.right),
                _ => self.estimate(&join.left).max(self.estimate(&join.right)),
            },
            _ => plan.inputs().into_iter().map(|input| self.estimate(input)).sum(),
        }
    }
}
