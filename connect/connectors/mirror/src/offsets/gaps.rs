//! The offsets between the copies of a task, where other producers may have written. No I/O.

use std::ops::Range;

/// Target offsets to inspect before the next offset syncs are written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct GapReport {
    /// The task's first copy. Before it are the copies of earlier tasks, or other records.
    pub(super) first_offset: Option<i64>,
    /// The last offset that lies alone between two calls of acknowledgements. Under exactly-once a
    /// call is a transaction, and this is its marker.
    pub(super) last_single_gap: Option<i64>,
    /// Two calls had nothing between them, so the task writes no transactions.
    pub(super) lacks_transaction_marker: bool,
    /// The last of the other gaps, and how many there were.
    pub(super) last_gap: Option<Range<i64>>,
    pub(super) gap_count: usize,
}

#[derive(Debug, Default)]
pub(super) struct Gaps {
    /// The call of the last copy, and the offset behind it.
    last: Option<(u64, i64)>,
    has_started: bool,
    report: GapReport,
}

impl Gaps {
    /// `call` numbers the calls of acknowledgements. The offset is negative when the broker has not
    /// named it.
    pub(super) fn add(&mut self, offset: i64, ack_batch: u64) {
        let is_first = !std::mem::replace(&mut self.has_started, true);
        if offset < 0 {
            self.last = None;
            return;
        }
        if is_first {
            self.report.first_offset = Some(offset);
        }
        let Some((last_ack_batch, end)) = self.last.replace((ack_batch, offset + 1)) else {
            return;
        };
        match (offset - end, ack_batch != last_ack_batch) {
            (0, true) => self.report.lacks_transaction_marker = true,
            (1, true) => self.report.last_single_gap = Some(end),
            (1.., _) => {
                self.report.last_gap = Some(end..offset);
                self.report.gap_count += 1;
            }
            _ => {}
        }
    }

    pub(super) fn take(&mut self) -> GapReport {
        std::mem::take(&mut self.report)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report_for(ack_batches: &[&[i64]]) -> GapReport {
        let mut gaps = Gaps::default();
        for (ack_batch, offsets) in (0..).zip(ack_batches) {
            offsets.iter().for_each(|offset| gaps.add(*offset, ack_batch));
        }
        gaps.take()
    }

    #[test]
    fn only_single_offset_gap_can_be_marker() {
        let first = || GapReport { first_offset: Some(3), ..GapReport::default() };
        assert_eq!(
            report_for(&[&[3, 4], &[5]]),
            GapReport { lacks_transaction_marker: true, ..first() }
        );
        assert_eq!(
            report_for(&[&[3, 4], &[6], &[8]]),
            GapReport { last_single_gap: Some(7), ..first() }
        );
        assert_eq!(
            report_for(&[&[3, 5], &[8]]),
            GapReport { last_gap: Some(6..8), gap_count: 2, ..first() }
        );
        assert_eq!(report_for(&[&[3, -1, 5]]), first());
        assert_eq!(report_for(&[&[-1, 5]]), GapReport::default());
    }
}
