//! Facts that hold for the result of a plan, whatever its inputs contain.
//!
//! The analysis is conservative: it can miss a key, or report a column as nullable that never is.
//! `Outer` expressions count as constants, so the facts about a subquery hold for each outer row.

use std::collections::HashMap;

use sql_expr::aggregate::{AggregateCall, AggregateKind};
use sql_expr::window::{WindowCall, WindowFunction, WindowKind};
use sql_expr::{Body, Expr, ExprKind};

use super::{Aggregate, Join, JoinKind, JoinMode, Node, Plan, Ranking, TimeWindow, TopN};
use super::{Over, WindowShape};
use crate::Relation;
use crate::optimize::scalar::{self, Equality};
use crate::relation::Definition;

/// The number of keys that are kept for an operator. The shortest ones are preferred.
const MAX_KEYS: usize = 16;

/// Nothing is derived from operators at a greater depth, which includes those of views.
const MAX_DEPTH: usize = 256;

impl Plan {
    /// Returns sets of columns in which no two rows are equal, where null equals null.
    ///
    /// Each set is sorted, and the shortest is first. An empty set means at most one row.
    pub fn keys(&self) -> Vec<Vec<usize>> {
        self.properties().keys
    }

    /// Returns whether no two rows are equal in these columns.
    pub fn is_unique(&self, columns: &[usize]) -> bool {
        self.properties().is_unique(columns)
    }

    pub fn is_nullable(&self, column: usize) -> bool {
        self.nullable_columns().get(column).copied().unwrap_or(true)
    }

    /// Returns whether each column can be null.
    pub fn nullable_columns(&self) -> Vec<bool> {
        self.properties().nullable
    }

    /// Returns whether all rows are equal in a column.
    pub fn is_constant(&self, column: usize) -> bool {
        self.properties().constant.get(column).copied().unwrap_or(false)
    }

    pub fn has_exactly_one_row(&self) -> bool {
        match &self.node {
            Node::Values(rows) => rows.len() == 1,
            Node::Aggregate(aggregate) => aggregate.keys.is_empty(),
            Node::Project { input, .. } | Node::Sort { input, .. } => input.has_exactly_one_row(),
            Node::Over(over) => over.input.has_exactly_one_row(),
            Node::Join(Join { kind: JoinKind::Inner, left, right, keys, condition, .. }) => {
                let is_product = keys.is_empty() && scalar::is_true(condition);
                is_product && left.has_exactly_one_row() && right.has_exactly_one_row()
            }
            _ => false,
        }
    }

    fn properties(&self) -> Properties {
        Analysis::default().plan(self)
    }
}

#[derive(Clone, Default)]
struct Properties {
    keys: Vec<Vec<usize>>,
    nullable: Vec<bool>,
    constant: Vec<bool>,
}

impl Properties {
    fn unknown(width: usize) -> Self {
        Self { keys: Vec::new(), nullable: vec![true; width], constant: vec![false; width] }
    }

    fn width(&self) -> usize {
        self.nullable.len()
    }

    fn is_unique(&self, columns: &[usize]) -> bool {
        self.keys.iter().any(|key| is_subset(key, columns))
    }

    fn push_column(&mut self, is_nullable: bool) {
        self.nullable.push(is_nullable);
        self.constant.push(false);
    }

    /// Accounts for rows that are repeated, and that differ in `column`.
    fn extend_keys(&mut self, column: usize) {
        self.keys.iter_mut().for_each(|key| key.push(column));
    }

    /// Adds the keys in which one of two columns that determine each other replaces the other.
    fn equate(&mut self, first: usize, second: usize) {
        for (from, to) in [(first, second), (second, first)] {
            let replace = |key: &Vec<usize>| -> Vec<usize> {
                key.iter().map(|&column| if column == from { to } else { column }).collect()
            };
            let variants: Vec<_> = self.keys.iter().map(replace).collect();
            self.keys.extend(variants);
        }
        self.normalize();
    }

    fn normalize(&mut self) {
        let mut candidates = std::mem::take(&mut self.keys);
        for key in &mut candidates {
            key.retain(|&column| !self.constant[column]);
            key.sort_unstable();
            key.dedup();
        }
        candidates.sort_by(|left, right| left.len().cmp(&right.len()).then(left.cmp(right)));
        for key in candidates {
            if self.keys.len() < MAX_KEYS && !self.is_unique(&key) {
                self.keys.push(key);
            }
        }
        if self.is_unique(&[]) {
            self.constant.fill(true);
        }
    }

    fn filter(&mut self, condition: &Expr) {
        for column in scalar::non_null_columns(condition) {
            self.nullable[column] = false;
        }
        for equality in scalar::conjuncts(condition).into_iter().filter_map(Equality::of) {
            if let Some((left, right)) = equality.columns() {
                self.equate(left, right);
            }
            for (column, value) in
                [(equality.left, equality.right), (equality.right, equality.left)]
            {
                if let Some(column) = carried_column(column)
                    && scalar::is_constant(value)
                {
                    self.constant[column] = true;
                }
            }
        }
    }

    /// Returns the properties of columns that each carry a column of the input, or none.
    fn select(&self, sources: &[Option<usize>]) -> Self {
        let position = |column: &usize| sources.iter().position(|source| *source == Some(*column));
        let mut result = Self {
            keys: self.keys.iter().filter_map(|key| key.iter().map(position).collect()).collect(),
            nullable: sources.iter().map(|s| s.is_none_or(|s| self.nullable[s])).collect(),
            constant: sources.iter().map(|s| s.is_some_and(|s| self.constant[s])).collect(),
        };
        for (index, source) in sources.iter().enumerate() {
            if let Some(first) = source.as_ref().and_then(position).filter(|&first| first < index) {
                result.equate(first, index);
            }
        }
        result
    }

    fn pick(&self, columns: &[usize]) -> Self {
        self.select(&columns.iter().copied().map(Some).collect::<Vec<_>>())
    }

    fn project(&self, exprs: &[Expr]) -> Self {
        let mut result = self.select(&exprs.iter().map(carried_column).collect::<Vec<_>>());
        for (index, expr) in exprs.iter().enumerate() {
            result.nullable[index] = scalar::is_nullable(expr, &self.nullable);
            result.constant[index] |= scalar::is_constant(expr);
        }
        result
    }

    fn aggregate(&self, Aggregate { keys, calls, .. }: &Aggregate) -> Self {
        let mut result = self.pick(keys);
        result.keys.push((0..keys.len()).collect());
        for call in calls {
            result.push_column(self.is_aggregate_nullable(call, !keys.is_empty()));
        }
        result
    }

    fn is_aggregate_nullable(&self, call: &AggregateCall, has_rows: bool) -> bool {
        use AggregateKind::{Avg, Count, Max, Min, Sum};
        match call.function.body {
            Body::Aggregate(Count) => false,
            Body::Aggregate(Sum | Avg | Min | Max) if has_rows && call.filter.is_none() => {
                call.args.iter().any(|arg| scalar::is_nullable(arg, &self.nullable))
            }
            _ => true,
        }
    }

    fn top_n(mut self, top: &TopN) -> Self {
        let rank = self.width();
        if top.has_rank {
            self.push_column(false);
        }
        if top.ranking == Ranking::RowNumber && top.limit.is_some_and(|limit| limit <= 1) {
            self.keys.push(top.partition.clone());
        } else if top.ranking == Ranking::RowNumber && top.has_rank {
            self.keys.push([top.partition.as_slice(), &[rank]].concat());
        }
        self
    }

    fn over(mut self, over: &Over) -> Self {
        for call in &over.calls {
            let ranking = Ranking::of(call);
            if ranking == Some(Ranking::RowNumber) {
                let number = self.width();
                self.keys.push([over.partition.as_slice(), &[number]].concat());
            }
            self.push_column(ranking.is_none());
        }
        self
    }

    fn time_window(mut self, window: &TimeWindow) -> Self {
        let start = self.width();
        let is_nullable = self.nullable[window.time];
        self.push_column(is_nullable);
        self.push_column(is_nullable);
        if let WindowShape::Fixed { size, slide, .. } = window.shape {
            if size.span() > slide.span() {
                self.extend_keys(start);
            }
            self.equate(start, start + 1);
        }
        self
    }

    fn join(mut left: Self, right: Self, join: &Join) -> Self {
        let width = left.width();
        let condition = join.full_condition();
        if matches!(join.kind, JoinKind::Semi | JoinKind::Anti) {
            let non_null = scalar::non_null_columns(&condition).into_iter();
            for column in non_null.filter(|&column| column < width) {
                left.nullable[column] &= join.kind == JoinKind::Anti;
            }
            return left;
        }

        let pads_left = matches!(join.kind, JoinKind::Right | JoinKind::Full);
        let pads_right = matches!(join.kind, JoinKind::Left | JoinKind::Full);
        // In the other modes, each left row sees a different right input.
        let is_regular = join.mode == JoinMode::Regular;
        let (left_columns, right_columns) = equated_columns(&condition, width);
        let shift = |key: &Vec<usize>| key.iter().map(|column| column + width).collect::<Vec<_>>();

        let mut result = Self::default();
        if !pads_left && right.is_unique(&right_columns) {
            result.keys.extend(left.keys.iter().cloned());
        }
        if !pads_right && is_regular && left.is_unique(&left_columns) {
            result.keys.extend(right.keys.iter().map(shift));
        }
        for left_key in &left.keys {
            for right_key in &right.keys {
                // A full join pads both sides, so two rows whose keys are null would be equal.
                let can_be_null = left_key.iter().all(|&column| left.nullable[column])
                    && right_key.iter().all(|&column| right.nullable[column]);
                if !(join.kind == JoinKind::Full && can_be_null) {
                    result.keys.push([left_key.clone(), shift(right_key)].concat());
                }
            }
        }
        result.nullable.extend(left.nullable.iter().map(|&nullable| nullable || pads_left));
        result.nullable.extend(right.nullable.iter().map(|&nullable| nullable || pads_right));
        result.constant.extend(left.constant.iter().map(|&constant| constant && !pads_left));
        let keeps_right_constants = !pads_right && is_regular;
        result.constant.extend(right.constant.iter().map(|&c| c && keeps_right_constants));
        if join.kind == JoinKind::Inner {
            result.filter(&condition);
        }
        result
    }
}

impl Join {
    /// Returns the equalities of the keys and the rest of the condition as one expression.
    pub fn full_condition(&self) -> Expr {
        let width = self.left.width();
        let keys = self.keys.iter().map(|key| {
            let left = self.left.column(key.left);
            let right = Expr::column(width + key.right, left.ty.clone());
            Equality { left: &left, right: &right, matches_null: key.matches_null }.to_expr()
        });
        Expr::and(keys.chain([self.condition.clone()]))
    }
}

impl Ranking {
    /// Returns the ranking that a window function computes, if it is one.
    pub fn of(call: &WindowCall) -> Option<Self> {
        let WindowFunction::Builtin { function, .. } = &call.function else { return None };
        match function.body {
            Body::Window(WindowKind::RowNumber) => Some(Self::RowNumber),
            Body::Window(WindowKind::Rank) => Some(Self::Rank),
            Body::Window(WindowKind::DenseRank) => Some(Self::DenseRank),
            _ => None,
        }
    }
}

/// Derives properties from the leaves to the root.
#[derive(Default)]
struct Analysis {
    /// Without this cache, views that each read the previous one twice would take exponential time.
    views: HashMap<String, Properties>,
    depth: usize,
}

impl Analysis {
    fn plan(&mut self, plan: &Plan) -> Properties {
        if self.depth >= MAX_DEPTH {
            return Properties::unknown(plan.width());
        }
        self.depth += 1;
        let mut properties = self.operator(plan);
        self.depth -= 1;
        properties.normalize();
        properties
    }

    fn operator(&mut self, plan: &Plan) -> Properties {
        match &plan.node {
            Node::Scan { relation, columns } => self.relation(relation).pick(columns),
            Node::Values(rows) => {
                let mut result = Properties::unknown(plan.width());
                result.keys.extend((rows.len() <= 1).then(Vec::new));
                for (column, nullable) in result.nullable.iter_mut().enumerate() {
                    *nullable = rows.iter().any(|row| scalar::is_nullable(&row[column], &[]));
                }
                result
            }
            Node::Project { input, exprs } => self.plan(input).project(exprs),
            Node::Filter { input, condition } => {
                let mut result = self.plan(input);
                result.filter(condition);
                result
            }
            Node::Expand(expand) => {
                let mut result = self.plan(&expand.input);
                result.nullable.resize(plan.width(), true);
                result.constant.resize(plan.width(), false);
                if expand.has_ordinality {
                    let ordinal = plan.width() - 1;
                    result.nullable[ordinal] = expand.is_outer;
                    result.extend_keys(ordinal);
                } else {
                    result.keys.clear();
                }
                result
            }
            Node::Aggregate(aggregate) => self.plan(&aggregate.input).aggregate(aggregate),
            Node::Join(join) => {
                Properties::join(self.plan(&join.left), self.plan(&join.right), join)
            }
            Node::Union(inputs) => {
                let mut result = Properties::unknown(plan.width());
                let inputs: Vec<_> = inputs.iter().map(|input| self.plan(input)).collect();
                for (column, nullable) in result.nullable.iter_mut().enumerate() {
                    *nullable = inputs.iter().any(|input| input.nullable[column]);
                }
                result
            }
            Node::TopN(top) => self.plan(&top.input).top_n(top),
            Node::Over(over) => self.plan(&over.input).over(over),
            Node::TimeWindow(window) => self.plan(&window.input).time_window(window),
            Node::Sort { input, .. }
            | Node::Limit { input, .. }
            | Node::Materialize { input, .. } => self.plan(input),
            Node::Recursive(_) | Node::WorkTable { .. } => Properties::unknown(plan.width()),
        }
    }

    fn relation(&mut self, relation: &Relation) -> Properties {
        match &relation.definition {
            Definition::Source(source) => {
                let mut result = Properties::unknown(relation.columns.len());
                result.keys.extend(source.primary_key.clone());
                for &column in &source.not_null {
                    result.nullable[column] = false;
                }
                result
            }
            Definition::System => Properties::unknown(relation.columns.len()),
            Definition::View(view) => {
                if let Some(known) = self.views.get(&relation.name) {
                    return known.clone();
                }
                let result = self.plan(&view.plan);
                self.views.insert(relation.name.clone(), result.clone());
                result
            }
        }
    }
}

/// Returns the column whose values `expr` carries, possibly converted, without merging any.
fn carried_column(expr: &Expr) -> Option<usize> {
    match &expr.kind {
        ExprKind::Cast { value, modifier: None, .. }
            if scalar::is_injective_cast(&value.ty, &expr.ty) =>
        {
            carried_column(value)
        }
        _ => expr.as_column(),
    }
}

/// Returns the columns of each input of a join that a row of the other input determines.
fn equated_columns(condition: &Expr, width: usize) -> (Vec<usize>, Vec<usize>) {
    let mut left = Vec::new();
    let mut right = Vec::new();
    for conjunct in scalar::conjuncts(condition) {
        if let Some(equality) = Equality::across(conjunct, &|column| column < width) {
            left.extend(carried_column(equality.left));
            right.extend(carried_column(equality.right).map(|column| column - width));
        }
    }
    (left, right)
}

fn is_subset(columns: &[usize], others: &[usize]) -> bool {
    columns.iter().all(|column| others.contains(column))
}
