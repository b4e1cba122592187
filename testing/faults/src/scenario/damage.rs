//! Damaged segments. Each round damages one replica of every partition that has records, including the
//! internal ones, and the next round takes the next replica.
//!
//! A round ends when each broker has logged the repair of each damaged file, and uncompacted files have
//! their original bytes again.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{Seek, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use fastrand::Rng;
use protocol::records::{BATCH_OVERHEAD, batches};

use super::{Scenario, compaction};
use crate::broker::Broker;
use crate::cluster::{PARTITIONS, TOPIC};
use crate::run::Run;
use crate::segments;

/// The unit of lost and misdirected writes.
const SECTOR_BYTES: usize = 512;
/// The bytes at the start of a batch that its CRC does not cover.
const UNCOVERED_BYTES: usize = 17;
/// In one of this many rounds, a broker is stopped while its files are damaged.
const RESTART_EVERY: usize = 20;
/// The first such round, by which the repairs have closed some segments.
const FIRST_RESTART: usize = 4;
const MAX_ATTEMPTS: usize = 1_000;
const RETRY_DELAY: Duration = Duration::from_millis(10);

pub(super) const ALL: &[Scenario] = &[
    with_scrubbing(Scenario::new(
        "damaged-segments",
        |run| damage_repeatedly(run, 8),
        "A different replica of every partition is damaged eight times, at 20 records a second: \
         flipped bits, lost and misdirected writes, shortened and missing files. The brokers \
         repair each, and end with identical records.",
    ))
    .in_short_set(),
    with_scrubbing(Scenario::new(
        "damaged-segments-200",
        |run| damage_repeatedly(run, 200),
        "The same, 200 times.",
    )),
];

const fn with_scrubbing(scenario: Scenario) -> Scenario {
    Scenario {
        settings: &["log.scrub.period.ms=200"],
        // Each round waits for a scrub of all records so far.
        records_per_second: 20,
        compares_replicas: true,
        ..scenario.with_min_brokers(3).without_failed_writes()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    RecordBit,
    HeaderBit,
    LostWrite,
    MisdirectedWrite,
    Shortened,
    Missing,
}

#[derive(Debug)]
struct Damage {
    kind: Kind,
    path: PathBuf,
    /// The bytes that the file must begin with again, unless it is compacted.
    original: Option<Bytes>,
    broker_log: PathBuf,
    /// The length of the broker's log before the damage.
    logged_bytes: u64,
}

fn damage_repeatedly(run: &mut Run, rounds: usize) -> Result<()> {
    run.cluster.wait("checkpoints of the first records", |cluster| {
        let committed = committed_replicas(&cluster.brokers)?;
        let count = committed.keys().filter(|name| name.starts_with(TOPIC)).count();
        ensure!(count == PARTITIONS as usize, "only {count} partitions have them");
        Ok(())
    })?;
    let mut counts: BTreeMap<Kind, usize> = BTreeMap::new();
    for round in 0..rounds {
        for damage in run_round(run, round).with_context(|| format!("in round {round}"))? {
            *counts.entry(damage.kind).or_default() += 1;
        }
    }
    run.note(format!("{} segments were repaired: {counts:?}", counts.values().sum::<usize>()));
    Ok(())
}

fn run_round(run: &mut Run, round: usize) -> Result<Vec<Damage>> {
    let stopped = (round % RESTART_EVERY == FIRST_RESTART).then_some(round % run.cluster.size());
    if let Some(id) = stopped {
        run.cluster.terminate(id)?;
    }
    let mut all = Vec::new();
    for (index, (partition, replicas)) in
        committed_replicas(&run.cluster.brokers)?.iter().enumerate()
    {
        let broker = &mut run.cluster.brokers[replicas.ids[(round + index) % replicas.ids.len()]];
        all.push(damage_replica(broker, partition, replicas.committed, &mut run.random)?);
    }
    if let Some(id) = stopped {
        run.cluster.start(id)?;
        run.cluster.wait_until_in_sync()?;
    }
    run.cluster.wait("the repairs", |_| all.iter().try_for_each(Damage::check_repaired))?;
    run.load_for(0)?;
    Ok(all)
}

/// The brokers that have a partition.
struct Replicas {
    ids: Vec<usize>,
    /// The offset before which all have the records.
    committed: i64,
}

/// Returns the partitions that have committed records.
fn committed_replicas(brokers: &[Broker]) -> Result<BTreeMap<String, Replicas>> {
    let mut all = BTreeMap::new();
    for broker in brokers {
        for (partition, committed) in segments::high_watermarks(broker)? {
            let replicas =
                all.entry(partition).or_insert_with(|| Replicas { ids: Vec::new(), committed });
            replicas.ids.push(broker.id);
            replicas.committed = replicas.committed.min(committed);
        }
    }
    all.retain(|_, replicas| replicas.committed > 0);
    Ok(all)
}

fn damage_replica(
    broker: &mut Broker,
    partition: &str,
    committed: i64,
    random: &mut Rng,
) -> Result<Damage> {
    // A running compaction could replace the file without noticing the damage.
    let must_pause = segments::is_compacted(partition) && broker.is_running()?;
    for _ in 0..MAX_ATTEMPTS {
        if must_pause {
            broker.pause()?;
            std::thread::sleep(compaction::STOP_TIME);
        }
        let damage = try_damage(broker, partition, committed, random);
        if must_pause {
            broker.resume()?;
        }
        if let Some(damage) = damage? {
            return Ok(damage);
        }
        std::thread::sleep(RETRY_DELAY);
    }
    bail!("broker {} has no segment of {partition} to damage", broker.id)
}

/// Damages committed batches in a random segment. Returns `None` if that has changed nothing.
fn try_damage(
    broker: &Broker,
    partition: &str,
    committed: i64,
    random: &mut Rng,
) -> Result<Option<Damage>> {
    let dir = broker.disk.data().join(partition);
    if dir.join(compaction::WORK).exists() {
        return Ok(None);
    }
    let paths = segments::list(&dir)?;
    let path = random.choice(&paths).context("no segments")?;
    let content = Bytes::from(fs::read(path)?);
    let mut targets = Vec::new();
    let mut end = 0;
    for batch in batches(content.clone()).map_while(Result::ok) {
        if batch.header().next_offset() <= committed {
            targets.push(end..end + batch.bytes().len());
            end += batch.bytes().len();
        }
    }
    let Some(batch) = random.choice(targets) else { return Ok(None) };
    let is_active = Some(path) == paths.last();
    let is_whole = end == content.len();
    let is_compacted = segments::is_compacted(partition);
    let mut kinds = vec![Kind::RecordBit];
    // A log without its last header is truncated and replicated instead of repaired.
    if !(is_active && is_whole) {
        kinds.extend([Kind::LostWrite, Kind::MisdirectedWrite]);
        // A base offset that stays within a compacted gap cannot be detected.
        kinds.extend((!is_compacted).then_some(Kind::HeaderBit));
    }
    if !is_active && is_whole {
        kinds.push(Kind::Shortened);
        // Compaction would replace a deleted file from its open descriptor.
        kinds.extend((!is_compacted).then_some(Kind::Missing));
    }
    let kind = kinds[random.usize(..kinds.len())];
    let original = content.slice(..end);
    let logged_bytes = fs::metadata(&broker.log)?.len();
    let has_changed = kind.apply(path, &original, batch, random)?;
    Ok(has_changed.then(|| Damage {
        kind,
        path: path.clone(),
        original: (!is_compacted).then_some(original),
        broker_log: broker.log.clone(),
        logged_bytes,
    }))
}

impl Kind {
    /// Damages the bytes of `batch` in a file that begins with `original`. Returns whether any differ.
    fn apply(
        self,
        path: &Path,
        original: &[u8],
        batch: Range<usize>,
        random: &mut Rng,
    ) -> Result<bool> {
        let file = File::options().write(true).open(path)?;
        let position = random.usize(batch.clone());
        let sector = position - position % SECTOR_BYTES;
        let len = SECTOR_BYTES.min(original.len() - sector);
        let bit = 1 << random.u8(..8);
        let flip = |at: usize| (at, vec![original[at] ^ bit]);
        let (at, bytes) = match self {
            Self::RecordBit => flip(random.usize(batch.start + BATCH_OVERHEAD - 1..batch.end)),
            Self::HeaderBit => flip(batch.start + random.usize(..UNCOVERED_BYTES)),
            Self::LostWrite => (sector, vec![0; len]),
            Self::MisdirectedWrite => {
                let source = random.usize(..=original.len() - len);
                (sector, original[source - source % SECTOR_BYTES..][..len].to_vec())
            }
            Self::Shortened => return Ok(file.set_len(position as u64).map(|()| true)?),
            Self::Missing => return Ok(fs::remove_file(path).map(|()| true)?),
        };
        file.write_all_at(&bytes, at as u64)?;
        Ok(!original[at..].starts_with(&bytes))
    }
}

impl Damage {
    fn check_repaired(&self) -> Result<()> {
        let path = self.path.display().to_string();
        let mut log = File::open(&self.broker_log)?;
        log.seek(SeekFrom::Start(self.logged_bytes))?;
        let is_repair = |line: &str| line.contains("repaired the") && line.contains(&path);
        let is_logged = std::io::read_to_string(log)?.lines().any(is_repair);
        ensure!(is_logged, "{:?} in {path} is not repaired", self.kind);
        if let Some(original) = &self.original {
            // A lost segment can return as several, split at the offsets of producer snapshots.
            let mut content = fs::read(&self.path)?;
            for later in segments::list(&self.path.with_file_name(""))? {
                if later > self.path && content.len() < original.len() {
                    content.extend(fs::read(later)?);
                }
            }
            let is_restored = content.starts_with(original);
            ensure!(is_restored, "{path} has other bytes after the repair of {:?}", self.kind);
        }
        Ok(())
    }
}
