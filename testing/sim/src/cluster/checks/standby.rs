//! Checks a standby and its promotion:
//!
//! - A mirrored point has the content of the peer's, and continues the destination's history.
//! - A switchover keeps every committed record, transaction and setting, and reuses no offset.
//! - A failover continues the newest complete point that the standby has.
//! - A partition's first leader has exactly the records of that point.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::rc::Rc;
use std::sync::Arc;

use archive::{Point, TopicId};
use archive_api::RoleChange;
use quorum::MetadataImage;
use quorum::record::ConfigResource;
use storage::{Disk, Log};
use transactions::TRANSACTIONS_TOPIC;

use super::contents::{Parsed, table, visible};
use super::history::{History, LogContent};
use super::points::{Points, Snapshot};
use super::{Checker, is_compacted};
use crate::cluster::clients::Payload;
use crate::cluster::world::World;
use crate::cluster::{DATA_TOPIC, Key, OFFSETS_TOPIC};

#[derive(Debug, Default)]
pub(in crate::cluster) struct RoleChecker {
    /// The change that the administrator has requested of this standby.
    pub(in crate::cluster) requested: Option<RoleChange>,
    /// The point that the last promotion has continued.
    continued: Option<Rc<Snapshot>>,
    /// The offset commits below this offset are from a partial point, so they may be ahead of their records.
    pub(super) partial_commits_end: i64,
    /// The first and the last image of the cluster's latest time as the primary.
    primary_images: Option<(Arc<MetadataImage>, Arc<MetadataImage>)>,
}

/// Records the images of a primary, and checks that a standby has no leaders before its promotion.
pub(super) fn check_image(
    checker: &mut Checker,
    previous: &MetadataImage,
    image: &Arc<MetadataImage>,
) {
    let roles = &mut checker.roles;
    if !image.is_standby() {
        let first = match roles.primary_images.take() {
            Some((first, _)) if !previous.is_standby() => first,
            _ => Arc::clone(image),
        };
        roles.primary_images = Some((first, Arc::clone(image)));
    } else if !previous.is_standby() {
        roles.requested = None;
        roles.continued = None;
    }
    if roles.continued.is_some() {
        return;
    }
    for topic in image.topics().iter() {
        for (index, partition) in topic.iter() {
            let before = previous.topic_by_id(&topic.id).and_then(|old| old.partition(index));
            let was_followed =
                previous.is_standby() && before.is_none_or(|old| previous.is_followed(old));
            let is_elected = was_followed && partition.leader >= 0 && image.is_standby();
            assert!(!is_elected, "{}-{index} gets a leader before a promotion", topic.name);
        }
    }
}

/// Returns whether a log copies the archive, or has done so and is not ready for a role.
pub(super) fn is_followed(world: &World, machine: usize, key: Key, log: &Log) -> bool {
    let image = world.image();
    let partition = image.topic_by_id(&key.0).and_then(|topic| topic.partition(key.1));
    let is_marked = || world.machines[machine].disk.borrow().exists(&log.dir().join("followed"));
    world.peer.get().is_some()
        && (partition.map_or(image.is_standby(), |partition| image.is_followed(partition))
            || is_marked().unwrap_or(true))
}

/// Returns whether the peer's archive has had a point. Its writer does not tell, because a former primary
/// can copy its own backups.
pub(super) fn is_copy(world: &World, point: &Point) -> bool {
    world.peer.get().is_some_and(|peer| {
        let points = peer.archives.own.points.borrow();
        points.find(point.id.sequence).is_some_and(|original| original.point.token == point.token)
    })
}

/// Checks a point that a mirror has written. Returns the time at which the peer wrote it.
pub(super) fn check_mirrored(world: &World, points: &Points, copy: &Snapshot) -> u64 {
    world.count("mirrored points");
    let sequence = copy.point.id.sequence;
    let peer_points = world.peer().archives.own.points.borrow();
    let original = &peer_points.get(sequence);
    assert!(has_same_records(copy, original), "point {sequence} is copied with other records");
    let newest = points.newest().map(|newest| &newest.point);
    if newest.is_some_and(|newest| newest.id.sequence > sequence) {
        return original.written_ms;
    }
    if let Some(newest) = newest {
        let theirs = peer_points.find(newest.id.sequence);
        let is_continued = theirs.is_none_or(|theirs| theirs.point.token == newest.token);
        assert!(is_continued, "point {sequence} continues another history");
        let next = newest.id.sequence + 1;
        let is_expired = peer_points.newest().is_some_and(|it| it.point.oldest.sequence > next);
        // A first copy begins with pinned points, which no replica has followed.
        let is_first_copy = newest.followed.is_none();
        let is_unreadable = world.archives.service.has_corrupted_copy.get();
        let may_skip = is_expired || is_first_copy || is_unreadable;
        assert!(sequence == next || may_skip, "point {sequence} is copied without point {next}");
    }
    let point = &copy.point;
    let retained = point.backups.values().chain(&point.last_complete).chain([&point.oldest]);
    let retained = retained.map(|id| id.sequence).chain(point.restore_sources.keys().copied());
    for earlier in retained.filter(|earlier| *earlier != sequence) {
        let named = points.find(earlier).map(|it| &it.named);
        let is_held = named.is_some_and(|keys| keys.iter().all(|it| world.has_object(it)));
        assert!(is_held, "point {sequence} retains point {earlier}, which is missing");
    }
    original.written_ms
}

fn has_same_records(one: &Snapshot, other: &Snapshot) -> bool {
    fn records(snapshot: &Snapshot) -> impl Iterator<Item = (&Key, &[u8])> {
        let partitions = snapshot.partitions.iter();
        partitions.flat_map(|(key, all)| all.iter().map(move |it| (key, &it.batch.bytes()[..])))
    }
    one.partitions.keys().eq(other.partitions.keys()) && records(one).eq(records(other))
}

/// Returns whether a cluster's own point is that of its promotion, which only repeats an earlier one.
pub(super) fn is_promotion(points: &Points, point: &Point) -> bool {
    let Some(previous) = points.newest() else { return false };
    let is_continued = previous.point.is_final && !previous.is_mirrored;
    assert!(!is_continued, "point {} follows a final one", point.id.sequence);
    previous.is_mirrored
}

/// Checks a promotion's point, and starts the cluster's histories with the one that it continues.
pub(super) fn begin_promotion(
    world: &World,
    checker: &mut Checker,
    points: &Points,
    promoted: &Snapshot,
) {
    let newest = &points.newest().expect("a promotion follows a mirrored point").point;
    let continued = match checker.roles.requested.expect("no promotion was requested") {
        RoleChange::Failover { allows_partial: true } => newest.id,
        RoleChange::Failover { .. } => newest.last_complete.expect("no point is complete"),
        _ if newest.is_final => newest.id,
        _ => panic!("a switchover continues point {}, which is not final", newest.id.sequence),
    };
    let snapshot = points.get(continued.sequence);
    assert!(has_same_records(promoted, &snapshot), "a promotion does not continue {continued:?}");
    if continued != newest.id {
        world.count("promotions of an earlier point");
    }

    let former = world.peer().checker.borrow();
    let former_image = former.roles.primary_images.as_ref().map(|(_, last)| last);
    checker.replicas.clear();
    checker.partitions.clear();
    world.archives.forget_known_points();
    for (id, topic) in &snapshot.point.topics {
        for (index, entry) in (0..).zip(&topic.partitions) {
            let key = (id.0, index);
            let history = checker.history(key);
            // A log may have records that compaction has since removed from the archive.
            let batches: Vec<_> = match former.partitions.get(&key) {
                Some(all) if is_compacted(&topic.name) => all.contents.before(entry.end).collect(),
                _ => snapshot.partitions[&key].iter().collect(),
            };
            let batches = batches.into_iter().map(|parsed| parsed.batch.clone());
            history.restore(entry, batches, is_compacted(&topic.name));
            let state = former_image.and_then(|image| image.topic_by_id(&id.0)?.partition(index));
            history.promotion = Some(Promotion {
                end: entry.end,
                former_epoch: state.map_or(topic.leader_epoch, |state| state.leader_epoch),
                is_complete: snapshot.point.partial_reason.is_none(),
            });
        }
    }
    let offsets = snapshot.point.topic_named(OFFSETS_TOPIC);
    let offsets_end = offsets.map_or(0, |(_, topic)| topic.partitions[0].end);
    checker.roles.partial_commits_end = match snapshot.point.partial_reason {
        Some(_) => offsets_end,
        None => offsets_end.min(former.roles.partial_commits_end),
    };
    checker.transactions = former.transactions.after_promotion(&visible_transactions(&snapshot));
    checker.producer_ids.extend(&former.producer_ids);
    checker.roles.continued = Some(snapshot);
}

fn visible_transactions(snapshot: &Snapshot) -> BTreeSet<usize> {
    let data = snapshot.point.topic_named(DATA_TOPIC).map(|(id, _)| id.0);
    let partitions = snapshot.partitions.iter().filter(|(key, _)| Some(key.0) == data);
    let batches = partitions.flat_map(|(_, batches)| visible(batches.iter()));
    let records = batches.filter(|it| it.header().is_transactional()).flat_map(Parsed::records);
    records.map(|record| Payload::of_record(record).transaction.0 as usize).collect()
}

/// The state of a partition at its cluster's promotion.
#[derive(Debug, Clone, Copy)]
pub(super) struct Promotion {
    end: i64,
    /// The former primary's leader epoch.
    former_epoch: i32,
    is_complete: bool,
}

/// Checks that a new leader of a promoted partition has nothing that the promotion's point lacks.
pub(super) fn check_leader(history: &History, epoch: i32, log: &LogContent, name: &dyn Display) {
    let Some(Promotion { end, former_epoch, is_complete }) = history.promotion else { return };
    assert!(epoch > former_epoch, "{name} leads in the former primary's epoch {epoch}");
    let start = history.restored_start.unwrap_or(0);
    assert!(log.start >= start, "{name} starts at {}, although {start} was promoted", log.start);
    for header in log.batches.iter().map(|batch| batch.header()) {
        let is_own = header.partition_leader_epoch > former_epoch;
        let base = header.base_offset;
        assert!(base < end || is_own, "{name} has the former primary's batch at {base}");
    }
    // Later records may have replaced those of the point.
    if log.is_compacted && is_complete && history.end == end {
        let promoted = log.batches.iter().filter(|batch| batch.header().base_offset < end);
        let parsed: Vec<_> = promoted.cloned().map(Parsed::new).collect();
        let [found, expected] = [table(parsed.iter()), table(history.contents.before(end))]
            .map(|table| table.values().map(|record| record.offset).collect::<Vec<_>>());
        assert_eq!(found, expected, "{name} is promoted with other keys");
    }
}

/// Checks a finished change of roles. Returns whether the two archives have different histories.
pub(in crate::cluster) fn check_change(former: &World, promoted: &World) -> bool {
    let [old, new] = [former, promoted].map(|world| world.checker.borrow());
    let continued = new.roles.continued.as_ref().expect("no point names the new primary");
    let point = &continued.point;
    let (first, _) = new.roles.primary_images.as_ref().expect("the standby was promoted");
    let (_, last) = old.roles.primary_images.as_ref().expect("it was the primary");
    let expected = point.topics.iter().map(|(id, topic)| (*id, topic.partitions.len()));
    let expected: BTreeMap<_, _> = expected.collect();
    assert_eq!(partition_counts(first), expected, "the promotion has other topics than its point");
    if !point.is_final {
        promoted.count("failovers");
        return true;
    }
    promoted.count("switchovers");
    assert_eq!(partition_counts(last), expected, "a switchover changes the topics");
    for (id, topic) in &point.topics {
        for (index, entry) in (0..).zip(&topic.partitions) {
            let committed = old.committed_end((id.0, index));
            assert_eq!(
                entry.end, committed,
                "a switchover loses records of {}-{index}",
                topic.name
            );
        }
    }
    old.transactions.check_kept(&visible_transactions(continued));
    let resources = last.configured_resources().chain(first.configured_resources());
    let transactions = ConfigResource::Topic(TRANSACTIONS_TOPIC.to_owned());
    for resource in resources.filter(|resource| **resource != transactions) {
        let [before, after] = [last, first].map(|image| image.configs(resource));
        assert_eq!(before, after, "a switchover changes the configs of {resource:?}");
    }
    false
}

fn partition_counts(image: &MetadataImage) -> BTreeMap<TopicId, usize> {
    let topics = image.topics().iter().filter(|topic| topic.name != TRANSACTIONS_TOPIC);
    topics.map(|topic| (TopicId(topic.id), topic.partitions.len())).collect()
}
