//! [`Rotation`]: when the open files of a Kafka partition end.

use std::collections::BTreeSet;
use std::sync::Arc;

use connect_api::config::Parsed;
use jiff::tz::TimeZone;

use crate::{Place, keys, time};

#[derive(Debug)]
pub(crate) struct Limits {
    records: u64,
    bytes: Option<u64>,
    record_time_ms: Option<i64>,
    schedule_ms: Option<i64>,
    idle_ms: Option<i64>,
    directories: usize,
    /// Applies only when rotating by record time.
    has_one_dir: bool,
    zone: TimeZone,
}

impl Limits {
    pub(crate) fn new(parsed: &Parsed, zone: TimeZone) -> Limits {
        let positive = |key| parsed.int(key).filter(|number| *number > 0);
        let record_time_ms = positive(keys::ROTATE_INTERVAL);
        Limits {
            records: positive(keys::FLUSH_SIZE).unwrap_or(1).unsigned_abs(),
            bytes: positive(keys::ROTATE_BYTES).map(i64::unsigned_abs),
            record_time_ms,
            schedule_ms: positive(keys::ROTATE_SCHEDULE),
            idle_ms: positive(keys::ROTATE_IDLE),
            directories: positive(keys::MAX_OPEN_FILES).unwrap_or(keys::OPEN_FILES_LIMIT) as usize,
            has_one_dir: record_time_ms.is_some() && parsed.is_true(keys::ROTATE_ON_CHANGE),
            zone,
        }
    }
}

/// Rotation state of all open files of one Kafka partition.
#[derive(Clone, Debug)]
pub struct Rotation {
    limits: Arc<Limits>,
    records: u64,
    bytes: u64,
    first_time_ms: Option<i64>,
    due_ms: Option<i64>,
    idle_at_ms: Option<i64>,
    directories: BTreeSet<String>,
}

impl Rotation {
    pub(crate) fn new(limits: Arc<Limits>) -> Rotation {
        let directories = BTreeSet::new();
        Rotation {
            limits,
            records: 0,
            bytes: 0,
            first_time_ms: None,
            due_ms: None,
            idle_at_ms: None,
            directories,
        }
    }

    /// Returns whether to rotate before writing a record to `place`. Always `false` without open
    /// files.
    pub fn ends_before(&self, place: &Place, now_ms: i64) -> bool {
        let limits = &self.limits;
        let is_late = match (self.first_time_ms, place.time_ms, limits.record_time_ms) {
            (Some(first), Some(time), Some(limit)) => time.saturating_sub(first) >= limit,
            _ => false,
        };
        let is_single_directory = limits.has_one_dir && place.time_ms.is_some();
        let is_at_limit =
            self.directories.len() >= if is_single_directory { 1 } else { limits.directories };
        is_late
            || self.due_ms.is_some_and(|due| now_ms >= due)
            || (is_at_limit && !self.directories.contains(&place.folder))
    }

    /// Accounts for a written record of `bytes` uncompressed bytes.
    pub fn add(&mut self, place: &Place, bytes: u64, now_ms: i64) {
        if self.records == 0 {
            let next = |interval| time::next_in_day(now_ms, interval, &self.limits.zone);
            self.due_ms = self.limits.schedule_ms.map(next);
        }
        self.first_time_ms = self.first_time_ms.or(place.time_ms);
        self.idle_at_ms = self.limits.idle_ms.map(|idle| now_ms.saturating_add(idle));
        self.records += 1;
        self.bytes += bytes;
        if !self.directories.contains(&place.folder) {
            self.directories.insert(place.folder.clone());
        }
    }

    /// Returns whether to rotate after the last added record.
    pub fn is_full(&self) -> bool {
        self.records >= self.limits.records
            || self.limits.bytes.is_some_and(|limit| self.bytes >= limit)
    }

    /// Returns the wall-clock rotation time in epoch milliseconds, or `None` without open files.
    pub fn due_ms(&self) -> Option<i64> {
        self.due_ms.into_iter().chain(self.idle_at_ms).min()
    }

    /// Resets the state after the files were closed or dropped.
    pub fn reset(&mut self) {
        *self = Rotation::new(Arc::clone(&self.limits));
    }
}
