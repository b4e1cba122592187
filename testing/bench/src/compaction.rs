//! Cost of compacting a topic in which every key was written twice.
//!
//! The topic is filled under the `delete` policy, then switched to `compact` with no other load.
//! Compaction is complete when the closed segments hold each key once and the broker is idle.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use crate::driver::Tools;
use crate::figures::Figures;
use crate::server::{Cluster, Plan};
use crate::wire::Wire;

const TOPIC: &str = "compacted";
/// Approximate record size on disk: 10,000 MB hold 10 million keys twice.
const RECORD_BYTES: u64 = 500;
/// Bytes of the key and record framing within that size.
const OVERHEAD_BYTES: u64 = 20;
/// Segments of the topic; the last one is not compacted.
const SEGMENTS: u64 = 16;
/// Kafka's minimum.
const MIN_SEGMENT_BYTES: u64 = 1 << 20;
/// Divisor for the allowed size deviation, since batch boundaries vary.
const TOLERANCE: u64 = 50;
const TIMEOUT: Duration = Duration::from_secs(3600);
const POLL: Duration = Duration::from_secs(1);
/// CPU utilization below which a broker counts as idle.
const AT_REST: f64 = 0.2;

/// Plans one broker whose log cleaner polls every second.
pub(crate) fn plan() -> Plan {
    let settings = vec![("log.cleaner.backoff.ms", "1000".to_owned())];
    Plan { settings, ..Plan::single() }
}

pub(crate) fn measure(
    cluster: &Cluster,
    tools: &Tools,
    (folder, megabytes): (&Path, u64),
    (figures, subject): (&mut Figures, usize),
) -> Result<()> {
    let (bytes, keys) = (megabytes * 1_000_000, megabytes * 1_000);
    let mut wire = Wire::connect(&cluster.bootstrap)?;
    let segment_bytes = (bytes / SEGMENTS).max(MIN_SEGMENT_BYTES).to_string();
    let settings = [
        ("cleanup.policy", "delete"),
        ("min.cleanable.dirty.ratio", "0.01"),
        ("segment.bytes", &segment_bytes),
    ];
    let code = wire.create_with(TOPIC, 1, &settings)?;
    ensure!(code == 0, "the topic is rejected: error {code}");
    let record_bytes = RECORD_BYTES - OVERHEAD_BYTES;
    tools.load("keys", cluster, (TOPIC, 2 * keys, record_bytes as u32), keys)?.output()?;

    let logs = folder.join(format!("1/data/{TOPIC}-0"));
    let (before, active) = log_bytes(&logs)?;
    let aim = before / 2 + active + before / TOLERANCE;
    ensure!(before > aim, "{megabytes} MB are too few to be compacted");
    let resident = cluster.begin_peak()?;
    let (mut cpu, began) = (cluster.cpu_seconds()?, Instant::now());
    let first = cpu;
    let code = wire.set(TOPIC, "cleanup.policy", "compact")?;
    ensure!(code == 0, "the policy is rejected: error {code}");
    loop {
        std::thread::sleep(POLL);
        let used = cluster.cpu_seconds()? - cpu;
        cpu += used;
        let now = log_bytes(&logs)?.0;
        if now <= aim && used < AT_REST {
            break;
        }
        ensure!(began.elapsed() < TIMEOUT, "{now} of {before} bytes are left, {aim} are expected");
    }
    let (gigabytes, peak) = (before as f64 / 1e9, cluster.peak_bytes()? as f64);
    figures.add("CPU seconds for 1 GB", 1.0, 2, " s", subject, (cpu - first) / gigabytes);
    figures.add("peak memory", 1e-6, 0, " MB", subject, peak);
    let more = (peak - resident as f64).max(0.0);
    figures.add("peak memory, more than before", 1e-6, 0, " MB", subject, more);
    Ok(())
}

/// Bytes of all segments, and of the last one.
fn log_bytes(folder: &Path) -> Result<(u64, u64)> {
    let mut segments = Vec::new();
    let entries = std::fs::read_dir(folder);
    for entry in entries.with_context(|| format!("failed to list {}", folder.display()))? {
        let entry = entry?;
        if entry.path().extension().is_some_and(|suffix| suffix == "log") {
            // A missing segment was replaced by compaction.
            segments.push((entry.file_name(), entry.metadata().map_or(0, |file| file.len())));
        }
    }
    segments.sort();
    let active = segments.last().map_or(0, |(_, len)| *len);
    Ok((segments.iter().map(|(_, len)| len).sum(), active))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segments_are_counted_and_other_files_are_not() {
        let dir = tempfile::tempdir().unwrap();
        for (name, len) in
            [("010.log", 7), ("000.log", 5), ("000.index", 3), ("000.log.deleted", 9)]
        {
            std::fs::write(dir.path().join(name), vec![0; len]).unwrap();
        }
        assert_eq!(log_bytes(dir.path()).unwrap(), (12, 7));
        assert!(log_bytes(&dir.path().join("none")).is_err());
    }
}
