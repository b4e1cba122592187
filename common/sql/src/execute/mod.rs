//! Runs a plan once, over complete inputs of any size.
//!
//! Each operator passes borrowed rows to a callback of its consumer, and copies only what it holds:
//!
//! | Operator | Holds |
//! |---|---|
//! | Scan, filter, projection, union, `LIMIT` without an order | Nothing |
//! | Aggregate | The key and the accumulators of each group |
//! | Top-N | At most twice the rows of its result |
//! | Join | Its smaller input |
//! | Recursive query | The rows of two iterations, and for `UNION` the keys of all rows |
//! | Sort, window functions, sessions | Their input |
//!
//! The executor also runs plans that are not yet decorrelated or optimized, which makes it the
//! reference for those steps. Views share [`FixedWindows`], [`Expansion`] and [`compare_rows`] with
//! it.
//!
//! # Invariants
//!
//! - Memory that grows with the input is reserved from the [`Budget`]. Nothing spills to disk.
//! - Each loop whose length depends on the input counts steps, and so can be interrupted.

mod aggregate;
mod budget;
mod buffer;
mod estimate;
mod expand;
mod join;
mod order;
mod partitions;
mod repeat;
mod source;
#[cfg(test)]
mod tests;
mod top_n;
mod windows;

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::ops::ControlFlow;
use std::rc::Rc;

use sql_expr::{Context, Expr};
use sql_types::{Datum, Error, Result, SqlState};

pub use self::budget::{Budget, Limits, Reservation};
use self::buffer::Buffer;
pub use self::expand::Expansion;
pub use self::order::{compare_peers, compare_rows};
pub use self::source::{Scan, Sources};
pub use self::windows::{FixedWindows, window_micros};
use crate::optimize::scalar;
use crate::plan::{Expand, Node, TimeWindow, WindowShape};
use crate::relation::Definition;
use crate::{Plan, Relation};

/// The number of operators that are active at one time, including those of views.
const MAX_DEPTH: usize = 400;

const STEPS_PER_INTERRUPT_CHECK: u64 = 1024;

pub type Row = Vec<Datum>;

/// Returns the rows of `plan`. They are ordered only if the query orders them.
///
/// # Errors
///
/// Fails with the first error of an expression or a source, or when it exceeds a limit. The result
/// counts towards the memory limit.
pub fn run(
    plan: &Plan,
    sources: &dyn Sources,
    context: &Context,
    limits: Limits,
) -> Result<Vec<Row>> {
    let budget = Budget::new(limits.memory_bytes);
    let mut memory = budget.reservation();
    let mut rows = Vec::new();
    Executor::new(sources, context, &budget, limits.steps).run(plan, &mut |row| {
        memory.add_row(row)?;
        rows.push(row.to_vec());
        Ok(())
    })?;
    Ok(rows)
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
    let budget = Budget::new(limits.memory_bytes);
    Executor::new(sources, context, &budget, limits.steps).run(plan, sink)
}

/// Receives the rows of an operator.
type Sink<'a> = &'a mut dyn FnMut(&[Datum]) -> Result<()>;

struct Executor<'a> {
    sources: &'a dyn Sources,
    context: &'a Context,
    budget: &'a Budget,
    max_steps: u64,
    steps: Cell<u64>,
    /// The number of active calls of [`Executor::run`].
    depth: Cell<usize>,
    /// The rows of each `Materialize` that has run, by its ID.
    materialized: RefCell<HashMap<usize, Rc<Buffer<'a>>>>,
    /// The ID and the previous iteration of each active recursive query, innermost last.
    work_tables: RefCell<Vec<(usize, Rc<Buffer<'a>>)>>,
}

impl<'a> Executor<'a> {
    fn new(
        sources: &'a dyn Sources,
        context: &'a Context,
        budget: &'a Budget,
        max_steps: u64,
    ) -> Self {
        Self {
            sources,
            context,
            budget,
            max_steps,
            steps: Cell::new(0),
            depth: Cell::new(0),
            materialized: RefCell::default(),
            work_tables: RefCell::default(),
        }
    }

    /// Accounts for one row that an operator generates or compares.
    #[inline]
    fn step(&self) -> Result<()> {
        let steps = self.steps.get();
        if steps >= self.max_steps {
            return Err(too_many_steps(steps));
        }
        self.steps.set(steps + 1);
        self.context.start_row();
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
        let result = self.run_operator(&plan.node, sink);
        self.depth.set(depth);
        result
    }

    /// Runs `plan` until `sink` breaks.
    fn run_until(
        &self,
        plan: &Plan,
        mut sink: impl FnMut(&[Datum]) -> Result<ControlFlow<()>>,
    ) -> Result<()> {
        let mut is_stopped = false;
        let result = self.run(plan, &mut |row| {
            is_stopped = sink(row)?.is_break();
            if is_stopped { Err(Error::internal("a consumer has enough rows")) } else { Ok(()) }
        });
        if is_stopped { Ok(()) } else { result }
    }

    fn run_operator(&self, node: &Node, sink: Sink<'_>) -> Result<()> {
        match node {
            Node::Scan { relation, columns } => self.scan(relation, columns, None, sink),
            Node::Values(rows) => self.values(rows, sink),
            Node::Project { input, exprs } => self.project(input, exprs, sink),
            Node::Filter { input, condition } => self.filter(input, condition, sink),
            Node::Expand(expand) => self.expand(expand, sink),
            Node::Aggregate(aggregate) => self.aggregate(aggregate, sink),
            Node::Join(join) => self.join(join, sink),
            Node::Union(inputs) => inputs.iter().try_for_each(|input| self.run(input, sink)),
            Node::TopN(top) => self.top_n(top, sink),
            Node::Over(over) => self.over(over, sink),
            Node::TimeWindow(window) => self.time_window(window, sink),
            Node::Sort { input, order } => self.sort(input, order, sink),
            Node::Recursive(recursive) => self.recursive(recursive, sink),
            Node::WorkTable { id, .. } => self.work_table(*id, sink),
            Node::Limit { input, offset, limit } => self.limit(input, *offset, *limit, sink),
            Node::Materialize { id, input } => self.materialize(*id, input, sink),
        }
    }

    fn collect(&self, plan: &Plan) -> Result<Buffer<'a>> {
        let mut rows = Buffer::new(plan.width(), self.budget);
        self.run(plan, &mut |row| rows.push(row))?;
        Ok(rows)
    }

    /// Passes rows that an operator holds to its consumer.
    fn emit<'r>(&self, rows: impl Iterator<Item = &'r [Datum]>, sink: Sink<'_>) -> Result<()> {
        for row in rows {
            self.step()?;
            sink(row)?;
        }
        Ok(())
    }

    /// Replaces `output` with the values of `exprs`.
    #[inline]
    fn eval(&self, exprs: &[Expr], row: &[Datum], output: &mut Row) -> Result<()> {
        output.clear();
        for expr in exprs {
            output.push(expr.eval(row, self.context)?);
        }
        Ok(())
    }

    fn scan(
        &self,
        relation: &Relation,
        columns: &[usize],
        filter: Option<&Expr>,
        sink: Sink<'_>,
    ) -> Result<()> {
        let mut accept = |row: &[Datum]| {
            if row.len() != columns.len() {
                return Err(Error::internal("a scan returned a row of the wrong length"));
            }
            self.step()?;
            match filter {
                Some(filter) if !filter.is_true(row, self.context)? => Ok(()),
                _ => sink(row),
            }
        };
        if let Definition::View(view) = &relation.definition {
            let mut output = Row::new();
            return self.run(&view.plan, &mut |row| accept(pick(row, columns, &mut output)));
        }
        // A source that evaluated a volatile filter too would apply it twice to each row.
        let filter = filter.filter(|filter| !scalar::is_volatile(filter));
        let scan = Scan { relation, columns, filter, context: self.context, budget: self.budget };
        self.sources.scan(&scan, &mut accept)
    }

    fn values(&self, rows: &[Vec<Expr>], sink: Sink<'_>) -> Result<()> {
        let mut output = Row::new();
        for exprs in rows {
            self.step()?;
            self.eval(exprs, &[], &mut output)?;
            sink(&output)?;
        }
        Ok(())
    }

    fn project(&self, input: &Plan, exprs: &[Expr], sink: Sink<'_>) -> Result<()> {
        let mut output = Row::new();
        self.run(input, &mut |row| {
            self.eval(exprs, row, &mut output)?;
            sink(&output)
        })
    }

    fn filter(&self, input: &Plan, condition: &Expr, sink: Sink<'_>) -> Result<()> {
        // Clients add `WHERE 1 = 0` to a query to find out its columns.
        if scalar::is_never_true(condition) {
            return Ok(());
        }
        if let Node::Scan { relation, columns } = &input.node {
            return self.scan(relation, columns, Some(condition), sink);
        }
        self.run(input, &mut |row| {
            if condition.is_true(row, self.context)? { sink(row) } else { Ok(()) }
        })
    }

    fn limit(&self, input: &Plan, offset: u64, limit: Option<u64>, sink: Sink<'_>) -> Result<()> {
        if limit == Some(0) {
            return Ok(());
        }
        let last = limit.map(|limit| offset.saturating_add(limit));
        let mut count = 0;
        self.run_until(input, |row| {
            count += 1;
            if count > offset {
                sink(row)?;
            }
            Ok(break_if(last == Some(count)))
        })
    }

    fn expand(&self, expand: &Expand, sink: Sink<'_>) -> Result<()> {
        let mut output = Row::new();
        self.run(&expand.input, &mut |row| {
            let mut expansion = Expansion::new(expand, row, self.context)?;
            concat(row, &[], &mut output);
            while expansion.append_next(&mut output)? {
                self.step()?;
                sink(&output)?;
                output.truncate(row.len());
            }
            Ok(())
        })
    }

    fn time_window(&self, window: &TimeWindow, sink: Sink<'_>) -> Result<()> {
        let TimeWindow { input, time, shape } = window;
        let windows = match shape {
            WindowShape::Fixed { size, slide, offset } => {
                FixedWindows::new(*size, *slide, *offset)?
            }
            WindowShape::Session { gap, partition } => {
                return self.sessions(input, *time, window_micros(*gap)?, partition, sink);
            }
        };
        let mut output = Row::new();
        self.run(input, &mut |row| {
            let time = &row[*time];
            if time.is_null() {
                return sink(concat(row, &[Datum::Null, Datum::Null], &mut output));
            }
            windows.assign(time.as_timestamp()?)?.try_for_each(|(start, end)| {
                self.step()?;
                let bounds = [windows::bound(time, start), windows::bound(time, end)];
                sink(concat(row, &bounds, &mut output))
            })
        })
    }
}

#[cold]
fn too_many_steps(limit: u64) -> Error {
    let message = format!("the query processes more than {limit} rows");
    Error::new(SqlState::ProgramLimitExceeded, message)
        .with_hint("add a filter or a join condition")
}

fn break_if(is_done: bool) -> ControlFlow<()> {
    if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
}

/// Returns these columns of `row`, which it builds in `output`.
fn pick<'r>(row: &[Datum], columns: &[usize], output: &'r mut Row) -> &'r [Datum] {
    output.clear();
    output.extend(columns.iter().map(|&column| row[column].clone()));
    output
}

/// Returns the values of `left` and then those of `right`, which it builds in `output`.
fn concat<'r>(left: &[Datum], right: &[Datum], output: &'r mut Row) -> &'r [Datum] {
    output.clear();
    output.extend_from_slice(left);
    output.extend_from_slice(right);
    output
}
