//! Tracks the watermark of one partition of a source.
//!
//! The watermark is the highest time so far minus the delay. It is checked for each row, so whether
//! a row is late depends only on the earlier records of its partition.
//!
//! A source drops its late rows. A table cannot, because it would keep an outdated row permanently.
//! Its changes get a *version time* instead, which for a late change is the watermark.

use std::sync::Arc;

use sql::Relation;
use sql::execute::window_micros;
use sql::relation::Watermark;
use sql_types::{Error, Field, Result, SqlState, Timestamp, Type};

use super::Layout;
use crate::operator::{Context, Input, Operator};
use crate::operators::time_datum;
use crate::plan::{Planner, Step, Stream};
use crate::state::{State, Table};
use crate::{Batch, Cause, Progress, Retention};

pub(super) fn plan(
    planner: &mut Planner,
    relation: &Arc<Relation>,
    input: &Layout,
    declared: Watermark,
) -> Result<Stream> {
    let column = input.position(declared.column)?;
    let field = relation.columns[declared.column].clone();
    let delay = window_micros(declared.delay)?;
    let is_table = !input.stream.is_append_only;
    // The state does not depend on the columns that views read.
    let scan = Layout { columns: Vec::new(), ..input.clone() }.scan(relation);
    let store = planner.store(&scan, "watermark", Retention::Constant);
    let mut properties = input.stream.properties.clone();
    if is_table {
        properties.has_versions = true;
        properties.watermarks = vec![properties.columns.len()];
        properties.columns.push(Field::new("version_time", field.ty.clone()));
    } else {
        properties.watermarks = vec![column];
    }
    let details = format!("{} - {}", field.name, declared.delay);
    let step = Step { title: "Watermark", details, store: Some(store), properties };
    Ok(planner.add(&[&input.stream], step, move || {
        Box::new(Watermarks {
            column,
            field: field.clone(),
            delay,
            is_table,
            current: Timestamp::NEG_INFINITY,
            stored: Table::new(store, 0),
        })
    }))
}

#[derive(Debug)]
struct Watermarks {
    column: usize,
    field: Field,
    /// In microseconds.
    delay: i64,
    is_table: bool,
    current: Timestamp,
    /// The watermark as of the last flush, under the empty key.
    stored: Table<Option<i64>>,
}

impl Watermarks {
    #[cold]
    fn null_time(&self) -> Cause {
        let message = format!("null value in watermark column \"{}\"", self.field.name);
        Cause::Error(Error::new(SqlState::NotNullViolation, message))
    }
}

impl Operator for Watermarks {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        let mut max_time = cx.max_event_time;
        if self.field.ty == Type::Timestamp {
            max_time = max_time.to_local(cx.eval.zone()).unwrap_or(max_time);
        }
        while let Some(row) = input.next(out) {
            out.set_origin(row.origin);
            let value = &row.values[self.column];
            let time = if row.weight < 0 {
                // A deletion has no time, or that of the deleted row. It follows all earlier changes.
                Timestamp(self.current.0.saturating_add(self.delay))
            } else if value.is_null() {
                cx.failures.add(row, self.null_time());
                continue;
            } else {
                value.as_timestamp()?
            };
            if self.is_table {
                let version_time = time_datum(&self.field.ty, time.max(self.current));
                out.push(row.values.iter().cloned().chain([version_time]), row.weight);
            } else if time < self.current {
                cx.failures.add(row, Cause::Late);
            } else {
                out.push_slice(row.values, row.weight);
            }
            if time <= max_time && time.is_finite() {
                self.current = self.current.max(Timestamp(time.0.saturating_sub(self.delay)));
            }
        }
        Ok(())
    }

    fn flush(&mut self, _: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        let slot = self.stored.slot(&[], cx.storage)?;
        let stored = self.stored.get(slot).map_or(Timestamp::NEG_INFINITY, Timestamp);
        self.current = self.current.max(stored).max(cx.source_watermark.unwrap_or(stored));
        if self.current > stored {
            *self.stored.get_mut(slot) = Some(self.current.0);
        }
        Ok(Progress::Done)
    }

    fn watermark(&self, _: usize, _: &Context<'_>) -> Option<Timestamp> {
        (self.current > Timestamp::NEG_INFINITY).then_some(self.current)
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![&mut self.stored]
    }
}
