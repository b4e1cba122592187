//! The offsets of a topic that one query sees.

use std::collections::BTreeMap;
use std::ops::Range;

use client::{Client, OffsetSpec};
use sql_types::Result;

use crate::pushdown::Bounds;
use crate::topic::{Offsets, Topic};

/// A range of offsets for each of some partitions.
pub(crate) type Extent = BTreeMap<i32, Range<i64>>;

/// The log start offsets and the last stable offsets of a topic.
///
/// A partition's offsets are fixed when a scan first needs them, so a query does not depend on the
/// partitions that it excludes.
#[derive(Clone, Debug)]
pub(crate) struct Snapshot {
    pub topic: Topic,
    pub partition_count: i32,
    pub extent: Extent,
    /// The number of records that the query's first scan of a table found.
    pub table_records: Option<u64>,
}

impl Snapshot {
    pub(crate) async fn open(client: &Client, name: &str) -> Result<Self> {
        let (topic, partitions) = Topic::open(client, name).await?;
        topic.refresh().await?;
        Ok(Self {
            topic,
            partition_count: partitions.count,
            extent: Extent::new(),
            table_records: None,
        })
    }

    /// Returns the offsets that can have records within `bounds`. An empty range is at the end of
    /// its partition, or of the bounds.
    pub(crate) async fn select(&mut self, bounds: &Bounds) -> Result<Extent> {
        let partitions = bounds.partitions(0..self.partition_count);
        self.fix(&partitions).await?;
        let by_time = match bounds.first_timestamp_ms() {
            Some(time) => self.topic.offsets(&partitions, OffsetSpec::Timestamp(time)).await?,
            None => Offsets::new(),
        };
        let fixed = self.extent.iter().filter(|(index, _)| bounds.has_partition(**index));
        let select = |(index, log): (&i32, &Range<i64>)| {
            (*index, bounds.offsets(log.clone(), by_time.get(index).copied()))
        };
        Ok(fixed.map(select).collect())
    }

    async fn fix(&mut self, partitions: &[i32]) -> Result<()> {
        let mut missing = partitions.to_vec();
        missing.retain(|index| !self.extent.contains_key(index));
        let (starts, ends) = tokio::try_join!(
            self.topic.offsets(&missing, OffsetSpec::Earliest),
            self.topic.ends(&missing),
        )?;
        // Retention can remove the beginning of an open transaction.
        let range = |((index, start), end): ((i32, i64), i64)| (index, start..end.max(start));
        self.extent.extend(starts.into_iter().zip(ends.into_values()).map(range));
        Ok(())
    }

    /// Returns whether a partition now has stable records after its end.
    pub(crate) async fn is_superseded(&self) -> Result<bool> {
        let ends = self.topic.ends(&Vec::from_iter(self.extent.keys().copied())).await?;
        Ok(ends.values().zip(self.extent.values()).any(|(end, range)| *end > range.end))
    }

    pub(crate) fn has_same_offsets(&self, other: &Self) -> bool {
        self.topic.id == other.topic.id && self.extent == other.extent
    }
}
