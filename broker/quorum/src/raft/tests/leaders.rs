//! Tests for leaders.

use super::*;

/// The end of a new cluster's log once it has a leader: one frame of two records.
const BEGUN: u64 = 2;

fn append(one: &mut One) {
    one.raft.append(vec![MetadataRecord::ProducerIds { next_producer_id: 0 }]).unwrap();
    one.run();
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
    let mut one = One::leading(&[0, 1, 2]);
    let sent = one.sent();
    for peer in [1, 2] {
        assert!(sent.contains(&(peer, Call::BeginEpoch)), "{sent:?}");
    }
    assert!(one.raft.voters().in_log());
    assert_eq!((one.raft.log().end(), one.raft.high_watermark()), (BEGUN, 0));
    // The announcement is repeated to voters that do not fetch.
    one.fetched(1);
    one.wait(1000);
    assert_eq!(one.sent(), [(2, Call::BeginEpoch)]);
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
        let mut one = One::leading(voters);
        append(&mut one);
        append(&mut one);
        for (from, offset) in fetches {
            one.ask(*from, 1, fetch(*offset, 1));
        }
        assert_eq!(one.raft.high_watermark(), expected, "{fetches:?} of {voters:?}");
    }
}

#[test]
fn older_epochs_commit_only_with_current_epoch_frame() {
    let mut one = One::opened(&[0, 1, 2], HardState { epoch: 1, voted_for: None }, &[1, 1]);
    one.lead();
    one.ask(1, 2, fetch(2, 1));
    assert_eq!(one.raft.high_watermark(), 0);
    one.ask(1, 2, fetch(4, 2));
    assert_eq!(one.raft.high_watermark(), 4);
}

#[test]
fn ignores_fetch_from_wrong_directory() {
    let mut one = One::leading(&[0, 1, 2]);
    let other = Voter { id: 1, directory_id: Uuid([99; 16]) };
    one.ask_as(other, 1, fetch(BEGUN, 1));
    assert_eq!(one.raft.high_watermark(), 0);
    one.wait(4000);
    assert_eq!(one.raft.leader(), None, "nor does it keep the leader in office");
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
        let mut one = One::leading(voters);
        for _ in 0..10 {
            one.wait(1000);
            calls.iter().for_each(|(from, call)| {
                one.ask(*from, 1, call.clone());
            });
        }
        assert_eq!(one.raft.leader(), stays.then_some(0), "{calls:?} of {voters:?}");
    }
}

#[test]
fn parks_fetch_until_data_or_timeout() {
    let mut one = One::active(&[0, 1, 2]);
    assert_eq!(fetched(one.fetched(1)), None);
    append(&mut one);
    let served =
        |effect: &Effect| matches!(effect, Effect::ServeFrames { to: 1, offset: BEGUN, .. });
    assert!(one.effects.iter().any(served), "{:?}", one.effects);

    one.fetched(2);
    one.fetched(1);
    one.effects.clear();
    one.wait(500);
    let empty = Fetched::Frames(Vec::new());
    let answers = one.effects.iter().filter(|effect| {
        matches!(effect, Effect::Response { response: Response {
            answer: Answer::Fetch { fetched, .. }, .. }, .. } if *fetched == empty)
    });
    assert_eq!(answers.count(), 2);
}

#[test]
fn resignation_ranks_successors_and_completes_fetches() {
    let mut one = One::active(&[0, 1, 2, 3]);
    append(&mut one);
    one.fetched(2);
    one.effects.clear();
    one.raft.resign(one.now);
    one.run();
    let refused = |effect: &Effect| matches!(effect, Effect::Response { to: 2, response, .. } if response.answer == NOT_LEADER);
    assert!(one.effects.iter().any(refused), "{:?}", one.effects);
    let preferred = vec![2, 3, 1];
    let expected: Vec<_> =
        [1, 2, 3].map(|to| (to, Call::EndEpoch { preferred: preferred.clone() })).into();
    assert_eq!(one.sent(), expected);
    assert_eq!(one.fetched(1), Some(NOT_LEADER));
}

/// Frames of the epochs 1, 1 and 3 at 0 to 2, and the leader's first of epoch 4 at 3 and 4.
fn leader_of_epoch_4() -> One {
    let mut one = One::opened(&[0, 1, 2], HardState { epoch: 3, voted_for: None }, &[1, 1, 3]);
    one.lead();
    one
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
        let answer = leader_of_epoch_4().ask(1, 4, fetch(offset, last_epoch));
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
        let mut one = leader_of_epoch_4();
        one.fetched(1);
        one.raft.compacted(3, SnapshotId { offset: 3, epoch: 3 });
        let answer = one.ask(2, 4, fetch(offset, last_epoch));
        assert_eq!(fetched(answer), *expected, "{offset} {last_epoch}");
    }
}

#[test]
fn a_snapshot_is_served_by_the_leader_that_has_it() {
    let call =
        |offset| Call::FetchSnapshot { offset, snapshot_epoch: 3, position: 0, max_bytes: 10 };
    let unknown = Answer::Refused(Refusal::UnknownSnapshot);
    for (epoch, offset, refused) in
        [(4, 3, None), (4, 2, Some(unknown)), (3, 3, Some(STALE)), (5, 3, Some(NOT_LEADER))]
    {
        let mut one = leader_of_epoch_4();
        one.fetched(1);
        one.raft.compacted(3, SnapshotId { offset: 3, epoch: 3 });
        let answer = one.ask(2, epoch, call(offset)).unwrap();
        match refused {
            Some(refused) => assert_eq!(answer, refused, "{epoch} {offset}"),
            None => assert!(matches!(answer, Answer::Snapshot { offset: 3, .. }), "{answer:?}"),
        }
    }
}
