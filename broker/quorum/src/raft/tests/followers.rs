//! Tests for followers.

use super::*;

const ALL: [i32; 3] = [0, 1, 2];
const FETCH_TIMEOUT_MS: u64 = 2000;

#[test]
fn the_leader_of_the_newest_epoch_is_followed() {
    // Node 1 claims leadership after node 2 has announced epoch 5.
    for (epoch, answer, leader) in [(4, STALE, 2), (6, Answer::Noted, 1)] {
        let mut one = One::following(&ALL, 2, 5);
        assert_eq!(one.ask(1, epoch, Call::BeginEpoch), Some(answer));
        assert_eq!((one.raft.epoch(), one.raft.leader()), (epoch.max(5), Some(leader)));
    }
}

#[test]
fn preferred_successor_campaigns_immediately() {
    for (from, epoch, preferred, campaigns) in [
        (2, 5, vec![0, 1], true),
        (2, 5, vec![1, 0], false),
        (2, 5, vec![], false),
        (1, 5, vec![0], false),
        (2, 4, vec![0], false),
    ] {
        let mut one = One::following(&ALL, 2, 5);
        one.ask(from, epoch, Call::EndEpoch { preferred: preferred.clone() });
        let expected = if campaigns { vec![(1, false), (2, false)] } else { vec![] };
        assert_eq!(one.campaigned(), expected, "{from} {epoch} {preferred:?}");
        let follows = from != 2 || epoch != 5;
        assert_eq!(one.raft.leader(), follows.then_some(2));
    }
    // The second waits for half an election timeout.
    let mut one = One::following(&ALL, 2, 5);
    one.ask(2, 5, Call::EndEpoch { preferred: vec![1, 0] });
    one.wait(499);
    assert_eq!(one.campaigned(), []);
    one.wait(1);
    assert_eq!(one.campaigned(), [(1, true), (2, true)]);
}

#[test]
fn abandons_leader_only_when_unresponsive() {
    let mut one = One::following(&ALL, 2, 5);
    for _ in 0..10 {
        one.wait(FETCH_TIMEOUT_MS - 1);
        one.receive(2, &[], 0);
        assert_eq!(one.raft.leader(), Some(2));
    }
    one.wait(FETCH_TIMEOUT_MS);
    assert_eq!((one.raft.leader(), one.campaigned()), (None, vec![(1, true), (2, true)]));
}

#[test]
fn ignores_unsolicited_responses() {
    let answer = |offset| Answer::Fetch {
        offset,
        last_epoch: 0,
        high_watermark: 0,
        fetched: Fetched::Frames(vec![entry(offset, 5)]),
    };
    let end = |one: &One| one.raft.log().end();
    let mut one = One::following(&ALL, 2, 5);
    one.reply(1, Some(2), answer(0));
    one.reply_in(4, 2, Some(2), answer(0));
    assert_eq!(end(&one), 0, "not from the leader, or of an older epoch");

    let mut one = One::following(&ALL, 2, 5);
    one.reply(2, Some(2), answer(3));
    assert_eq!(end(&one), 0, "an answer to another question");

    for next in [Call::BeginEpoch, vote(9, 9)] {
        let mut one = One::following(&ALL, 2, 5);
        let id = one.raft.fetcher.outstanding.unwrap().id;
        one.ask(1, 6, next);
        let response = Response { from: voter(2), epoch: 5, leader: Some(2), answer: answer(0) };
        one.raft.response(one.now, 2, id, response);
        assert_eq!(end(&one), 0, "it follows no longer");
    }
}

#[test]
fn high_watermark_is_monotonic_and_durable() {
    let mut one = One::following(&ALL, 2, 5);
    for (epochs, said, known) in
        [(&[5, 5][..], 1, 1), (&[], 0, 1), (&[5], 9, 3), (&[], 9, 3), (&[5], 9, 4)]
    {
        one.receive(2, epochs, said);
        assert_eq!(one.raft.high_watermark(), known);
    }
    one.ask(1, 6, Call::BeginEpoch);
    assert_eq!(one.raft.high_watermark(), 4, "nor with another leader");
}

#[test]
fn rejects_frames_that_do_not_continue_log() {
    for frames in [vec![entry(1, 5)], vec![entry(0, 6)], vec![entry(0, 5), entry(5, 5)]] {
        let fits = u64::from(frames[0] == entry(0, 5));
        let mut one = One::following(&ALL, 2, 5);
        one.receive_fetched(2, 0, Fetched::Frames(frames));
        assert_eq!(one.raft.log().end(), fits);
    }
}

#[test]
fn truncates_at_divergence() {
    // The log has epochs 1, 1, 3, 3. Cases: the leader's response and the frames left.
    for (epoch, end_offset, left) in [(3, 3, 3), (1, 2, 2), (1, 1, 1), (2, 9, 2), (0, 0, 0)] {
        let state = HardState { epoch: 3, voted_for: None };
        let mut one = One::opened(&ALL, state, &[1, 1, 3, 3]);
        one.ask(2, 5, Call::BeginEpoch);
        one.receive_fetched(2, 0, Fetched::Diverging { epoch, end_offset });
        assert_eq!(one.raft.log().end(), left, "{epoch} {end_offset}");
    }
}

#[test]
fn never_truncates_committed_frames() {
    let mut one = One::following(&ALL, 2, 5);
    one.receive(2, &[5, 5], 2);
    one.receive_fetched(2, 2, Fetched::Diverging { epoch: 5, end_offset: 1 });
    assert_eq!(one.raft.log().end(), 2);
    let stops =
        |effect: &Effect| matches!(effect, Effect::Diverged { end_offset: 1, committed: 2 });
    assert!(one.effects.iter().any(stops), "{:?}", one.effects);
}

/// The part of a snapshot at 9 that begins at `position`.
fn part(offset: u64, position: u64, bytes: &'static [u8]) -> Answer {
    let bytes = bytes::Bytes::from_static(bytes);
    Answer::Snapshot { offset, snapshot_epoch: 4, position, total_bytes: 4, bytes }
}

#[test]
fn assembles_snapshot_from_chunks() {
    let mut one = One::following(&ALL, 2, 5);
    one.receive_fetched(2, 9, Fetched::Snapshot { offset: 9, epoch: 4 });
    one.reply(2, Some(2), part(9, 0, b"ab"));
    let asked = one.sent().pop();
    assert!(
        matches!(asked, Some((2, Call::FetchSnapshot { offset: 9, position: 2, .. }))),
        "{asked:?}"
    );
    one.reply(2, Some(2), part(9, 2, b"cd"));
    let installs = |effect: &Effect| {
        matches!(effect, Effect::Install { id: SnapshotId { offset: 9, epoch: 4 }, bytes }
            if bytes[..] == b"abcd"[..])
    };
    assert!(one.effects.iter().any(installs), "{:?}", one.effects);
    one.raft.installed(one.now, Some((SnapshotId { offset: 9, epoch: 4 }, None)));
    assert_eq!((one.raft.log().end(), one.raft.high_watermark()), (9, 9));
}

#[test]
fn restarts_failed_snapshot_download() {
    let missing = Answer::Refused(Refusal::UnknownSnapshot);
    for answer in [missing, part(9, 0, b""), part(9, 0, b"abcde")] {
        let mut one = One::following(&ALL, 2, 5);
        one.receive_fetched(2, 9, Fetched::Snapshot { offset: 9, epoch: 4 });
        one.reply(2, Some(2), answer.clone());
        one.sent();
        one.wait(50);
        let asked = one.sent().pop();
        assert!(matches!(asked, Some((2, Call::Fetch { offset: 0, .. }))), "{answer:?} {asked:?}");
    }
    // Chunks with the wrong snapshot or position are ignored.
    for answer in [part(8, 0, b"ab"), part(9, 1, b"ab")] {
        let mut one = One::following(&ALL, 2, 5);
        one.receive_fetched(2, 9, Fetched::Snapshot { offset: 9, epoch: 4 });
        one.reply(2, Some(2), answer);
        one.wait(50);
        let asked = one.sent().pop();
        assert!(matches!(asked, Some((2, Call::FetchSnapshot { position: 0, .. }))), "{asked:?}");
    }
}

#[test]
fn ignores_snapshot_below_high_watermark() {
    let mut one = One::following(&ALL, 2, 5);
    one.receive(2, &[5, 5], 2);
    one.receive_fetched(2, 2, Fetched::Snapshot { offset: 1, epoch: 5 });
    one.wait(50);
    let asked = one.sent().pop();
    assert!(matches!(asked, Some((2, Call::Fetch { offset: 2, .. }))), "{asked:?}");
}

#[test]
fn a_message_of_another_cluster_changes_nothing() {
    for call in [Call::BeginEpoch, vote(9, 9), fetch(0, 0), Call::EndEpoch { preferred: vec![0] }] {
        let mut one = One::following(&ALL, 2, 5);
        let cluster_id = "other".into();
        let (from, to_directory) = (voter(2), Uuid::ZERO);
        let request = Request { cluster_id, from, to_directory, epoch: 9, call };
        one.raft.request(0, 2, 1, &request);
        assert_eq!((one.raft.epoch(), one.raft.leader()), (5, Some(2)));
    }
}
