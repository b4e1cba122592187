//! Results and their section of `docs/performance.md`.

use std::collections::BTreeMap;
use std::fmt;

use super::input::{USERS, VOCABULARY, WORDS_A_LINE};
use super::job::{Guarantee, System};
use super::latency::{self, Latency};
use super::options::Options;
use super::restoration::{LOOKUPS, ROW_BYTES};
use super::tables;
use super::throughput::{FIRST_WARM_UP, WARM_UP};
use super::topics::PARTITIONS;
use super::worker::Sample;
use crate::page::Section;

/// Resolution of the kernel's CPU accounting.
const MIN_CPU_SECONDS: f64 = 0.01;

#[derive(Debug, Clone, Copy)]
pub(super) struct Cost {
    /// Records, or bytes of state.
    pub(super) amount: f64,
    pub(super) cpu_seconds: f64,
    pub(super) wall_seconds: f64,
    pub(super) peak_bytes: f64,
}

impl Cost {
    pub(super) fn between(first: Sample, last: Sample, amount: f64, peak_bytes: f64) -> Self {
        let cpu_seconds = (last.cpu_seconds - first.cpu_seconds).max(MIN_CPU_SECONDS);
        Self { amount, cpu_seconds, wall_seconds: (last.at - first.at).as_secs_f64(), peak_bytes }
    }

    pub(super) fn per_cpu_second(&self) -> f64 {
        self.amount / self.cpu_seconds
    }
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (rate, megabytes) = (self.per_cpu_second(), self.peak_bytes / 1e6);
        let (cpu, wall) = (self.cpu_seconds, self.wall_seconds);
        write!(f, "{rate:.0} a CPU second, {cpu:.2} CPU s, {wall:.2} s, {megabytes:.0} MB")
    }
}

/// Each list has one value per run.
#[derive(Debug)]
pub(crate) struct Report {
    pub(super) choice: Options,
    pub(super) throughput: BTreeMap<(&'static str, Guarantee, System), Vec<Cost>>,
    pub(super) restoration: BTreeMap<System, Vec<Cost>>,
    /// By the system whose rate is halved, and the system that runs.
    pub(super) latency: BTreeMap<(System, System), Vec<Latency>>,
    pub(super) idle_bytes: BTreeMap<System, Vec<f64>>,
    pub(super) failures: Vec<String>,
}

impl Report {
    pub(crate) fn new(choice: Options) -> Self {
        Self {
            choice,
            throughput: BTreeMap::new(),
            restoration: BTreeMap::new(),
            latency: BTreeMap::new(),
            idle_bytes: BTreeMap::new(),
            failures: Vec::new(),
        }
    }

    /// `options` holds the options common to all parts.
    pub(crate) fn section(&self, options: &str) -> Option<Section> {
        let parts = [
            (throughput_method(), tables::throughput(self)),
            (DECLARED.to_owned(), tables::declared(self)),
            (restoration_method(), tables::restoration(self)),
            (latency_method(), tables::latency(self)),
            (IDLE.to_owned(), tables::idle(self)),
        ];
        let parts =
            parts.into_iter().filter_map(|(text, table)| Some(format!("{text}\n\n{}", table?)));
        let parts: Vec<String> = parts.chain(self.failures.iter().cloned()).collect();
        let command =
            format!("cargo xtask bench --part streams {options} {}", self.choice.as_typed());
        let body = format!("`{command}`\n\n{}\n\n{}", method(), parts.join("\n\n"));
        (!parts.is_empty()).then(|| Section::new("Streams", body))
    }
}

fn method() -> String {
    format!(
        "One worker with one processing thread, one Vltava broker, and topics of {PARTITIONS} \
         partitions. Kafka Streams 4.3.1 uses its defaults (RocksDB, 10 MiB cache, no \
         compression), a 1 GiB heap and Jackson. Vltava uses the same cache size and lz4. Both \
         commit every {} ms, or every {} ms with transactions. The applications are in \
         `testing/bench`.",
        Guarantee::AtLeastOnce.commit_interval_ms(),
        Guarantee::ExactlyOnce.commit_interval_ms(),
    )
}

fn throughput_method() -> String {
    format!(
        "**Throughput** is input records per worker CPU second, on prefilled topics, from the \
         first record to the last commit. JVM startup, warm-up and compiler threads are \
         excluded. One JVM runs all rows and warms up for {} s per application ({} s for the \
         first), so its peak memory includes heap from earlier rows. Both systems must produce \
         the same records or, for aggregates, the same final values.\n\nA line has \
         {WORDS_A_LINE} of {VOCABULARY} words. The windowed count and the stream-table join read \
         clicks of {USERS} users. Nexmark uses a custom JSON generator with three topics and \
         updates aggregates on every bid, so its figures are not comparable with published ones.",
        WARM_UP.as_secs(),
        FIRST_WARM_UP.as_secs(),
    )
}

const DECLARED: &str = "**YAML applications**: the same topologies, run by `vltava streams`.";

fn restoration_method() -> String {
    format!(
        "**Restoration** of a table with {ROW_BYTES}-byte rows and unordered keys, from startup \
         until the application runs. Both systems read the same uncompressed changelog, without \
         Vltava's headers. Afterwards, {LOOKUPS} rows are verified."
    )
}

fn latency_method() -> String {
    format!(
        "**Latency** of q1, at least once, from producer to consumer on the same machine. Half \
         load is half of a system's throughput above. Both workers use `linger.ms=5` (Kafka \
         Streams defaults to 100). The measurement lasts {} s, after {} s of warm-up. The \
         producer sends every millisecond, and its delay is included.",
        latency::COUNTED.as_secs(),
        latency::WARM_UP.as_secs(),
    )
}

const IDLE: &str =
    "**An idle worker**: a new process with the tasks of the word count and no input.";
