//! Restrictions on the partition, offset, timestamp and key of the records of a source.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use sql::execute::Scan;
use sql::relation::{Format, Origin, Source};
use sql_codec::Record;
use sql_types::{Datum, Type, Zone, text};

use super::condition::restrict;
use super::keys::Values;
use super::ranges::Ranges;

const MICROS_PER_MILLI: i64 = 1_000;

/// The records that a filter can match. The default has all records.
#[derive(Clone, Debug, Default)]
pub(crate) struct Bounds {
    partitions: Option<Ranges>,
    offsets: Option<Ranges>,
    /// In microseconds.
    timestamps: Option<Ranges>,
    /// A key does not select a partition, because the producer's partitioner is unknown.
    keys: Option<BTreeSet<Vec<u8>>>,
    /// No record of a partition matches after one with a higher timestamp.
    cutoff_ms: Option<i64>,
}

impl Bounds {
    /// Returns whether every record can match.
    pub(crate) fn is_unbounded(&self) -> bool {
        matches!(self, Self { partitions: None, offsets: None, timestamps: None, keys: None, .. })
    }

    pub(crate) fn new(scan: &Scan<'_>, source: &Source, max_disorder: Option<Duration>) -> Self {
        let ranges = |origin| restrict::<Ranges>(scan, |column| source.origins[column] == origin);
        let timestamps = ranges(Origin::Timestamp);
        let cutoff_ms = max_disorder.and_then(|disorder| {
            let last_ms = timestamps.as_ref()?.hull()?.end().div_euclid(MICROS_PER_MILLI);
            last_ms.checked_add(disorder.as_millis().try_into().ok()?)
        });
        Self {
            partitions: ranges(Origin::Partition),
            offsets: ranges(Origin::Offset),
            timestamps,
            keys: scan.columns.iter().find_map(|column| record_keys(scan, source, *column)),
            cutoff_ms,
        }
    }

    pub(crate) fn has_partition(&self, index: i32) -> bool {
        self.partitions.as_ref().is_none_or(|partitions| partitions.contains(index.into()))
    }

    pub(crate) fn partitions(&self, all: Range<i32>) -> Vec<i32> {
        all.filter(|index| self.has_partition(*index)).collect()
    }

    /// Returns the lowest timestamp that can match, if that excludes any record with a timestamp.
    pub(crate) fn first_timestamp_ms(&self) -> Option<i64> {
        let first = u64::try_from(*self.timestamps.as_ref()?.hull()?.start()).ok()?;
        i64::try_from(first.div_ceil(MICROS_PER_MILLI.unsigned_abs())).ok().filter(|ms| *ms > 0)
    }

    /// Returns the part of a partition's `log` to read. `by_time` is the first offset with at least
    /// [`Bounds::first_timestamp_ms`], or is negative if there is none.
    pub(crate) fn offsets(&self, log: Range<i64>, by_time: Option<i64>) -> Range<i64> {
        let nothing = log.end..log.end;
        let has_no_time = self.timestamps.as_ref().is_some_and(|it| it.hull().is_none());
        if has_no_time || by_time.is_some_and(i64::is_negative) {
            return nothing;
        }
        let mut start = log.start.max(by_time.unwrap_or(log.start));
        let mut end = log.end;
        if let Some(offsets) = &self.offsets {
            let Some(hull) = offsets.hull() else { return nothing };
            start = start.max(*hull.start());
            end = end.min(hull.end().saturating_add(1));
        }
        if start < end { start..end } else { nothing }
    }

    /// Returns whether a record of one of the partitions must be decoded.
    #[inline]
    pub(crate) fn contains(&self, record: &Record<'_>) -> bool {
        let time = record.timestamp_ms.saturating_mul(MICROS_PER_MILLI);
        self.offsets.as_ref().is_none_or(|offsets| offsets.contains(record.offset))
            && self.timestamps.as_ref().is_none_or(|timestamps| timestamps.contains(time))
            && self
                .keys
                .as_ref()
                .is_none_or(|keys| record.key.is_some_and(|it| keys.contains(&*it)))
    }

    /// Returns whether neither this record nor any later one of its partition can match.
    ///
    /// A lookup of the offset by time would not do, because it also finds aborted records and
    /// transaction markers, whose timestamps are the broker's.
    #[inline]
    pub(crate) fn ends_before(&self, record: &Record<'_>) -> bool {
        self.cutoff_ms.is_some_and(|cutoff_ms| record.timestamp_ms > cutoff_ms)
    }
}

/// Returns the keys that the filter can match, if it restricts `column` and that has a key's bytes.
fn record_keys(scan: &Scan<'_>, source: &Source, column: usize) -> Option<BTreeSet<Vec<u8>>> {
    let is_verbatim = match (&source.origins[column], &scan.relation.columns[column].ty) {
        (Origin::RecordKey, Type::Text | Type::Bytea) => true,
        (Origin::Key, Type::Text | Type::Bytea) => {
            matches!(source.topic.key_format, Some(Format::Text | Format::Bytes))
        }
        _ => false,
    };
    if !is_verbatim {
        return None;
    }
    let mut keys = BTreeSet::new();
    for value in restrict::<Values>(scan, |other| other == column)?.0.into_values() {
        if let Datum::Bytea(bytes) = &value {
            keys.insert(bytes.to_vec());
            continue;
        }
        let shown = value.as_text().ok()?;
        keys.insert(shown.as_bytes().to_vec());
        // A key that is not text is shown as a `bytea`.
        if let Ok(Datum::Bytea(bytes)) = text::parse(shown, &Type::Bytea, Zone::utc()) {
            keys.insert(bytes.to_vec());
        }
    }
    Some(keys)
}
