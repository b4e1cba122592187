//! Voter changes after a broker's directory is replaced.

use client::RaftVoter;
use protocol::Uuid;

use crate::up::voters::{Change, next_change};

fn voter(id: i32, directory: u8) -> RaftVoter {
    RaftVoter { id, directory_id: Uuid([directory; 16]) }
}

#[test]
fn new_directory_replaces_lost_voter() {
    let local = [voter(0, 9), voter(1, 2), voter(2, 3)];
    let before = [voter(0, 1), voter(1, 2), voter(2, 3)];
    assert_eq!(next_change(&before, &local), Some(Change::Remove(voter(0, 1))));
    assert_eq!(next_change(&before[1..], &local), Some(Change::Add(voter(0, 9))));
    assert_eq!(next_change(&local, &local), None);
    let unnamed = RaftVoter { id: 0, directory_id: Uuid::ZERO };
    assert_eq!(next_change(&[unnamed, voter(1, 2), voter(2, 3)], &local), None);
}
