use protocol::Uuid;

use super::*;
use crate::record::{BrokerRecord, MetadataRecord, PartitionRecord};

fn image(brokers: &[i32], partitions: &[(&[i32], &[i32])]) -> MetadataImage {
    let broker = |id: &i32| {
        MetadataRecord::RegisterBroker(BrokerRecord {
            broker_id: *id,
            broker_epoch: i64::from(*id) + 1,
            host: "h".into(),
            port: 1,
            ..BrokerRecord::default()
        })
    };
    let mut records: Vec<MetadataRecord> = brokers.iter().map(broker).collect();
    let topic_id = Uuid([1; 16]);
    records.push(MetadataRecord::Topic { name: "t".into(), topic_id });
    for (partition, (replicas, isr)) in (0..).zip(partitions) {
        records.push(MetadataRecord::Partition(PartitionRecord {
            topic_id,
            partition,
            replicas: replicas.to_vec(),
            isr: isr.to_vec(),
            leader: isr.first().copied().unwrap_or(-1),
            ..PartitionRecord::default()
        }));
    }
    MetadataImage::default().with(&records).unwrap()
}

fn quorum(ends: &[(i32, Option<u64>)]) -> QuorumStatus {
    let voter = |(id, end): &(i32, Option<u64>)| ReplicaStatus {
        id: *id,
        directory_id: Uuid::ZERO,
        log_end_offset: *end,
        last_fetch_ms: None,
        last_caught_up_ms: None,
    };
    QuorumStatus {
        leader: Some(0),
        epoch: 1,
        high_watermark: 5_000,
        voters: ends.iter().map(voter).collect(),
        observers: Vec::new(),
    }
}

const ALL: [(i32, Option<u64>); 3] = [(0, Some(5_000)), (1, Some(5_000)), (2, Some(4_999))];

#[test]
fn one_of_three_may_stop_while_all_are_in_sync() {
    let image = image(&[0, 1, 2], &[(&[0, 1, 2], &[0, 1, 2]), (&[1, 2, 0], &[1, 2, 0])]);
    let assessment = may_stop(&image, &quorum(&ALL), &[0], |_, _| 2);
    assert_eq!(assessment.reasons, []);
    assert_eq!(assessment.leaders, BTreeMap::from([(0, 1)]));
    let assessment = may_stop(&image, &quorum(&ALL), &[0, 1], |_, _| 2);
    assert_eq!(assessment.reasons.len(), 3, "both partitions and the quorum: {assessment:?}");
}

#[test]
fn does_not_interrupt_recovery() {
    let image = image(&[0, 1, 2], &[(&[0, 1, 2], &[0, 1])]);
    assert_eq!(may_stop(&image, &quorum(&ALL), &[0], |_, _| 2).reasons.len(), 1);
    assert_eq!(may_stop(&image, &quorum(&ALL), &[2], |_, _| 2).reasons, [], "it is out already");
}

#[test]
fn unavoidable_outage_does_not_block() {
    let image = image(&[0, 1], &[(&[0], &[0]), (&[0, 1], &[0, 1])]);
    let assessment = may_stop(&image, &quorum(&ALL[..2]), &[0], |_, p| p.replicas.len());
    assert_eq!((assessment.reasons.len(), assessment.unavoidable.len()), (0, 2));
}

#[test]
fn waits_for_replica_that_can_catch_up() {
    let min = |_: &TopicImage, partition: &PartitionImage| partition.replicas.len();
    let catching_up = image(&[0, 1], &[(&[0, 1], &[0])]);
    let assessment = may_stop(&catching_up, &quorum(&[]), &[0], min);
    assert_eq!((assessment.reasons.len(), assessment.unavoidable.len()), (1, 0));
    let in_sync = image(&[0, 1], &[(&[0, 1], &[0, 1])]);
    let assessment = may_stop(&in_sync, &quorum(&[]), &[0], min);
    assert_eq!((assessment.reasons.len(), assessment.unavoidable.len()), (0, 1));
}

/// The ISR is empty, and waiting would not change that.
#[test]
fn unelectable_partition_does_not_block_restart() {
    let lost = image(&[0, 1, 2], &[(&[0, 1, 2], &[])]);
    for brokers in [&[0][..], &[0, 1]] {
        let assessment = may_stop(&lost, &quorum(&[]), brokers, |_, _| 2);
        assert_eq!((assessment.reasons.len(), assessment.unavoidable.len()), (0, 1), "{brokers:?}");
    }
}

#[test]
fn lagging_voters_do_not_count() {
    let image = image(&[0, 1, 2], &[]);
    let lagging = quorum(&[(0, Some(5_000)), (1, Some(10)), (2, Some(5_000))]);
    assert_eq!(
        may_stop(&image, &lagging, &[0], |_, _| 1).reasons,
        [Reason::Quorum { left: 1, needed: 2 }]
    );
    assert_eq!(may_stop(&image, &lagging, &[1], |_, _| 1).reasons, []);
    let unheard = quorum(&[(0, Some(5_000)), (1, None), (2, Some(5_000))]);
    assert_eq!(may_stop(&image, &unheard, &[2], |_, _| 1).reasons.len(), 1);
}

/// A dead voter shows no lag while the log is idle.
#[test]
fn dead_voter_does_not_count() {
    let image = image(&[0, 1, 2], &[]);
    let mut status = quorum(&ALL);
    for (voter, last_fetch_ms) in status.voters.iter_mut().zip([60_000, 59_500, 50_000]) {
        voter.last_fetch_ms = Some(last_fetch_ms);
    }
    let rejected = [Reason::Quorum { left: 1, needed: 2 }];
    assert_eq!(may_stop(&image, &status, &[1], |_, _| 1).reasons, rejected);
    assert_eq!(may_stop(&image, &status, &[2], |_, _| 1).reasons, []);
}

#[test]
fn stopping_several_brokers_preserves_quorum() {
    let image = image(&[0, 1, 2, 3, 4, 5, 6], &[]);
    let of = |voters: i32| -> Vec<_> { (0..voters).map(|id| (id, Some(5_000))).collect() };
    let needs = |voters: i32, set: &[i32]| {
        let reasons = may_stop(&image, &quorum(&of(voters)), set, |_, _| 1).reasons;
        assert!(reasons.iter().all(|r| matches!(r, Reason::Quorum { .. })), "{reasons:?}");
        reasons.len()
    };
    for (voters, set, rejected) in [
        (5, &[0, 1, 5, 6][..], 0),
        (5, &[0, 1, 2], 1),
        (3, &[0, 5, 6], 0),
        (3, &[0, 1], 1),
        // An unavoidable outage for one broker does not justify stopping more.
        (1, &[0], 0),
        (1, &[0, 5], 1),
        (2, &[1, 5], 1),
    ] {
        assert_eq!(needs(voters, set), rejected, "{set:?} of {voters} voters");
    }
}

#[test]
fn any_subset_of_rack_may_stop_if_replicas_are_spread() {
    let spread = image(&[0, 1, 2, 3, 4, 5], &[(&[0, 2, 4], &[0, 2, 4]), (&[1, 3, 5], &[1, 3, 5])]);
    let may = |image: &MetadataImage, set: &[i32]| {
        may_stop(image, &quorum(&[]), set, |_, _| 2).reasons.is_empty()
    };
    for set in [&[0, 1][..], &[0], &[1]] {
        assert!(may(&spread, set), "{set:?}");
    }
    assert!(!may(&spread, &[0, 2]), "two of one partition");
    let alone = image(&[0, 1, 2], &[(&[0], &[0]), (&[1, 2], &[1, 2])]);
    assert!(!may(&alone, &[0, 1]), "one that cannot be helped is no reason to take others along");
}

#[test]
fn reports_unknown_brokers() {
    let image = image(&[0], &[]);
    assert_eq!(may_stop(&image, &quorum(&ALL), &[9], |_, _| 1).reasons, [Reason::UnknownBroker(9)]);
}
