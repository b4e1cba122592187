//! Members of a group that cannot share work.

use std::sync::Arc;

use bytes::Bytes;
use client::{
    Assigned, BoxFuture, ClientError, GroupConfig, GroupError, GroupMember, GroupProtocol,
    JoinedMember, LostReason, ProducerConfig, ProducerRecord, TransactionConfig,
    TransactionalProducer,
};
use connect::Worker;
use connect_group::{Assignment, PROTOCOL_TYPE, Protocol, WorkerState};
use protocol::Str;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{join, member_config, put_probe, until_shared};
use crate::support::{Platform, eventually};

/// As a worker of Kafka's that has read its config topic to `offset`, and has no connectors.
#[derive(Debug)]
struct Stranger {
    offset: i64,
    assignment: watch::Sender<Option<Assignment>>,
}

impl Stranger {
    /// It joins again whenever it gets an assignment by another offset than its own, and leaves when the token is cancelled.
    async fn join(platform: &Platform, offset: i64) -> CancellationToken {
        let (assignment, mut assignments) = watch::channel(None);
        let config =
            GroupConfig { heartbeat_interval_ms: 100, ..GroupConfig::new("connect-cluster") };
        let member = GroupMember::start(
            &platform.client(),
            config,
            Arc::new(Stranger { offset, assignment }),
        );
        assignments.wait_for(Option::is_some).await.unwrap();
        let leave = CancellationToken::new();
        let leaving = leave.clone();
        tokio::spawn(async move {
            while !leaving.is_cancelled() {
                if assignments.borrow().as_ref().is_some_and(|last| last.config_offset != offset) {
                    member.rejoin();
                }
                tokio::time::sleep(std::time::Duration::from_millis(100)).await;
            }
            member.leave_for_good().await;
        });
        leave
    }
}

impl GroupProtocol for Stranger {
    fn protocol_type(&self) -> Str {
        Str::from_static(PROTOCOL_TYPE)
    }

    fn protocols(&self) -> Vec<(Str, Bytes)> {
        let (url, config_offset) = ("http://127.0.0.1:1/".to_owned(), self.offset);
        let assignment = self.assignment.borrow().clone();
        let assignment =
            assignment.map(|last| Assignment { delay_ms: fastrand::u32(..1000), ..last });
        let state = WorkerState { url, config_offset, assignment }.encode(Protocol::Sessioned);
        vec![(Str::from_static(Protocol::Sessioned.name()), state.unwrap().into())]
    }

    fn assign<'a>(
        &'a self,
        _protocol: &'a str,
        members: &'a [JoinedMember],
    ) -> BoxFuture<'a, Result<Vec<(Str, Bytes)>, ClientError>> {
        let offsets =
            members.iter().map(|m| WorkerState::decode(&m.metadata).unwrap().config_offset);
        let config_offset = offsets.max().unwrap();
        let failed = self.offset < config_offset;
        let assignment = Assignment { failed, config_offset, ..Assignment::default() };
        let bytes = Bytes::from(assignment.encode(Protocol::Sessioned).unwrap());
        let all = members.iter().map(|member| (member.member_id.clone(), bytes.clone())).collect();
        Box::pin(async { Ok(all) })
    }

    fn revoke(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    fn lost(&self, _reason: LostReason) {}

    fn assigned(&self, assigned: Assigned) {
        self.assignment.send_replace(Assignment::decode(&assigned.data).ok());
    }

    fn failed(&self, error: GroupError) {
        panic!("{error}");
    }
}

/// The stranger is ahead or behind, and leads or follows. The config topic has no session key.
#[tokio::test(flavor = "multi_thread")]
async fn a_worker_leaves_the_group_to_kafkas_workers_with_another_config_topic() {
    let case = async |offset: i64, leads: bool| {
        let (platform, name) = (Platform::without_worker().await, format!("beside{offset}{leads}"));
        let mut config = member_config(&platform);
        config.properties.insert("worker.sync.timeout.ms".to_owned(), "1000".to_owned());
        let mut worker = join(config.clone()).await;
        put_probe(&worker, &name, 2).await;
        if leads {
            worker.shutdown().await;
            Stranger::join(&platform, offset).await;
            worker = Worker::start(config).await.unwrap();
        } else {
            Stranger::join(&platform, offset).await;
        }
        let admin = platform.client().admin();
        eventually("the worker moves", || async {
            let own = admin.describe_group("connect-cluster-connect-configs").await;
            let state = own.map_err(|error| format!("{name}: {error}"))?.state;
            if state == "Stable" { Ok(()) } else { Err(format!("{name}: {state}")) }
        })
        .await;
        until_shared(&[&worker], &name, 2).await;
        worker.shutdown().await;
    };
    tokio::join!(case(1000, true), case(1000, false), case(-1, true), case(-1, false));
}

/// The stranger is ahead or behind, and leads or follows. Kafka's workers may have written the session key, and would not move.
#[tokio::test(flavor = "multi_thread")]
async fn a_stray_worker_does_not_move_the_workers_of_a_shared_config_topic() {
    let case = async |offset: i64, leads: bool| {
        let (platform, name) = (Platform::without_worker().await, format!("stray{offset}{leads}"));
        let mut config = member_config(&platform);
        config.properties.insert("worker.sync.timeout.ms".to_owned(), "500".to_owned());
        let mut worker = join(config.clone()).await;
        put_probe(&worker, &name, 2).await;
        join(member_config(&platform)).await.shutdown().await;
        let stranger = if leads {
            worker.shutdown().await;
            let stranger = Stranger::join(&platform, offset).await;
            worker = Worker::start(config).await.unwrap();
            stranger
        } else {
            Stranger::join(&platform, offset).await
        };
        eventually("the worker says why", || async {
            let shown = format!("{name}: {:?}", worker.herder().cluster_id());
            if shown.contains("config.storage.topic") { Ok(()) } else { Err(shown) }
        })
        .await;
        stranger.cancel();
        until_shared(&[&worker], &name, 2).await;
        let group = platform.client().admin().describe_group("connect-cluster").await.unwrap();
        assert!(group.members.iter().any(|member| member.member_id.starts_with("vltava-")));
        worker.shutdown().await;
    };
    tokio::join!(case(1000, true), case(1000, false), case(-1, true), case(-1, false));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_marker_at_the_end_of_the_config_topic_is_not_counted() {
    let platform = Platform::without_worker().await;
    join(member_config(&platform)).await.shutdown().await;
    let transaction = TransactionConfig::new("leader");
    let producer =
        TransactionalProducer::new(&platform.client(), ProducerConfig::default(), transaction);
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().await.unwrap();
    let record = ProducerRecord {
        key: Some("other".into()),
        ..ProducerRecord::new("connect-configs", "{}")
    };
    let delivery = producer.send(record).await.unwrap();
    producer.commit_transaction().await.unwrap();
    let offset = delivery.await.unwrap().offset + 1;
    let worker = join(member_config(&platform)).await;
    let admin = platform.client().admin();
    let assignment = eventually("the group is stable", || async {
        let group = admin.describe_group("connect-cluster").await.unwrap();
        let assignment = group.members.first().and_then(|m| Assignment::decode(&m.assignment).ok());
        assignment.ok_or(group.state)
    })
    .await;
    assert_eq!(assignment.config_offset, offset);
    worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_with_the_url_of_another_gets_nothing_until_that_has_left() {
    let platform = Platform::without_worker().await;
    let first = join(member_config(&platform)).await;
    put_probe(&first, "same", 2).await;
    let mut config = member_config(&platform);
    config.advertised_url = Some(first.rest_addr().to_string());
    let second = Worker::start(config).await.unwrap();
    eventually("the second worker says why", || async {
        let shown = format!("{:?}", second.herder().connectors());
        if shown.contains("--advertise-url") { Ok(()) } else { Err(shown) }
    })
    .await;
    until_shared(&[&first], "same", 2).await;
    first.shutdown().await;
    second.herder().ready().await.unwrap();
    second.shutdown().await;
}
