//! Turns positions into lag, and formats it as OpenMetrics text.

use std::collections::{BTreeMap, HashMap};
use std::fmt;

use protocol::{Str, Uuid};

use super::positions::{Position, Positions};
use super::progress::Progress;
use crate::clock::Clock;
use crate::metrics::text::{describe, gauge, label};
use crate::partition::Unconsumed;

/// How long a search result is reused. Compaction can remove its record in the meantime.
const CACHE_LIFETIME_MS: u64 = 300_000;
/// How long the progress in a partition without an owner is kept, to outlast a rebalance.
const PROGRESS_LIFETIME_MS: u64 = 600_000;

const RECORDS: (&str, &str) =
    ("group_lag_records", "Offsets from a group's first unconsumed record to the high watermark");
const SECONDS: (&str, &str) = ("group_lag_seconds", "Age of a group's first unconsumed record");
const STALLED: (&str, &str) =
    ("group_stalled_seconds", "Time for which records have waited without a commit by their owner");
const LOST: (&str, &str) =
    ("group_lost_records", "Offsets that were deleted before a group committed them");
const OMITTED: (&str, &str) =
    ("group_lag_omitted_partitions", "Pairs of group and partition whose lag is not exported");

#[derive(Debug, Default)]
pub(super) struct Reporter {
    /// The last report's search results and their expiry, by topic, partition and offset, so that
    /// idle groups cause no disk reads.
    cache: HashMap<(Uuid, i32, i64), (Unconsumed, u64)>,
    /// By group, topic and partition.
    progress: BTreeMap<(Str, Uuid, i32), Progress>,
    /// The monotonic time of the last report.
    reported_ms: u64,
}

struct Lag {
    records: i64,
    /// `None` if the record has no timestamp.
    age_ms: Option<i64>,
    /// `None` if no member owns the partition.
    stalled_ms: Option<u64>,
    lost: Option<i64>,
}

pub(super) struct Report {
    /// Keyed by labels, because two coordinators can report a group while it moves between them.
    series: BTreeMap<String, Lag>,
    omitted: usize,
}

impl Reporter {
    /// Looks up each position in its log. Blocks.
    pub(super) fn report(
        &mut self,
        positions: &Positions,
        limit: usize,
        clock: &dyn Clock,
    ) -> Report {
        let now_ms = clock.now_ms();
        let monotonic_ms = clock.monotonic_ms();
        let previous = std::mem::take(&mut self.cache);
        let mut report = Report { series: BTreeMap::new(), omitted: positions.omitted };
        for position @ Position { group, partition, log, committed, owner, .. } in &positions.kept {
            let id = (group.clone(), partition.topic_id, partition.index);
            let mut owned =
                owner.as_ref().map(|owner| (owner, self.progress.entry(id.clone()).or_default()));
            let offset = committed.or_else(|| {
                let (owner, progress) = owned.as_mut()?;
                let looked_up = partition.offset_lookups.highest(owner.client);
                Some(progress.start_offset(&owner.member_id, looked_up, log.end))
            });
            let remaining = offset.unwrap_or(log.end).max(log.start).min(log.end)..log.end;
            let key = (partition.topic_id, partition.index, remaining.start);
            let (found, expiry_ms) = match previous.get(&key) {
                Some(&(first, expiry_ms))
                    if monotonic_ms < expiry_ms && first.offset < remaining.end =>
                {
                    (Ok(Some(first)), expiry_ms)
                }
                _ => (partition.first_unconsumed(remaining), monotonic_ms + CACHE_LIFETIME_MS),
            };
            let Ok(first) = found else {
                report.omitted += 1;
                continue;
            };
            // A `read_committed` consumer cannot read the records of an open transaction.
            let readable = first.filter(|first| first.is_stable);
            self.cache.extend(readable.map(|first| (key, (first, expiry_ms))));
            let stalled_ms = match owned {
                Some((_, progress)) => Some(progress.stalled_ms(
                    *committed,
                    readable.is_some(),
                    self.reported_ms,
                    monotonic_ms,
                )),
                // A gap during a rebalance would restart an alert's timer.
                None if position.has_members => {
                    self.progress.get(&id).and_then(|progress| progress.last_stalled_ms(*committed))
                }
                None => None,
            };
            let lag = Lag {
                records: first.map_or(0, |first| log.end - first.offset),
                age_ms: first.map_or(Some(0), |first| {
                    (first.timestamp >= 0).then(|| (now_ms - first.timestamp).max(0))
                }),
                stalled_ms,
                lost: committed.map(|offset| log.start - offset).filter(|lost| *lost > 0),
            };
            report.series.insert(labels(position), lag);
        }
        let lifetime_ms = if self.progress.len() / 2 > limit { 0 } else { PROGRESS_LIFETIME_MS };
        self.progress.retain(|_, progress| monotonic_ms - progress.seen_ms <= lifetime_ms);
        self.reported_ms = monotonic_ms;
        report
    }
}

impl Report {
    fn values<T>(&self, value: impl Fn(&Lag) -> Option<T>) -> impl Iterator<Item = (&String, T)> {
        self.series.iter().filter_map(move |(labels, lag)| Some((labels, value(lag)?)))
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = |ms: u64| format!("{}.{:03}", ms / 1000, ms % 1000);
        gauge(f, RECORDS, self.values(|lag| Some(lag.records)))?;
        gauge(f, SECONDS, self.values(|lag| lag.age_ms.map(i64::unsigned_abs).map(seconds)))?;
        gauge(f, STALLED, self.values(|lag| lag.stalled_ms.map(seconds)))?;
        gauge(f, LOST, self.values(|lag| lag.lost))?;
        let name = describe(f, OMITTED, "gauge")?;
        writeln!(f, "{name} {}", self.omitted)
    }
}

/// Formats the labels. The operator relies on their order.
fn labels(Position { group, partition, .. }: &Position) -> String {
    let group = label("group", group);
    format!("{group},topic=\"{}\",partition=\"{}\"", partition.topic, partition.index)
}
