//! Holds changes back until a watermark makes them final, and emits them in the order of time.

use std::ops::ControlFlow;

use sql::Plan;
use sql_types::{Result, Timestamp};

use crate::encoding::time_key;
use crate::operator::{Context, Input, Operator};
use crate::plan::{Planner, Properties, Step, Stream, names};
use crate::state::{ALL, Counted, Groups, State, Timers};
use crate::{Batch, Direction, Progress, Retention};

/// Returns an append-only stream of the rows that remain when the watermark of `column` passes them.
/// Each task emits them in the order of that column.
pub(crate) fn plan(planner: &mut Planner, plan: &Plan, input: &Stream, column: usize) -> Stream {
    let store = planner.store(plan, "on-close", Retention::Watermark);
    let properties =
        Properties { is_append_only: true, watermarks: vec![column], ..input.properties.clone() };
    let details = names(&input.columns, &[column]);
    let step = Step { title: "Emit on close", details, store: Some(store), properties };
    planner.add(&[input], step, move || {
        Box::new(OnClose {
            column,
            rows: Groups::new(store, 0),
            times: Timers::new(store, 1),
            closing: None,
            key: Vec::new(),
        })
    })
}

#[derive(Debug)]
struct OnClose {
    column: usize,
    /// The rows of each time.
    rows: Groups<Counted>,
    times: Timers,
    /// The time whose rows did not fit in the last batch.
    closing: Option<Timestamp>,
    key: Vec<u8>,
}

impl Operator for OnClose {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            let time = row.values[self.column].as_timestamp()?;
            let slot = self.rows.slot(&time_key(time), cx.storage)?;
            self.key.clear();
            self.rows.add(slot, &mut self.key, row.values, row.weight, cx.storage)?;
            self.times.set(time, &[]);
        }
        Ok(())
    }

    fn flush(&mut self, out: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        let Some(watermark) = cx.watermark(0, self.column) else { return Ok(Progress::Done) };
        loop {
            if self.closing.is_none() {
                self.closing = self.times.pop_before(watermark, cx.storage)?.map(|(time, _)| time);
            }
            let Some(time) = self.closing else { return Ok(Progress::Done) };
            let slot = self.rows.slot(&time_key(time), cx.storage)?;
            let flow =
                self.rows.scan(slot, ALL, Direction::Ascending, cx.storage, &mut |entry| {
                    let Counted { row, count } = std::mem::take(entry.value_mut());
                    out.push(row, count.max(0));
                    Ok(if out.is_full() {
                        ControlFlow::Break(())
                    } else {
                        ControlFlow::Continue(())
                    })
                })?;
            if flow.is_break() {
                return Ok(Progress::More);
            }
            self.closing = None;
        }
    }

    fn watermark(&self, column: usize, cx: &Context<'_>) -> Option<Timestamp> {
        cx.watermark(0, column)
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![&mut self.rows, &mut self.times]
    }
}
