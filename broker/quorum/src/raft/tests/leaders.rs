//! Tests for leaders.

use super::*;

/// The end of a new cluster's log once it has a leader: one frame of two records.
const BEGUN: u64 = 2;

fn append(replica: &mut TestReplica) {
    replica.raft.append(vec![MetadataRecord::ProducerIds { next_producer_id: 0 }]).unwrap();
    replica.run();
}

fn fetched(answer: Option<Answer>) -> Option<Fetched> {
    match answer {
        Some(Answer::Fetch { fetched, .. }) => Some(fetched),
        None => None,
        other => panic!("{other:?}"),
    }
}

#[test]
fn new_leader_announces_itself_and_records_directory_ids() {
    let mut replica = TestReplica::leading(&[0, 1, 2]);
    let sent = replica.sent();
    for peer in [1, 2] {
        assert!(sent.contains(&(peer, Call::BeginEpoch)), "{sent:?}");
    }
    assert!(replica.raft.voters().in_log());
    assert_eq!((replica.raft.log().end(), replica.raft.high_watermark()), (BEGUN, 0));
    // The announcement is repeated to voters that do not fetch.
    replica.fetched(1);
    replica.wait(1000);
    assert_eq!(replica.sent(), [(2, Call::BeginEpoch)]);
}

#[test]
fn commits_offset_durable_on_majority() {
    // Voters, their fetches in order, and the high watermark after them, of a log that ends at 4.
    for (voters, fetches, expected) in [
        (&[0][..], &[][..], 4),
        (&[0, 1], &[], 0),
        (&[0, 1], &[(1, 3)], 3),
        (&[0, 1, 2], &[(1, 3)], 3),
        (&[0, 1, 2], &[(1, 3), (2, 4)], 4),
        (&[0, 1, 2], &[(1, 4), (1, 3)], 4),
        (&[0, 1, 2], &[(7, 4)], 0),
        (&[0, 1, 2, 3], &[(1, 4)], 0),
        (&[0, 1, 2, 3], &[(1, 4), (2, 3)], 3),
    ] {
        let mut replica = TestReplica::leading(voters);
        append(&mut replica);
        append(&mut replica);
        for (from, offset) in fetches {
            replica.request(*from, 1, fetch(*offset, 1));
        }
        assert_eq!(replica.raft.high_watermark(), expected, "{fetches:?} of {voters:?}");
    }
}

#[test]
fn older_epochs_commit_only_with_current_epoch_frame() {
    let mut replica =
        TestReplica::opened(&[0, 1, 2], HardState { epoch: 1, voted_for: None }, &[1, 1]);
    replica.lead();
    replica.request(1, 2, fetch(2, 1));
    assert_eq!(replica.raft.high_watermark(), 0);
    replica.request(1, 2, fetch(4, 2));
    assert_eq!(replica.raft.high_watermark(), 4);
}

#[test]
fn ignores_fetch_from_wrong_directory() {
    let mut replica = TestReplica::leading(&[0, 1, 2]);
    let other = Voter { id: 1, directory_id: Uuid([99; 16]) };
    replica.request_as(other, 1, fetch(BEGUN, 1));
    assert_eq!(replica.raft.high_watermark(), 0);
    replica.wait(4000);
    assert_eq!(replica.raft.leader(), None, "nor does it keep the leader in office");
}

#[test]
fn leader_resigns_on_loss_of_quorum() {
    let snapshot = Call::FetchSnapshot { offset: 5, snapshot_epoch: 1, position: 0, max_bytes: 1 };
    for (voters, calls, stays) in [
        (&[0][..], &[][..], true),
        (&[0, 1, 2], &[], false),
        (&[0, 1, 2], &[(1, fetch(BEGUN, 1))], true),
        (&[0, 1, 2], &[(1, snapshot)], true),
        (&[0, 1, 2], &[(7, fetch(BEGUN, 1))], false),
        (&[0, 1, 2, 3, 4], &[(1, fetch(BEGUN, 1))], false),
        (&[0, 1, 2, 3, 4], &[(1, fetch(BEGUN, 1)), (2, fetch(0, 0))], true),
    ] {
        let mut replica = TestReplica::leading(voters);
        for _ in 0..10 {
            replica.wait(1000);
            calls.iter().for_each(|(from, call)| {
                replica.request(*from, 1, call.clone());
            });
        }
        assert_eq!(replica.raft.leader(), stays.then_some(0), "{calls:?} of {voters:?}");
    }
}

#[test]
fn parks_fetch_until_data_or_timeout() {
    let mut replica = TestReplica::active(&[0, 1, 2]);
    assert_eq!(fetched(replica.fetched(1)), None);
    append(&mut replica);
    let served =
        |effect: &Effect| matches!(effect, Effect::ServeFrames { to: 1, offset: BEGUN, .. });
    assert!(replica.effects.iter().any(served), "{:?}", replica.effects);

    replica.fetched(2);
    replica.fetched(1);
    replica.effects.clear();
    replica.wait(500);
    let empty = Fetched::Frames(Vec::new());
    let responses = replica.effects.iter().filter(|effect| {
        matches!(effect, Effect::Response { response: Response {
            answer: Answer::Fetch { fetched, .. }, .. }, .. } if *fetched == empty)
    });
    assert_eq!(responses.count(), 2);
}

#[test]
fn responds_to_a_parked_fetch_that_another_replaces() {
    let mut replica = TestReplica::active(&[0, 1, 2]);
    assert_eq!(replica.fetched(2), None);
    assert_eq!(replica.fetched(1), None);
    let replaced = replica.requested;
    replica.effects.clear();

    assert_eq!(replica.fetched(1), None);
    let effects = replica.effects.as_slice();
    assert!(
        matches!(effects, [Effect::Response { to: 1, id, .. }] if *id == replaced),
        "{effects:?}"
    );
}

#[test]
fn resignation_ranks_successors_and_completes_fetches() {
    let mut replica = TestReplica::active(&[0, 1, 2, 3]);
    append(&mut replica);
    replica.fetched(2);
    replica.effects.clear();
    replica.raft.resign(replica.now);
    replica.run();
    let rejected = |effect: &Effect| match effect {
        Effect::Response { to: 2, response, .. } => response.answer == NOT_LEADER,
        _ => false,
    };
    assert!(replica.effects.iter().any(rejected), "{:?}", replica.effects);
    let preferred = vec![2, 3, 1];
    let expected: Vec<_> =
        [1, 2, 3].map(|to| (to, Call::EndEpoch { preferred: preferred.clone() })).into();
    assert_eq!(replica.sent(), expected);
    assert_eq!(replica.fetched(1), Some(NOT_LEADER));
}

/// Frames of the epochs 1, 1 and 3 at 0 to 2, and the leader's first of epoch 4 at 3 and 4.
fn leader_of_epoch_4() -> TestReplica {
    let mut replica =
        TestReplica::opened(&[0, 1, 2], HardState { epoch: 3, voted_for: None }, &[1, 1, 3]);
    replica.lead();
    replica
}

#[test]
fn divergent_fetch_returns_divergence_point() {
    for (offset, last_epoch, (epoch, end_offset)) in [
        (9, 9, (4, 5)),
        (7, 4, (4, 5)),
        (2, 2, (1, 2)),
        (3, 1, (1, 2)),
        (4, 4, (4, 5)),
        (1, 0, (0, 0)),
    ] {
        let answer = leader_of_epoch_4().request(1, 4, fetch(offset, last_epoch));
        let diverging = Fetched::Diverging { epoch, end_offset };
        assert_eq!(fetched(answer), Some(diverging), "{offset} {last_epoch}");
    }
}

#[test]
fn fetch_before_log_start_returns_snapshot_id() {
    let whole = Some(Fetched::Snapshot { offset: 3, epoch: 3 });
    let frames = Some(Fetched::Frames(Vec::new()));
    for (offset, last_epoch, expected) in
        [(0, 0, &whole), (2, 1, &whole), (3, 1, &whole), (3, 3, &frames)]
    {
        let mut replica = leader_of_epoch_4();
        replica.fetched(1);
        replica.raft.compacted(3, SnapshotId { offset: 3, epoch: 3 });
        let answer = replica.request(2, 4, fetch(offset, last_epoch));
        assert_eq!(fetched(answer), *expected, "{offset} {last_epoch}");
    }
}

#[test]
fn leader_serves_only_its_current_snapshot() {
    let call =
        |offset| Call::FetchSnapshot { offset, snapshot_epoch: 3, position: 0, max_bytes: 10 };
    let unknown = Answer::Refused(Refusal::UnknownSnapshot);
    for (epoch, offset, rejected) in
        [(4, 3, None), (4, 2, Some(unknown)), (3, 3, Some(STALE)), (5, 3, Some(NOT_LEADER))]
    {
        let mut replica = leader_of_epoch_4();
        replica.fetched(1);
        replica.raft.compacted(3, SnapshotId { offset: 3, epoch: 3 });
        let answer = replica.request(2, epoch, call(offset)).unwrap();
        match rejected {
            Some(rejected) => assert_eq!(answer, rejected, "{epoch} {offset}"),
            None => assert!(matches!(answer, Answer::Snapshot { offset: 3, .. }), "{answer:?}"),
        }
    }
}
