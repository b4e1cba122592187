use super::*;

pub(crate) const IN_SYNC: Partition<'_> = Partition {
    topic: "orders",
    index: 0,
    leader: 1,
    replicas: &[1, 2, 3],
    isr: &[1, 2, 3],
    offline: &[],
    adding: &[],
    min_isr: Some(2),
};
pub(crate) const FOLLOWED: Partition<'_> = Partition { leader: -1, isr: &[], ..IN_SYNC };
const SHRUNK: Partition<'_> = Partition { isr: &[1, 2], ..IN_SYNC };

/// Returns three brokers that are voters. Each finding has its reporter, cause and culprit.
pub(crate) fn cluster(findings: &[(i32, Cause, i32)]) -> Cluster {
    let contact = |id| {
        let own = findings.iter().filter(|(reporter, ..)| *reporter == id);
        let findings = own.map(|&(_, cause, broker)| Finding {
            cause,
            broker,
            subject: Some("x".to_owned()),
            message: String::new(),
        });
        (
            id,
            Contact::Responded(Status {
                has_controller: true,
                findings: findings.collect(),
                ..Status::default()
            }),
        )
    };
    let voters = [1, 2, 3].map(|id| Voter { id, lag_records: 0, silence_ms: 0 }).into();
    Cluster { brokers: [1, 2, 3].map(contact).into(), quorum: Quorum::Active { leader: 1, voters } }
}

pub(crate) fn standby(findings: &[(i32, Cause, i32)]) -> Cluster {
    let mut cluster = cluster(findings);
    for contact in cluster.brokers.values_mut() {
        if let Contact::Responded(status) = contact {
            status.is_standby = true;
        }
    }
    cluster
}

fn only_cause(cluster: &Cluster, partitions: &[Partition<'_>]) -> RootCause {
    let mut causes = cluster.diagnose(partitions);
    assert_eq!(causes.len(), 1, "{causes:?}");
    causes.remove(0)
}

#[test]
fn responding_replicas_in_sync_are_healthy() {
    assert!(cluster(&[]).diagnose(&[IN_SYNC]).is_empty());
    assert_eq!(cluster(&[]).topic_health([IN_SYNC]).health, Health::Healthy);
}

#[test]
fn starting_broker_is_missing_evidence_but_no_problem() {
    let mut cluster = cluster(&[]);
    assert_eq!(cluster.pending_checks(), None);
    for (id, expected) in [(2, "broker 2, which is"), (3, "brokers 2, 3, which are")] {
        let status = Status { has_controller: true, is_starting: true, ..Status::default() };
        cluster.brokers.insert(id, Contact::Responded(status));
        assert!(cluster.pending_checks().unwrap().contains(expected));
    }
    assert!(cluster.diagnose(&[IN_SYNC]).is_empty());
}

#[test]
fn replica_that_a_reassignment_adds_is_not_out_of_sync() {
    let mut cluster = cluster(&[]);
    let moving = Partition { adding: &[3], ..SHRUNK };
    assert_eq!(only_cause(&cluster, &[SHRUNK]).kind, Kind::OutOfSync);
    assert!(cluster.diagnose(&[moving]).is_empty());
    assert_eq!(cluster.topic_health([moving]).health, Health::Healthy);
    cluster.brokers.remove(&3);
    assert_eq!(only_cause(&cluster, &[moving]).kind, Kind::BrokerDown);
    assert_eq!(cluster.topic_health([moving]).health, Health::Degraded);
}

#[test]
fn lost_quorum_explains_dead_brokers_and_invalidates_metadata() {
    let mut cluster = Cluster { quorum: Quorum::Lost, ..cluster(&[]) };
    assert_eq!(cluster.topic_health([IN_SYNC]).health, Health::Unknown);
    cluster.brokers.extend([2, 3].map(|id| (id, Contact::Failed("timeout".to_owned()))));
    let cause = only_cause(&cluster, &[IN_SYNC]);
    assert_eq!(cause.kind, Kind::NoController);
    assert_eq!(cause.symptoms[1], "Broker 3 does not respond: timeout.");
    assert_eq!(cluster.topic_health([Partition { leader: 2, ..IN_SYNC }]).health, Health::Failing);
}

#[test]
fn failing_archive_is_one_problem_that_explains_an_old_restore_point() {
    let old = (1, Cause::RestorePointOld, 1);
    assert_eq!(only_cause(&cluster(&[old]), &[IN_SYNC]).kind, Kind::RestorePointOld);
    let failing = cluster(&[old, (2, Cause::ArchiveFailing, 2), (3, Cause::ArchiveFailing, 3)]);
    let cause = only_cause(&failing, &[IN_SYNC]);
    assert_eq!((cause.kind, cause.subject), (Kind::ArchiveFailing, Subject::Archive));
}

#[test]
fn partitions_of_a_standby_are_neither_offline_nor_healthy() {
    assert_eq!(only_cause(&cluster(&[]), &[FOLLOWED]).kind, Kind::Leaderless);
    let standby = standby(&[]);
    assert!(standby.diagnose(&[FOLLOWED]).is_empty());
    let expected = TopicHealth { health: Health::Unknown, followed: 1, ..TopicHealth::default() };
    assert_eq!(standby.topic_health([FOLLOWED]), expected);
}

#[test]
fn dead_broker_of_a_standby_affects_no_partition() {
    let mut standby = standby(&[]);
    standby.brokers.remove(&3);
    let cause = only_cause(&standby, &[Partition { offline: &[3], ..FOLLOWED }]);
    assert_eq!(cause.kind, Kind::BrokerDown);
    assert!(cause.symptoms.is_empty() && cause.unavailable_topics.is_empty(), "{cause:?}");
}

#[test]
fn isolated_broker_that_missed_a_promotion_hides_no_offline_partition() {
    let mut cluster = cluster(&[]);
    let stale = Status { is_standby: true, ..Status::default() };
    cluster.brokers.insert(3, Contact::Responded(stale));
    assert_eq!(cluster.topic_health([FOLLOWED]).offline, 1);
    cluster.brokers.retain(|id, _| *id == 3);
    assert!(cluster.is_standby());
}

#[test]
fn standby_that_is_behind_is_one_warning_unless_its_cause_is_known() {
    let behind = [1, 2, 3].map(|id| (id, Cause::StandbyBehind, id));
    let cause = only_cause(&cluster(&behind), &[IN_SYNC]);
    assert_eq!((cause.kind.health(), cause.subject), (Health::Degraded, Subject::Standby));
    for reason in [Cause::StandbyFailing, Cause::RestorePointOld, Cause::ArchiveFailing] {
        let cluster = cluster(&[behind[0], (2, reason, 2)]);
        assert_eq!(only_cause(&cluster, &[IN_SYNC]).kind, reason.into());
    }
}

#[test]
fn dead_broker_explains_its_partitions() {
    let mut cluster = cluster(&[(1, Cause::SlowFollower, 3)]);
    cluster.brokers.remove(&3);
    let leaderless = Partition { topic: "logs", leader: -1, isr: &[3], ..IN_SYNC };
    let cause = only_cause(&cluster, &[SHRUNK, Partition { topic: "users", ..SHRUNK }, leaderless]);
    assert_eq!((cause.kind, cause.subject), (Kind::BrokerDown, Subject::Broker(3)));
    assert_eq!(
        cause.symptoms,
        [
            "1 partition is offline, in logs.",
            "2 partitions are under-replicated, in orders, users."
        ]
    );
}

#[test]
fn reports_only_the_deepest_cause_of_replica_lag() {
    let findings = [
        (1, Cause::SlowFollower, 3),
        (2, Cause::SlowFollower, 3),
        (3, Cause::SlowDisk, 3),
        (3, Cause::SlowFollower, 1),
    ];
    for (count, kind) in [(0, Kind::OutOfSync), (2, Kind::SlowFollower), (4, Kind::SlowDisk)] {
        let cause = only_cause(&cluster(&findings[..count]), &[SHRUNK]);
        assert_eq!((cause.kind, cause.subject), (kind, Subject::Broker(3)));
    }
}

#[test]
fn merges_a_finding_that_several_brokers_report() {
    for cause in [Cause::HotPartition, Cause::ThrottledClient, Cause::CertificateExpiring] {
        assert_eq!(only_cause(&cluster(&[(1, cause, 1), (2, cause, 2)]), &[]).kind, cause.into());
    }
}

#[test]
fn reports_a_silent_dedicated_controller() {
    let voters = vec![Voter { id: 9, lag_records: 0, silence_ms: 60_000 }];
    let cluster = Cluster { quorum: Quorum::Active { leader: 8, voters }, ..cluster(&[]) };
    assert_eq!(only_cause(&cluster, &[IN_SYNC]).subject, Subject::Voter(9));
}

#[test]
fn reports_a_leaderless_partition_without_another_cause() {
    let partition = Partition { leader: -1, isr: &[], ..IN_SYNC };
    assert_eq!(only_cause(&cluster(&[]), &[partition, partition]).kind, Kind::Leaderless);
}

#[test]
fn topic_below_its_minimum_isr_is_failing() {
    let strict = Partition { min_isr: Some(3), ..SHRUNK };
    assert_eq!(cluster(&[]).topic_health([SHRUNK]).health, Health::Degraded);
    assert_eq!(cluster(&[]).topic_health([strict]).health, Health::Failing);
    assert!(only_cause(&cluster(&[]), &[strict]).read_only_topics.contains("orders"));
}
