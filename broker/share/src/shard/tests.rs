use protocol::{Str, Uuid};

use super::*;

const KEY: ShareKey =
    ShareKey { group_id: Str::from_static("g"), topic_id: Uuid([7; 16]), partition: 2 };

fn commit(shard: &mut Shard, decide: impl Fn(&Shard) -> Decision) -> Record {
    let record = decide(shard).unwrap().unwrap();
    shard.apply(&KEY, &record);
    record
}

fn claimed(updates_per_snapshot: usize) -> Shard {
    let mut shard = Shard::new(updates_per_snapshot);
    commit(&mut shard, |shard| shard.initialize(&KEY, 3, UNKNOWN_OFFSET));
    commit(&mut shard, |shard| shard.claim(&KEY, 5));
    shard
}

fn accepted(offset: i64) -> StateUpdate {
    let batch = StateBatch {
        offsets: offset..offset + 1,
        state: DeliveryState::Acknowledged,
        delivery_count: 1,
    };
    StateUpdate { start_offset: 4, delivery_complete_count: 1, batches: vec![batch] }
}

#[test]
fn fences_stale_epochs() {
    let shard = claimed(9);
    assert_eq!(shard.initialize(&KEY, 3, UNKNOWN_OFFSET), Ok(None));
    assert_eq!(shard.initialize(&KEY, 2, 0), Err(ErrorCode::FENCED_STATE_EPOCH));
    assert_eq!(shard.claim(&KEY, 5), Ok(None));
    assert_eq!(shard.claim(&KEY, 4), Err(ErrorCode::FENCED_LEADER_EPOCH));
    assert_eq!(shard.write(&KEY, 3, 4, accepted(9)), Err(ErrorCode::FENCED_LEADER_EPOCH));
    assert_eq!(shard.write(&KEY, 2, 5, accepted(9)), Err(ErrorCode::FENCED_STATE_EPOCH));
}

#[test]
fn fences_the_leader_of_a_recreated_group_with_the_same_epoch() {
    let mut shard = claimed(9);
    commit(&mut shard, |shard| Ok(shard.delete(&KEY)));
    assert_eq!(shard.write(&KEY, 3, 5, accepted(9)), Err(ErrorCode::INVALID_REQUEST));
    commit(&mut shard, |shard| shard.initialize(&KEY, 3, UNKNOWN_OFFSET));
    assert_eq!(shard.write(&KEY, 3, 5, accepted(9)), Err(ErrorCode::FENCED_STATE_EPOCH));
}

#[test]
fn any_suffix_of_the_log_with_a_snapshot_restores_the_state() {
    let mut shard = claimed(3);
    let log = [5, 7, 9, 11]
        .map(|offset| commit(&mut shard, |shard| shard.write(&KEY, 3, 5, accepted(offset))));
    assert!(matches!(log[2], Record::Snapshot(_)));
    for start in 0..=2 {
        let mut loaded = Shard::new(3);
        log[start..].iter().for_each(|record| loaded.apply(&KEY, record));
        assert_eq!(loaded.states, shard.states);
    }
    assert_eq!(shard.prunable_records(), Some(6));
    commit(&mut shard, |shard| Ok(shard.snapshot(&KEY)));
    shard.on_pruned(6);
    assert_eq!(shard.prunable_records(), None);
}

#[test]
fn corrupt_records_leave_the_ranges_valid() {
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..2_000 {
        let mut shard = claimed(rng.usize(..4));
        let (key, value) =
            shard.write(&KEY, 3, 5, accepted(9)).unwrap().unwrap().encode(&KEY, 0).unwrap();
        let mut value = value.unwrap().to_vec();
        *rng.choice(&mut value).unwrap() = rng.u8(..);
        if let Ok(Some((key, record))) = Record::decode(key, Some(value.into())) {
            shard.apply(&key, &record);
        }
        let state = shard.state(&KEY);
        assert!(
            state
                .batches
                .iter()
                .all(|it| (state.start_offset..it.offsets.end).contains(&it.offsets.start))
        );
    }
}
