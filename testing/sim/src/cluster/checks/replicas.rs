//! Checks a replica after each change: committed records survive, and a recreated topic inherits
//! nothing from its predecessor.

use std::ops::Range;

use broker::simulation::ReplicaEvent;
use bytes::Bytes;
use protocol::Segment;
use protocol::records::{Batch, batches};
use replica::Replica;
use sim_runtime::Process;
use storage::Log;
use storage::log::{Read, ReadError};

use super::history::LogContent;
use super::queues::{DEAD_LETTER_TOPIC, STATE_TOPIC};
use super::{durability, is_compacted, standby, tiers};
use crate::cluster::archiving::TABLE_TOPIC;
use crate::cluster::clients::Payload;
use crate::cluster::world::World;
use crate::cluster::{DATA_TOPIC, Key, Scenario, one_in, pick, trace};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::cluster) struct ReplicaState {
    pub(super) process: Process,
    /// The epoch in which the replica leads, if it does.
    pub(in crate::cluster) leads_in: Option<i32>,
    start: i64,
    pub(in crate::cluster) local_start: i64,
    pub(super) last_stable: i64,
    pub(in crate::cluster) high_watermark: i64,
    pub(super) end: i64,
    /// The leader epoch of the last record.
    pub(super) last_epoch: Option<i32>,
}

impl ReplicaState {
    /// Returns whether this log is more recent. A log without records has only its end offset.
    pub(super) fn is_ahead_of(&self, other: &Self) -> bool {
        match self.last_epoch.zip(other.last_epoch) {
            Some((own, others)) if own != others => own > others,
            _ => self.end > other.end,
        }
    }
}

pub(super) fn check(
    world: &World,
    machine: usize,
    event: ReplicaEvent,
    key: Key,
    replica: &Replica,
) {
    let log = replica.log();
    // Such a log is checked in full when it takes a role.
    if !replica.is_leader() && standby::is_followed(world, machine, key, log) {
        world.checker.borrow_mut().replicas.remove(&(machine, key));
        return;
    }
    let state = ReplicaState {
        process: Process::current(),
        leads_in: replica.is_leader().then(|| replica.assignment().leader_epoch),
        start: log.start_offset(),
        local_start: log.local_start_offset(),
        last_stable: replica.last_stable().offset,
        high_watermark: replica.high_watermark().offset,
        end: log.end_offset(),
        last_epoch: log.epochs().epoch_of(log.end_offset() - 1),
    };
    let before = world.checker.borrow_mut().replicas.insert((machine, key), state);
    if replica.has_been_in_sync() {
        world.checker.borrow_mut().unverified.remove(&(machine, key));
    }
    let before = before.filter(|_| event != ReplicaEvent::Opened);
    if before == Some(state) && event == ReplicaEvent::Changed {
        return;
    }
    let directory = log.dir().file_name().unwrap_or_default().to_string_lossy();
    let name = format_args!("{directory} on {machine}");
    let ReplicaState { leads_in, start, local_start, high_watermark, end, .. } = state;
    trace!(
        "{name}: {event:?}, leads in {leads_in:?}, {start}..{local_start}..{high_watermark}..{end}"
    );
    assert!(high_watermark <= end, "{name} has high watermark {high_watermark}, and ends at {end}");
    if before.is_some_and(|before| end < before.end) {
        world.count("truncations");
    }

    // Reading may block, so it precedes the checks.
    let continues = before.filter(|before| before.leads_in == leads_in);
    let is_elected = leads_in.is_some() && continues.is_none();
    let reads_all = is_elected || before.is_none() || event != ReplicaEvent::Changed;
    let checked_end = continues.map_or(0, |before| before.high_watermark);
    let range =
        if reads_all { local_start..end } else { checked_end.max(local_start)..high_watermark };
    let undamaged = world.undamaged_batches(machine, key, end);
    let batches = world.machines[machine].inspect(|| read(log, range, &undamaged));
    let batches = match batches {
        Ok(batches) => batches,
        // A replica that has failed or was removed no longer owns its files.
        Err(_) if Process::current().is_killed() || log.is_failed() => return,
        Err(error) => panic!("{name} cannot be read: {error}"),
    };
    let is_compacted = is_compacted(&directory);
    let is_restored = world.checker.borrow_mut().history(key).restored_start.is_some();
    let is_written_by_brokers =
        [STATE_TOPIC, DEAD_LETTER_TOPIC].iter().any(|topic| directory.starts_with(topic));
    let has_own_payloads = !is_written_by_brokers && !is_compacted && !is_restored;
    for payload in batches.iter().filter(|_| has_own_payloads).flat_map(Payload::of_batch) {
        assert_eq!(payload.topic_id, key.0, "{name} has a record of another topic");
    }
    let content = LogContent { start, local_start, end, is_compacted, batches };

    let image = world.image();
    let mut checker = world.checker.borrow_mut();
    let history = checker.history(key);
    let committed_before = history.end;
    history.keyed.expires_tombstones = directory.starts_with(TABLE_TOPIC);
    let has_moved = before.is_none_or(|old| (old.start, old.local_start) != (start, local_start));
    if world.plan.archive.is_some() && has_moved {
        tiers::check_offloaded(world, history, log, &name);
    }
    if event == ReplicaEvent::Compacted {
        world.count("compactions");
        history.keyed.check_kept(&content.batches, high_watermark, &name);
    }
    let assignment = replica.assignment();
    match leads_in {
        // Opening an only replica commits its whole log, so every later leader must have it.
        None if event == ReplicaEvent::Opened && assignment.replicas.len() == 1 => {
            history.commit(&content, 0..high_watermark, assignment.leader_epoch, &name);
        }
        None => history.check_follower(&content, high_watermark, &name),
        Some(epoch) => {
            if is_elected {
                world.count("elections");
                if before.is_none_or(|before| before.leads_in.is_none()) {
                    tiers::check_caught_up(world, machine, key, &content, &name);
                }
                standby::check_leader(history, epoch, &content, &name);
                history.check_new_leader(epoch, &content, &name);
            }
            assert!(high_watermark >= checked_end, "the high watermark of {name} decreases");
            history.commit(&content, checked_end..high_watermark, epoch, &name);
        }
    }
    let has_committed = history.end > committed_before;
    let Some(topic) = image.topic_by_id(&key.0) else { return };
    let Some(partition) = topic.partition(key.1) else { return };
    if world.plan.unclean && &*topic.name == DATA_TOPIC {
        return;
    }
    // A deposed leader can commit what its successor has too, but its view of the ISR is outdated.
    let has_committed = has_committed && leads_in == Some(partition.leader_epoch);
    if (has_committed || event == ReplicaEvent::Opened) && !image.is_restoring(&key.0) {
        checker.check_candidates(key, partition, &name);
    }
    drop(checker);
    if has_committed {
        world.on_commit();
        let odds = if world.plan.scenario == Scenario::PowerLoss { 4 } else { 40 };
        if world.plan.flush_before_ack && (committed_before == 0 || one_in(odds)) {
            let member = pick(&partition.isr) as usize;
            durability::check(world, member, (&topic.name, key), high_watermark);
        }
    }
}

/// Returns the batches that contain offsets of `range`. Those in `undamaged` are not read.
fn read(
    log: &Log,
    range: Range<i64>,
    undamaged: &[(Range<i64>, Batch)],
) -> Result<Vec<Batch>, ReadError> {
    let mut found = Vec::new();
    let mut offset = range.start;
    while offset < range.end {
        let original = undamaged.iter().find(|(offsets, _)| offsets.contains(&offset));
        if let Some((_, batch)) = original {
            offset = batch.header().next_offset();
            found.push(batch.clone());
            continue;
        }
        let slice = match log.read(offset, log.end(), 16_000, true)? {
            Read::Empty => break,
            Read::Memory(slice) => slice,
            Read::Cold(cold) => cold.run(false)?.unwrap_or_default(),
        };
        let parts = slice.segments.iter().map(|segment| match segment {
            Segment::Bytes(bytes) => &bytes[..],
            Segment::File(_) => unreachable!("the simulated disk has no file descriptors"),
        });
        let before = offset;
        for batch in batches(Bytes::from(parts.collect::<Vec<_>>().concat())).flatten() {
            if batch.header().next_offset() > offset && offset < range.end {
                offset = batch.header().next_offset();
                found.push(batch);
            }
        }
        assert!(offset > before, "nothing can be read at {offset} of {}", log.dir().display());
    }
    Ok(found)
}
