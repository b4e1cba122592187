use serde_json::{Value, json};

use super::*;

fn connector(name: &str, uid: &str, mut spec: Value) -> Connector {
    spec["class"] = json!("FileStreamSink");
    let metadata = json!({"name": name, "namespace": "shop", "uid": uid});
    let object = json!({"apiVersion": crds::API_VERSION, "kind": "Connector", "metadata": metadata, "spec": spec});
    serde_json::from_value(object).unwrap()
}

fn with_workers(uid: &str, replicas: i32) -> Connector {
    let workers = json!({"clusterRef": {"name": "demo"}, "replicas": replicas});
    connector("out", uid, json!({"workers": workers}))
}

fn new_connect() -> Connect {
    connect_to_write(&with_workers("u", 1), None).unwrap()
}

#[test]
fn connector_annotations_mount_no_secrets() {
    let mut object = with_workers("u", 1);
    object.annotations_mut().insert(crds::connect::SECRETS.to_owned(), "shop".to_owned());
    assert_eq!(connect_to_write(&object, None), Some(new_connect()));
    assert!(new_connect().annotations().is_empty());
}

#[test]
fn update_preserves_externally_set_fields() {
    let mut existing = new_connect();
    existing.annotations_mut().insert(crds::connect::SECRETS.to_owned(), "shop".to_owned());
    existing.spec.image = Some("mine:1".to_owned());
    existing.spec.config.insert("offset.flush.interval.ms".to_owned(), "5".to_owned());
    assert_eq!(connect_to_write(&with_workers("u", 1), Some(&existing)), None);
    let changed = connect_to_write(&with_workers("u", 2), Some(&existing));
    existing.spec.replicas = 2;
    assert_eq!(changed, Some(existing));
}

#[test]
fn keeps_connect_placement_unless_overridden() {
    let mut existing = new_connect();
    existing.spec.pod = serde_json::from_value(json!({"nodeSelector": {"pool": "a"}})).unwrap();
    assert_eq!(connect_to_write(&with_workers("u", 1), Some(&existing)), None);
    let workers = json!({"clusterRef": {"name": "demo"}, "replicas": 1, "pod": {}});
    let without_placement = connector("out", "u", json!({"workers": workers}));
    assert_eq!(connect_to_write(&without_placement, Some(&existing)), Some(new_connect()));
}

#[test]
fn recreated_connector_gets_new_config_topic() {
    let recreated = connect_to_write(&with_workers("later", 1), None).unwrap();
    assert_eq!(new_connect().spec.config[CONFIG_TOPIC], "connect-out-workers-configs-u");
    assert_eq!(recreated.spec.config[CONFIG_TOPIC], "connect-out-workers-configs-later");
}

#[test]
fn only_its_owner_uses_or_changes_a_connect() {
    let mut unowned = new_connect();
    unowned.metadata.owner_references = None;
    unowned.metadata.labels = None;
    let non_owner = connector("in", "v", json!({"connectRef": {"name": "out-workers"}}));
    for (object, connect, reason) in [
        (with_workers("u", 1), new_connect(), None),
        (with_workers("u", 2), unowned.clone(), Some(Reason::Conflict)),
        (with_workers("later", 2), new_connect(), Some(Reason::ConnectNotReady)),
        (non_owner.clone(), new_connect(), Some(Reason::Conflict)),
        (non_owner, unowned, None),
    ] {
        assert_eq!(ownership_conflict(&object, &connect).map(|health| health.reason()), reason);
        assert_eq!(connect_to_write(&object, Some(&connect)), None);
    }
}

#[test]
fn connector_reflects_current_status_of_its_connect() {
    let message = |health: Health, generation| {
        let now = k8s_openapi::apimachinery::pkg::apis::meta::v1::Time(Default::default());
        let mut connect = new_connect();
        connect.metadata.generation = Some(2);
        let status = connect.status.insert(crds::ConnectStatus::default());
        status.observed_generation = Some(generation);
        status.conditions = health.conditions(&[], Some(generation), now);
        unready_health(&with_workers("u", 1), &connect)
    };
    let stalled = || Health::stalled(Reason::ClusterNotFound, "no Cluster");
    let propagated = Health::stalled(Reason::ConnectNotReady, "Connect out-workers: no Cluster");
    assert_eq!(message(stalled(), 2), Some(propagated));
    assert_eq!(message(Health::ready("1 worker serves"), 2), None);
    for stale in [stalled(), Health::ready("1 worker serves")] {
        assert!(matches!(message(stale, 1), Some(Health::Reconciling(..))));
    }
}
