//! Tests for granting votes.

use super::*;

const ALL: [i32; 3] = [0, 1, 2];

/// Creates a replica in epoch 5 with frames of epochs 1 and 3.
fn of_epoch_5(voted_for: Option<i32>) -> TestReplica {
    TestReplica::opened(&ALL, HardState { epoch: 5, voted_for: voted_for.map(voter) }, &[1, 3])
}

#[test]
fn rejects_candidate_with_stale_log() {
    for (last_epoch, end_offset, granted) in
        [(3, 2, true), (3, 3, true), (4, 1, true), (3, 1, false), (2, 9, false), (0, 0, false)]
    {
        for requested in [true, false] {
            let call = Call::Vote { pre_vote: requested, last_epoch, end_offset };
            let answer = of_epoch_5(None).request(1, 5, call);
            assert_eq!(answer, Some(Answer::Vote { pre_vote: requested, granted }), "{last_epoch}");
        }
    }
}

#[test]
fn grants_one_vote_per_epoch() {
    for (voted_for, epoch, granted) in [
        (None, 5, true),
        (Some(1), 5, true),
        (Some(2), 5, false),
        (Some(0), 5, false),
        (Some(2), 6, true),
        (None, 4, false),
    ] {
        let mut replica = of_epoch_5(voted_for);
        let answer = replica.request_as(voter(1), epoch, vote(3, 2)).unwrap();
        assert_eq!(
            answer.answer,
            Answer::Vote { pre_vote: false, granted },
            "{voted_for:?} {epoch}"
        );
        assert_eq!(answer.epoch, epoch.max(5), "an old candidate learns the epoch");
        let voted_for = if granted { Some(voter(1)) } else { voted_for.map(voter) };
        assert_eq!(replica.raft.hard_state(), HardState { epoch: epoch.max(5), voted_for });
    }
}

#[test]
fn distinguishes_candidates_by_directory_id() {
    let mut replica = of_epoch_5(Some(1));
    let other = Voter { id: 1, directory_id: Uuid([99; 16]) };
    assert_eq!(replica.request_as(other, 5, vote(3, 2)).unwrap().answer, no(false));
}

#[test]
fn pre_vote_is_stateless_and_requires_leaderless_voter() {
    let mut replica = of_epoch_5(Some(2));
    assert_eq!(
        replica.request(1, 5, pre_vote(3, 2)),
        Some(yes(true)),
        "regardless of the earlier vote"
    );
    assert_eq!(replica.raft.hard_state(), HardState { epoch: 5, voted_for: Some(voter(2)) });

    let mut follower = TestReplica::following(&ALL, 2, 5);
    assert_eq!(follower.request(1, 5, pre_vote(9, 9)), Some(no(true)));
    assert_eq!(follower.raft.leader(), Some(2));
    follower.wait(Timing::default().fetch_timeout_ms);
    assert_eq!(follower.request(1, 5, pre_vote(9, 9)), Some(yes(true)), "its leader is silent");

    let mut leader = TestReplica::active(&ALL);
    assert_eq!(leader.request(1, 1, pre_vote(9, 9)), Some(no(true)));
    assert!(leader.raft.is_active());
}

#[test]
fn follower_rejects_votes_in_its_epoch() {
    let mut follower = TestReplica::following(&ALL, 2, 5);
    assert_eq!(follower.request(1, 5, vote(9, 9)), Some(no(false)));
    assert_eq!(follower.raft.leader(), Some(2));
    assert_eq!(follower.request(1, 6, vote(9, 9)), Some(yes(false)));
    assert_eq!(follower.raft.leader(), None);

    let mut leader = TestReplica::active(&ALL);
    assert_eq!(leader.request(1, 1, vote(9, 9)), Some(no(false)));
    assert!(leader.raft.is_active());
    assert_eq!(leader.request(1, 2, vote(0, 0)), Some(no(false)), "its log is behind");
    assert_eq!(leader.raft.leader(), None, "but there is a newer epoch");
}

#[test]
fn former_leader_or_candidate_keeps_its_vote() {
    let mut resigned = TestReplica::active(&ALL);
    resigned.raft.resign(resigned.now);
    assert_eq!(resigned.request(1, 1, vote(9, 9)), Some(no(false)));
    assert_eq!(resigned.request(1, 2, vote(9, 9)), Some(yes(false)));

    let state = HardState { epoch: 3, voted_for: Some(voter(0)) };
    let mut restarted = TestReplica::opened(&ALL, state, &[]);
    assert_eq!(restarted.raft.leader(), None, "it does not resume leadership after a restart");
    assert_eq!(restarted.request(1, 3, vote(9, 9)), Some(no(false)));
}

#[test]
fn rejects_vote_request_for_other_directory() {
    let mut replica = TestReplica::new(&ALL);
    let to_directory = Uuid([42; 16]);
    let cluster_id = "c".into();
    let request = Request { cluster_id, from: voter(1), to_directory, epoch: 9, call: vote(9, 9) };
    replica.raft.request(0, 1, 1, &request);
    assert_eq!(replica.raft.epoch(), 0);
    let effects = replica.raft.take_effects();
    assert!(
        matches!(&effects[..], [Effect::Response { response, .. }]
            if response.answer == Answer::Refused(Refusal::OtherReplica)),
        "{effects:?}"
    );
}

/// Directory ids are unknown, and this disk has only part of what its predecessor acknowledged.
#[test]
fn unrecorded_directory_cannot_vote() {
    let voters = [voter(0), voter(1), voter(2)];
    let unnamed = |voter: Voter| match voter.id {
        0 => Voter { directory_id: Uuid::ZERO, ..voter },
        _ => voter,
    };
    for (named, granted) in [(true, true), (false, false)] {
        let mut replica = TestReplica::following(&[1, 2], 2, 1);
        let of = |voter: Voter| if named { voter } else { unnamed(voter) };
        let voters = voters.map(of).to_vec();
        let frame = Frame::new(0, 1, vec![MetadataRecord::Voters { voters }]).unwrap();
        replica.receive_fetched(2, 0, Fetched::Frames(vec![frame]));
        let to_directory = if named { voter(0).directory_id } else { Uuid::ZERO };
        let cluster_id = "c".into();
        let request =
            Request { cluster_id, from: voter(1), to_directory, epoch: 2, call: vote(1, 1) };
        replica.effects.clear();
        replica.raft.request(replica.now, 1, 1, &request);
        let granted = Answer::Vote { pre_vote: false, granted };
        let effects = replica.raft.take_effects();
        assert!(
            effects.iter().any(|effect| matches!(effect,
                Effect::Response { response, .. } if response.answer == granted)),
            "{effects:?}"
        );
        assert_eq!(replica.raft.can_campaign(), named);
    }
}
