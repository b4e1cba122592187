//! Checks each restore point at the instant of its commit, and each deletion from the archive:
//!
//! - No retained point names a missing object.
//! - Every point has only committed records, without gaps.
//! - A complete point has everything that was committed before its predecessor, whole transactions,
//!   the exact keys of compacted topics, and the records at every committed position.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use archive::{ArchiveError, Bucket, Chunk, ChunkList, Entry, Page, Point, PointReader, TopicId};
use futures_util::TryStreamExt;
use groups::record;
use protocol::records::{Record, batches};
use sim_runtime::time::elapsed_ms;

use super::contents::{Parsed, table, visible};
use super::history::History;
use super::{Checker, is_compacted, standby};
use crate::cluster::archiving::admin::is_requested;
use crate::cluster::archiving::{QUEUE_GROUP, QUEUE_TOPIC, hazards};
use crate::cluster::clients::Payload;
use crate::cluster::world::World;
use crate::cluster::{DATA_TOPIC, Key, OFFSETS_TOPIC, Scenario, trace};

/// A point with its content.
#[derive(Debug)]
pub(in crate::cluster) struct Snapshot {
    pub(in crate::cluster) point: Arc<Point>,
    pub(super) partitions: BTreeMap<Key, Vec<Rc<Parsed>>>,
    /// The objects in this archive that it needs, including itself.
    pub(in crate::cluster) named: BTreeSet<String>,
    /// The simulated time of its commit.
    pub(super) written_ms: u64,
    pub(in crate::cluster) is_mirrored: bool,
}

/// Every point that an archive has had.
#[derive(Debug, Default)]
pub(in crate::cluster) struct Points {
    snapshots: BTreeMap<u64, Rc<Snapshot>>,
    /// The committed end offsets when the newest point was written.
    committed_ends: BTreeMap<Key, i64>,
    /// The decoded objects, which never change. They are cached with their offsets.
    pages: BTreeMap<(archive::Key, i64, i64), Vec<Chunk>>,
    chunks: BTreeMap<(archive::Key, i64, i64), Vec<Rc<Parsed>>>,
}

/// Runs a future that only reads the store directly, without letting other threads run.
pub(in crate::cluster) fn complete<T>(future: impl Future<Output = T>) -> T {
    let mut future = pin!(future);
    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            return output;
        }
    }
}

impl Points {
    pub(in crate::cluster) fn newest(&self) -> Option<&Rc<Snapshot>> {
        self.snapshots.values().next_back()
    }

    pub(in crate::cluster) fn get(&self, sequence: u64) -> Rc<Snapshot> {
        Rc::clone(self.find(sequence).expect("the point was never committed"))
    }

    /// Returns `None` for a point that a mirror has skipped.
    pub(super) fn find(&self, sequence: u64) -> Option<&Rc<Snapshot>> {
        self.snapshots.get(&sequence)
    }

    /// Returns the names of the topics that any point has had.
    pub(in crate::cluster) fn topic_names(&self) -> Vec<String> {
        let topics = self.snapshots.values().flat_map(|it| it.point.topics.values());
        topics.map(|topic| topic.name.clone()).collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Returns the size of a chunk's batches.
    pub(in crate::cluster) fn batch_bytes(&self, key: &str) -> Option<usize> {
        let chunk = self.pages.values().flatten().find(|chunk| chunk.key.path() == key)?;
        Some(chunk.bytes as usize)
    }

    /// Returns whether any point has had an object as a page or a chunk of `topic`.
    pub(in crate::cluster) fn is_object_of(&self, topic: &str, key: &str) -> bool {
        let topics = self.snapshots.values().filter_map(|it| it.point.topic_named(topic));
        let entries = topics.flat_map(|(_, topic)| &topic.partitions);
        entries.flat_map(|entry| entry.chunks.pages_from(i64::MIN)).any(|page| {
            page.key.path() == key || self.chunks_of(page).iter().any(|it| it.key.path() == key)
        })
    }

    /// Returns the chunks of a partition whose records no point before the newest one has in chunks.
    pub(in crate::cluster) fn new_chunks(&self, key: Key) -> Vec<&Chunk> {
        let mut entries = self.snapshots.values().map(|it| it.point.entry(TopicId(key.0), key.1));
        let Some(newest) = entries.next_back().flatten() else { return Vec::new() };
        let earlier_end = entries.flatten().map(|entry| entry.chunks_end).max().unwrap_or(0);
        let pages = newest.chunks.pages_from(earlier_end).iter();
        pages.flat_map(|page| self.chunks_of(page)).filter(|it| it.start >= earlier_end).collect()
    }

    fn chunks_of(&self, page: &Page) -> &[Chunk] {
        &self.pages[&(page.key.clone(), page.start(), page.end)]
    }

    /// Returns a retained point that needs an object.
    pub(super) fn user_of(&self, key: &str) -> Option<u64> {
        let newest = &self.newest()?.point;
        let pinned = newest.backups.values().chain(&newest.last_complete).map(|id| id.sequence);
        let pinned = pinned.chain(newest.restore_sources.keys().copied());
        // `check_written` permits a gap only where a mirror had a reason to skip points.
        let written = self.snapshots.range(newest.oldest.sequence..).map(|(sequence, _)| *sequence);
        let mut retained = written.chain([newest.oldest.sequence]).chain(pinned);
        retained.find(|sequence| self.get(*sequence).named.contains(key))
    }

    async fn read(&mut self, bucket: &Bucket, sequence: u64) -> Result<Snapshot, ArchiveError> {
        let point = Arc::new(bucket.point(sequence).await?);
        let reader = PointReader::new(bucket, Arc::clone(&point)).await?;
        let mut named: Vec<_> = point.tails.iter().map(|tail| tail.key.clone()).collect();
        named.push(point.metadata.clone());
        let mut partitions = BTreeMap::new();
        for (id, topic) in &point.topics {
            for (index, entry) in (0..).zip(&topic.partitions) {
                if let Some(rewrite) = &entry.rewrite {
                    self.read_chunks(bucket, &rewrite.chunks, &mut named).await?;
                }
                let mut batches = self.read_chunks(bucket, &entry.chunks, &mut named).await?;
                batches.retain(|batch| batch.header().next_offset() > entry.start);
                let mut tail = reader.read(*id, index, entry.chunks_end);
                while let Some(piece) = tail.try_next().await? {
                    batches.extend(piece.batches.into_iter().map(Parsed::new));
                }
                partitions.insert((id.0, index), batches);
            }
        }
        let own = named.iter().filter(|key| !key.is_attached()).map(|key| key.path().to_owned());
        let named = own.chain([format!("points/{sequence:020}")]).collect();
        Ok(Snapshot { point, partitions, named, written_ms: elapsed_ms(), is_mirrored: false })
    }

    async fn read_chunks(
        &mut self,
        bucket: &Bucket,
        list: &ChunkList,
        named: &mut Vec<archive::Key>,
    ) -> Result<Vec<Rc<Parsed>>, ArchiveError> {
        let mut found = Vec::new();
        for page in list.pages_from(i64::MIN) {
            let page_id = (page.key.clone(), page.start(), page.end);
            if !self.pages.contains_key(&page_id) {
                self.pages.insert(page_id.clone(), page.load(bucket).await?);
            }
            named.push(page.key.clone());
            for chunk in &self.pages[&page_id] {
                let id = (chunk.key.clone(), chunk.start, chunk.end);
                if !self.chunks.contains_key(&id) {
                    self.chunks.insert(id.clone(), read_chunk(bucket, chunk).await?);
                }
                found.extend_from_slice(&self.chunks[&id]);
                named.push(id.0);
            }
        }
        Ok(found)
    }
}

async fn read_chunk(bucket: &Bucket, chunk: &Chunk) -> Result<Vec<Rc<Parsed>>, ArchiveError> {
    let mut found = Vec::new();
    for block in chunk.index(bucket).await?.blocks {
        let batches = batches(bucket.block(&chunk.key, &block).await?).flatten();
        let batches = batches.filter(|it| it.header().next_offset() > chunk.start);
        found.extend(batches.filter(|it| it.header().base_offset < block.end).map(Parsed::new));
    }
    Ok(found)
}

pub(in crate::cluster) fn check_deleted(world: &World, key: &str) {
    world.count("deleted objects");
    let user = world.archives.own.points.borrow().user_of(key);
    assert_eq!(user, None, "{key} is deleted, although a retained point needs it");
}

pub(in crate::cluster) fn check_written(world: &World, key: &str) {
    let Some(Ok(sequence)) = key.strip_prefix("points/").map(str::parse::<u64>) else { return };
    let archive = &world.archives.own;
    let checker = &mut *world.checker.borrow_mut();
    let points = &mut *archive.points.borrow_mut();
    let next = points.newest().map_or(1, |newest| newest.point.id.sequence + 1);
    let bucket = world.archives.bucket();
    let is_mirrored = complete(bucket.point(sequence)).is_ok_and(|it| standby::is_copy(world, &it));
    assert!(sequence <= next || is_mirrored, "point {sequence} is written before point {next}");
    let is_promoted = points.newest().is_some_and(|it| !it.is_mirrored && !it.point.is_final);
    if is_mirrored && is_promoted {
        // The cluster must delete it, or it cannot take further points.
        return world.count("points mirrored after a promotion");
    }
    if sequence < next && (!is_mirrored || points.find(sequence).is_some()) {
        // A delayed request has reused the number of an expired point.
        return;
    }
    let snapshot = complete(points.read(&bucket, sequence));
    let is_swept = match &snapshot {
        Ok(snapshot) => snapshot.named.iter().any(|key| !archive.objects.contains(key)),
        Err(error) => matches!(error, ArchiveError::Missing { .. }),
    };
    let is_expired =
        points.newest().is_some_and(|it| sequence < next && !it.point.retains(sequence));
    if is_expired && is_swept {
        // A delayed request has written a point that the mirror has skipped, and no longer retains.
        return;
    }
    let mut snapshot =
        snapshot.unwrap_or_else(|error| panic!("point {sequence} is unreadable: {error}"));
    let missing = snapshot.named.iter().find(|key| !archive.objects.contains(key));
    assert_eq!(missing, None, "point {sequence} names a missing object");

    let point = &snapshot.point;
    trace!("point {sequence}, from {}: {:?}", point.oldest.sequence, point.partial_reason);
    if is_mirrored {
        snapshot.is_mirrored = true;
        snapshot.written_ms = standby::check_mirrored(world, points, &snapshot);
    } else if standby::is_promotion(points, point) {
        standby::begin_promotion(world, checker, points, &snapshot);
    } else {
        check_taken(world, checker, points, &snapshot);
    }
    points.committed_ends = checker.partitions.iter().map(|(key, it)| (*key, it.end)).collect();
    points.snapshots.insert(sequence, Rc::new(snapshot));
}

/// Checks a point that the cluster has taken, and not copied.
fn check_taken(world: &World, checker: &mut Checker, points: &Points, snapshot: &Snapshot) {
    let point = &snapshot.point;
    let sequence = point.id.sequence;
    for (key, batches) in &snapshot.partitions {
        let entry = point.entry(TopicId(key.0), key.1).expect("the snapshot is the point's");
        let topic = &point.topics[&TopicId(key.0)];
        let name = format!("{}-{} at point {sequence}", topic.name, key.1);
        trace!("{name}: {}..{}..{}", entry.start, entry.chunks_end, entry.end);
        let history = checker.history(*key);
        history.record_point(entry, batches.first().map(|batch| batch.header()));
        assert!(entry.end <= history.highest_end(), "{name} ends at uncommitted {}", entry.end);
        if is_compacted(&topic.name) {
            let is_complete = point.partial_reason.is_none() && !topic.is_restoring;
            check_keys(history, batches, entry, is_complete, &name);
        } else {
            check_prefix(history, batches, entry, &name);
        }
    }
    check_retention(world, points, point);
    hazards::check_date(world, &checker.metadata.newest().cloned().unwrap_or_default(), point);
    hazards::check_point(world, points, snapshot);
    match &point.partial_reason {
        Some(reason) => {
            world.count("partial points");
            // Elsewhere, a paused process can outlast the pause of retention.
            let is_overtaken = world.plan.scenario == Scenario::RestorePoints
                && reason.contains("neither in the log nor in the archive");
            assert!(!is_overtaken, "retention overtakes point {sequence}: {reason}");
        }
        None => {
            world.count("complete points");
            check_recent(world, point, &points.committed_ends);
            check_positions(checker, point);
            if world.plan.transactional_ids > 0 {
                check_transactions(checker, point);
            }
        }
    }
}

fn check_prefix(history: &History, batches: &[Rc<Parsed>], entry: &Entry, name: &String) {
    let mut next = entry.start;
    let mut previous = None;
    for parsed in batches {
        let header = parsed.header();
        let is_adjacent =
            header.base_offset == next || (previous.is_none() && header.base_offset < next);
        assert!(is_adjacent, "{name} continues {next} with {}", header.base_offset);
        if header.record_count > 0 || !history.contents.may_have_gaps {
            history.contents.check_committed(&parsed.batch, previous, name);
        }
        next = header.next_offset();
        previous = Some(header);
    }
    assert_eq!(next, entry.end, "{name} has other batches than its entry states");
}

fn check_keys(
    history: &History,
    batches: &[Rc<Parsed>],
    entry: &Entry,
    is_complete: bool,
    name: &String,
) {
    for parsed in batches.iter().filter(|parsed| !parsed.header().is_control()) {
        parsed.records().iter().for_each(|record| history.keyed.check_record(record, name));
    }
    if !is_complete {
        return;
    }
    let found = table(batches.iter());
    let expected = table(history.contents.before(entry.end));
    for key in expected.keys().chain(found.keys()) {
        let offsets = [&found, &expected].map(|table| table.get(key).map(|record| record.offset));
        assert_eq!(offsets[0], offsets[1], "{name} has another record for the key {key:?}");
    }
}

/// Checks that a point expires only points that are old enough, and that requested backups are complete.
fn check_retention(world: &World, points: &Points, point: &Point) {
    let retention_ms = world.plan.archive().retention_ms as i64;
    let sequence = point.id.sequence;
    let age_ms = point.id.time_ms - point.oldest.time_ms;
    let is_misdated = world.plan.scenario == Scenario::DamagedArchive;
    let is_retained = age_ms >= retention_ms || is_misdated;
    // The oldest point may be the first of a mirror's copy.
    let expires_nothing = world.peer.get().is_some()
        && points.newest().is_some_and(|it| it.point.oldest == point.oldest);
    let is_first = point.oldest.sequence == 1 || expires_nothing;
    assert!(is_retained || is_first, "point {sequence} retains {age_ms} ms");
    // The oldest point was cut after the commit of its predecessor. Clocks drift by less than 1%.
    if !is_first
        && let Some((_, expired)) = points.snapshots.range(..point.oldest.sequence).next_back()
    {
        let age_ms = (elapsed_ms() - expired.written_ms) as i64;
        assert!(age_ms * 101 >= retention_ms * 100, "point {sequence} expires one of {age_ms} ms");
    }
    for (name, id) in &point.backups {
        let backup = points.snapshots.get(&id.sequence).map_or(point, |it| &it.point);
        let is_complete = backup.partial_reason.is_none();
        assert!(is_complete || !is_requested(name), "the backup {name} is partial");
        let is_kept = |complete| point.backups.values().any(|id| *id == complete);
        assert!(backup.last_complete.is_none_or(is_kept), "no complete backup precedes {name}");
    }
}

/// Checks that a point has the records that were committed before its round could begin.
fn check_recent(world: &World, point: &Point, committed_ends: &BTreeMap<Key, i64>) {
    for (id, topic) in point.topics.iter().filter(|(_, topic)| !topic.is_restoring) {
        for (index, entry) in (0..).zip(&topic.partitions) {
            let committed = committed_ends.get(&(id.0, index)).copied().unwrap_or(0);
            assert!(
                entry.end >= committed || (world.plan.unclean && topic.name == DATA_TOPIC),
                "point {} is complete with {} of {committed} records of {}-{index}",
                point.id.sequence,
                entry.end,
                topic.name
            );
        }
    }
}

/// Returns the visible batches of a topic's history up to a point.
fn visible_at<'a>(checker: &'a Checker, point: &Point, topic: &str) -> Vec<&'a Parsed> {
    let Some((id, topic)) = point.topic_named(topic) else { return Vec::new() };
    let partitions = (0..).zip(&topic.partitions).filter_map(|(index, entry)| {
        Some(visible(checker.partitions.get(&(id.0, index))?.contents.before(entry.end)))
    });
    partitions.flatten().collect()
}

/// Returns the group and the offset of an offset commit.
fn offset_commit(record: &Record) -> Option<(protocol::Str, i64)> {
    match record::decode(record.key.as_ref()?, record.value.as_ref(), record.offset) {
        Ok(record::Entry::Offset { group, committed, .. }) => Some((group, committed?.offset)),
        _ => None,
    }
}

/// Checks that the queue's consumer can continue from its position without skipping a record.
fn check_positions(checker: &Checker, point: &Point) {
    let Some((id, topic)) = point.topic_named(QUEUE_TOPIC) else { return };
    let records = visible_at(checker, point, OFFSETS_TOPIC).into_iter().flat_map(Parsed::records);
    let records = records.filter(|record| record.offset >= checker.roles.partial_commits_end);
    // A commit that has timed out may arrive after a later one.
    let commits = records.filter_map(offset_commit).filter(|(group, _)| &**group == QUEUE_GROUP);
    let position = commits.map(|(_, offset)| offset).max().unwrap_or(0);
    let position = position.max(checker.partitions[&(id.0, 0)].restored_start.unwrap_or(0));
    let (sequence, Entry { start, end, .. }) = (point.id.sequence, &topic.partitions[0]);
    assert!(position <= *end, "point {sequence} has position {position}, and records until {end}");
    assert!(
        position >= *start,
        "point {sequence} has position {position}, and records from {start}"
    );
}

/// Checks that a transaction with one committed part has all its records and its offset.
fn check_transactions(checker: &Checker, point: &Point) {
    let transactional = |topic: &str| {
        let batches = visible_at(checker, point, topic).into_iter();
        batches.filter(|parsed| parsed.header().is_transactional()).flat_map(Parsed::records)
    };
    let mut found = BTreeMap::<usize, (u32, bool)>::new();
    for record in transactional(DATA_TOPIC) {
        found.entry(Payload::of_record(record).transaction.0 as usize).or_default().0 += 1;
    }
    for (_, number) in transactional(OFFSETS_TOPIC).filter_map(offset_commit) {
        found.entry(number as usize).or_default().1 = true;
    }
    for (number, parts) in found {
        let transaction = &checker.transactions.all[number];
        let expected = (transaction.records, transaction.commits_offset);
        assert_eq!(parts, expected, "point {} splits transaction {number}", point.id.sequence);
    }
}
