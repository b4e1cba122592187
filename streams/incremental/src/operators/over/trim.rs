//! Deletes the rows of a partition that no later row can read.
//!
//! Rows behind the watermark are final. A frame never starts before that of an earlier row, so only
//! the last final row and the rows that it reads are still needed.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use sql::execute::compare_peers;
use sql_types::{Datum, Result};

use super::Definition;
use super::member::Member;
use super::reach::Distance;
use crate::operator::Context;
use crate::operators::expiry::MAX_EXPIRED_PER_CALL;
use crate::state::{ALL, Groups, Timers};
use crate::{Direction, Progress, StoreId};

#[derive(Debug)]
pub(super) struct Trimmer {
    /// The column that orders the rows and has a watermark. Without one, all rows are kept.
    column: Option<usize>,
    /// The time and the partition of each row that is not final.
    pub timers: Timers,
}

impl Trimmer {
    pub(super) fn new(column: Option<usize>, store: StoreId, tag: u8) -> Self {
        Self { column, timers: Timers::new(store, tag) }
    }

    pub(super) fn track(&mut self, values: &[Datum], partition: &[u8]) -> Result<()> {
        if let Some(column) = self.column {
            self.timers.set(values[column].as_timestamp()?, partition);
        }
        Ok(())
    }

    /// Trims the partitions in which rows have become final. All changes must have been emitted.
    pub(super) fn run(
        &mut self,
        definition: &Definition,
        rows: &mut Groups<Member>,
        cx: &mut Context<'_>,
    ) -> Result<Progress> {
        let Some(column) = self.column else { return Ok(Progress::Done) };
        let Some(watermark) = cx.watermark(0, column) else { return Ok(Progress::Done) };
        let mut partitions = BTreeSet::new();
        let mut progress = Progress::Done;
        while let Some((_, partition)) = self.timers.pop_before(watermark, cx.storage)? {
            partitions.insert(partition);
            if partitions.len() == MAX_EXPIRED_PER_CALL {
                progress = Progress::More;
                break;
            }
        }
        let eval = cx.eval;
        for partition in partitions {
            let slot = rows.slot(&partition, cx.storage)?;
            let mut frame: Option<LastFrame> = None;
            let _ = rows.scan(slot, ALL, Direction::Descending, cx.storage, &mut |entry| {
                let member = entry.value();
                if let Some(frame) = &mut frame {
                    if !frame.extend(member, definition, eval) {
                        *entry.value_mut() = Member::default();
                    }
                } else if member.copies() > 0
                    && member.input.row[column].as_timestamp()? < watermark
                {
                    frame = Some(LastFrame::new(&member.input.row));
                }
                Ok(ControlFlow::Continue(()))
            })?;
        }
        Ok(progress)
    }
}

/// The rows that the last final row reads, from that row backward.
struct LastFrame {
    last: Vec<Datum>,
    first: Vec<Datum>,
    distance: Distance,
    is_complete: bool,
}

impl LastFrame {
    fn new(row: &[Datum]) -> Self {
        let distance = Distance::default();
        Self { last: row.to_vec(), first: row.to_vec(), distance, is_complete: false }
    }

    /// Adds the preceding row if it belongs to the frame, and returns whether it does.
    fn extend(
        &mut self,
        member: &Member,
        definition: &Definition,
        eval: &sql_expr::Context,
    ) -> bool {
        if self.is_complete || member.copies() == 0 {
            return false;
        }
        let row = &member.input.row[..];
        let order = &definition.partitioning.order;
        self.distance.groups += u64::from(compare_peers(order, &self.first, row).is_ne());
        self.is_complete =
            !definition.reach.includes(&self.last, row, Direction::Descending, self.distance, eval);
        self.distance.rows = self.distance.rows.saturating_add(member.copies());
        self.first.clone_from_slice(row);
        !self.is_complete
    }
}
