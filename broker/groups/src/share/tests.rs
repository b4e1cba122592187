use std::collections::{BTreeMap, HashSet};

use protocol::messages::{
    ConsumerGroupHeartbeatRequest, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};
use protocol::{Str, Uuid};

use super::*;
use crate::consumer::tests::world::{GROUP, World, replay};
use crate::coordinator::{Answer, Output};
use crate::record::KeyValue;

/// Commits an update and returns the result of its write.
fn commit(world: &mut World, outputs: Vec<Output<u32>>) -> Result<(), ErrorCode> {
    world.execute(outputs);
    world.commit_log();
    match world.responses.remove(&0) {
        Some(Answer::Written(result)) => result,
        other => panic!("{other:?}"),
    }
}

fn request(member: &str, member_epoch: i32, topics: &[&str]) -> ShareHeartbeat {
    let names: Vec<_> = topics.iter().map(|name| Str::copy(name)).collect();
    let request = ShareGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: Str::copy(member),
        member_epoch,
        rack_id: None,
        subscribed_topic_names: (!names.is_empty()).then_some(names),
    };
    ShareHeartbeat::new(request, "client", "/127.0.0.1")
}

fn heartbeat(
    world: &mut World,
    member: &str,
    epoch: i32,
    topics: &[&str],
) -> Result<ShareGroupHeartbeatResponse, ErrorCode> {
    let updated =
        world.coordinator.share_heartbeat(&request(member, epoch, topics), 0, world.now());
    let (response, outputs) = updated.map_err(|error| error.code)?;
    commit(world, outputs).map(|()| response)
}

fn assigned(response: &ShareGroupHeartbeatResponse) -> usize {
    let topics = &response.assignment.as_ref().unwrap().topic_partitions;
    topics.iter().map(|topic| topic.partitions.len()).sum()
}

fn begin(world: &mut World, request: StateRequest) -> Result<StateTask, ErrorCode> {
    let begun = world.coordinator.begin_share_task(&GROUP.into(), request, 0, world.now());
    let (task, outputs) = begun.map_err(|error| error.code)?;
    commit(world, outputs).inspect_err(|_| finish(world, &task, &task.results(&[], &[])))?;
    Ok(task)
}

fn finish(world: &mut World, task: &StateTask, results: &StateResults) {
    let finished =
        world.coordinator.finish_share_task(&GROUP.into(), task, results, 0, world.now());
    if let Ok(outputs) = finished {
        commit(world, outputs).ok();
    }
}

fn reconcile(world: &mut World) -> StateTask {
    assert!(world.coordinator.share_needs_reconcile(GROUP, world.now()));
    let task = begin(world, StateRequest::Reconcile).unwrap();
    finish(world, &task, &task.results(&[Ok(()); 8], &[Ok(()); 8]));
    assert!(!world.coordinator.share_needs_reconcile(GROUP, world.now()));
    task
}

fn group(world: &World) -> Option<ShareGroup> {
    world.coordinator.cell(GROUP)?.latest_share().cloned()
}

fn consumer_join() -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: "consumer".into(),
        rebalance_timeout_ms: 1_000,
        subscribed_topic_names: Some(vec!["t".into()]),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    }
}

#[test]
fn retried_partitions_of_a_new_topic_keep_the_reset_strategy() {
    let world = &mut World::new(&[("t", 2)]);
    heartbeat(world, "a", 0, &["t"]).unwrap();
    let task = begin(world, StateRequest::Reconcile).unwrap();
    finish(world, &task, &task.results(&[], &[Ok(())]));
    let retry = begin(world, StateRequest::Reconcile).unwrap();
    assert_eq!(retry.initialize, [0, 1].map(|partition| (world.id_of("t"), partition, -1)));
}

#[test]
fn assigns_partitions_after_their_state_is_initialized() {
    let world = &mut World::new(&[("t", 1)]);
    let joined = heartbeat(world, "a", 0, &["t"]).unwrap();
    assert_eq!((assigned(&joined), joined.heartbeat_interval_ms), (0, 500));
    assert_eq!(reconcile(world).initialize, [(world.id_of("t"), 0, -1)]);
    assert_eq!(assigned(&heartbeat(world, "b", 0, &["t"]).unwrap()), 1);
    let shared = heartbeat(world, "a", joined.member_epoch, &[]).unwrap();
    assert_eq!((assigned(&shared), shared.heartbeat_interval_ms), (1, 5_000));
    assert_eq!(heartbeat(world, "a", joined.member_epoch, &[]), Ok(shared.clone()), "a retry");
    let written = world.log.len();
    assert_eq!(heartbeat(world, "a", shared.member_epoch, &[]).unwrap().assignment, None);
    assert_eq!(world.log.len(), written);
    assert_eq!(assigned(&heartbeat(world, "a", shared.member_epoch, &["other"]).unwrap()), 0);

    world.put_topic("t", 2);
    assert_eq!(reconcile(world).initialize, [(world.id_of("t"), 1, 0)]);
    world.put_topic("t", 0);
    reconcile(world);
    assert!(group(world).unwrap().topics.is_empty());
}

#[test]
fn rejects_invalid_heartbeats_without_writing() {
    let world = &mut World::new(&[("t", 1)]);
    assert_eq!(heartbeat(world, "0", 1, &[]), Err(ErrorCode::GROUP_ID_NOT_FOUND));
    for member in 0..ShareSettings::default().max_size {
        heartbeat(world, &member.to_string(), 0, &["t"]).unwrap();
    }
    let written = world.log.len();
    let cases: [(&str, i32, &[&str], ErrorCode); 8] = [
        ("", 0, &["t"], ErrorCode::INVALID_REQUEST),
        (&"x".repeat(37), 0, &["t"], ErrorCode::INVALID_REQUEST),
        ("0", 0, &[], ErrorCode::INVALID_REQUEST),
        ("0", -2, &[], ErrorCode::INVALID_REQUEST),
        ("0", 7, &[], ErrorCode::FENCED_MEMBER_EPOCH),
        ("new", -1, &[], ErrorCode::UNKNOWN_MEMBER_ID),
        ("new", 1, &[], ErrorCode::GROUP_MAX_SIZE_REACHED),
        ("new", 0, &["t"], ErrorCode::GROUP_MAX_SIZE_REACHED),
    ];
    for (member, epoch, topics, error) in cases {
        assert_eq!(heartbeat(world, member, epoch, topics), Err(error), "{member} {epoch}");
    }
    assert_eq!(world.log.len(), written);
}

#[test]
fn members_expire_after_a_failover_but_the_group_does_not() {
    let world = &mut World::new(&[("t", 1)]);
    heartbeat(world, "a", 0, &["t"]).unwrap();
    world.fail_over(world.log.len());
    world.pass(44_999);
    assert!(!group(world).unwrap().is_empty());
    world.pass(1);
    world.commit_log();
    assert!(group(world).unwrap().is_empty());
    assert!(world.coordinator.expired(world.now(), 0).unwrap().is_empty());
    assert_eq!(world.error(consumer_join()), ErrorCode::GROUP_ID_NOT_FOUND);
}

#[test]
fn deletion_excludes_members_and_resumes_after_a_failover() {
    let world = &mut World::new(&[("t", 2)]);
    heartbeat(world, "a", 0, &["t"]).unwrap();
    reconcile(world);
    assert_eq!(begin(world, StateRequest::DeleteGroup), Err(ErrorCode::NON_EMPTY_GROUP));
    heartbeat(world, "a", -1, &[]).unwrap();
    let interrupted = begin(world, StateRequest::DeleteGroup).unwrap();
    assert_eq!(heartbeat(world, "a", 0, &["t"]), Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS));
    world.fail_over(world.log.len());
    assert_eq!(reconcile(world).delete, interrupted.delete);
    let task = begin(world, StateRequest::DeleteGroup).unwrap();
    finish(world, &task, &StateResults::default());
    assert!(world.coordinator.cell(GROUP).is_none());
    assert!(compact(&world.log).is_empty());
}

#[test]
fn group_created_during_a_downgrade_hides_the_share_group() {
    let older = &mut World::new(&[("t", 1)]);
    assert_eq!(older.error(consumer_join()), ErrorCode::NONE);
    let world = &mut World::new(&[("t", 1)]);
    heartbeat(world, "a", 0, &["t"]).unwrap();
    world.log.append(&mut older.log);
    world.fail_over(world.log.len());
    assert_eq!(heartbeat(world, "a", 0, &["t"]), Err(ErrorCode::GROUP_ID_NOT_FOUND));
    assert_eq!(world.error(consumer_join()), ErrorCode::NONE);
    world.pass(60_000);
    world.commit_log();
    assert!(world.group().is_some());
    let outputs = world.coordinator.delete(&GROUP.into(), 0);
    commit(world, outputs).unwrap();
    assert!(group(world).unwrap().is_empty());
}

/// Keeps the last record of each key, unless it is a tombstone.
fn compact(log: &[KeyValue]) -> Vec<KeyValue> {
    let mut seen = HashSet::new();
    let newest = log.iter().rev().filter(|(key, value)| seen.insert(&key[..]) && value.is_some());
    let mut kept: Vec<_> = newest.cloned().collect();
    kept.reverse();
    kept
}

/// The state epochs in a model of the share coordinator.
type Stored = BTreeMap<(Uuid, i32), i32>;

/// Runs a task whose calls may fail before or after they take effect.
fn call_unreliably(task: &StateTask, stored: &mut Stored, rng: &mut fastrand::Rng) -> StateResults {
    let mut call = |key, epoch: Option<i32>| {
        let outcome = rng.u8(..12);
        match epoch {
            _ if outcome == 0 => {}
            Some(epoch) => assert!(stored.insert(key, epoch) < Some(epoch)),
            None => stored.retain(|other, _| *other != key),
        }
        if outcome < 2 { Err(ErrorCode::COORDINATOR_NOT_AVAILABLE) } else { Ok(()) }
    };
    let deleted: Vec<_> = task.delete.iter().map(|key| call(*key, None)).collect();
    let keys = task.initialize.iter().map(|&(id, partition, _)| (id, partition));
    let initialized: Vec<_> = keys.map(|key| call(key, Some(task.state_epoch))).collect();
    task.results(&deleted, &initialized)
}

fn check_invariants(world: &World, stored: &Stored) {
    for log in [&world.log, &compact(&world.log)] {
        let shard = replay(log).finish::<u32>(world.now());
        assert_eq!(
            shard.cells.get(GROUP).and_then(|cell| cell.share_group()),
            group(world).as_ref()
        );
    }
    let group = group(world).unwrap_or_default();
    for (id, partition) in stored.keys() {
        let topic = &group.topics[id];
        let mut known = topic.initialized.union(&topic.initializing);
        assert!(topic.is_deleting || known.any(|it| it == partition), "state has leaked");
    }
    let initialized = group.initialized();
    let assigned = group.progress.values().flat_map(|progress| &progress.assigned);
    for (id, partitions) in assigned.chain(&initialized) {
        assert!(partitions.iter().all(|partition| stored.contains_key(&(*id, *partition))));
    }
}

#[test]
fn log_and_delivery_state_agree_under_random_failures() {
    for seed in 0..60 {
        let rng = &mut fastrand::Rng::with_seed(seed);
        let world = &mut World::new(&[("t", 2), ("u", 1)]);
        let mut stored = Stored::new();
        let mut running = None;
        for _ in 0..100 {
            let member = ["a", "b"][rng.usize(..2)];
            let topic = ["t", "u"][rng.usize(..2)];
            match rng.u8(..14) {
                0 | 1 => drop(heartbeat(world, member, 0, &[topic])),
                2..=4 => drop(heartbeat(world, member, -1, &[])),
                5 => world.pass(rng.u64(..60_000)),
                6 => world.append_error = Some(ErrorCode::COORDINATOR_NOT_AVAILABLE),
                7 => {
                    running = None;
                    world.fail_over(world.log.len());
                }
                8..=10 => {
                    let requests = [
                        StateRequest::Reconcile,
                        StateRequest::ResetOffsets([((world.id_of(topic), 1), 5)].into()),
                        StateRequest::DeleteOffsets([world.id_of(topic)].into()),
                        StateRequest::DeleteGroup,
                    ];
                    if let Ok(task) = begin(world, rng.choice(requests).unwrap()) {
                        let results = call_unreliably(&task, &mut stored, rng);
                        assert_eq!(running.replace((task, results)), None);
                    }
                }
                _ => {
                    if let Some((task, results)) = running.take() {
                        finish(world, &task, &results);
                    }
                }
            }
            world.commit_log();
            check_invariants(world, &stored);
        }
    }
}
