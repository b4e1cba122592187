//! Damages objects, sets wrong clocks, and writes restore points as a clone of the cluster would. Each
//! of these is sometimes followed by a power failure of all machines.
//!
//! The brokers see the damage, while the checks still read the original objects. Every record keeps a
//! good copy. In most runs, the replicas keep all their segments. In the others, a tiered chunk is
//! damaged only before any replica can have verified it, so they must notice that and keep its segments.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use archive::Point;
use archive_api::{PointId, admin};
use quorum::MetadataImage;
use sim_runtime::time::{Clock, now_ms};

use super::admin::is_requested;
use crate::cluster::admin::send;
use crate::cluster::checks::points::{self, Points, Snapshot};
use crate::cluster::machine::Crash;
use crate::cluster::world::{Phase, World};
use crate::cluster::{DATA_TOPIC, Scenario, one_in, pick, sleep_ms, trace};

const CLOCK_ERROR_MS: i64 = 3_600_000;
/// Exceeds the drift of the clocks, and the age of the newest point of a healthy cluster.
const MAX_DATE_ERROR_MS: i64 = 10_000;
/// The time that an administrator needs to notice a clone.
const REACTION_MS: u64 = 1_500;
/// The name of the backup that a clone takes.
const CLONE_BACKUP: &str = "clone";
const OWNER: &str = "owner";
/// One in this many hazards is followed by a crash.
const CRASH_ODDS: u32 = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Defect {
    Missing,
    Corrupt,
    Unreadable,
}

#[derive(Debug)]
struct Damaged {
    defect: Defect,
    /// The metadata rows of the backups that had been requested before.
    earlier_backups: BTreeSet<(String, i64)>,
}

#[derive(Debug, Default)]
pub(in crate::cluster) struct Hazards {
    damaged: RefCell<BTreeMap<String, Damaged>>,
    /// The keys of all objects that have been damaged, even if they were repaired since.
    ever_damaged: RefCell<BTreeSet<String>>,
    has_wrong_clock: Cell<bool>,
    /// While only one clock is wrong, the number of consecutive points that a healthy cluster has misdated.
    misdated_points: Cell<Option<usize>>,
    /// The last point of a clone, and whether the administrator has resumed after it.
    cloned: Cell<Option<(u64, bool)>>,
}

impl Hazards {
    pub(super) fn defect(&self, key: &str) -> Option<Defect> {
        self.damaged.borrow().get(key).map(|damaged| damaged.defect)
    }

    pub(super) fn was_damaged(&self, key: &str) -> bool {
        self.ever_damaged.borrow().contains(key)
    }

    pub(super) fn repair(&self, key: &str) {
        self.damaged.borrow_mut().remove(key);
    }

    /// Restores all objects, as from the bucket's versions.
    pub(super) fn repair_all(&self) {
        self.damaged.borrow_mut().clear();
    }

    fn damaged_object_of(&self, snapshot: &Snapshot) -> Option<String> {
        self.damaged.borrow().keys().find(|key| snapshot.named.contains(*key)).cloned()
    }
}

/// Sometimes cuts the power of all machines, while they deal with a hazard.
fn maybe_crash_all(world: &Rc<World>) {
    if !one_in(CRASH_ODDS) || world.plan.survives_only_one_crash() {
        return;
    }
    world.spawn(|world| {
        if !world.last(fastrand::u64(..REACTION_MS)) {
            return;
        }
        world.count("hazards with crashes");
        for machine in &world.machines {
            if let Some(process) = machine.process.get() {
                machine.next_crash.set(Crash::Power);
                process.signal_kill();
            }
        }
    });
}

/// Picks the owner object, or an object of the newest point, a backup or another retained point.
fn choose_object(points: &Points) -> Option<String> {
    let newest = &points.newest()?.point;
    let sequence = match fastrand::u8(..12) {
        0 => return Some(OWNER.to_owned()),
        1 | 2 => fastrand::choice(newest.backups.values())?.sequence,
        3 | 4 => fastrand::u64(newest.oldest.sequence..=newest.id.sequence),
        _ => newest.id.sequence,
    };
    let key = fastrand::choice(&points.get(sequence).named).cloned();
    // The checks assume that each point continues its predecessor.
    key.filter(|key| key.starts_with("data/") || sequence + 1 < newest.id.sequence)
}

/// Picks a tiered chunk whose records all replicas have, and whose removal none has begun.
///
/// A replica verifies and removes only records that two points have in chunks. A follower that lags
/// could start after the chunk, and could not repair it as the leader.
fn choose_local_chunk(world: &World, points: &Points) -> Option<String> {
    let index = fastrand::i32(0..world.plan.data_partitions);
    let (key, partition) = world.partition(DATA_TOPIC, index)?;
    let chunk = fastrand::choice(points.new_chunks(key))?;
    let checker = world.checker.borrow();
    let has_records = |id: &i32| {
        let state = checker.replicas.get(&(*id as usize, key));
        partition.isr.contains(id)
            && state
                .is_some_and(|it| it.local_start <= chunk.start && chunk.end <= it.high_watermark)
    };
    partition.replicas.iter().all(has_records).then(|| chunk.key.path().to_owned())
}

/// Returns an object to damage, and whether local retention is about to remove its records.
fn choose_target(world: &World) -> Option<(String, bool)> {
    let points = world.archives.own.points.borrow();
    let offloads = world.plan.archive().offloads;
    if offloads && fastrand::bool() {
        return Some((choose_local_chunk(world, &points)?, true));
    }
    let key = choose_object(&points)?;
    let may_be_only_copy = offloads && points.is_object_of(DATA_TOPIC, &key);
    (!may_be_only_copy).then_some((key, false))
}

/// Damages an object. A recovered cluster has no local copy of its tiered records.
pub(in crate::cluster) fn damage_object(world: &Rc<World>) {
    let Some((key, is_due_for_removal)) = choose_target(world) else { return };
    // A size limit also applies to the local log, so a chunk may be the only copy of its records.
    let may_be_only_copy =
        world.plan.retention_bytes >= 0 && (key.ends_with("chunk") || key.ends_with("page"));
    if world.archives.source.is_some() || may_be_only_copy {
        return;
    }
    let defect = match key.as_str() {
        // An unreadable owner object cannot be distinguished from an outage.
        OWNER => pick(&[Defect::Missing, Defect::Corrupt]),
        // The other defects also hide the producer state from a follower that starts after the chunk.
        _ if is_due_for_removal => Defect::Corrupt,
        _ => pick(&[Defect::Missing, Defect::Corrupt, Defect::Corrupt, Defect::Unreadable]),
    };
    trace!("{key} is {defect:?}");
    world.count("damaged objects");
    if is_due_for_removal {
        world.count("chunks damaged before offloading");
    }
    let image = world.image();
    let earlier_backups = image.archive_rows().iter().filter_map(|(key, row)| {
        Some((key.strip_prefix(admin::BACKUP_PREFIX)?.to_owned(), row["requested_ms"].as_i64()?))
    });
    let damaged = Damaged { defect, earlier_backups: earlier_backups.collect() };
    world.archives.hazards.damaged.borrow_mut().entry(key.clone()).or_insert(damaged);
    world.archives.hazards.ever_damaged.borrow_mut().insert(key);
    maybe_crash_all(world);
}

/// Sets the clock of one or all machines wrong for a while.
pub(in crate::cluster) fn set_wrong_clock(world: &Rc<World>, machine: usize, duration_ms: u64) {
    let hazards = &world.archives.hazards;
    if hazards.has_wrong_clock.replace(true) {
        return;
    }
    world.count("wrong clocks");
    let affects_all = fastrand::bool();
    let machine = match world.controller() {
        Some(controller) if !one_in(4) => controller,
        _ => machine,
    };
    hazards.misdated_points.set((!affects_all).then_some(0));
    let set = |wall_offset_ms| {
        for machine in world.machines.iter().filter(|it| affects_all || it.id == machine) {
            machine.clock.set(Clock { wall_offset_ms, ..machine.clock.get() });
            if let Some(process) = machine.process.get() {
                process.set_clock(machine.clock.get());
            }
        }
    };
    set(pick(&[CLOCK_ERROR_MS, CLOCK_ERROR_MS, -CLOCK_ERROR_MS]));
    maybe_crash_all(world);
    world.last(duration_ms);
    set(0);
    hazards.misdated_points.set(None);
    hazards.has_wrong_clock.set(false);
}

/// Commits a point with a backup that the cluster does not know, and later resumes the archive.
pub(in crate::cluster) fn run_clone(world: &Rc<World>) {
    let archives = &world.archives;
    let hazards = &world.archives.hazards;
    let newest = || archives.own.points.borrow().newest().map(|it| Point::clone(&it.point));
    if archives.source.is_some() {
        return;
    }
    let Some(mut point) = newest() else { return };
    if hazards.cloned.get().is_some_and(|(sequence, _)| sequence == point.id.sequence) {
        return;
    }
    let sequence = point.id.sequence + 1;
    point.id = PointId { sequence, time_ms: point.id.time_ms + 1 };
    point.token = Some(fastrand::u64(..));
    point.partial_reason = Some("a clone wrote it".to_owned());
    if let Some(complete) = point.last_complete {
        point.backups.entry(CLONE_BACKUP.to_owned()).or_insert(complete);
    }
    let current = point.damage.iter_mut().filter(|damage| damage.last_point + 1 == sequence);
    current.for_each(|damage| damage.last_point = sequence);
    points::complete(archives.bucket().commit(&point)).expect("the number is free");
    points::check_written(world, &format!("points/{sequence:020}"));
    world.count("clones");
    hazards.cloned.set(Some((sequence, false)));
    maybe_crash_all(world);
    sleep_ms(REACTION_MS);
    hazards.cloned.set(Some((sequence, true)));
    while world.phase.get() < Phase::Destroyed && newest().is_some_and(|it| it.id == point.id) {
        send(world, 1, &admin::resume(sequence));
        sleep_ms(REACTION_MS);
    }
}

/// Checks a new point against its predecessor and the hazards.
pub(in crate::cluster) fn check_point(world: &World, points: &Points, snapshot: &Snapshot) {
    let hazards = &world.archives.hazards;
    let point = &snapshot.point;
    let Some(previous) = points.newest().map(|newest| &newest.point) else { return };
    let sequence = point.id.sequence;
    if let Some((cloned, has_resumed)) = hazards.cloned.get().filter(|it| it.0 + 1 == sequence) {
        assert!(has_resumed, "point {sequence} continues the point of a clone");
        let is_kept = point.backups.values().any(|id| id.sequence == cloned);
        assert!(is_kept, "point {sequence} does not keep the point of a clone");
    }
    for name in previous.backups.keys().filter(|name| !is_requested(name)) {
        assert!(point.backups.contains_key(name), "nobody has deleted the backup {name}");
    }
    let damaged = hazards.damaged.borrow();
    for (name, _) in point.backups.iter().filter(|(_, id)| id.sequence == sequence) {
        let request = (name.clone(), point.backup_requests[name]);
        for (key, damaged) in damaged.iter().filter(|(key, _)| snapshot.named.contains(*key)) {
            let is_earlier = damaged.earlier_backups.contains(&request);
            assert!(is_earlier, "the backup {name} is taken although {key} was damaged");
        }
    }
}

/// Checks that the other brokers overrule one wrong clock. A single point proves nothing, because it may
/// have been dated before they were all serving.
pub(in crate::cluster) fn check_date(world: &World, image: &MetadataImage, point: &Point) {
    let misdated = &world.archives.hazards.misdated_points;
    let Some(count) = misdated.get() else { return };
    let is_healthy = point.partial_reason.is_none()
        && world.machines.iter().all(|machine| machine.is_serving.get())
        && image.brokers().all(|broker| !broker.fenced);
    let is_wrong = is_healthy && (point.id.time_ms - now_ms()).abs() > CLOCK_ERROR_MS / 2;
    assert!(!is_wrong || count == 0, "one wrong clock dates point {}", point.id.sequence);
    misdated.set(Some(usize::from(is_wrong)));
}

/// Describes damage that is neither repaired nor marked, or a date that is still wrong.
pub(super) fn unmet_condition(world: &World) -> Option<String> {
    if world.plan.scenario != Scenario::DamagedArchive {
        return None;
    }
    let hazards = &world.archives.hazards;
    let points = world.archives.own.points.borrow();
    let newest = points.newest()?;
    let PointId { sequence, time_ms } = newest.point.id;
    if let Some(key) = hazards.damaged_object_of(newest) {
        return Some(format!("point {sequence} names the damaged object {key}"));
    }
    for (name, id) in &newest.point.backups {
        let key = hazards.damaged_object_of(&points.get(id.sequence));
        if let Some(key) = key
            && newest.point.damage_of(id.sequence).is_none()
        {
            return Some(format!("the backup {name} is not marked, although {key} is damaged"));
        }
    }
    let error_ms = time_ms - now_ms();
    (error_ms.abs() > MAX_DATE_ERROR_MS)
        .then(|| format!("point {sequence} is dated {error_ms} ms from now"))
}
