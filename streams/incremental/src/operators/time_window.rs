//! Assigns rows to tumbling and hopping windows.

use sql::Plan;
use sql::execute::FixedWindows;
use sql::plan::{TimeWindow, WindowShape};
use sql_types::{Datum, Error, Result, Timestamp, Type};

use super::time_datum;
use crate::operator::{Context, Input, Operator};
use crate::plan::{Planner, Step, Stream};
use crate::{Batch, Row};

pub(crate) fn plan(planner: &mut Planner, plan: &Plan, node: &TimeWindow) -> Result<Stream> {
    let WindowShape::Fixed { size, slide, offset } = node.shape else {
        return Err(Error::internal("a session is not a fixed window"));
    };
    let windows = FixedWindows::new(size, slide, offset)?;
    let input = planner.plan(&node.input)?;
    let width = input.columns.len();
    let time = &input.columns[node.time];
    let mut properties = input.map(&plan.columns, Some);
    if input.watermarks.contains(&node.time) {
        properties.watermarks.extend([width, width + 1]);
    }
    let (title, details) = if windows.size() == windows.slide() {
        ("Tumble", format!("{}, {size}", time.name))
    } else {
        properties.unique_key.iter_mut().for_each(|key| key.push(width));
        ("Hop", format!("{}, {size} every {slide}", time.name))
    };
    let assign = Assign { windows, time: node.time, ty: time.ty.clone(), width, emitted: 0 };
    let step = Step { title, details, store: None, properties };
    Ok(planner.add(&[&input], step, move || Box::new(assign.clone())))
}

/// Returns the bounds of the first window that ends after a watermark. They are the watermarks of
/// `window_start` and `window_end`.
pub(crate) fn first_window(
    windows: FixedWindows,
    watermark: Timestamp,
) -> Option<(Timestamp, Timestamp)> {
    if !watermark.is_finite() {
        return Some((watermark, watermark));
    }
    let last_closed_start = watermark.0.checked_sub(windows.size())?;
    let phase = last_closed_start.checked_sub(windows.offset())?.rem_euclid(windows.slide());
    let start = last_closed_start.checked_add(windows.slide() - phase)?;
    Some((Timestamp(start), Timestamp(start.checked_add(windows.size())?)))
}

#[derive(Clone, Debug)]
struct Assign {
    windows: FixedWindows,
    time: usize,
    ty: Type,
    /// The number of input columns.
    width: usize,
    /// The number of the current row's windows that earlier calls have emitted.
    emitted: usize,
}

impl Assign {
    /// Emits a row's windows until they end or `out` is full. Returns whether they ended.
    fn assign(&mut self, row: Row<'_>, out: &mut Batch) -> Result<bool> {
        let time = &row.values[self.time];
        if time.is_null() {
            out.push(row.values.iter().cloned().chain([Datum::Null, Datum::Null]), row.weight);
            return Ok(true);
        }
        for (start, end) in self.windows.assign(time.as_timestamp()?)?.skip(self.emitted) {
            if out.is_full() {
                return Ok(false);
            }
            let bounds = [time_datum(&self.ty, start), time_datum(&self.ty, end)];
            out.push(row.values.iter().cloned().chain(bounds), row.weight);
            self.emitted += 1;
        }
        Ok(true)
    }
}

impl Operator for Assign {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.peek(out) {
            out.set_origin(row.origin);
            match self.assign(row, out) {
                Ok(true) => {}
                Ok(false) => break,
                Err(error) => cx.failures.row(row, error),
            }
            self.emitted = 0;
            input.advance();
        }
        Ok(())
    }

    fn watermark(&self, column: usize, cx: &Context<'_>) -> Option<Timestamp> {
        if column < self.width {
            return cx.watermark(0, column);
        }
        let (start, end) = first_window(self.windows, cx.watermark(0, self.time)?)?;
        Some(if column == self.width { start } else { end })
    }
}
