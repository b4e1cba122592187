//! Tests for candidates.

use super::*;

const ELECTION_MS: u64 = 2000;

#[test]
fn a_majority_elects_and_one_vote_counts_once() {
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
        let mut one = One::new(voters);
        one.wait(ELECTION_MS);
        for pre_vote in [true, false] {
            votes.iter().for_each(|from| one.reply(*from, None, yes(pre_vote)));
        }
        assert_eq!(one.raft.leader().is_some(), elected, "{votes:?} of {voters:?}");
    }
}

#[test]
fn bumps_epoch_only_after_pre_vote_majority() {
    let mut one = One::new(&[0, 1, 2]);
    for _ in 0..5 {
        one.wait(ELECTION_MS);
        assert_eq!(one.campaigned(), [(1, true), (2, true)]);
        one.reply(1, None, no(true));
        assert_eq!(one.raft.epoch(), 0);
    }
    one.reply(2, None, yes(true));
    assert_eq!((one.raft.epoch(), one.campaigned()), (1, vec![(1, false), (2, false)]));
    assert_eq!(one.raft.hard_state().voted_for, Some(voter(0)));
    // No responses: another pre-vote, then another epoch.
    one.wait(ELECTION_MS);
    assert_eq!(one.campaigned(), [(1, true), (2, true)]);
    one.reply(1, None, yes(true));
    assert_eq!(one.raft.epoch(), 2);
}

#[test]
fn ignores_stale_votes() {
    let mut one = One::new(&[0, 1, 2]);
    one.wait(ELECTION_MS);
    one.reply(1, None, yes(false));
    assert_eq!(one.raft.epoch(), 0, "an unsolicited vote");
    one.reply(1, None, yes(true));
    one.reply(2, None, yes(true));
    assert_eq!(one.raft.leader(), None, "pre-votes are no votes");
    one.reply_in(0, 1, None, yes(false));
    assert_eq!(one.raft.leader(), None, "of an old epoch");
    one.ask(2, 1, Call::BeginEpoch);
    one.reply(1, None, yes(false));
    assert_eq!(one.raft.leader(), Some(2), "another was elected before");
}

#[test]
fn candidate_follows_leader_of_newer_epoch() {
    for (leader, epoch) in [(Some(2), 7), (None, 7)] {
        let mut one = One::new(&[0, 1, 2]);
        one.wait(ELECTION_MS);
        one.reply_in(epoch, 1, leader, no(true));
        assert_eq!((one.raft.epoch(), one.raft.leader()), (epoch, leader));
    }
}

#[test]
fn ignores_peer_hints_about_lost_leader() {
    let mut one = One::following(&[0, 1, 2], 2, 1);
    one.wait(2 * ELECTION_MS);
    one.reply(1, Some(2), no(true));
    assert_eq!(one.raft.leader(), None, "the other may be about to lose it, too");
    one.reply(2, Some(2), no(true));
    assert_eq!(one.raft.leader(), Some(2));
}

/// It was removed while offline and does not know the leader as a voter.
#[test]
fn removed_voter_contacts_hinted_leader() {
    let mut one = One::following(&[0, 1, 2], 7, 1);
    one.wait(2 * ELECTION_MS);
    assert_eq!(one.campaigned(), [(1, true), (2, true)]);
    one.reply(1, Some(7), no(true));
    assert_eq!((one.campaigned(), one.raft.leader()), (vec![(7, true)], None));
    one.reply(7, Some(7), no(true));
    assert_eq!(one.raft.leader(), Some(7));
}

/// All its known voters are permanently gone, leaving only the configured contacts.
#[test]
fn a_removed_voter_asks_its_contacts_when_its_voters_are_gone() {
    let mut one = One::new(&[0, 1]);
    one.raft.contacts = vec![0, 1, 5];
    one.wait(ELECTION_MS);
    assert_eq!(one.campaigned(), [(1, true), (5, true)]);
    one.reply(5, None, yes(true));
    assert_eq!(one.raft.epoch(), 0, "votes of non-voters do not count");
    one.reply(5, Some(6), no(true));
    assert_eq!(one.raft.leader(), Some(6));
}

#[test]
fn observer_discovers_leader_and_never_campaigns() {
    let mut one = One::new(&[1, 2]);
    for _ in 0..20 {
        one.wait(ELECTION_MS);
        let sent = one.sent();
        assert!(sent.iter().all(|(_, call)| matches!(call, Call::Fetch { .. })), "{sent:?}");
    }
    let asked = one.raft.fetcher.outstanding.unwrap().to;
    one.reply(asked, Some(9), NOT_LEADER);
    assert_eq!(one.raft.leader(), Some(9), "even one that is no voter as far as it knows");
    one.wait(2 * ELECTION_MS);
    assert_eq!((one.raft.leader(), one.campaigned()), (None, vec![]));
}
