//! Checks that compaction preserves group state, using random requests of both protocols.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use bytes::Bytes;
use fastrand::Rng;
use protocol::{ErrorCode, Str};

use super::classic_members::{assignment, classic};
use super::world::{GROUP, World, has, heartbeat, join, replay};
use crate::assignors::Partitions;
use crate::consumer::{AWAY, ConsumerGroup, LEAVING};
use crate::coordinator::{CommitPartition, Committer};
use crate::record::KeyValue;
use crate::{Cell, Join, Leaving, State, Sync};

const SEEDS: u64 = 60;
const STEPS: usize = 300;
const RETENTION_MS: i64 = 800;
const IDS: [&str; 4] = ["a", "b", "c", "d"];

struct Run {
    world: World,
    random: Rng,
    /// Whether an append by the current coordinator was rejected.
    has_rejected: bool,
}

#[derive(Debug, PartialEq)]
struct Found {
    consumer: Option<ConsumerGroup>,
    classic: (State, i32, Vec<Str>),
    offsets: Vec<(Str, i32)>,
}

impl Found {
    fn of(cell: &Cell) -> Self {
        let members = cell.group.members().map(|member| member.id.clone()).collect();
        Self {
            consumer: cell.consumer_group().cloned(),
            classic: (cell.group.state(), cell.group.generation(), members),
            offsets: cell.offsets.partitions(),
        }
    }
}

impl Run {
    fn step(&mut self) {
        let id = self.random.choice(IDS).unwrap();
        match self.random.u8(..100) {
            0..8 => self.join(id),
            8..30 => self.heartbeat(id),
            30..36 => self.leave(id),
            36..44 => self.join_classic(id),
            44..54 => self.sync_classic(),
            54..60 => self.leave_classic(),
            60..64 => self.commit(),
            64..67 => self.sweep(),
            67..69 => self.delete(),
            69..73 => self.matched(),
            73..76 => {
                self.world.append_error = Some(ErrorCode::NOT_COORDINATOR);
                self.has_rejected = true;
            }
            76..78 => self.world.time_out(),
            78..90 => self.world.commit_log(),
            90..97 => self.world.pass(self.random.u64(1..400)),
            _ => self.fail_over(),
        }
        self.world.responses.clear();
    }

    fn join(&mut self, id: &str) {
        let mut request = join(id, self.random.choice([&["t"][..], &[], &["t", "u"]]).unwrap());
        if self.random.bool() {
            request.subscribed_topic_regex = self.random.choice(["t.*", "u.*"]).map(Str::from);
        }
        request.instance_id = self.random.bool().then(|| Str::from(format!("i{id}")));
        self.world.send(request);
    }

    fn heartbeat(&mut self, id: &str) {
        let member = self.world.group().and_then(|group| group.members.get(id));
        let Some(progress) = member.map(|member| member.progress.clone()) else { return };
        let mut owned = Partitions::new();
        progress.assigned.iter().for_each(|(topic, partitions)| {
            owned.insert(*topic, partitions.keys().copied().collect());
        });
        self.world.send(has(id, progress.epoch, &owned));
    }

    fn leave(&mut self, id: &str) {
        let member = self.world.group().and_then(|group| group.members.get(id));
        let Some(instance) = member.map(|member| member.profile.instance_id.clone()) else {
            return;
        };
        let is_unavailable = instance.is_some() && self.random.bool();
        let mut request = heartbeat(id, if is_unavailable { AWAY } else { LEAVING });
        request.instance_id = instance;
        self.world.send(request);
    }

    fn join_classic(&mut self, id: &str) {
        let is_member = self.classic_members().contains(id);
        let fresh_member_id = Str::from(format!("old-{id}"));
        let id = if is_member { id } else { "" };
        self.world.send_join(Join { fresh_member_id, ..classic(id, "", &[]) });
        // The rebalance starts immediately.
        self.world.pass(1);
    }

    fn classic_members(&self) -> BTreeSet<Str> {
        let cell = self.world.coordinator.cell(GROUP);
        cell.into_iter().flat_map(|cell| cell.group.members()).map(|of| of.id.clone()).collect()
    }

    /// Sends SyncGroup, with assignments if the member is the leader.
    fn sync_classic(&mut self) {
        let members = self.classic_members();
        let Some(cell) = self.world.coordinator.cell(GROUP) else { return };
        let generation = cell.group.generation();
        let leader = cell.group.leader().cloned();
        let Some(member_id) = leader.or_else(|| members.first().cloned()) else { return };
        let share = |(partition, id): (usize, &Str)| {
            let partitions: &[i32] = if partition < 4 { &[partition as i32] } else { &[] };
            (id.clone(), assignment(partitions, None))
        };
        let assignments: HashMap<Str, Bytes> = members.iter().enumerate().map(share).collect();
        let sync = Sync {
            request: 0,
            generation,
            member_id,
            instance_id: None,
            protocol_type: None,
            protocol_name: None,
            assignments,
        };
        let waiter = self.waiter();
        let now = self.world.now();
        let out = self.world.coordinator.sync(&GROUP.into(), sync, waiter, now);
        self.world.execute(out);
    }

    fn leave_classic(&mut self) {
        let consumers = self.world.group().into_iter().flat_map(|group| &group.members);
        let consumers = consumers.filter(|(_, member)| member.is_classic());
        let all: Vec<Str> =
            consumers.map(|(id, _)| id.clone()).chain(self.classic_members()).collect();
        let Some(member_id) = self.random.choice(all) else { return };
        let leaving = [Leaving { member_id, instance_id: None }];
        let waiter = self.waiter();
        let now = self.world.now();
        let out = self.world.coordinator.leave(&GROUP.into(), &leaving, waiter, now);
        self.world.execute(out);
    }

    fn waiter(&mut self) -> u32 {
        self.world.last_request += 1;
        self.world.last_request
    }

    fn commit(&mut self) {
        let committer = Committer {
            group_id: GROUP.into(),
            member_id: Str::EMPTY,
            instance_id: None,
            generation: -1,
            retention_ms: None,
            unknown_group: ErrorCode::GROUP_ID_NOT_FOUND,
        };
        let partition = CommitPartition {
            topic: "t".into(),
            topic_id: self.world.id_of("t"),
            partition: self.random.i32(0..3),
            offset: 1,
            leader_epoch: -1,
            metadata: Str::EMPTY,
        };
        let waiter = self.waiter();
        let now = self.world.now();
        let out = self.world.coordinator.commit(&committer, &[partition], waiter, now);
        self.world.execute(out);
    }

    fn sweep(&mut self) {
        let now = self.world.now();
        let tombstones = self.world.coordinator.expired(now, RETENTION_MS).unwrap();
        // Some appends may be rejected.
        for tombstones in tombstones.chunks(self.random.usize(1..4)) {
            if self.random.u8(..20) == 0 {
                self.world.append_error = Some(ErrorCode::COORDINATOR_NOT_AVAILABLE);
                self.has_rejected = true;
            }
            let out = self.world.coordinator.forget(tombstones.to_vec());
            self.world.execute(out);
        }
    }

    fn delete(&mut self) {
        let waiter = self.waiter();
        let out = self.world.coordinator.delete(&GROUP.into(), waiter);
        self.world.execute(out);
    }

    fn matched(&mut self) {
        let Some(regexes) = self.world.regex_queries.pop() else { return };
        let found = regexes.into_iter().map(|regex| {
            let topic = Str::copy(&regex[..1]);
            (regex, BTreeSet::from([topic]))
        });
        let found = found.collect();
        let version = self.world.cluster.offset;
        let now = self.world.now();
        let out = self.world.coordinator.matched(&GROUP.into(), found, version, now);
        self.world.execute(out);
    }

    /// The next leader reads a compacted log, of which the last batches may be missing.
    fn fail_over(&mut self) {
        let committed = self.world.committed;
        let ends = self.world.ends.iter().copied().filter(|end| *end >= committed);
        let ends: Vec<usize> = ends.chain([committed]).collect();
        let kept = self.random.choice(ends).unwrap();
        self.world.log.truncate(kept);
        self.check();
        self.world.fail_over(kept);
        self.has_rejected = false;
    }

    fn found(&self) -> Option<Found> {
        let mut shard = replay(&self.world.log).finish::<u32>(self.world.now());
        shard.cells.remove(GROUP).map(|cell| Found::of(&cell))
    }

    fn check(&mut self) {
        let before = self.found();
        let without_tombstones = self.random.bool();
        compact(&mut self.world.log, self.world.committed, without_tombstones);
        assert_eq!(self.found(), before, "compacted");
    }

    /// Asserts that a new coordinator would load the same state once the log is committed.
    fn check_memory(&mut self) {
        self.world.append_error = None;
        self.world.commit_log();
        self.world.check_log();
        let log = self.found();
        let cell = self.world.coordinator.cell(GROUP);
        match cell.map(Found::of) {
            None => assert_eq!(log, None, "it is forgotten"),
            Some(known) if known.classic.0 == State::Stable && !self.has_rejected => {
                assert_eq!(log, Some(known));
            }
            Some(known) => {
                let offsets = log.map_or_default(|log| log.offsets);
                assert_eq!(offsets, known.offsets);
            }
        }
    }
}

/// Keeps the latest record per key before `end`, optionally dropping tombstones. Placeholders
/// replace removed records to preserve offsets.
fn compact(log: &mut [KeyValue], end: usize, without_tombstones: bool) {
    let newest: BTreeMap<Bytes, usize> =
        log[..end].iter().enumerate().map(|(at, (key, _))| (key.clone(), at)).collect();
    for (at, record) in log[..end].iter_mut().enumerate() {
        if newest[&record.0] != at || (record.1.is_none() && without_tombstones) {
            *record = (Bytes::from_static(b"\0\x63"), None);
        }
    }
}

#[test]
fn compaction_preserves_groups() {
    for seed in 0..SEEDS {
        let run = std::panic::AssertUnwindSafe(|| {
            let mut world = World::new(&[("t", 4), ("u", 1)]);
            world.configs.all.assignment_interval_ms = 0;
            let mut run = Run { world, random: Rng::with_seed(seed), has_rejected: false };
            for step in 1..=STEPS {
                run.step();
                if step.is_multiple_of(10) {
                    run.check_memory();
                }
            }
        });
        if let Err(error) = std::panic::catch_unwind(run) {
            eprintln!("seed {seed}");
            std::panic::resume_unwind(error);
        }
    }
}
