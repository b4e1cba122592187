//! Filters on the wall clock, such as `created_at > now() - interval '1 hour'`.
//!
//! Each row matches during one period, which depends only on its values. The operator schedules an
//! insertion for the start of that period and a retraction for its end. A retraction of the row
//! schedules the opposite changes, which cancel those that are still pending.

mod condition;
mod monotonic;
#[cfg(test)]
mod tests;

use std::mem;
use std::ops::{ControlFlow, Range};

use sql::Plan;
use sql_expr::{Expr, Volatility};
use sql_types::{Datum, Result, Timestamp};

use self::condition::Condition;
use super::map;
use crate::encoding::{split_time, time_key};
use crate::operator::{Context, Input, Operator};
use crate::plan::{Planner, Properties, Step, Stream};
use crate::state::{ALL, Counted, Groups, State, Table};
use crate::{Batch, Direction, Progress, Retention, Storage};

pub(crate) fn plan(
    planner: &mut Planner,
    plan: &Plan,
    input: &Plan,
    condition: &Expr,
) -> Result<Stream> {
    let (timed, others): (Vec<_>, Vec<_>) = (condition.clone().into_conjuncts().into_iter())
        .partition(|conjunct| conjunct.volatility() == Volatility::Clock);
    let details = Expr::and(timed.clone()).display(&input.columns).to_string();
    let zone = planner.zone().clone();
    let conditions: Vec<_> =
        timed.into_iter().map(|conjunct| Condition::new(conjunct, &zone)).collect::<Result<_>>()?;
    let input = planner.plan(input)?;
    let input = map::filter(planner, &input, Expr::and(others));

    let expires = conditions.iter().any(Condition::expires);
    // `Clock` tells later operators that their rows expire too.
    let retention = if expires { Retention::Clock } else { Retention::Unbounded };
    let store = planner.store(plan, "now-filter", retention);
    let properties = Properties {
        is_append_only: input.is_append_only && !expires,
        watermarks: Vec::new(),
        ..input.properties.clone()
    };
    let step = Step { title: "Temporal filter", details, store: Some(store), properties };
    Ok(planner.add(&[&input], step, move || {
        Box::new(NowFilter {
            conditions: conditions.clone(),
            eval: sql_expr::Context::new(zone.clone()),
            schedule: Groups::new(store, 0),
            clock: Table::new(store, 1),
            now: Timestamp(0),
            next_change: None,
            key: Vec::new(),
        })
    }))
}

#[derive(Debug)]
struct NowFilter {
    conditions: Vec<Condition>,
    /// Unlike the task's context, this one has a clock.
    eval: sql_expr::Context,
    /// The changes after `now`, in one group, ordered by time.
    schedule: Groups<Counted>,
    /// Stores `now`. If it went back in a restart, a row could be retracted twice.
    clock: Table<Option<i64>>,
    /// The time for which the output is valid. Each flush advances it.
    now: Timestamp,
    next_change: Option<Timestamp>,
    key: Vec<u8>,
}

impl NowFilter {
    /// Returns the times at which a row matches. An error belongs to the row.
    fn validity(&mut self, row: &[Datum]) -> Result<Range<Timestamp>> {
        let mut period = Timestamp::NEG_INFINITY..Timestamp::INFINITY;
        for condition in &self.conditions {
            let Range { start, end } = condition.validity(row, &mut self.eval)?;
            period = period.start.max(start)..period.end.min(end);
        }
        Ok(period)
    }

    fn defer(
        &mut self,
        time: Timestamp,
        row: &[Datum],
        weight: i64,
        storage: &mut dyn Storage,
    ) -> Result<()> {
        self.key.clear();
        self.key.extend_from_slice(&time_key(time));
        let slot = self.schedule.slot(&[], storage)?;
        self.schedule.add(slot, &mut self.key, row, weight, storage)?;
        Ok(())
    }
}

impl Operator for NowFilter {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            let Range { start, end } = match self.validity(row.values) {
                Ok(period) => period,
                Err(error) => {
                    cx.failures.row(row, error);
                    continue;
                }
            };
            if end <= start.max(self.now) {
                continue;
            }
            if start <= self.now {
                out.push_slice(row.values, row.weight);
            } else {
                self.defer(start, row.values, row.weight, cx.storage)?;
            }
            if end.is_finite() {
                self.defer(end, row.values, row.weight.saturating_neg(), cx.storage)?;
            }
        }
        Ok(())
    }

    fn flush(&mut self, out: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        let slot = self.clock.slot(&[], cx.storage)?;
        let stored = *self.clock.get(slot);
        self.now = stored.map_or(cx.now, |stored| cx.now.max(Timestamp(stored)));
        if stored != Some(self.now.0) {
            *self.clock.get_mut(slot) = Some(self.now.0);
        }

        let slot = self.schedule.slot(&[], cx.storage)?;
        self.next_change = None;
        let _ = self.schedule.scan(slot, ALL, Direction::Ascending, cx.storage, &mut |entry| {
            let (time, _) = split_time(entry.key())?;
            if time > self.now || out.is_full() {
                self.next_change = Some(time);
                return Ok(ControlFlow::Break(()));
            }
            let Counted { row, count } = mem::take(entry.value_mut());
            out.push(row, count);
            Ok(ControlFlow::Continue(()))
        })?;
        let is_due = self.next_change.is_some_and(|time| time <= self.now);
        Ok(if is_due { Progress::More } else { Progress::Done })
    }

    fn next_timer(&self) -> Option<Timestamp> {
        self.next_change
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![&mut self.schedule, &mut self.clock]
    }
}
