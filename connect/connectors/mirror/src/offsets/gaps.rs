//! The offsets between the copies of a task, where other producers may have written. No I/O.

use std::ops::Range;

/// Target offsets to inspect before the next offset syncs are written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct GapReport {
    /// The task's first copy. Before it are the copies of earlier tasks, or other records.
    pub(super) first_copy: Option<i64>,
    /// The last offset that lies alone between two calls of acknowledgements. Under exactly-once a
    /// call is a transaction, and this is its marker.
    pub(super) single: Option<i64>,
    /// Two calls had nothing between them, so the task writes no transactions.
    pub(super) lacks_marker: bool,
    /// The last of the other gaps, and how many there were.
    pub(super) gap: Option<Range<i64>>,
    pub(super) count: usize,
}

#[derive(Debug, Default)]
pub(super) struct Gaps {
    /// The call of the last copy, and the offset behind it.
    last: Option<(u64, i64)>,
    has_begun: bool,
    report: GapReport,
}

impl Gaps {
    /// `call` numbers the calls of acknowledgements. The offset is negative when the broker has not
    /// named it.
    pub(super) fn add(&mut self, offset: i64, call: u64) {
        let is_first = !std::mem::replace(&mut self.has_begun, true);
        if offset < 0 {
            self.last = None;
            return;
        }
        if is_first {
            self.report.first_copy = Some(offset);
        }
        let Some((last_call, end)) = self.last.replace((call, offset + 1)) else { return };
        match (offset - end, call != last_call) {
            (0, true) => self.report.lacks_marker = true,
            (1, true) => self.report.single = Some(end),
            (1.., _) => {
                (self.report.gap, self.report.count) = (Some(end..offset), self.report.count + 1);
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

    fn found(calls: &[&[i64]]) -> GapReport {
        let mut gaps = Gaps::default();
        for (call, offsets) in (0..).zip(calls) {
            offsets.iter().for_each(|offset| gaps.add(*offset, call));
        }
        gaps.take()
    }

    #[test]
    fn only_single_offset_gap_can_be_marker() {
        let first = || GapReport { first_copy: Some(3), ..GapReport::default() };
        assert_eq!(found(&[&[3, 4], &[5]]), GapReport { lacks_marker: true, ..first() });
        assert_eq!(found(&[&[3, 4], &[6], &[8]]), GapReport { single: Some(7), ..first() });
        assert_eq!(found(&[&[3, 5], &[8]]), GapReport { gap: Some(6..8), count: 2, ..first() });
        assert_eq!(found(&[&[3, -1, 5]]), first());
        assert_eq!(found(&[&[-1, 5]]), GapReport::default());
    }
}
