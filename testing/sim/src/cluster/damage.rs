//! Damages the segments, indexes and snapshots of stopped machines, and checks that every copy heals.
//!
//! Only committed, checkpointed records are damaged, and only while another replica has them intact.
//! Until a replica has healed, the checks read the original batches instead of the damaged ones, so
//! that they neither fail nor reveal the damage to the broker.

use std::collections::BTreeSet;
use std::io::IoSlice;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use protocol::records::{BATCH_OVERHEAD, Batch, BatchHeader, batches};
use sim_disk::{SimDisk, data_dir};
use storage::checkpoint;
use storage::{Disk, LogDir, OpenMode};

use super::checks::is_compacted;
use super::machine::{Crash, Machine};
use super::world::World;
use super::{DATA_TOPIC, Key, one_in, pick, trace};

/// The unit of lost and misdirected writes, scaled down like the records of a run.
const BLOCK_BYTES: usize = 128;
/// The bytes at the start of a batch that its CRC does not cover.
const UNCOVERED_BYTES: usize = 17;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    FlippedRecordBit,
    FlippedHeaderBit,
    LostWrite,
    MisdirectedWrite,
    ShortenedSegment,
    MissingSegment,
    WrongTimeIndex,
    FlippedIndexBit,
    MissingIndex,
    FlippedSnapshotBit,
}

/// Damage that may not have been repaired yet.
#[derive(Debug, Clone)]
pub(super) struct Injury {
    machine: usize,
    key: Key,
    path: PathBuf,
    /// The batches of the segment, up to the last one that could be damaged.
    original: Vec<Batch>,
    /// The offsets of the damaged batches, and of the gaps around them.
    offsets: Range<i64>,
    /// The base offset of the only damaged batch, if its header is intact.
    flipped: Option<i64>,
    /// Whether a consumer reads the damage. Otherwise, the scrubber may have to find it.
    is_read: bool,
    healed_when: Healed,
}

#[derive(Debug, Clone)]
enum Healed {
    /// The log has these bytes again.
    Contains(Bytes),
    /// The files with this extension lack these bytes. Compaction may change what replaces them.
    Lacks(&'static str, Bytes),
    /// Intact segments cover these offsets again.
    Covers(Range<i64>),
    /// The segment has only intact batches, or is gone.
    Intact,
}

impl Injury {
    fn is_healed(&self, disk: &SimDisk) -> bool {
        let dir = self.path.parent().expect("a segment is in a directory");
        let contains = |extension, part: &[u8]| {
            let all: Vec<_> = files(disk, dir, extension).iter().map(|it| read(disk, it)).collect();
            all.concat().windows(part.len()).any(|window| window == part)
        };
        !is_being_rewritten(disk, dir)
            && match &self.healed_when {
                Healed::Contains(bytes) => contains("log", bytes),
                Healed::Lacks(extension, bytes) => !contains(extension, bytes),
                Healed::Covers(offsets) => is_covered(disk, dir, offsets),
                Healed::Intact => has_only_intact_batches(disk, &self.path),
            }
    }

    /// Returns whether this damage keeps its replica from serving as the good copy for `other`.
    fn conflicts_with(&self, other: &Self) -> bool {
        let overlaps =
            self.offsets.start < other.offsets.end && other.offsets.start < self.offsets.end;
        // Without its header, nothing tells a damaged batch from the compacted gaps around it.
        let shares_only_gap = self.flipped.zip(other.flipped).is_some_and(|(own, needed)| {
            own != needed && self.original.iter().any(|it| it.header().base_offset == needed)
        });
        overlaps && !shares_only_gap
    }
}

impl World {
    /// Crashes the machines, and damages their disks before they restart.
    pub(super) fn crash_and_damage(&self, ids: Range<usize>) {
        for id in ids {
            let crash = pick(&[Crash::Process, Crash::Power]);
            self.stop(id, crash, fastrand::u64(1..1_000), |machine| {
                for _ in 0..fastrand::usize(1..=4) {
                    self.damage(machine, None);
                }
            });
        }
    }

    /// Restarts a machine quickly, with damage in one partition of the data topic.
    pub(super) fn damage_replica(&self, id: usize, index: i32) {
        self.stop(id, Crash::Process, fastrand::u64(1..100), |machine| {
            for _ in 0..2 {
                self.damage(machine, Some(index));
            }
        });
    }

    /// Notes that a crashed machine's journal is about to be damaged. The holes that the crash left in
    /// unsynced segments may then remain, and recovery keeps those before the recovery point.
    pub(super) fn expect_holes(&self, machine: &Machine) {
        let disk = machine.disk.borrow();
        // The crash has left no unsynced writes, so the seed has no effect.
        let replayed = disk.copy(0);
        if LogDir::open(Arc::new(replayed.clone()), &data_dir()).is_err() {
            // An earlier fault has damaged the journal, and has noted the holes.
            return;
        }
        for name in disk.list(&data_dir()).unwrap_or_default() {
            let partition = name
                .rsplit_once('-')
                .and_then(|(topic, index)| self.partition(topic, index.parse().ok()?));
            let Some((key, _)) = partition else { continue };
            for path in files(&disk, &data_dir().join(&name), "log") {
                if has_only_intact_batches(&disk, &path) {
                    continue;
                }
                let original = batches(read(&replayed, &path)).map_while(Result::ok);
                self.injuries.borrow_mut().push(Injury {
                    machine: machine.id,
                    key,
                    path,
                    original: original.take_while(|batch| batch.verify_crc().is_ok()).collect(),
                    offsets: 0..0,
                    flipped: None,
                    is_read: false,
                    healed_when: Healed::Intact,
                });
            }
        }
    }

    /// Returns the damage that a copy of a machine's disk has too.
    pub(super) fn injuries_of(&self, machine: usize) -> Vec<Injury> {
        self.injuries.borrow().iter().filter(|it| it.machine == machine).cloned().collect()
    }

    /// Returns the original batches of a replica's damaged segments, each with the offsets at which a
    /// read starts with it.
    pub(super) fn undamaged_batches(
        &self,
        machine: usize,
        key: Key,
        log_end: i64,
    ) -> Vec<(Range<i64>, Batch)> {
        let mut injuries = self.injuries.borrow_mut();
        let is_here = |it: &Injury| (it.machine, it.key) == (machine, key);
        injuries.retain(|it| !is_here(it) || !it.is_healed(&self.machines[machine].disk.borrow()));
        let mut all = Vec::new();
        for injury in injuries.iter_mut().filter(|it| is_here(it)) {
            // Other batches may replace those that were truncated.
            injury.original.retain(|batch| batch.header().next_offset() <= log_end);
            let mut start = base_offset(&injury.path);
            for batch in &injury.original {
                let end = batch.header().next_offset();
                all.push((std::mem::replace(&mut start, end)..end, batch.clone()));
            }
        }
        all
    }

    /// Returns the machine, partition and offset of random damage for a consumer to read.
    pub(super) fn damage_to_read(&self) -> Option<(usize, Key, i64)> {
        let injuries = self.injuries.borrow();
        let injury = fastrand::choice(injuries.iter())?;
        injury.is_read.then_some((injury.machine, injury.key, injury.offsets.start))
    }

    /// Keeps consumers from returning to a partition's current damage.
    pub(super) fn stop_reading_damage(&self, key: Key) {
        for injury in self.injuries.borrow_mut().iter_mut().filter(|it| it.key == key) {
            injury.is_read = false;
        }
    }

    /// Returns the machines on which a partition has not healed.
    pub(super) fn damaged_replicas(&self, key: Key) -> BTreeSet<usize> {
        self.unhealed_damage();
        self.injuries.borrow().iter().filter(|it| it.key == key).map(|it| it.machine).collect()
    }

    /// Returns whether a replica needs another copy to heal, unlike one with a damaged index.
    pub(super) fn has_damaged_records(&self, machine: usize, key: Key) -> bool {
        self.unhealed_damage();
        let injuries = self.injuries.borrow();
        injuries.iter().any(|it| it.machine == machine && it.key == key && !it.offsets.is_empty())
    }

    /// Returns the offset after the original batches of a partition's last damaged segment, or 0.
    pub(super) fn damaged_end(&self, key: Key) -> i64 {
        let injuries = self.injuries.borrow();
        let last = injuries.iter().filter(|it| it.key == key).filter_map(|it| it.original.last());
        last.map(|batch| batch.header().next_offset()).max().unwrap_or(0)
    }

    /// Describes damage that has not been repaired, if there is any.
    pub(super) fn unhealed_damage(&self) -> Option<String> {
        let mut injuries = self.injuries.borrow_mut();
        injuries.retain(|it| !it.is_healed(&self.machines[it.machine].disk.borrow()));
        let Injury { machine, path, offsets, .. } = injuries.first()?;
        Some(format!("{} on {machine} stays damaged at {offsets:?}", path.display()))
    }

    /// Damages a random segment, if that leaves a good copy of each record. `data_partition` limits the choice.
    fn damage(&self, machine: &Machine, data_partition: Option<i32>) -> Option<()> {
        self.unhealed_damage();
        let disk = machine.disk.borrow();
        let checkpoints = data_dir().join("recovery-point-offset-checkpoint");
        let mut partitions = Vec::from_iter(checkpoint::read(&*disk, &checkpoints).ok()?);
        if let Some(only) = data_partition {
            partitions.retain(|((topic, index), _)| topic == DATA_TOPIC && *index == only);
        }
        let ((topic, index), flushed) = fastrand::choice(partitions)?;
        let key = (self.image().topic(&topic)?.id, index);
        if self.resizes.is_active(key) {
            return None;
        }
        let dir = data_dir().join(format!("{topic}-{index}"));
        let committed = |id| Some(self.checker.borrow().replicas.get(&(id, key))?.high_watermark);
        let limit = flushed.min(committed(machine.id)?);

        let segments = files(&disk, &dir, "log");
        // Replicas often have damage in the same segment.
        let at = if fastrand::bool() { 0 } else { fastrand::usize(..segments.len().max(1)) };
        let path = segments.get(at)?;
        let is_damaged = |it: &Injury| (it.machine, &it.path) == (machine.id, path);
        if is_being_rewritten(&disk, &dir) || self.injuries.borrow().iter().any(is_damaged) {
            return None;
        }
        let content = read(&disk, path);
        let all = batches(content.clone()).map_while(Result::ok);
        let original: Vec<_> = all.take_while(|it| it.header().next_offset() <= limit).collect();
        let len: usize = original.iter().map(|batch| batch.bytes().len()).sum();
        let is_closed = at + 1 < segments.len() && len == content.len();
        // The loss of a log's end is another fault, so an intact batch follows in an open segment.
        let targets = &original[..original.len().checked_sub(usize::from(!is_closed))?];
        let has_mark = disk.list(&dir).ok()?.iter().any(|name| name.starts_with("first-segment"));
        let kind = match pick(&Kind::ALL) {
            // A wrong base offset within a compacted gap cannot be detected.
            Kind::FlippedHeaderBit | Kind::MisdirectedWrite if is_compacted(&topic) => {
                Kind::FlippedRecordBit
            }
            kind @ (Kind::FlippedHeaderBit | Kind::LostWrite | Kind::MisdirectedWrite)
                if !is_compacted(&topic) =>
            {
                kind
            }
            _ if !is_closed => Kind::FlippedRecordBit,
            Kind::MissingSegment if at == 0 && !has_mark => Kind::ShortenedSegment,
            kind => kind,
        };
        let other = read(&disk, fastrand::choice(&segments)?);
        let damaged = kind.apply(&content, targets, &other)?;

        let mut position = 0;
        let changed = Vec::from_iter(original.iter().filter_map(|batch| {
            let bytes = position..position + batch.bytes().len();
            position = bytes.end;
            let now = damaged.get(bytes).unwrap_or_default();
            (now != batch.bytes()).then(|| (batch.header(), Bytes::copy_from_slice(now)))
        }));
        if changed.iter().any(|(header, now)| is_valid_substitute(header, now)) {
            return None;
        }
        // Only intact batches show that the offsets between them were compacted away.
        let headers = || original.iter().map(Batch::header);
        let offsets = match changed.first().zip(changed.last()) {
            Some(((first, _), (last, _))) => {
                let before = headers().rfind(|it| it.base_offset < first.base_offset);
                let after = headers().find(|it| it.base_offset > last.base_offset);
                let start = before.map_or(base_offset(path), |it| it.next_offset());
                start..after.map_or(last.next_offset(), |it| it.base_offset)
            }
            None => 0..0,
        };
        let flipped = if kind == Kind::FlippedRecordBit { changed.first() } else { None };
        let healed_when = match flipped {
            _ if !is_compacted(&topic) => Healed::Contains(content.slice(..len)),
            Some((_, bytes)) => Healed::Lacks("log", bytes.clone()),
            None => Healed::Covers(base_offset(path)..base_offset(segments.get(at + 1)?)),
        };
        let mut injury = Injury {
            machine: machine.id,
            key,
            path: path.clone(),
            flipped: flipped.map(|(header, _)| header.base_offset),
            is_read: !is_compacted(&topic) && fastrand::bool(),
            original,
            offsets,
            healed_when,
        };
        let has_good_copy = |id: usize| {
            let injuries = self.injuries.borrow();
            let mut own = injuries.iter().filter(|it| (it.machine, it.key) == (id, key));
            id != machine.id
                && committed(id) >= Some(injury.offsets.end)
                && !own.any(|it| it.conflicts_with(&injury))
        };
        if !(0..self.machines.len()).any(has_good_copy) {
            return None;
        }
        if let Some(healed_when) = kind.store(&disk, path, &damaged) {
            injury.healed_when = healed_when;
        }
        disk.sync_dir(&dir).expect("the disk has just been reset");
        trace!("{kind:?} in {} on {}, at {:?}", path.display(), machine.id, injury.offsets);
        self.count("damaged segments");
        self.injuries.borrow_mut().push(injury);
        Some(())
    }
}

impl Kind {
    const ALL: [Self; 10] = [
        Self::FlippedRecordBit,
        Self::FlippedHeaderBit,
        Self::LostWrite,
        Self::MisdirectedWrite,
        Self::ShortenedSegment,
        Self::MissingSegment,
        Self::WrongTimeIndex,
        Self::FlippedIndexBit,
        Self::MissingIndex,
        Self::FlippedSnapshotBit,
    ];

    /// Changes the files of the segment `path`, whose new content is `damaged`. Returns the sign of an
    /// index's repair.
    fn store(self, disk: &SimDisk, path: &Path, damaged: &[u8]) -> Option<Healed> {
        const INDEXES: [&str; 3] = ["index", "timeindex", "txnindex"];
        let remove = |extension| {
            disk.remove(&path.with_extension(extension)).expect("the disk has just been reset");
        };
        match self {
            Self::MissingSegment => {
                remove("log");
                let loses_all = one_in(2);
                for extension in INDEXES.into_iter().chain(["txncrc", "snapshot"]) {
                    if loses_all || one_in(2) {
                        remove(extension);
                    }
                }
            }
            Self::MissingIndex => remove(pick(&INDEXES)),
            Self::WrongTimeIndex => {
                let entry = Bytes::from_static(&[1; 12]);
                write(disk, &path.with_extension("timeindex"), &entry);
                return Some(Healed::Lacks("timeindex", entry));
            }
            Self::FlippedIndexBit => {
                flip_bit(disk, &path.with_extension("index"));
                return Some(Healed::Lacks(
                    "txnindex",
                    flip_bit(disk, &path.with_extension("txnindex"))?,
                ));
            }
            Self::FlippedSnapshotBit => drop(flip_bit(disk, &path.with_extension("snapshot"))),
            _ => write(disk, path, damaged),
        }
        None
    }

    /// Returns a segment's `content` with damage in `targets`, its first batches. A misdirected write
    /// has bytes of `other`.
    fn apply(self, content: &[u8], targets: &[Batch], other: &[u8]) -> Option<Vec<u8>> {
        let index = fastrand::choice(0..targets.len())?;
        let start: usize = targets[..index].iter().map(|batch| batch.bytes().len()).sum();
        let end = start + targets[index].bytes().len();
        let len: usize = targets.iter().map(|batch| batch.bytes().len()).sum();
        let position = fastrand::usize(start..end);
        let block_start = position - position % BLOCK_BYTES;
        let block = block_start..len.min(block_start + BLOCK_BYTES);
        let mut damaged = content.to_vec();
        let bit = 1 << fastrand::u8(..8);
        match self {
            Self::FlippedRecordBit => {
                damaged[fastrand::choice(start + BATCH_OVERHEAD..end)?] ^= bit;
            }
            Self::FlippedHeaderBit => damaged[start + fastrand::usize(..UNCOVERED_BYTES)] ^= bit,
            Self::LostWrite => damaged[block].fill(0),
            Self::MisdirectedWrite => {
                let source = fastrand::choice(0..other.len().checked_sub(block.len())?)?;
                damaged[block.clone()].copy_from_slice(&other[source..source + block.len()]);
            }
            Self::ShortenedSegment => damaged.truncate(pick(&[start, position])),
            Self::MissingSegment => damaged.clear(),
            Self::WrongTimeIndex
            | Self::FlippedIndexBit
            | Self::MissingIndex
            | Self::FlippedSnapshotBit => {}
        }
        Some(damaged)
    }
}

/// Returns whether `bytes` are a valid batch with other records at the same offsets and in the same epoch.
///
/// Kafka's format does not bind a CRC to an offset, so no replica could tell it from the original. It
/// results if a misdirected write replaces exactly the CRC and the bytes that it covers.
fn is_valid_substitute(original: &BatchHeader, bytes: &Bytes) -> bool {
    let Some(Ok(batch)) = batches(bytes.clone()).next() else { return false };
    let identity =
        |it: &BatchHeader| (it.base_offset, it.next_offset(), it.partition_leader_epoch, it.size());
    identity(batch.header()) == identity(original) && batch.verify_crc().is_ok()
}

/// Flips a random bit, and returns the new content unless the file is empty or missing.
fn flip_bit(disk: &SimDisk, path: &Path) -> Option<Bytes> {
    let mut content = read(disk, path).to_vec();
    *fastrand::choice(&mut content)? ^= 1 << fastrand::u8(..8);
    write(disk, path, &content);
    Some(content.into())
}

/// Returns whether the closed segments that have `offsets` are intact and contiguous.
fn is_covered(disk: &SimDisk, dir: &Path, offsets: &Range<i64>) -> bool {
    let segments = files(disk, dir, "log");
    let is_intact = |pair: &[PathBuf]| {
        let range = base_offset(&pair[0])..base_offset(&pair[1]);
        let end = batches(read(disk, &pair[0])).try_fold(range.start, |end, batch| {
            let batch = batch.ok().filter(|batch| batch.verify_crc().is_ok())?;
            (batch.header().base_offset >= end).then(|| batch.header().next_offset())
        });
        range.end <= offsets.start || range.start >= offsets.end || end == Some(range.end)
    };
    segments.first().is_some_and(|first| base_offset(first) <= offsets.start)
        && segments.windows(2).all(is_intact)
}

fn has_only_intact_batches(disk: &SimDisk, segment: &Path) -> bool {
    batches(read(disk, segment)).all(|batch| batch.is_ok_and(|it| it.verify_crc().is_ok()))
}

/// Returns whether a compaction or a repair is replacing files, which a crash may undo.
fn is_being_rewritten(disk: &SimDisk, dir: &Path) -> bool {
    ["compacting", "repairing"].iter().any(|name| disk.exists(&dir.join(name)).unwrap_or(false))
}

fn base_offset(segment: &Path) -> i64 {
    let name = segment.file_stem().and_then(|stem| stem.to_str()?.parse().ok());
    name.expect("a segment is named by its base offset")
}

fn files(disk: &SimDisk, dir: &Path, extension: &str) -> Vec<PathBuf> {
    let paths = disk.list(dir).unwrap_or_default().into_iter().map(|name| dir.join(name));
    paths.filter(|path| path.extension().is_some_and(|it| it == extension)).collect()
}

fn read(disk: &SimDisk, path: &Path) -> Bytes {
    disk.read_file(path).ok().flatten().unwrap_or_default()
}

fn write(disk: &SimDisk, path: &Path, content: &[u8]) {
    let written = disk.open(path, OpenMode::Create).and_then(|file| {
        file.truncate(0)?;
        file.write_at(&mut [IoSlice::new(content)], 0)?;
        file.sync()
    });
    written.expect("the disk has just been reset");
}
