//! Decides what the copy of a point retains, given the points that the destination has. No I/O.

use std::collections::BTreeSet;

use planted_bugs::planted;

use crate::{Object, Point};

pub(super) struct Plan {
    /// Retains only points that the destination has, or that are `missing`.
    pub(super) point: Point,
    /// The points to copy first.
    pub(super) missing: Vec<u64>,
}

/// Returns the points that `point` needs for a backup, a restore or as its last complete one.
pub(super) fn named_points(point: &Point) -> BTreeSet<u64> {
    let named = point.backups.values().chain(&point.last_complete).map(|id| id.sequence);
    named.chain(point.restore_sources.keys().copied()).collect()
}

/// Plans the copy of `original`. `previous` is the destination's newest point, and `held` has the
/// numbers of all its points. Without a `source_head`, no other point is copied.
pub(super) fn plan(
    original: &Point,
    source_head: Option<&Point>,
    previous: Option<&Point>,
    held: &BTreeSet<u64>,
) -> Plan {
    let is_held = |sequence: u64| {
        sequence == original.id.sequence
            || (held.contains(&sequence) && previous.is_some_and(|it| it.retains(sequence)))
    };
    let is_readable = |sequence: u64| {
        source_head.is_some_and(|head| head.retains(sequence) && head.damage_of(sequence).is_none())
    };
    let is_available = |sequence: u64| is_held(sequence) || is_readable(sequence);
    let mut point = original.clone();
    point.backups.retain(|_, id| is_available(id.sequence));
    point.restore_sources.retain(|sequence, _| is_available(*sequence));
    if point.last_complete.is_some_and(|id| !is_available(id.sequence)) {
        point.last_complete = previous.and_then(|previous| previous.last_complete);
    }

    // The collector keeps an old object only if the oldest point or a pinned one names it.
    let has_lost_source = original
        .restore_sources
        .iter()
        .any(|(source, last_use)| *last_use == original.id.sequence && !is_available(*source));
    let replaces_oldest = |previous: &Point| {
        let is_lost = |sequence: u64| {
            original.damage.iter().any(|damage| damage.object == Object::Point(sequence))
        };
        is_lost(previous.oldest.sequence) && is_lost(original.id.sequence - 1)
    };
    point.oldest = match previous {
        None => original.id,
        Some(previous) if has_lost_source || replaces_oldest(previous) => original.id,
        Some(previous) if original.oldest.sequence <= previous.oldest.sequence => previous.oldest,
        Some(_) if is_held(original.oldest.sequence) => original.oldest,
        Some(previous) if original.oldest.sequence <= previous.id.sequence => previous.oldest,
        Some(_) => original.id,
    };
    planted!(UncopiedPointsRetained, point.oldest = original.oldest);

    let mut deleted_topics = std::mem::take(&mut point.deleted_topics);
    let named = named_points(&point);
    deleted_topics.retain(|topic| {
        let sequence = topic.point.sequence;
        named.contains(&sequence) || (point.retains(sequence) && is_held(sequence))
    });
    point.deleted_topics = deleted_topics;
    let missing: Vec<u64> = named.into_iter().filter(|sequence| !is_held(*sequence)).collect();
    planted!(BackupsNotMirrored, missing => Vec::new());
    Plan { point, missing }
}

/// Returns `point` as a point of another archive, whose objects have just been verified.
pub(super) fn for_archive(mut point: Point, archive_id: &str) -> Point {
    point.writers = point.writers();
    archive_id.clone_into(&mut point.archive_id);
    point.damage.clear();
    point.followed = None;
    point
}
