//! Follows the end of a topic, including the partitions that are added to it.

use std::time::{Duration, Instant};

use client::{EncodedPartition, OffsetSpec};
use sql_types::Result;

use crate::feed::{Feed, POSITION_INTERVAL};
use crate::pushdown::Bounds;
use crate::snapshot::{Extent, Snapshot};
use crate::topic::Offsets;

/// The interval at which the topic, the user's permission and the leaders' offsets are checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// The duration of a long poll.
const FETCH_MAX_WAIT: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(crate) struct Tail {
    feed: Feed,
    /// Its ends are those at the start.
    origin: Snapshot,
    bounds: Bounds,
    /// Whether the deletion of records that have been returned is an error.
    needs_history: bool,
    next_check: Instant,
    /// A time, and those last stable offsets of that time that the feed has yet to reach.
    target: Option<(Instant, Offsets)>,
    caught_up_at: Option<Instant>,
}

impl Tail {
    /// Starts at the ends of `origin`, which has the partitions within `bounds`.
    pub(crate) fn start(origin: Snapshot, bounds: Bounds, needs_history: bool) -> Result<Self> {
        let extent = origin.extent.iter().map(|(index, range)| (*index, range.end..i64::MAX));
        Ok(Self {
            feed: Feed::start(origin.topic.clone(), extent.collect(), FETCH_MAX_WAIT)?,
            origin,
            bounds,
            needs_history,
            next_check: Instant::now(),
            target: None,
            caught_up_at: None,
        })
    }

    /// Returns the next records. It returns none when a check is due or has succeeded.
    pub(crate) async fn next(&mut self) -> Result<Vec<EncodedPartition>> {
        let mut timeout = self.next_check.saturating_duration_since(Instant::now());
        if timeout.is_zero() {
            self.check().await?;
        } else if self.target.is_some() {
            timeout = POSITION_INTERVAL;
        }
        let polled = self.feed.poll(timeout).await?;
        if let Some((time, ends)) = &mut self.target {
            self.feed.update_positions()?;
            ends.retain(|index, end| {
                let is_reached =
                    self.feed.remaining().get(index).is_some_and(|it| it.start >= *end);
                !(is_reached && self.feed.is_drained(*index))
            });
            if ends.is_empty() {
                self.caught_up_at = Some(*time);
                self.target = None;
            }
        }
        Ok(polled)
    }

    /// Returns a time such that all records that were readable then have been returned, or else
    /// the later records with their keys.
    ///
    /// Compaction can remove a record before it is fetched, but only in favour of a later stable
    /// one. So a partition counts only once a fetch has reached its own last stable offset.
    pub(crate) fn caught_up_at(&self) -> Option<Instant> {
        self.caught_up_at
    }

    /// Returns the offsets up to the last record that has been returned.
    pub(crate) fn snapshot(&self) -> Snapshot {
        let mut snapshot = self.origin.clone();
        for (range, unread) in snapshot.extent.values_mut().zip(self.feed.remaining().values()) {
            range.end = unread.start;
        }
        snapshot
    }

    async fn check(&mut self) -> Result<()> {
        let started_at = Instant::now();
        let count = self.origin.topic.confirm().await?.count;
        if count > self.origin.partition_count {
            self.add_partitions(count).await?;
        }
        let Snapshot { topic, extent, .. } = &self.origin;
        let partitions = Vec::from_iter(extent.keys().copied());
        let ends = topic.ends(&partitions).await?;
        if self.needs_history {
            let starts = topic.offsets(&partitions, OffsetSpec::Earliest).await?;
            if starts.values().zip(extent.values()).any(|(start, range)| *start > range.start) {
                return Err(topic.changed("its oldest records were deleted"));
            }
        }
        // Under load, the feed would never reach a target that keeps moving.
        self.target.get_or_insert((started_at, ends));
        self.next_check = Instant::now() + CHECK_INTERVAL;
        Ok(())
    }

    /// All records of a new partition are new, so it is read from its first offset.
    async fn add_partitions(&mut self, count: i32) -> Result<()> {
        self.origin.topic.refresh().await?;
        let added = self.bounds.partitions(self.origin.partition_count..count);
        self.feed.add(added.iter().map(|index| (*index, 0..i64::MAX)).collect::<Extent>())?;
        self.origin.extent.extend(added.into_iter().map(|index| (index, 0..0)));
        self.origin.partition_count = count;
        Ok(())
    }
}
