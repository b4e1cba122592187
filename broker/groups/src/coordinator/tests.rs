use std::collections::VecDeque;

use super::*;
use crate::machine::{Join, State, Sync};
use crate::record::KeyValue;

const SETTINGS: GroupSettings = GroupSettings {
    initial_rebalance_delay_ms: 0,
    min_session_timeout_ms: 1,
    max_session_timeout_ms: 60_000,
    max_size: 10,
};

/// A coordinator whose log the test commits manually. Requests are identified by number.
struct Partition {
    coordinator: Coordinator<u32>,
    log: Vec<KeyValue>,
    append_error: Option<ErrorCode>,
    open: VecDeque<WriteId>,
    responses: Vec<(u32, Answer)>,
    wakes: Vec<(Str, u64)>,
    now: Now,
}

impl Partition {
    fn new() -> Self {
        let (coordinator, out) = Coordinator::new(Shard::default(), SETTINGS);
        assert!(out.is_empty());
        Self {
            coordinator,
            log: Vec::new(),
            append_error: None,
            open: VecDeque::new(),
            responses: Vec::new(),
            wakes: Vec::new(),
            now: Now { monotonic_ms: 0, wall_ms: 0 },
        }
    }

    fn request(&mut self, request: impl FnOnce(&mut Coordinator<u32>, Now) -> Vec<Output<u32>>) {
        let out = request(&mut self.coordinator, self.now);
        self.execute(out);
    }

    fn execute(&mut self, out: Vec<Output<u32>>) {
        let mut out = VecDeque::from(out);
        while let Some(output) = out.pop_front() {
            match output {
                Output::Append(write) => {
                    let result = self.append_error.take().map_or(Ok(self.log.len() as i64), Err);
                    if result.is_ok() {
                        self.log.extend(write.records.iter().cloned());
                        self.open.push_back(write.id);
                    }
                    out.extend(self.coordinator.appended(&write, result, self.now));
                }
                Output::Answer(waiter, response) => self.responses.push((waiter, response)),
                Output::WakeAt(group, at_ms) => self.wakes.push((group, at_ms)),
                Output::Match(group, _) => panic!("{group} has no expressions"),
            }
        }
    }

    fn wake(&mut self, at_ms: u64) {
        self.now.monotonic_ms = at_ms;
        for (group, at_ms) in self.wakes.extract_if(.., |(_, at)| *at <= at_ms).collect::<Vec<_>>()
        {
            self.request(|of, now| of.wake(&group, at_ms, now));
        }
    }

    fn commit_log(&mut self) {
        self.coordinator.committed(self.log.len() as i64, self.now);
        while let Some(write) = self.open.pop_front() {
            let out = self.coordinator.written(write, Ok(()), self.now);
            self.execute(out);
        }
    }

    /// Creates a stable group with one member.
    fn with_member() -> (Self, Str) {
        let mut partition = Self::new();
        partition.request(|of, now| of.join(&"g".into(), join(), 1, now));
        let Some((1, Answer::Joined(joined))) = partition.responses.pop() else {
            panic!("no join")
        };
        let member = joined.member_id;
        partition.request(|of, now| of.sync(&"g".into(), sync(&member), 2, now));
        assert!(partition.responses.is_empty(), "the assignment may be lost until it is committed");
        partition.commit_log();
        let Some((2, Answer::Synced(synced))) = partition.responses.pop() else {
            panic!("no sync")
        };
        assert_eq!(synced.error, ErrorCode::NONE);
        (partition, member)
    }

    fn commit(&mut self, waiter: u32, member: &Str, offset: i64) {
        let committer = Committer {
            group_id: "g".into(),
            member_id: member.clone(),
            instance_id: None,
            generation: 1,
            retention_ms: None,
            unknown_group: ErrorCode::GROUP_ID_NOT_FOUND,
        };
        let partition = CommitPartition {
            topic: "t".into(),
            topic_id: Uuid::ZERO,
            partition: 0,
            offset,
            leader_epoch: -1,
            metadata: Str::EMPTY,
        };
        self.request(|of, now| of.commit(&committer, &[partition], waiter, now));
    }

    fn offset(&self) -> Option<i64> {
        self.coordinator.offset("g", ("t", None), 0).map(|committed| committed.offset)
    }
}

fn join() -> Join {
    Join {
        request: 0,
        member_id: Str::EMPTY,
        instance_id: None,
        fresh_member_id: "m".into(),
        require_known_member_id: false,
        can_skip_assignment: false,
        client_id: Str::EMPTY,
        client_host: Str::EMPTY,
        rebalance_timeout_ms: 100,
        session_timeout_ms: 100,
        protocol_type: "consumer".into(),
        protocols: vec![("range".into(), bytes::Bytes::new())],
    }
}

fn sync(member: &Str) -> Sync {
    Sync {
        request: 0,
        generation: 1,
        member_id: member.clone(),
        instance_id: None,
        protocol_type: None,
        protocol_name: None,
        assignments: HashMap::new(),
    }
}

#[test]
fn offset_is_visible_after_commit() {
    let (mut partition, member) = Partition::with_member();
    partition.commit(3, &member, 5);
    assert_eq!((partition.offset(), partition.responses.len()), (None, 0));
    assert!(
        partition.coordinator.is_uncertain("g", |topic, partition| (topic, partition) == ("t", 0))
    );
    partition.commit_log();
    assert_eq!(partition.offset(), Some(5));
    assert_eq!(partition.responses, [(3, Answer::Written(Ok(())))]);
    assert!(!partition.coordinator.is_uncertain("g", |_, _| true));
}

/// Heartbeats queue behind commits on the same connection.
#[test]
fn pending_commit_keeps_session_alive_after_another_fails() {
    let (mut partition, member) = Partition::with_member();
    partition.commit(3, &member, 5);
    partition.append_error = Some(ErrorCode::NOT_COORDINATOR);
    partition.commit(4, &member, 6);
    let rejected = Answer::Written(Err(ErrorCode::NOT_COORDINATOR));
    assert_eq!(partition.responses, [(4, rejected)]);
    partition.wake(1_000);
    let state = |of: &Partition| of.coordinator.cell("g").unwrap().group.state();
    assert_eq!(state(&partition), State::Stable);
    partition.commit_log();
    assert_eq!(partition.offset(), Some(5));
    partition.wake(2_000);
    assert_eq!(state(&partition), State::Empty, "its session is over now");
}

#[test]
fn unpersisted_assignment_is_not_returned() {
    let mut partition = Partition::new();
    partition.request(|of, now| of.join(&"g".into(), join(), 1, now));
    partition.append_error = Some(ErrorCode::COORDINATOR_NOT_AVAILABLE);
    partition.request(|of, now| of.sync(&"g".into(), sync(&"m".into()), 2, now));
    let Some((2, Answer::Synced(synced))) = partition.responses.pop() else { panic!("no answer") };
    assert_eq!(synced.error, ErrorCode::COORDINATOR_NOT_AVAILABLE);
}

#[test]
fn deletes_empty_group_with_its_offsets() {
    let (mut partition, member) = Partition::with_member();
    partition.commit(3, &member, 5);
    partition.commit_log();
    partition.responses.clear();
    partition.request(|of, _| of.delete(&"g".into(), 4));
    let in_use = Answer::Written(Err(ErrorCode::NON_EMPTY_GROUP));
    assert_eq!(partition.responses, [(4, in_use)]);
    let leaving = crate::Leaving { member_id: member, instance_id: None };
    partition.request(|of, now| of.leave(&"g".into(), &[leaving], 9, now));
    partition.request(|of, _| of.delete(&"g".into(), 5));
    assert_eq!(partition.offset(), Some(5), "the deletion may be lost until it is committed");
    partition.commit_log();
    assert!(partition.coordinator.cell("g").is_none());
    assert_eq!(partition.responses.last(), Some(&(5, Answer::Written(Ok(())))));
}

#[test]
fn responds_to_static_member_after_group_deletion() {
    let comes = |id: &'static str| Join {
        instance_id: Some("i".into()),
        fresh_member_id: id.into(),
        ..join()
    };
    let mut partition = Partition::new();
    partition.request(|of, now| of.join(&"g".into(), comes("m"), 1, now));
    partition.request(|of, now| of.sync(&"g".into(), sync(&"m".into()), 2, now));
    partition.commit_log();
    partition.request(|of, now| of.join(&"g".into(), comes("n"), 3, now));
    let leaving = crate::Leaving { member_id: Str::EMPTY, instance_id: Some("i".into()) };
    partition.request(|of, now| of.leave(&"g".into(), &[leaving], 9, now));
    partition.request(|of, _| of.delete(&"g".into(), 4));
    partition.commit_log();
    assert!(partition.responses.iter().any(|(waiter, _)| *waiter == 3));
}
