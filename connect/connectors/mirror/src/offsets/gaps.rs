//! Tracks gaps between the target offsets that a task wrote. Other producers may have written
//! there. No I/O.

use std::ops::Range;

/// Target offsets to inspect before the next offset syncs are written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct GapReport {
    /// The first offset that the task wrote. Records before it come from earlier tasks or from
    /// other producers.
    pub(super) first_offset: Option<i64>,
    /// The offset of the last one-offset gap between two acknowledgement batches. With
    /// exactly-once, each batch is a transaction, and this gap is its marker.
    pub(super) last_single_gap: Option<i64>,
    /// Whether two acknowledgement batches were contiguous, which shows that the task does not use
    /// transactions.
    pub(super) lacks_transaction_marker: bool,
    /// The last gap that is not a one-offset gap between batches.
    pub(super) last_gap: Option<Range<i64>>,
    /// The number of such gaps.
    pub(super) gap_count: usize,
}

#[derive(Debug, Default)]
pub(super) struct Gaps {
    /// The acknowledgement batch of the last record, and the offset after that record.
    last: Option<(u64, i64)>,
    has_started: bool,
    report: GapReport,
}

impl Gaps {
    /// Records a target offset from the acknowledgement batch with the number `ack_batch`. The
    /// offset is negative if the broker did not report it.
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
