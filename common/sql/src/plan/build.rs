//! Constructors that compute the columns of a [`Plan`], and its traversal.
//!
//! A constructor adds exactly one operator, without simplifying it. The operator has the location
//! of its first input, unless [`Plan::at`] sets another. Column indexes must be those of the input.

use std::sync::Arc;

use sql_expr::aggregate::AggregateCall;
use sql_expr::window::{WindowCall, WindowFunction};
use sql_expr::{Expr, ExprKind, Param, SortKey};
use sql_types::{Field, Location, Type};

use super::{Aggregate, Expand, Join, JoinKind, JoinMode, Node, Over, Plan, SetCall};
use super::{Recursive, TimeWindow, TopN, WindowShape};
use crate::Relation;

/// PostgreSQL's name for a column that has none.
pub(crate) const UNNAMED: &str = "?column?";

/// The length at which the name of a computed column is cut. Such a name contains those of its
/// inputs, so it could otherwise grow exponentially.
const MAX_COMPUTED_NAME_BYTES: usize = 64;

impl Plan {
    /// Returns the plan of an operator, with its default column names.
    ///
    /// [`Node::Values`] takes its types from its first row, so use [`Plan::values`] if it has none.
    pub fn new(node: Node) -> Self {
        let columns = node.columns();
        let location = node.inputs().first().and_then(|input| input.location);
        Self { node, columns, location }
    }

    /// Reads all columns of a relation.
    pub fn scan(relation: Arc<Relation>) -> Self {
        let columns = (0..relation.columns.len()).collect();
        Self::new(Node::Scan { relation, columns })
    }

    pub fn values(columns: Vec<Field>, rows: Vec<Vec<Expr>>) -> Self {
        Self { node: Node::Values(rows), columns, location: None }
    }

    /// Returns one row without columns, which is the input of a `SELECT` without `FROM`.
    pub fn unit() -> Self {
        Self::values(Vec::new(), vec![Vec::new()])
    }

    /// Returns no rows.
    pub fn empty(columns: Vec<Field>) -> Self {
        Self::values(columns, Vec::new())
    }

    /// Returns the rows of all inputs, which have the same types, with the names of the first.
    pub fn union(inputs: Vec<Self>) -> Self {
        Self::new(Node::Union(inputs))
    }

    /// Reads the latest rows of the recursive query with this ID.
    pub fn work_table(id: usize, columns: Vec<Field>) -> Self {
        Self::new(Node::WorkTable { id, columns })
    }

    /// Continues these rows with those of `step`, which has the same types.
    #[must_use]
    pub fn recursive(self, id: usize, step: Self, is_distinct: bool) -> Self {
        let initial = Box::new(self);
        Self::new(Node::Recursive(Recursive { id, initial, step: Box::new(step), is_distinct }))
    }

    /// Computes `exprs`. A column reference keeps the name of its column.
    #[must_use]
    pub fn project(self, exprs: Vec<Expr>) -> Self {
        Self::new(Node::Project { input: Box::new(self), exprs })
    }

    /// Keeps these columns, in this order.
    #[must_use]
    pub fn select(self, columns: impl IntoIterator<Item = usize>) -> Self {
        let exprs = columns.into_iter().map(|index| self.column(index)).collect();
        self.project(exprs)
    }

    /// Keeps all columns and appends `exprs`.
    #[must_use]
    pub fn append(self, exprs: impl IntoIterator<Item = Expr>) -> Self {
        let exprs = self.column_exprs().into_iter().chain(exprs).collect();
        self.project(exprs)
    }

    #[must_use]
    pub fn filter(self, condition: Expr) -> Self {
        Self::new(Node::Filter { input: Box::new(self), condition })
    }

    /// Appends the results of set-returning functions, and drops the rows without any.
    #[must_use]
    pub fn expand(self, calls: Vec<SetCall>, has_ordinality: bool) -> Self {
        let input = Box::new(self);
        Self::new(Node::Expand(Expand { input, calls, has_ordinality, is_outer: false }))
    }

    #[must_use]
    pub fn aggregate(self, keys: Vec<usize>, calls: Vec<AggregateCall>) -> Self {
        Self::new(Node::Aggregate(Aggregate { input: Box::new(self), keys, calls }))
    }

    #[must_use]
    pub fn distinct(self) -> Self {
        let keys = (0..self.width()).collect();
        self.aggregate(keys, Vec::new())
    }

    /// Joins two inputs on a condition over the left columns followed by the right ones.
    #[must_use]
    pub fn join(self, kind: JoinKind, right: Self, condition: Expr, mode: JoinMode) -> Self {
        let left = Box::new(self);
        let right = Box::new(right);
        Self::new(Node::Join(Join { kind, left, right, keys: Vec::new(), condition, mode }))
    }

    #[must_use]
    pub fn over(self, partition: Vec<usize>, order: Vec<SortKey>, calls: Vec<WindowCall>) -> Self {
        Self::new(Node::Over(Over { input: Box::new(self), partition, order, calls }))
    }

    #[must_use]
    pub fn time_window(self, time: usize, shape: WindowShape) -> Self {
        Self::new(Node::TimeWindow(TimeWindow { input: Box::new(self), time, shape }))
    }

    #[must_use]
    pub fn sort(self, order: Vec<SortKey>) -> Self {
        Self::new(Node::Sort { input: Box::new(self), order })
    }

    /// Sets the location, if there is one.
    #[must_use]
    pub fn at(mut self, location: Option<Location>) -> Self {
        self.location = location.or(self.location);
        self
    }

    /// Replaces the names and modifiers of the columns. The types must be the same.
    #[must_use]
    pub fn with_columns(mut self, columns: Vec<Field>) -> Self {
        self.columns = columns;
        self
    }

    /// Names each column that has no name after its expression, for `EXPLAIN`.
    pub(crate) fn name_computed_columns(&mut self) {
        self.rewrite(&mut |Self { node, columns, .. }| {
            for (index, (column, default)) in columns.iter_mut().zip(node.columns()).enumerate() {
                if column.name != UNNAMED {
                    continue;
                }
                column.name = match &*node {
                    Node::Project { input, exprs } => computed_name(&exprs[index], &input.columns),
                    _ => default.name,
                };
            }
        });
    }

    /// Moves the plan out of a reference, and leaves an empty one.
    #[must_use]
    pub fn take(&mut self) -> Self {
        std::mem::replace(self, Self::empty(Vec::new()))
    }

    /// Returns the number of columns.
    pub fn width(&self) -> usize {
        self.columns.len()
    }

    /// Returns a reference to a column of the result.
    pub fn column(&self, index: usize) -> Expr {
        Expr::column(index, self.columns[index].ty.clone())
    }

    /// Returns a reference to each column of the result.
    pub fn column_exprs(&self) -> Vec<Expr> {
        (0..self.width()).map(|index| self.column(index)).collect()
    }

    pub fn inputs(&self) -> Vec<&Self> {
        self.node.inputs()
    }

    pub fn inputs_mut(&mut self) -> Vec<&mut Self> {
        match &mut self.node {
            Node::Scan { .. } | Node::Values(_) | Node::WorkTable { .. } => Vec::new(),
            Node::Project { input, .. }
            | Node::Filter { input, .. }
            | Node::Sort { input, .. }
            | Node::Limit { input, .. }
            | Node::Materialize { input, .. }
            | Node::Expand(Expand { input, .. })
            | Node::Aggregate(Aggregate { input, .. })
            | Node::TopN(TopN { input, .. })
            | Node::Over(Over { input, .. })
            | Node::TimeWindow(TimeWindow { input, .. }) => vec![&mut **input],
            Node::Join(join) => vec![&mut *join.left, &mut *join.right],
            Node::Recursive(recursive) => vec![&mut *recursive.initial, &mut *recursive.step],
            Node::Union(inputs) => inputs.iter_mut().collect(),
        }
    }

    /// Returns the expressions of this operator, without those of its inputs.
    pub fn exprs(&self) -> Vec<&Expr> {
        match &self.node {
            Node::Values(rows) => rows.iter().flatten().collect(),
            Node::Project { exprs, .. } => exprs.iter().collect(),
            Node::Filter { condition, .. } | Node::Join(Join { condition, .. }) => vec![condition],
            Node::Expand(expand) => expand.calls.iter().flat_map(|call| &call.args).collect(),
            Node::Aggregate(aggregate) => {
                aggregate.calls.iter().flat_map(AggregateCall::exprs).collect()
            }
            Node::Over(over) => over.calls.iter().flat_map(WindowCall::exprs).collect(),
            Node::Scan { .. }
            | Node::Union(_)
            | Node::TopN(_)
            | Node::TimeWindow(_)
            | Node::Sort { .. }
            | Node::Recursive(_)
            | Node::WorkTable { .. }
            | Node::Limit { .. }
            | Node::Materialize { .. } => Vec::new(),
        }
    }

    pub fn exprs_mut(&mut self) -> Vec<&mut Expr> {
        match &mut self.node {
            Node::Values(rows) => rows.iter_mut().flatten().collect(),
            Node::Project { exprs, .. } => exprs.iter_mut().collect(),
            Node::Filter { condition, .. } | Node::Join(Join { condition, .. }) => vec![condition],
            Node::Expand(expand) => {
                expand.calls.iter_mut().flat_map(|call| &mut call.args).collect()
            }
            Node::Aggregate(aggregate) => {
                aggregate.calls.iter_mut().flat_map(AggregateCall::exprs_mut).collect()
            }
            Node::Over(over) => over.calls.iter_mut().flat_map(WindowCall::exprs_mut).collect(),
            Node::Scan { .. }
            | Node::Union(_)
            | Node::TopN(_)
            | Node::TimeWindow(_)
            | Node::Sort { .. }
            | Node::Recursive(_)
            | Node::WorkTable { .. }
            | Node::Limit { .. }
            | Node::Materialize { .. } => Vec::new(),
        }
    }

    /// Returns whether `predicate` holds for this operator or for any below it.
    pub fn any(&self, predicate: &mut dyn FnMut(&Self) -> bool) -> bool {
        predicate(self) || self.inputs().into_iter().any(|input| input.any(predicate))
    }

    /// Calls `rewrite` for each operator, inputs first. It does not visit what `rewrite` inserts.
    pub fn rewrite(&mut self, rewrite: &mut dyn FnMut(&mut Self)) {
        for input in self.inputs_mut() {
            input.rewrite(rewrite);
        }
        rewrite(self);
    }
}

impl Node {
    fn inputs(&self) -> Vec<&Plan> {
        match self {
            Self::Scan { .. } | Self::Values(_) | Self::WorkTable { .. } => Vec::new(),
            Self::Project { input, .. }
            | Self::Filter { input, .. }
            | Self::Sort { input, .. }
            | Self::Limit { input, .. }
            | Self::Materialize { input, .. }
            | Self::Expand(Expand { input, .. })
            | Self::Aggregate(Aggregate { input, .. })
            | Self::TopN(TopN { input, .. })
            | Self::Over(Over { input, .. })
            | Self::TimeWindow(TimeWindow { input, .. }) => vec![&**input],
            Self::Join(join) => vec![&*join.left, &*join.right],
            Self::Recursive(recursive) => vec![&*recursive.initial, &*recursive.step],
            Self::Union(inputs) => inputs.iter().collect(),
        }
    }

    /// Returns the columns of the result, with their default names.
    pub fn columns(&self) -> Vec<Field> {
        match self {
            Self::Scan { relation, columns } => pick(&relation.columns, columns),
            Self::Values(rows) => {
                let first = rows.first().into_iter().flatten();
                first.map(|expr| field_of(expr, &[])).collect()
            }
            Self::Project { input, exprs } => {
                exprs.iter().map(|expr| field_of(expr, &input.columns)).collect()
            }
            Self::Filter { input, .. }
            | Self::Sort { input, .. }
            | Self::Limit { input, .. }
            | Self::Materialize { input, .. }
            | Self::Recursive(Recursive { initial: input, .. }) => input.columns.clone(),
            Self::WorkTable { columns, .. } => columns.clone(),
            Self::Expand(Expand { input, calls, has_ordinality, .. }) => {
                let ordinal = has_ordinality.then(|| Field::new("ordinality", Type::Int8));
                extended(input, calls.iter().flat_map(SetCall::columns).chain(ordinal))
            }
            Self::Aggregate(Aggregate { input, keys, calls }) => {
                let mut columns = pick(&input.columns, keys);
                columns.extend(calls.iter().map(|c| Field::new(c.function.name, c.ty.clone())));
                columns
            }
            Self::Join(Join { kind: JoinKind::Semi | JoinKind::Anti, left, .. }) => {
                left.columns.clone()
            }
            Self::Join(join) => extended(&join.left, join.right.columns.iter().cloned()),
            Self::Union(inputs) => union_columns(inputs),
            Self::TopN(top) => {
                extended(&top.input, top.has_rank.then(|| Field::new("rank", Type::Int8)))
            }
            Self::Over(over) => extended(&over.input, over.calls.iter().map(window_field)),
            Self::TimeWindow(TimeWindow { input, time, .. }) => {
                let ty = &input.columns[*time].ty;
                let bounds = ["window_start", "window_end"];
                extended(input, bounds.map(|name| Field::new(name, ty.clone())))
            }
        }
    }
}

impl SetCall {
    /// Returns the function's named columns, or else one column with the function's name.
    pub fn columns(&self) -> Vec<Field> {
        let function = self.function;
        if function.columns.is_empty() {
            return vec![Field::new(function.name, self.resolve(&function.returns))];
        }
        let columns = function.columns.iter();
        columns.map(|(name, param)| Field::new(*name, self.resolve(param))).collect()
    }

    fn resolve(&self, result: &Param) -> Type {
        let mut params = self.function.params.iter().zip(&self.args);
        let element = params.find_map(|(param, arg)| match param {
            Param::Exact(_) | Param::Any => None,
            Param::AnyArray | Param::AnyCompatibleArray => arg.ty.element().cloned(),
            Param::AnyElement | Param::AnyNonArray | Param::AnyCompatible => Some(arg.ty.clone()),
        });
        let element = element.unwrap_or(Type::Text);
        match result {
            Param::Exact(ty) => ty.clone(),
            Param::AnyArray | Param::AnyCompatibleArray => element.array(),
            Param::Any | Param::AnyElement | Param::AnyNonArray | Param::AnyCompatible => element,
        }
    }
}

/// Describes the result of an expression over the columns `input`.
pub(crate) fn field_of(expr: &Expr, input: &[Field]) -> Field {
    let ty = expr.ty.clone();
    match &expr.kind {
        ExprKind::Column(index) => match input.get(*index) {
            Some(field) => Field { ty, ..field.clone() },
            None => Field::new(UNNAMED, ty),
        },
        ExprKind::Cast { value, modifier, .. } => {
            Field { name: field_of(value, input).name, ty, modifier: *modifier }
        }
        _ => Field::new(UNNAMED, ty),
    }
}

fn computed_name(expr: &Expr, input: &[Field]) -> String {
    let mut name = expr.display_operand(input).to_string();
    if name.len() > MAX_COMPUTED_NAME_BYTES {
        name.truncate(name.floor_char_boundary(MAX_COMPUTED_NAME_BYTES));
        name.push_str("...");
    }
    name
}

fn pick(columns: &[Field], indexes: &[usize]) -> Vec<Field> {
    indexes.iter().map(|&index| columns[index].clone()).collect()
}

fn extended(input: &Plan, added: impl IntoIterator<Item = Field>) -> Vec<Field> {
    input.columns.iter().cloned().chain(added).collect()
}

/// A column keeps its modifier only if all inputs have it.
fn union_columns(inputs: &[Plan]) -> Vec<Field> {
    let mut columns = inputs.first().map_or_default(|first| first.columns.clone());
    for input in inputs {
        for (column, other) in columns.iter_mut().zip(&input.columns) {
            if column.modifier != other.modifier {
                column.modifier = None;
            }
        }
    }
    columns
}

fn window_field(call: &WindowCall) -> Field {
    let name = match &call.function {
        WindowFunction::Builtin { function, .. } => function.name,
        WindowFunction::Aggregate(aggregate) => aggregate.function.name,
    };
    Field::new(name, call.ty.clone())
}
