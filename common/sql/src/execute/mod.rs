//! Runs a plan once, in memory, over complete inputs.
//!
//! Each operator passes its rows to a callback of its consumer, so scans, filters and projections
//! hold no rows. Joins hold their right input, and the other stateful operators their only one.
//!
//! The executor also runs plans that are not yet decorrelated or optimized, which makes it the
//! reference for those steps. Views share [`FixedWindows`], [`Expansion`] and [`compare_rows`] with
//! it.

mod budget;
mod expand;
mod groups;
mod join;
mod order;
mod source;
#[cfg(test)]
mod tests;
mod windows;

use std::cell::Cell;

use sql_expr::{Context, Expr};
use sql_types::{Datum, Error, Order, Result, SqlState, key};

pub use self::budget::{Budget, Limits, Reservation};
pub use self::expand::Expansion;
pub use self::order::{compare_peers, compare_rows};
pub use self::source::{Scan, Sources};
pub use self::windows::{FixedWindows, window_micros};
use crate::plan::{Expand, Node, TimeWindow, WindowShape};
use crate::relation::Definition;
use crate::{Plan, Relation};

/// The number of operators between the root and a source, including those of views.
const MAX_DEPTH: usize = 400;

pub type Row = Vec<Datum>;

const STEPS_PER_INTERRUPT_CHECK: u64 = 4096;

/// Returns the rows of `plan`. They are ordered only if its root is a `Sort` or a `TopN`, or a
/// projection of one.
///
/// # Errors
///
/// Fails with the first error of an expression or a source, or when it exceeds a limit.
pub fn run(
    plan: &Plan,
    sources: &dyn Sources,
    context: &Context,
    limits: Limits,
) -> Result<Vec<Row>> {
    let executor = Executor::new(sources, context, limits);
    let mut memory = executor.budget.reservation();
    executor.collect(plan, &mut memory)
}

/// Passes the rows of `plan` to `sink`, in the order of [`run`].
///
/// # Errors
///
/// Fails as [`run`] does, or with the error of `sink`.
pub fn stream(
    plan: &Plan,
    sources: &dyn Sources,
    context: &Context,
    limits: Limits,
    sink: &mut dyn FnMut(&[Datum]) -> Result<()>,
) -> Result<()> {
    Executor::new(sources, context, limits).run(plan, &mut |row| sink(&row))
}

/// Receives the rows of an operator.
type Sink<'a> = &'a mut dyn FnMut(Row) -> Result<()>;

struct Executor<'a> {
    sources: &'a dyn Sources,
    context: &'a Context,
    budget: Budget,
    max_steps: u64,
    steps: Cell<u64>,
    /// The number of active calls of [`Executor::run`].
    depth: Cell<usize>,
}

impl<'a> Executor<'a> {
    fn new(sources: &'a dyn Sources, context: &'a Context, limits: Limits) -> Self {
        let budget = Budget::new(limits.memory_bytes);
        let max_steps = limits.steps;
        Self { sources, context, budget, max_steps, steps: Cell::new(0), depth: Cell::new(0) }
    }

    fn step(&self) -> Result<()> {
        let steps = self.steps.get();
        if steps >= self.max_steps {
            let message = format!("the query processes more than {steps} rows");
            let error = Error::new(SqlState::ProgramLimitExceeded, message);
            return Err(error.with_hint("add a filter or a join condition"));
        }
        self.steps.set(steps + 1);
        if steps.is_multiple_of(STEPS_PER_INTERRUPT_CHECK) {
            self.sources.check_interrupt()?;
        }
        Ok(())
    }

    fn run(&self, plan: &Plan, sink: Sink<'_>) -> Result<()> {
        let depth = self.depth.get();
        if depth >= MAX_DEPTH {
            let message = format!("the query and its views nest more than {MAX_DEPTH} operators");
            return Err(Error::new(SqlState::StatementTooComplex, message));
        }
        self.step()?;
        self.depth.set(depth + 1);
        let result = self.run_operator(&plan.node, &mut |row| {
            self.step()?;
            sink(row)
        });
        self.depth.set(depth);
        result
    }

    fn run_operator(&self, node: &Node, sink: Sink<'_>) -> Result<()> {
        match node {
            Node::Scan { relation, columns } => self.scan(relation, columns, None, sink),
            Node::Values(rows) => rows.iter().try_for_each(|exprs| sink(self.eval(exprs, &[])?)),
            Node::Project { input, exprs } => {
                self.run(input, &mut |row| sink(self.eval(exprs, &row)?))
            }
            Node::Filter { input, condition } => {
                let sink = &mut |row: Row| {
                    if condition.is_true(&row, self.context)? { sink(row) } else { Ok(()) }
                };
                match &input.node {
                    Node::Scan { relation, columns } => {
                        self.scan(relation, columns, Some(condition), sink)
                    }
                    _ => self.run(input, sink),
                }
            }
            Node::Expand(expand) => self.expand(expand, sink),
            Node::Aggregate(aggregate) => self.aggregate(aggregate, sink),
            Node::Join(join) => self.join(join, sink),
            Node::Union(inputs) => inputs.iter().try_for_each(|input| self.run(input, sink)),
            Node::TopN(top) => self.top_n(top, sink),
            Node::Over(over) => self.over(over, sink),
            Node::TimeWindow(TimeWindow { input, time, shape }) => match shape {
                WindowShape::Fixed { size, slide, offset } => {
                    let windows = FixedWindows::new(*size, *slide, *offset)?;
                    self.fixed_windows(input, *time, windows, sink)
                }
                WindowShape::Session { gap, partition } => {
                    self.sessions(input, *time, window_micros(*gap)?, partition, sink)
                }
            },
            Node::Sort { input, order } => {
                let mut memory = self.budget.reservation();
                let mut rows = self.collect(input, &mut memory)?;
                rows.sort_unstable_by(|left, right| compare_rows(order, left, right));
                drop(memory);
                rows.into_iter().try_for_each(sink)
            }
        }
    }

    fn collect(&self, plan: &Plan, memory: &mut Reservation<'_>) -> Result<Vec<Row>> {
        let mut rows = Vec::new();
        self.run(plan, &mut |row| {
            memory.add_row(&row)?;
            rows.push(row);
            Ok(())
        })?;
        Ok(rows)
    }

    fn eval(&self, exprs: &[Expr], row: &[Datum]) -> Result<Row> {
        exprs.iter().map(|expr| expr.eval(row, self.context)).collect()
    }

    fn scan(
        &self,
        relation: &Relation,
        columns: &[usize],
        filter: Option<&Expr>,
        sink: Sink<'_>,
    ) -> Result<()> {
        if let Definition::View(view) = &relation.definition {
            return self.run(&view.plan, &mut |row| sink(pick(&row, columns)));
        }
        let scan = Scan { relation, columns, filter, context: self.context, budget: &self.budget };
        self.sources.scan(&scan, &mut |row| {
            if row.len() != columns.len() {
                return Err(Error::internal("a scan returned a row of the wrong length"));
            }
            self.step()?;
            sink(row.to_vec())
        })
    }

    fn expand(&self, expand: &Expand, sink: Sink<'_>) -> Result<()> {
        self.run(&expand.input, &mut |row| {
            let mut expansion = Expansion::new(expand, &row, self.context)?;
            loop {
                let mut output = row.clone();
                if !expansion.append_next(&mut output)? {
                    return Ok(());
                }
                sink(output)?;
            }
        })
    }

    fn fixed_windows(
        &self,
        input: &Plan,
        time: usize,
        windows: FixedWindows,
        sink: Sink<'_>,
    ) -> Result<()> {
        self.run(input, &mut |row| {
            let time = &row[time];
            if time.is_null() {
                return sink(concat(&row, &[Datum::Null, Datum::Null]));
            }
            windows.assign(time.as_timestamp()?)?.try_for_each(|(start, end)| {
                sink(concat(&row, &[windows::bound(time, start), windows::bound(time, end)]))
            })
        })
    }
}

fn pick(row: &[Datum], columns: &[usize]) -> Row {
    columns.iter().map(|&column| row[column].clone()).collect()
}

fn concat(left: &[Datum], right: &[Datum]) -> Row {
    [left, right].concat()
}

/// Returns bytes that are equal exactly if these columns are not distinct.
fn encode_key(row: &[Datum], columns: &[usize]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for &column in columns {
        key::encode(&row[column], Order::ASCENDING, &mut bytes);
    }
    bytes
}
