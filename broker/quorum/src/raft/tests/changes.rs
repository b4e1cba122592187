//! Changes of the voters.

use super::*;
use crate::node::{ChangeVotersError, VoterChange};

const ALL: [i32; 3] = [0, 1, 2];
const ADD: VoterChange = VoterChange::Add(Voter { id: 7, directory_id: Uuid([8; 16]) });

type Changed = Result<u64, ChangeVotersError>;

fn remove(id: i32) -> VoterChange {
    VoterChange::Remove(voter(id))
}

/// Requests a change and returns its result, if already known.
fn change(replica: &mut TestReplica, change: VoterChange) -> Option<Changed> {
    replica.effects.clear();
    match replica.raft.change_voters(replica.now, change) {
        Err(error) => Some(Err(error)),
        Ok(()) => {
            replica.run();
            result(replica)
        }
    }
}

fn result(replica: &TestReplica) -> Option<Changed> {
    replica.effects.iter().find_map(|effect| match effect {
        Effect::VotersChanged(result) => Some(result.clone()),
        _ => None,
    })
}

/// An active leader with an observer, which answers whether it votes.
fn with_observer(answer: Option<Answer>) -> TestReplica {
    let mut replica = TestReplica::active(&ALL);
    replica.fetched(7);
    let requested = replica.effects.iter().find_map(|effect| match effect {
        Effect::Request { to: 7, id, request } if request.call == pre_vote(1, 2) => Some(*id),
        _ => None,
    });
    if let Some(answer) = answer {
        let response = Response { from: voter(7), epoch: 1, leader: Some(0), answer };
        replica.raft.response(replica.now, 7, requested.unwrap(), response);
        replica.run();
    }
    replica
}

fn ids(replica: &TestReplica) -> Vec<i32> {
    replica.raft.voters().current().iter().map(|voter| voter.id).collect()
}

#[test]
fn adds_voter_once_new_majority_is_online() {
    let mut replica = with_observer(Some(no(true)));
    assert_eq!(change(&mut replica, ADD), None);
    replica.fetched(1);
    assert_eq!((result(&replica), ids(&replica)), (None, vec![0, 1, 2]), "two of four");
    replica.fetched(7);
    assert_eq!((result(&replica), ids(&replica)), (Some(Ok(3)), vec![0, 1, 2, 7]));
    assert_eq!(replica.raft.high_watermark(), 2);
    replica.fetched(7);
    assert_eq!(replica.raft.high_watermark(), 2, "two of four");
    replica.fetched(1);
    assert_eq!(replica.raft.high_watermark(), 3);
}

#[test]
fn new_voter_counts_for_check_quorum_immediately() {
    let mut replica = with_observer(Some(no(true)));
    // Voter 2 stays silent, so the new majority needs the observer.
    for _ in 0..4 {
        replica.wait(replica.raft.timing.fetch_timeout_ms / 2);
        replica.fetched(1);
        replica.fetched(7);
    }
    assert_eq!(change(&mut replica, ADD), None);
    replica.fetched(1);
    replica.fetched(7);
    replica.wait(1);
    assert_eq!((replica.raft.leader(), ids(&replica)), (Some(0), vec![0, 1, 2, 7]));
}

#[test]
fn rejects_invalid_changes_immediately() {
    use ChangeVotersError as Error;
    let other_disk = Voter { id: 1, directory_id: Uuid([99; 16]) };
    let no_disk = Voter { id: 7, directory_id: Uuid::ZERO };
    for (requested, error) in [
        (VoterChange::Add(voter(1)), Error::Duplicate(1)),
        (VoterChange::Add(other_disk), Error::Duplicate(1)),
        (VoterChange::Add(voter(8)), Error::NotCaughtUp(8)),
        (VoterChange::Add(no_disk), Error::NotCaughtUp(7)),
        (remove(7), Error::Unknown(7)),
        (VoterChange::Remove(other_disk), Error::Unknown(1)),
    ] {
        let mut replica = with_observer(Some(no(true)));
        assert_eq!(change(&mut replica, requested), Some(Err(error)), "{requested:?}");
    }
    assert_eq!(change(&mut TestReplica::active(&[0]), remove(0)), Some(Err(Error::Size)));
    let mut follower = TestReplica::following(&ALL, 2, 5);
    assert_eq!(change(&mut follower, ADD), Some(Err(Error::NotLeader { leader: Some(2) })));
    let mut new = TestReplica::leading(&ALL);
    assert_eq!(change(&mut new, remove(1)), Some(Err(Error::Busy)), "nothing committed yet");
}

#[test]
fn promotes_observer_only_if_it_can_vote() {
    let never = Answer::Refused(Refusal::OtherReplica);
    let mut replica = with_observer(Some(never));
    let rejected = Some(Err(ChangeVotersError::NeverVotes(7)));
    assert_eq!(change(&mut replica, ADD), rejected);
    // It is probed again, since it may have restarted as a controller.
    replica.fetched(7);
    assert_eq!(replica.campaigned(), [(7, true)]);
    let mut silent = with_observer(None);
    assert_eq!(change(&mut silent, ADD), Some(Err(ChangeVotersError::NotCaughtUp(7))));
}

#[test]
fn does_not_promote_lagging_observer() {
    let mut replica = with_observer(Some(no(true)));
    for _ in 0..=crate::raft::MAX_NEW_VOTER_LAG {
        replica.raft.append(vec![MetadataRecord::ProducerIds { next_producer_id: 0 }]).unwrap();
    }
    replica.run();
    assert_eq!(change(&mut replica, ADD), Some(Err(ChangeVotersError::NotCaughtUp(7))));
}

/// One of three voters has died undetected. Removing another would lose the quorum.
#[test]
fn rejects_removal_that_breaks_quorum() {
    let mut replica = TestReplica::active(&ALL);
    assert_eq!(change(&mut replica, remove(1)), None);
    replica.fetched(1);
    replica.wait(1000);
    replica.fetched(1);
    assert_eq!(result(&replica), None);
    replica.wait(1000);
    let rejected = ChangeVotersError::NoMajority { live: 1, needed: 2 };
    assert_eq!((result(&replica), ids(&replica)), (Some(Err(rejected)), vec![0, 1, 2]));
    // The dead voter can be removed.
    assert_eq!(change(&mut replica, remove(2)), None);
    replica.fetched(1);
    assert_eq!((result(&replica), ids(&replica)), (Some(Ok(3)), vec![0, 1]));
}

/// Nodes 3 and 4 never started and have no directory ids. Either can be removed first.
#[test]
fn never_started_voter_counts_as_absent() {
    let unnamed = |id| Voter { id, directory_id: Uuid::ZERO };
    let set = VoterSet::new([voter(0)].into_iter().chain((1..5).map(unnamed)));
    let mut replica = TestReplica::among(set, HardState::default(), &[]);
    replica.wait(2000);
    for pre_vote in [true, false] {
        [1, 2].into_iter().for_each(|from| replica.reply(from, None, yes(pre_vote)));
    }
    let all_fetch = |replica: &mut TestReplica| {
        [1, 2, 1, 2].into_iter().for_each(|from| drop(replica.fetched(from)));
    };
    all_fetch(&mut replica);
    assert!(replica.raft.is_active());
    let named = replica.raft.voters().current().iter().filter(|of| !of.directory_id.is_zero());
    assert_eq!(named.map(|of| of.id).collect::<Vec<_>>(), ALL);

    assert_eq!(change(&mut replica, VoterChange::Remove(unnamed(4))), None);
    replica.fetched(1);
    assert_eq!((result(&replica), ids(&replica).len()), (None, 5), "two of four");
    all_fetch(&mut replica);
    assert_eq!((result(&replica), ids(&replica)), (Some(Ok(3)), vec![0, 1, 2, 3]));
    assert_eq!(change(&mut replica, VoterChange::Remove(unnamed(3))), None);
    replica.fetched(1);
    assert_eq!((result(&replica), ids(&replica)), (Some(Ok(4)), vec![0, 1, 2]));
}

/// Node 1 has a new disk, but the voter set names the lost one.
#[test]
fn new_directory_does_not_count_as_old_voter() {
    let new_disk = Voter { id: 1, directory_id: Uuid([99; 16]) };
    let mut replica = TestReplica::active(&ALL);
    assert_eq!(change(&mut replica, remove(2)), None);
    replica.request_as(new_disk, 1, fetch(2, 1));
    assert_eq!((result(&replica), ids(&replica)), (None, vec![0, 1, 2]));
    replica.wait(2000);
    let rejected = ChangeVotersError::NoMajority { live: 1, needed: 2 };
    assert_eq!(result(&replica), Some(Err(rejected)));
}

#[test]
fn rejects_concurrent_voter_changes() {
    let mut replica = TestReplica::active(&[0, 1, 2, 3]);
    let busy = Some(Err(ChangeVotersError::Busy));
    assert_eq!(change(&mut replica, remove(3)), None);
    assert_eq!(change(&mut replica, remove(2)), busy, "the first waits for voters");
    replica.fetched(1);
    assert_eq!(result(&replica), Some(Ok(3)));
    assert_eq!(change(&mut replica, remove(2)), busy, "the first is not committed");
    replica.fetched(1);
    assert_eq!(change(&mut replica, remove(2)), None);
}

#[test]
fn removed_leader_leads_until_removal_commits() {
    let mut replica = TestReplica::active(&ALL);
    assert_eq!(change(&mut replica, remove(0)), None);
    replica.fetched(1);
    replica.fetched(2);
    assert_eq!(result(&replica), Some(Ok(3)));
    replica.fetched(1);
    assert_eq!((replica.raft.high_watermark(), replica.raft.leader()), (2, Some(0)), "one of two");
    replica.fetched(2);
    assert_eq!((replica.raft.high_watermark(), replica.raft.leader()), (3, None));
    replica.effects.clear();
    replica.wait(10_000);
    assert_eq!(replica.campaigned(), [], "it is no voter any more");
}

#[test]
fn voter_change_fails_on_leadership_loss() {
    let mut replica = TestReplica::active(&ALL);
    assert_eq!(change(&mut replica, remove(1)), None);
    replica.request(2, 9, Call::BeginEpoch);
    replica.wait(3000);
    assert_eq!((result(&replica), ids(&replica)), (None, vec![0, 1, 2]));
    assert!(replica.effects.iter().any(|effect| matches!(effect, Effect::Deposed)));
}

/// The voter set tracks appends, truncation and compaction.
#[test]
fn latest_voter_set_in_log_applies() {
    let set = |ids: &[i32]| VoterSet::new(ids.iter().map(|id| voter(*id)));
    let frame = |offset, ids: &[i32]| {
        let voters = ids.iter().map(|id| voter(*id)).collect();
        Frame::new(offset, 1, vec![MetadataRecord::Voters { voters }]).unwrap()
    };
    let mut history = VoterHistory::new(None, set(&[0]));
    assert!(!history.in_log());
    assert_eq!(history.before(9), None, "those of the configuration are not in the log");
    history.take(&frame(2, &[0, 1]));
    history.take(&frame(5, &[0, 1, 2]));
    for (offset, expected) in [(2, None), (3, Some(&[0, 1][..])), (6, Some(&[0, 1, 2]))] {
        assert_eq!(history.before(offset), expected.map(set).as_ref());
    }
    history.truncate(5);
    assert_eq!(*history.current(), set(&[0, 1]));
    history.compacted(4);
    assert_eq!((history.current(), history.changed_at()), (&set(&[0, 1]), None));
    history.reset(Some(set(&[3])));
    assert_eq!(*history.current(), set(&[3]));
}
