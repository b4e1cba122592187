//! Groups by time windows.
//!
//! A row is in several hopping windows, but in only one *slice*: a tumbling window whose length
//! divides both the size and the slide. Rows are therefore assigned to slices, pre-aggregated and
//! exchanged, and only then repeated for each window.

use sql::Plan;
use sql::execute::FixedWindows;
use sql::plan::{Aggregate, Node, TimeWindow, WindowShape};
use sql_expr::Expr;
use sql_types::{Datum, Interval, Result, Timestamp, Type};

use crate::operator::{Context, Input, Operator};
use crate::operators::time_datum;
use crate::operators::time_window::first_window;
use crate::plan::{Planner, Properties, Step, Stream};
use crate::{Batch, Row};

#[derive(Clone, Copy, Debug)]
enum Bound {
    Start,
    End,
}

impl Bound {
    /// Returns a time within the slice that has this bound.
    fn time_within(self, bound: Timestamp) -> Timestamp {
        match self {
            Self::End if bound.is_finite() => Timestamp(bound.0 - 1),
            _ => bound,
        }
    }

    fn pick(self, start: Timestamp, end: Timestamp) -> Timestamp {
        match self {
            Self::Start => start,
            Self::End => end,
        }
    }
}

/// The keys of an aggregate that are the bounds of fixed windows.
#[derive(Debug)]
pub(super) struct WindowKeys {
    windows: FixedWindows,
    /// For each key, the bound that it is. At least one is a bound.
    bounds: Vec<Option<Bound>>,
}

impl WindowKeys {
    /// Returns `None` unless the bounds are used as keys, and for nothing else.
    pub(super) fn find(node: &Aggregate) -> Option<Self> {
        let (windows, columns) = trace(&node.input)?;
        let bounds: Vec<_> = node.keys.iter().map(|key| columns[*key]).collect();
        let mut exprs = node.calls.iter().flat_map(|call| call.exprs());
        let are_only_keys = !exprs.any(|expr| reads_bound(expr, &columns));
        (are_only_keys && bounds.iter().any(Option::is_some)).then_some(Self { windows, bounds })
    }

    /// Returns whether a row can be in several windows.
    pub(super) fn overlap(&self) -> bool {
        self.windows.size() > self.windows.slide()
    }

    /// Returns whether the keys at all of these positions are bounds.
    pub(super) fn are_bounds(&self, positions: &[usize]) -> bool {
        positions.iter().all(|position| self.bounds[*position].is_some())
    }

    /// Returns the key columns that are not bounds.
    pub(super) fn other_keys(&self, keys: &[usize]) -> Vec<usize> {
        let others = keys.iter().zip(&self.bounds).filter(|(_, bound)| bound.is_none());
        others.map(|(column, _)| *column).collect()
    }

    /// Returns the aggregate's input with slices in place of the windows.
    pub(super) fn sliced(&self, input: &Plan) -> Plan {
        let micros = greatest_common_divisor(self.windows.size(), self.windows.slide());
        let length = Interval { months: 0, days: 0, micros };
        let mut sliced = input.clone();
        let mut node = &mut sliced.node;
        while let Node::Project { input, .. } | Node::Filter { input, .. } = node {
            node = &mut input.node;
        }
        if let Node::TimeWindow(window) = node
            && let WindowShape::Fixed { size, slide, .. } = &mut window.shape
        {
            *size = length;
            *slide = length;
        }
        sliced
    }

    /// Repeats each row for the windows that contain its slice. `keys` are the key columns.
    pub(super) fn plan_windows(
        &self,
        planner: &mut Planner,
        slices: &Stream,
        keys: &[usize],
    ) -> Stream {
        let mut bounds = vec![None; slices.columns.len()];
        for (column, bound) in keys.iter().zip(&self.bounds) {
            bounds[*column] = *bound;
        }
        let types = slices.columns.iter().map(|column| column.ty.clone()).collect();
        let operator = SlicesToWindows { windows: self.windows, bounds, types, next_start: None };
        let [size, slide] = [self.windows.size(), self.windows.slide()].map(|micros| Interval {
            months: 0,
            days: 0,
            micros,
        });
        let details = format!("{size} every {slide}");
        let properties = Properties { unique_key: None, ..slices.properties.clone() };
        let step = Step { title: "Hop from slices", details, store: None, properties };
        planner.add(&[slices], step, move || Box::new(operator.clone()))
    }
}

/// Returns the windows that `plan` assigns, and for each column the bound that it is. Returns
/// `None` if anything is computed from a bound.
fn trace(plan: &Plan) -> Option<(FixedWindows, Vec<Option<Bound>>)> {
    match &plan.node {
        Node::TimeWindow(TimeWindow { input, shape, .. }) => {
            let WindowShape::Fixed { size, slide, offset } = *shape else { return None };
            let mut columns = vec![None; input.columns.len()];
            columns.extend([Some(Bound::Start), Some(Bound::End)]);
            Some((FixedWindows::new(size, slide, offset).ok()?, columns))
        }
        Node::Filter { input, condition } => {
            trace(input).filter(|(_, columns)| !reads_bound(condition, columns))
        }
        Node::Project { input, exprs } => {
            let (windows, columns) = trace(input)?;
            if exprs.iter().any(|expr| expr.as_column().is_none() && reads_bound(expr, &columns)) {
                return None;
            }
            Some((windows, exprs.iter().map(|expr| columns[expr.as_column()?]).collect()))
        }
        _ => None,
    }
}

fn reads_bound(expr: &Expr, columns: &[Option<Bound>]) -> bool {
    expr.columns().into_iter().any(|column| columns[column].is_some())
}

fn greatest_common_divisor(mut left: i64, mut right: i64) -> i64 {
    while right != 0 {
        (left, right) = (right, left % right);
    }
    left
}

/// Replaces the bounds of a slice by those of each window that contains it.
#[derive(Clone, Debug)]
struct SlicesToWindows {
    windows: FixedWindows,
    /// For each column, the bound that it is.
    bounds: Vec<Option<Bound>>,
    types: Vec<Type>,
    /// The window with which the current row continues.
    next_start: Option<Timestamp>,
}

impl SlicesToWindows {
    /// Returns a time within the slice of a row, unless the bounds are null.
    fn time_of(&self, values: &[Datum]) -> Result<Option<Timestamp>> {
        match self.bounds.iter().zip(values).find_map(|(bound, value)| Some(((*bound)?, value))) {
            Some((bound, value)) if !value.is_null() => {
                Ok(Some(bound.time_within(value.as_timestamp()?)))
            }
            _ => Ok(None),
        }
    }

    /// Emits a row's windows until they end or `out` is full. An error belongs to the row.
    fn repeat(&mut self, row: Row<'_>, out: &mut Batch) -> Result<()> {
        let Some(time) = self.time_of(row.values)? else {
            out.push_slice(row.values, row.weight);
            return Ok(());
        };
        // `assign` has checked that no bound within a window's size of `time` overflows.
        let Some((first, _)) = self.windows.assign(time)?.next() else { return Ok(()) };
        let mut start = self.next_start.take().unwrap_or(first);
        while start <= time {
            if out.is_full() {
                self.next_start = Some(start);
                break;
            }
            let end = Timestamp(start.0 + self.windows.size());
            let columns = row.values.iter().zip(&self.bounds).zip(&self.types);
            let values = columns.map(|((value, bound), ty)| match bound {
                Some(bound) => time_datum(ty, bound.pick(start, end)),
                None => value.clone(),
            });
            out.push(values, row.weight);
            start = Timestamp(start.0 + self.windows.slide());
        }
        Ok(())
    }
}

impl Operator for SlicesToWindows {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.peek(out) {
            if let Err(error) = self.repeat(row, out) {
                cx.failures.row(row, error);
            }
            if self.next_start.is_none() {
                input.advance();
            }
        }
        Ok(())
    }

    fn watermark(&self, column: usize, cx: &Context<'_>) -> Option<Timestamp> {
        let watermark = cx.watermark(0, column)?;
        let Some(bound) = *self.bounds.get(column)? else { return Some(watermark) };
        let (start, end) = first_window(self.windows, bound.time_within(watermark))?;
        Some(bound.pick(start, end))
    }
}
