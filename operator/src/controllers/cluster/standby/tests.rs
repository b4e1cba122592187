//! Passes with given reports. There is no broker, so every request fails.

use archive_api::{Copied, PointId, Role};
use serde_json::{Value, json};

use super::*;
use crate::clients::kafka::KafkaClients;
use crate::testing::FakeApi;

const POD: &str = "/api/v1/namespaces/shop/pods/x-connect-0";

struct Fixture {
    api: FakeApi,
    ctx: Context,
    cluster: Cluster,
}

impl Fixture {
    async fn start(promote: bool, status: Value) -> Self {
        let (api, mut ctx) = FakeApi::start().await;
        ctx.kafka = KafkaClients::with_retry_timeout(1);
        let standby = json!({"source": {"url": "s3://a/p"}, "promote": promote});
        let cluster = json!({"metadata": {"name": "demo", "namespace": "shop"}, "status": status,
            "spec": {"archive": {"url": "s3://b/p"}, "standby": standby}});
        Self { api, ctx, cluster: serde_json::from_value(cluster).unwrap() }
    }

    fn set_promote(&mut self, promote: bool) {
        self.cluster.spec.standby.as_mut().unwrap().promote = promote;
    }

    /// Runs a pass in which the brokers are ready, and stores its status.
    async fn pass(&mut self, reported: Option<&Status>) -> Health {
        let mut status = ClusterStatus::default();
        status.ready_replicas = 1;
        let health = Health::ready("1 broker serves");
        let outcome = Outcome::Reconciled { health, status, requeue: Duration::MAX };
        let outcome = Box::pin(reconcile(&self.cluster, &self.ctx, reported, outcome)).await;
        let Outcome::Reconciled { health, status, .. } = outcome else { panic!("{outcome:?}") };
        self.cluster.status = Some(status);
        health
    }
}

fn reported(role: Role, age_s: i64) -> Status {
    let time_ms = Timestamp::now().as_millisecond() - age_s * 1000;
    let point = Some(PointId { sequence: 1, time_ms });
    let copied = Copied { complete_point: point, newest_point: point, ..Copied::default() };
    let report = Report {
        role,
        peer: Some("s3://a/p".to_owned()),
        copied,
        applied_point: point,
        ..Report::default()
    };
    Status { standby: Some(report), ..Status::default() }
}

#[tokio::test]
async fn new_cluster_is_held_until_it_reports_the_primary_role() {
    let mut fixture = Fixture::start(true, Value::Null).await;
    assert!(standby::hold(&fixture.cluster).is_some());
    for report in [None, None, Some(Status::default())] {
        assert_eq!(fixture.pass(report.as_ref()).await.reason(), Reason::Unreachable);
        assert!(standby::hold(&fixture.cluster).is_some());
    }
    let health = fixture.pass(Some(&reported(Role::Primary, 0))).await;
    assert_eq!(health, Health::ready("1 broker serves; primary"));
    assert_eq!(standby::hold(&fixture.cluster), None);
}

#[tokio::test]
async fn adding_a_peer_neither_holds_nor_demotes_a_running_cluster() {
    let mut fixture = Fixture::start(false, json!({"readyReplicas": 1})).await;
    assert_eq!(standby::hold(&fixture.cluster), None);
    fixture.pass(Some(&Status::default())).await;
    assert_eq!(standby::hold(&fixture.cluster), None);
    let health = fixture.pass(Some(&reported(Role::Primary, 0))).await;
    assert!(matches!(&health, Health::Stalled(_, text) if text.contains("promote to true")));
    assert_eq!(standby::hold(&fixture.cluster), None);
}

#[tokio::test]
async fn standby_is_ready_only_while_its_brokers_report() {
    let mut fixture = Fixture::start(false, Value::Null).await;
    assert!(matches!(fixture.pass(Some(&reported(Role::Standby, 0))).await, Health::Ready(..)));
    assert_eq!(ready_reason(fixture.cluster.status.as_ref().unwrap()), Some(STANDBY));
    assert_eq!(fixture.pass(None).await.reason(), Reason::Unreachable);
    assert!(standby::status(&fixture.cluster).unwrap().restore_point.is_some());
    assert!(standby::is_standby(&fixture.cluster));
}

#[tokio::test]
async fn demotion_waits_for_the_standby_and_then_for_the_workers() {
    let mut fixture = Fixture::start(true, Value::Null).await;
    let connect = json!({"apiVersion": crds::API_VERSION, "kind": "Connect",
        "metadata": {"name": "x", "namespace": "shop"}, "spec": {"clusterRef": {"name": "demo"}}});
    fixture.api.put("/apis/vltava.dev/v1alpha1/namespaces/shop/connects/x", connect);
    let labels = crate::names::connect::labels("x").all();
    fixture.api.put(POD, json!({"metadata": {"name": "x-connect-0", "labels": labels}}));
    let current = reported(Role::Primary, 0);
    fixture.pass(Some(&current)).await;
    fixture.set_promote(false);

    let behind = fixture.pass(Some(&reported(Role::Primary, 3600))).await;
    assert!(behind.message().contains("no recent complete restore point"), "{behind:?}");
    assert!(!standby::is_standby(&fixture.cluster), "its workloads keep running");
    fixture.pass(Some(&current)).await;
    assert!(standby::is_standby(&fixture.cluster));
    let stopping = fixture.pass(Some(&current)).await;
    assert!(stopping.message().contains("pod shop/x-connect-0"), "{stopping:?}");
    fixture.api.remove(POD);
    let sent = fixture.pass(Some(&current)).await;
    assert!(sent.message().starts_with("requesting the role"), "{sent:?}");

    let status = fixture.cluster.status.as_mut().unwrap().standby.as_mut().unwrap();
    status.demotion_start_time = Some(whole_seconds(0));
    let mut blocked = current.clone();
    blocked.standby.as_mut().unwrap().demotion_blocker = Some("a restore runs".to_owned());
    assert!(fixture.pass(Some(&blocked)).await.message().contains("a restore runs"));
    assert!(!standby::is_standby(&fixture.cluster), "its workloads start again");

    fixture.pass(Some(&current)).await;
    fixture.set_promote(true);
    assert!(matches!(fixture.pass(Some(&current)).await, Health::Ready(..)));
    assert_eq!(standby::hold(&fixture.cluster), None);
}

#[tokio::test]
async fn status_ends_when_a_primary_has_lost_its_peer() {
    let mut fixture = Fixture::start(true, Value::Null).await;
    fixture.pass(Some(&reported(Role::Primary, 0))).await;
    fixture.cluster.spec.standby = None;
    assert_eq!(fixture.pass(Some(&Status::default())).await, Health::ready("1 broker serves"));
    let status = fixture.cluster.status.unwrap();
    assert_eq!((status.standby.is_none(), status.conditions.len()), (true, 0));
}
