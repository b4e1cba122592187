//! Tests for candidates.

use super::*;

const ELECTION_MS: u64 = 2000;

#[test]
fn election_needs_majority_of_distinct_votes() {
    // Cases: voters, granted votes with duplicates, whether elected.
    for (voters, votes, elected) in [
        (&[0][..], &[][..], true),
        (&[0, 1], &[], false),
        (&[0, 1], &[1], true),
        (&[0, 1, 2], &[2], true),
        (&[0, 1, 2, 3], &[1, 1, 1], false),
        (&[0, 1, 2, 3], &[1, 3], true),
        (&[0, 1, 2], &[7], false),
    ] {
        let mut replica = TestReplica::new(voters);
        replica.wait(ELECTION_MS);
        for pre_vote in [true, false] {
            votes.iter().for_each(|from| replica.reply(*from, None, yes(pre_vote)));
        }
        assert_eq!(replica.raft.leader().is_some(), elected, "{votes:?} of {voters:?}");
    }
}

#[test]
fn bumps_epoch_only_after_pre_vote_majority() {
    let mut replica = TestReplica::new(&[0, 1, 2]);
    for _ in 0..5 {
        replica.wait(ELECTION_MS);
        assert_eq!(replica.campaigned(), [(1, true), (2, true)]);
        replica.reply(1, None, no(true));
        assert_eq!(replica.raft.epoch(), 0);
    }
    replica.reply(2, None, yes(true));
    assert_eq!((replica.raft.epoch(), replica.campaigned()), (1, vec![(1, false), (2, false)]));
    assert_eq!(replica.raft.hard_state().voted_for, Some(voter(0)));
    // No responses: another pre-vote, then another epoch.
    replica.wait(ELECTION_MS);
    assert_eq!(replica.campaigned(), [(1, true), (2, true)]);
    replica.reply(1, None, yes(true));
    assert_eq!(replica.raft.epoch(), 2);
}

#[test]
fn ignores_stale_votes() {
    let mut replica = TestReplica::new(&[0, 1, 2]);
    replica.wait(ELECTION_MS);
    replica.reply(1, None, yes(false));
    assert_eq!(replica.raft.epoch(), 0, "an unsolicited vote");
    replica.reply(1, None, yes(true));
    replica.reply(2, None, yes(true));
    assert_eq!(replica.raft.leader(), None, "pre-votes are no votes");
    replica.reply_in(0, 1, None, yes(false));
    assert_eq!(replica.raft.leader(), None, "of an old epoch");
    replica.request(2, 1, Call::BeginEpoch);
    replica.reply(1, None, yes(false));
    assert_eq!(replica.raft.leader(), Some(2), "another was elected before");
}

#[test]
fn candidate_follows_leader_of_newer_epoch() {
    for (leader, epoch) in [(Some(2), 7), (None, 7)] {
        let mut replica = TestReplica::new(&[0, 1, 2]);
        replica.wait(ELECTION_MS);
        replica.reply_in(epoch, 1, leader, no(true));
        assert_eq!((replica.raft.epoch(), replica.raft.leader()), (epoch, leader));
    }
}

#[test]
fn ignores_peer_hints_about_lost_leader() {
    let mut replica = TestReplica::following(&[0, 1, 2], 2, 1);
    replica.wait(2 * ELECTION_MS);
    replica.reply(1, Some(2), no(true));
    assert_eq!(replica.raft.leader(), None, "the other may be about to lose it, too");
    replica.reply(2, Some(2), no(true));
    assert_eq!(replica.raft.leader(), Some(2));
}

/// It was removed while offline and does not know the leader as a voter.
#[test]
fn removed_voter_contacts_hinted_leader() {
    let mut replica = TestReplica::following(&[0, 1, 2], 7, 1);
    replica.wait(2 * ELECTION_MS);
    assert_eq!(replica.campaigned(), [(1, true), (2, true)]);
    replica.reply(1, Some(7), no(true));
    assert_eq!((replica.campaigned(), replica.raft.leader()), (vec![(7, true)], None));
    replica.reply(7, Some(7), no(true));
    assert_eq!(replica.raft.leader(), Some(7));
}

/// All its known voters are permanently gone, leaving only the configured contacts.
#[test]
fn removed_voter_falls_back_to_bootstrap_contacts() {
    let mut replica = TestReplica::new(&[0, 1]);
    replica.raft.contacts = vec![0, 1, 5];
    replica.wait(ELECTION_MS);
    assert_eq!(replica.campaigned(), [(1, true), (5, true)]);
    replica.reply(5, None, yes(true));
    assert_eq!(replica.raft.epoch(), 0, "votes of non-voters do not count");
    replica.reply(5, Some(6), no(true));
    assert_eq!(replica.raft.leader(), Some(6));
}

#[test]
fn observer_discovers_leader_and_never_campaigns() {
    let mut replica = TestReplica::new(&[1, 2]);
    for _ in 0..20 {
        replica.wait(ELECTION_MS);
        let sent = replica.sent();
        assert!(sent.iter().all(|(_, call)| matches!(call, Call::Fetch { .. })), "{sent:?}");
    }
    let requested = replica.raft.fetcher.outstanding.unwrap().to;
    replica.reply(requested, Some(9), NOT_LEADER);
    assert_eq!(replica.raft.leader(), Some(9), "even one that is no voter as far as it knows");
    replica.wait(2 * ELECTION_MS);
    assert_eq!((replica.raft.leader(), replica.campaigned()), (None, vec![]));
}
