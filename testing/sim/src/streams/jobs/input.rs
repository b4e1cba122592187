//! The producers. No record is late, and each has a unique value.

use protocol::TopicPartition;
use sim_platform::time::now_ms;
use sim_platform::{Cluster, PARTITIONS, cluster};

use super::app::{EVENTS, GRACE_MS, Job, ROWS};
use crate::streams::{one_in, pick, sleep_ms};

pub(super) const KEYS: [i64; 5] = [1, 2, 3, 4, 5];

#[derive(Debug, Clone, Copy)]
pub(super) struct Record {
    pub key: i64,
    /// `None` deletes a row.
    pub value: Option<i64>,
    pub timestamp_ms: i64,
}

#[derive(Debug, Default)]
pub(super) struct Input {
    pub events: Vec<Record>,
    /// The initial load has one row for each key, and the updates follow it.
    pub rows: Vec<Record>,
    /// Whether producers choose partitions at random.
    pub is_scattered: bool,
    /// Follows the wall clock, but never repeats a time.
    clock_ms: i64,
}

impl Input {
    /// Writes the events that precede the app. If keys are scattered, each is in all partitions.
    pub(super) fn produce_backlog(&mut self) {
        for key in KEYS {
            for partition in 0..PARTITIONS {
                let record = self.record(key);
                self.write(EVENTS, record, partition);
            }
        }
    }

    /// Writes a part of the table's initial load, which shows any scattering immediately.
    pub(super) fn load(&mut self, keys: &[i64]) {
        for &key in keys {
            let record = self.record(key);
            let partition = Cluster::default_partition(&key.to_string());
            self.write(ROWS, record, (partition + 1) % PARTITIONS);
        }
    }

    pub(super) fn produce_some(&mut self, job: Job) {
        for _ in 0..fastrand::u8(3..12) {
            let mut record = self.record(pick(&KEYS));
            let mut topic = EVENTS;
            if job != Job::Join {
                record.timestamp_ms -= fastrand::i64(0..GRACE_MS);
            } else if one_in(3) {
                topic = ROWS;
                record.value = record.value.filter(|_| !one_in(4));
            }
            self.write(topic, record, fastrand::i32(0..PARTITIONS));
        }
    }

    /// Writes an event for each key, which shows its state and ends the grace period of all
    /// earlier events.
    pub(super) fn produce_probes(&mut self) {
        self.clock_ms = self.clock_ms.max(now_ms()) + GRACE_MS;
        sleep_ms(GRACE_MS.cast_unsigned());
        for key in KEYS {
            let record = self.record(key);
            self.write(EVENTS, record, fastrand::i32(0..PARTITIONS));
        }
    }

    fn record(&mut self, key: i64) -> Record {
        self.clock_ms = now_ms().max(self.clock_ms + 1);
        // The thousands are random, so that values arrive in no order.
        let value = fastrand::i64(0..100) * 1_000 + (self.events.len() + self.rows.len()) as i64;
        Record { key, value: Some(value), timestamp_ms: self.clock_ms }
    }

    fn write(&mut self, topic: &'static str, record: Record, scattered_partition: i32) {
        let key = record.key.to_string();
        let partition =
            if self.is_scattered { scattered_partition } else { Cluster::default_partition(&key) };
        let id = TopicPartition::new(topic, partition);
        let value = record.value.map(|value| value.to_string());
        cluster(|cluster| cluster.produce_to(&id, &key, value, record.timestamp_ms));
        let records = if topic == ROWS { &mut self.rows } else { &mut self.events };
        records.push(record);
    }
}
