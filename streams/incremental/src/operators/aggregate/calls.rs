//! The calls of an aggregate: how each is computed, and its input values for a row.

use std::ops::Range;

use sql::plan::Aggregate;
use sql_expr::aggregate::{Accumulator, AggregateCall, AggregateKind, Strategy};
use sql_expr::{Body, Context, Expr, ExprKind, Table};
use sql_types::{Datum, Error, Order, Result, Type};

/// The way in which a call is computed. An index refers to the accumulators or to the extremes of
/// a [`Summary`](super::summary::Summary).
#[derive(Clone, Copy, Debug)]
pub(super) enum Method {
    /// `count(*)`, which every group has anyway.
    RowCount,
    /// An accumulator of all values.
    Additive { index: usize },
    /// The first value in `order` so far. It cannot be retracted.
    Extreme { index: usize, order: Order },
    /// An accumulator of one of each set of equal values. With `has_variants`, the result depends
    /// on which one that is.
    Distinct { index: usize, has_variants: bool },
    /// The first of all stored values in this order.
    First(Order),
    /// A function of all stored values.
    Sorted,
}

#[derive(Debug)]
pub(super) struct Call {
    pub call: AggregateCall,
    pub method: Method,
}

/// The calls of an aggregate.
///
/// Equal keys can differ, as `1.0` and `1.00` do. A group shows the least of those that its rows
/// have, which is computed by an additional last call: `any_value(ROW(keys))`.
#[derive(Debug)]
pub(super) struct Calls {
    pub all: Vec<Call>,
    /// Whether no row is ever retracted.
    pub is_append_only: bool,
    /// The accumulators of an empty group.
    pub accumulators: Vec<Accumulator>,
    pub extreme_count: usize,
    /// The positions of the keys that the additional call computes.
    variable_keys: Vec<usize>,
}

impl Calls {
    pub(super) fn new(node: &Aggregate, is_append_only: bool) -> Result<Self> {
        let columns = &node.input.columns;
        let variable_keys: Vec<usize> = (0..node.keys.len())
            .filter(|position| !columns[node.keys[*position]].ty.has_unique_representation())
            .collect();
        let mut all = node.calls.clone();
        if !variable_keys.is_empty() {
            let keys: Vec<_> = variable_keys.iter().map(|position| node.keys[*position]).collect();
            all.push(least_record(node, &keys)?);
        }
        let mut calls = Self {
            all: Vec::new(),
            is_append_only,
            accumulators: Vec::new(),
            extreme_count: 0,
            variable_keys,
        };
        for call in all {
            let method = calls.add_state(&call)?;
            calls.all.push(Call { call, method });
        }
        Ok(calls)
    }

    /// Chooses the method of a call, and reserves its place in a summary.
    fn add_state(&mut self, call: &AggregateCall) -> Result<Method> {
        let is_count = matches!(call.function.body, Body::Aggregate(AggregateKind::Count));
        Ok(match call.strategy() {
            Strategy::Additive if is_count && call.exprs().is_empty() => Method::RowCount,
            Strategy::Additive => {
                let index = self.accumulators.len();
                self.accumulators.push(Accumulator::new(call)?);
                if call.is_distinct {
                    let are_unique = call.args.iter().all(|arg| arg.ty.has_unique_representation());
                    Method::Distinct { index, has_variants: !is_count && !are_unique }
                } else {
                    Method::Additive { index }
                }
            }
            Strategy::First(order) if self.is_append_only => {
                let index = self.extreme_count;
                self.extreme_count += 1;
                Method::Extreme { index, order }
            }
            Strategy::First(order) => Method::First(order),
            Strategy::Sorted => Method::Sorted,
        })
    }

    /// Returns whether any call needs more than a summary. If none does, summaries can be merged.
    pub(super) fn has_collections(&self) -> bool {
        self.all.iter().any(|call| {
            matches!(call.method, Method::Distinct { .. } | Method::First(_) | Method::Sorted)
        })
    }

    /// Returns whether a row changes an existing group only if it has a new extreme.
    pub(super) fn has_only_extremes(&self) -> bool {
        self.is_append_only && self.extreme_count == self.all.len()
    }

    /// Turns the keys and the results of all calls into an output row.
    pub(super) fn finish_row(&self, row: &mut Vec<Datum>) -> Result<()> {
        if self.variable_keys.is_empty() {
            return Ok(());
        }
        // The result is null only if a retraction has overtaken its insertion.
        if let Some(least) = row.pop().filter(|least| !least.is_null()) {
            for (position, value) in self.variable_keys.iter().zip(least.as_record()?) {
                row[*position] = value.clone();
            }
        }
        Ok(())
    }
}

/// Returns `any_value(ROW(columns))`.
fn least_record(node: &Aggregate, columns: &[usize]) -> Result<AggregateCall> {
    let Some(function) = Table::get().overloads("any_value").pop() else {
        return Err(Error::internal("the function any_value is missing"));
    };
    let fields = columns.iter().map(|column| node.input.columns[*column].clone());
    let ty = Type::Record(fields.collect());
    let values = columns.iter().map(|column| node.input.column(*column)).collect();
    let args = vec![Expr::new(ExprKind::Record(values), ty.clone())];
    Ok(AggregateCall { function, args, is_distinct: false, filter: None, order: Vec::new(), ty })
}

/// The kind of rows that an aggregate reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Form {
    /// The rows of the query.
    #[default]
    Rows,
    /// The keys, followed by the columns of a [`Summary`](super::summary::Summary).
    Partials,
}

/// The input values of all calls for one row.
#[derive(Debug, Default)]
pub(super) struct Inputs {
    pub form: Form,
    /// The net number of the query's rows that the values stand for.
    pub rows: i64,
    values: Vec<Datum>,
    /// The index and the values of each call that accepts the row.
    accepted: Vec<(usize, Range<usize>)>,
}

impl Inputs {
    /// Evaluates the calls for a row of the query. An error belongs to the row.
    #[inline]
    pub(super) fn evaluate(
        &mut self,
        calls: &Calls,
        row: &[Datum],
        weight: i64,
        context: &Context,
    ) -> Result<()> {
        self.reset(Form::Rows, weight);
        for (index, Call { call, method }) in calls.all.iter().enumerate() {
            let start = self.values.len();
            if !matches!(method, Method::RowCount) && call.input(row, context, &mut self.values)? {
                self.accepted.push((index, start..self.values.len()));
            }
        }
        Ok(())
    }

    /// Reads the columns of a summary.
    pub(super) fn read_partial(&mut self, calls: &Calls, columns: &[Datum]) -> Result<()> {
        let (rows, states) = columns.split_first().ok_or_else(|| Error::corrupted("aggregate"))?;
        self.reset(Form::Partials, rows.as_int8()?);
        let all = calls.all.iter().enumerate();
        let with_state = all.filter(|(_, call)| !matches!(call.method, Method::RowCount));
        for ((index, _), state) in with_state.zip(states) {
            if !state.is_null() {
                let start = self.values.len();
                self.values.push(state.clone());
                self.accepted.push((index, start..self.values.len()));
            }
        }
        Ok(())
    }

    #[inline]
    fn reset(&mut self, form: Form, rows: i64) {
        self.form = form;
        self.rows = rows;
        self.values.clear();
        self.accepted.clear();
    }

    /// Returns the index and the values of each call that accepts the row.
    #[inline]
    pub(super) fn accepted(&self) -> impl Iterator<Item = (usize, &[Datum])> {
        self.accepted.iter().map(|(index, range)| (*index, &self.values[range.clone()]))
    }
}
