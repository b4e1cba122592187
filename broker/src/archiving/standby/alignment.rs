//! Decides whether a standby's log is a prefix of the archived partition. No I/O.
//!
//! Within one history, a log whose last offset has the archive's leader epoch has the same records
//! (KIP-101). An [`Origin`] covers the cases in which that does not hold.

use archive::{Entry, Point};
use planted_bugs::planted;
use serde::{Deserialize, Serialize};

use crate::partition::LogShape;

/// Identifies one version of an archived partition. A version only grows, or is truncated after an
/// unclean election.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Origin {
    pub(super) copy_id: u64,
    /// A cluster that resumed from an older disk may have used leader epochs again.
    resumed_at: u64,
    is_foreign: bool,
    /// A rewrite may omit tombstones that the log has not copied. It also frees the log's space.
    rewritten_ms: i64,
}

impl Origin {
    pub(super) fn of(copy_id: u64, point: &Point, entry: &Entry) -> Self {
        let rewritten_ms = entry.rewritten_ms;
        planted!(RewriteNotFollowed, rewritten_ms => 0);
        Self { copy_id, resumed_at: point.resumed_at, is_foreign: entry.is_foreign, rewritten_ms }
    }
}

/// The record in a log's directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Provenance {
    pub(super) origin: Origin,
    /// The offset up to which the replica applied retention while its cluster was the primary.
    pub(super) kept_start: i64,
}

impl Provenance {
    /// Returns the provenance of a former primary's log, if it ends as `entry` of the final point does.
    pub(super) fn of_kept(log: LogShape, origin: Origin, entry: &Entry) -> Option<Self> {
        let is_same = log.end == entry.end && log.last_epoch == Some(entry.last_epoch);
        is_same.then_some(Self { origin, kept_start: log.start })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Alignment {
    /// The entry continues the log.
    Prefix,
    /// Only the archived batch at the log's end can tell.
    Compare,
    /// The log is longer than the entry.
    Truncate,
    /// All records must be copied again.
    Reset,
}

/// Compares a log with `entry`, which is of `origin`. A replica of a tiered topic may lack the records
/// in chunks.
pub(super) fn compare(
    log: LogShape,
    provenance: Option<Provenance>,
    origin: Origin,
    entry: &Entry,
    is_tiered: bool,
) -> Alignment {
    let Some(provenance) = provenance.filter(|it| it.origin == origin) else {
        return Alignment::Reset;
    };
    if log.end == 0 {
        return Alignment::Prefix;
    }
    let first = if is_tiered { entry.chunks_end } else { entry.start };
    let lacks_start = log.start > entry.start.max(provenance.kept_start)
        || (log.local_start > log.start && log.local_start > first);
    if lacks_start || log.end < first {
        return Alignment::Reset;
    }
    planted!(FollowedLogNotCompared, return Alignment::Prefix);
    if log.end > entry.end {
        return if entry.end > log.local_start { Alignment::Truncate } else { Alignment::Reset };
    }
    match log.last_epoch {
        Some(epoch) if epoch == entry.last_epoch => Alignment::Prefix,
        None if log.start == log.end => Alignment::Prefix,
        // The archive no longer has the log's last offset.
        _ if log.end <= entry.start => Alignment::Reset,
        _ => Alignment::Compare,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(start: i64, end: i64) -> Entry {
        Entry { start, end, chunks_end: start, last_epoch: 3, ..Entry::default() }
    }

    fn log(start: i64, end: i64, last_epoch: i32) -> LogShape {
        LogShape { start, local_start: start, end, last_epoch: Some(last_epoch) }
    }

    fn origin(entry: &Entry) -> Origin {
        Origin::of(7, &Point::default(), entry)
    }

    fn align(log: LogShape, entry: &Entry) -> Alignment {
        let origin = origin(entry);
        compare(log, Some(Provenance { origin, kept_start: 0 }), origin, entry, false)
    }

    #[test]
    fn continues_a_log_only_if_it_ends_in_the_archived_epoch() {
        assert_eq!(align(log(0, 10, 3), &entry(0, 20)), Alignment::Prefix);
        assert_eq!(align(log(0, 10, 3), &entry(10, 20)), Alignment::Prefix);
        assert_eq!(align(log(0, 10, 2), &entry(0, 20)), Alignment::Compare);
        assert_eq!(align(log(0, 10, 2), &entry(10, 20)), Alignment::Reset);
        assert_eq!(align(log(0, 10, 3), &entry(11, 20)), Alignment::Reset);
    }

    #[test]
    fn returns_to_an_earlier_point() {
        assert_eq!(align(log(0, 30, 3), &entry(0, 20)), Alignment::Truncate);
        assert_eq!(align(log(5, 30, 3), &entry(0, 20)), Alignment::Reset);
    }

    #[test]
    fn resets_a_log_of_another_origin() {
        let before = entry(0, 20);
        let provenance = Some(Provenance { origin: origin(&before), kept_start: 0 });
        let rewritten = Entry { rewritten_ms: 1, ..before.clone() };
        let resumed = Point { resumed_at: 9, ..Point::default() };
        for origin in [
            origin(&rewritten),
            Origin::of(8, &Point::default(), &before),
            Origin::of(7, &resumed, &before),
        ] {
            assert_eq!(
                compare(log(0, 10, 3), provenance, origin, &before, false),
                Alignment::Reset
            );
        }
    }

    #[test]
    fn keeps_a_former_primarys_log_that_ends_at_the_final_point() {
        let last = entry(0, 20);
        let origin = origin(&last);
        let kept = Provenance::of_kept(log(5, 20, 3), origin, &last);
        assert_eq!(compare(log(5, 20, 3), kept, origin, &entry(0, 30), false), Alignment::Prefix);
        assert_eq!(Provenance::of_kept(log(0, 20, 2), origin, &last), None);
        assert_eq!(Provenance::of_kept(log(0, 19, 3), origin, &last), None);
    }
}
