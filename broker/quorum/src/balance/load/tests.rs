use super::super::evacuate;
use super::super::testing::{cluster, leaderless, with_ample_space};
use super::*;
use crate::record::{MetadataRecord, PartitionChange};

const THREE: [(i32, Option<&str>); 3] = [(0, None), (1, None), (2, None)];

/// Partition 0, whose only replica is on broker 0, is to move to broker 1.
fn moving(change: PartitionChange) -> MetadataImage {
    let change = PartitionChange {
        replicas: Some(vec![1, 0]),
        adding_replicas: Some(vec![1]),
        removing_replicas: Some(vec![0]),
        ..change
    };
    cluster(&THREE, 6, 1).with(&[MetadataRecord::PartitionChange(change)]).unwrap()
}

#[test]
fn move_blocked_on_unclean_election_is_not_in_progress() {
    let image = cluster(&THREE, 6, 1);
    let topic_id = image.topic("t").unwrap().id;
    let sizes = Sizes::from([((topic_id, 0), 7)]);
    let led = moving(PartitionChange::of(topic_id, 0));
    assert_eq!((under_way(&led), bytes_under_way(&led, &sizes)), (1, 7));
    let lost = moving(leaderless(&image, 0));
    assert_eq!((under_way(&lost), bytes_under_way(&lost, &sizes)), (0, 0));
    // The move resumes if the last known eligible replica returns.
    let known = PartitionChange { last_known_elr: Some(vec![0]), ..leaderless(&image, 0) };
    assert_eq!(under_way(&moving(known)), 1);
}

#[test]
fn move_blocked_on_unclean_election_does_not_delay_others() {
    let lost = moving(leaderless(&cluster(&THREE, 6, 1), 0));
    let plan = evacuate(&lost, &with_ample_space(&lost), &[0], 1);
    assert_eq!(plan.moves.iter().map(|m| m.partition).collect::<Vec<_>>(), [3]);
}
