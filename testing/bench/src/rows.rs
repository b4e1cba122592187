//! Benchmark workloads.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Load {
    /// `ProducerPerformance` with these settings, limited to `throughput` records per second (−1
    /// for unlimited).
    Produce { settings: &'static [&'static str], throughput: i64 },
    /// Sequential transactions of `records_each` records, from the custom producer.
    Transactions { records_each: u64 },
    /// `ConsumerPerformance` reads the named produce row's records with this `isolation.level`.
    Consume { written_by: &'static str, isolation: &'static str },
}

#[derive(Debug, Clone)]
pub(crate) struct Row {
    pub(crate) name: &'static str,
    /// Topic of the row; a consume row reads its produce row's topic.
    pub(crate) topic: &'static str,
    pub(crate) records: u64,
    /// Value size. Records have no key.
    pub(crate) record_bytes: u32,
    pub(crate) load: Load,
}

impl Row {
    /// Returns whether the floor, which lacks transactions, supports this row.
    pub(crate) fn has_floor(&self) -> bool {
        match self.load {
            Load::Produce { .. } => true,
            Load::Transactions { .. } => false,
            Load::Consume { isolation, .. } => isolation == UNCOMMITTED,
        }
    }
}

/// Kafka's default `isolation.level`.
const UNCOMMITTED: &str = "read_uncommitted";
const TRANSACTIONS: &str = "transactions of 100 records of 1 KiB";

pub(crate) const PARTITIONS: u32 = 6;

/// Returns unmeasured rows that trigger JIT compilation.
pub(crate) fn warm_up() -> Vec<Row> {
    let produce = |topic, record_bytes, settings| Row {
        name: "warm-up",
        topic,
        records: 1_000_000,
        record_bytes,
        load: Load::Produce { settings, throughput: -1 },
    };
    vec![
        produce("warm-1", 100, &["acks=all", "batch.size=16384", "linger.ms=0"]),
        produce("warm-2", 512, &["acks=all", "batch.size=65536", "compression.type=lz4"]),
    ]
}

/// Returns the rows whose name contains `text`, and the rows that produce their input.
pub(crate) fn matching(text: &str) -> Vec<Row> {
    let (all, matches) = (all(), |row: &Row| row.name.contains(text));
    let is_read = |row: &Row| all.iter().any(|other| other.topic == row.topic && matches(other));
    let is_needed = |row: &&Row| match row.load {
        Load::Consume { .. } => matches(row),
        Load::Produce { .. } | Load::Transactions { .. } => is_read(row),
    };
    all.iter().filter(is_needed).cloned().collect()
}

/// All rows, in the order in which they run against one broker process.
fn all() -> Vec<Row> {
    let produce = |name, topic, records, record_bytes, settings, throughput| Row {
        name,
        topic,
        records,
        record_bytes,
        load: Load::Produce { settings, throughput },
    };
    vec![
        // Bytes copied and checksummed dominate.
        produce(
            "1 KiB, batch 64 KiB, linger 5 ms",
            "kib-64k",
            1_500_000,
            1024,
            &["acks=all", "batch.size=65536", "linger.ms=5"],
            -1,
        ),
        // Consume immediately, while the records are in the page cache.
        Row {
            name: "consume 1 KiB",
            topic: "kib-64k",
            records: 1_500_000,
            record_bytes: 1024,
            load: Load::Consume {
                written_by: "1 KiB, batch 64 KiB, linger 5 ms",
                isolation: UNCOMMITTED,
            },
        },
        // The cost of a request and of an append dominates.
        produce(
            "1 KiB, batch 16 KiB",
            "kib-16k",
            1_000_000,
            1024,
            &["acks=all", "batch.size=16384", "linger.ms=0"],
            -1,
        ),
        // Exposes any per-record cost.
        produce(
            "100 B, batch 64 KiB",
            "small",
            8_000_000,
            100,
            &["acks=all", "batch.size=65536", "linger.ms=5"],
            -1,
        ),
        produce(
            "1 KiB lz4",
            "kib-lz4",
            1_000_000,
            1024,
            &["acks=all", "batch.size=65536", "linger.ms=5", "compression.type=lz4"],
            -1,
        ),
        // Wake-ups and system calls of a request.
        produce(
            "2,000 single-record requests a second",
            "single",
            30_000,
            1024,
            &["acks=all", "batch.size=1", "linger.ms=0"],
            2_000,
        ),
        // Requests between client and coordinator, and a marker in each partition.
        Row {
            name: TRANSACTIONS,
            topic: "transactions",
            records: 500_000,
            record_bytes: 1024,
            load: Load::Transactions { records_each: 100 },
        },
        Row {
            name: "consume 1 KiB, read_committed",
            topic: "transactions",
            records: 500_000,
            record_bytes: 1024,
            load: Load::Consume { written_by: TRANSACTIONS, isolation: "read_committed" },
        },
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_consume_row_runs_with_the_row_that_writes_its_records() {
        let names = |text| matching(text).iter().map(|row| row.name).collect::<Vec<_>>();
        assert_eq!(names("read_committed"), [TRANSACTIONS, "consume 1 KiB, read_committed"]);
        assert_eq!(names("transactions"), [TRANSACTIONS]);
        assert_eq!(names("").len(), all().len());
    }
}
