use crds::Reason;
use crds::connect::resource::Connect;
use crds::connect::{CONFIG_MAPS, SECRETS};
use k8s_openapi::api::core::v1::{Pod, PodSpec};

use super::super::dereference::Live;
use super::super::validate::validate;
use super::{Children, build};
use crate::kubernetes::Health;
use crate::reconciler::references::ResolvedCluster;

fn connect(spec: serde_json::Value) -> Connect {
    let mut spec = spec;
    spec["clusterRef"] = serde_json::json!({"name": "demo"});
    serde_json::from_value(serde_json::json!({
        "apiVersion": crds::API_VERSION, "kind": "Connect",
        "metadata": {"name": "demo", "namespace": "shop", "uid": "u-1"}, "spec": spec}))
    .unwrap()
}

fn live(ready: bool) -> Live {
    let cluster = ResolvedCluster {
        remote: None,
        address: "demo-kafka.shop.svc:9092".into(),
        ready,
        is_serving: ready,
        deleting: false,
        hold: None,
        recovery_point: None,
        is_standby: false,
        failover: None,
        reason: "PodsNotReady".into(),
        stalled: false,
        default_replicas: 1,
    };
    Live { cluster: Some(cluster), ..Default::default() }
}

fn children(spec: serde_json::Value, live: &Live) -> Result<Children, Health> {
    validate(&connect(spec), live, "vltava:1").map(|w| build(&w))
}

#[test]
fn workers_get_bootstrap_address_and_advertised_url() {
    let children = children(serde_json::json!({}), &live(true)).unwrap();
    let pod = children.set.spec.unwrap().template.spec.unwrap();
    let args = pod.containers[0].args.clone().unwrap();
    assert!(args.contains(&"--bootstrap=demo-kafka.shop.svc:9092".to_owned()), "{args:?}");
    assert!(args.contains(
        &"--advertise-url=http://$(POD_NAME).demo-connect-workers.shop.svc:8083".to_owned()
    ));
    let properties = &children.shared.config.unwrap().data.unwrap()["connect.properties"];
    assert!(properties.contains("offset.storage.topic=connect-demo-offsets\n"), "{properties}");
}

#[test]
fn workers_of_recovered_cluster_get_recovery_id() {
    let properties = |live: &Live| {
        let config = children(serde_json::json!({}), live).unwrap().shared.config.unwrap();
        config.data.unwrap()["connect.properties"].clone()
    };
    let mut live = live(true);
    assert!(!properties(&live).contains("recovery.id"));
    live.cluster.as_mut().unwrap().recovery_point = "2027-01-31T09:30:00Z".parse().ok();
    assert!(properties(&live).contains("recovery.id=2027-01-31T09"), "{}", properties(&live));
    live.cluster.as_mut().unwrap().failover = Some(2);
    assert!(properties(&live).contains("Z,failover-2\n"), "{}", properties(&live));
    live.cluster.as_mut().unwrap().recovery_point = None;
    assert!(properties(&live).contains("recovery.id=failover-2\n"), "{}", properties(&live));
}

#[test]
fn spec_overrides_defaults() {
    let config = serde_json::json!({"config": {"config.storage.replication.factor": 3, "offset.flush.interval.ms": 1000}});
    let children = children(config, &live(true)).unwrap();
    let properties = &children.shared.config.unwrap().data.unwrap()["connect.properties"];
    assert!(properties.contains("config.storage.replication.factor=3\n"));
    assert!(properties.contains("offset.flush.interval.ms=1000\n"));
}

#[test]
fn workers_require_ready_cluster_only_to_start() {
    let Err(health) = children(serde_json::json!({}), &live(false)) else {
        panic!("started without brokers")
    };
    assert_eq!(health.reason(), Reason::ClusterNotReady);
    let set = children(serde_json::json!({}), &live(true)).unwrap().set;
    let running = Live { set: Some(set.clone()), ..live(false) };
    assert_eq!(children(serde_json::json!({}), &running).unwrap().set, set);
}

#[test]
fn expands_claim_without_changing_template() {
    let set = children(serde_json::json!({"storage": {"size": "1Gi"}}), &live(true)).unwrap().set;
    let running = Live { set: Some(set.clone()), ..live(true) };
    assert_eq!(
        children(serde_json::json!({"storage": {"size": "2Gi"}}), &running).unwrap().set,
        set
    );
}

fn pod(children: &Children) -> &PodSpec {
    children.set.spec.as_ref().unwrap().template.spec.as_ref().unwrap()
}

#[test]
fn multiple_workers_get_volumes_anti_affinity_and_image_check() {
    let several = children(serde_json::json!({"replicas": 3}), &live(true)).unwrap();
    assert_eq!((several.set.spec.as_ref().unwrap().replicas, several.claims.len()), (Some(3), 3));
    assert!(pod(&several).affinity.is_some());
    assert_eq!(
        pod(&several).init_containers.as_ref().unwrap()[0].image.as_deref(),
        Some("vltava:1")
    );
    // The last one may be given an old image while the others are still stopping.
    let checks = |pods: usize| {
        let live =
            Live { set: Some(several.set.clone()), pods: vec![Pod::default(); pods], ..live(true) };
        pod(&children(serde_json::json!({}), &live).unwrap()).init_containers.is_some()
    };
    assert_eq!([checks(2), checks(1)], [true, false]);
}

#[test]
fn legacy_worker_keeps_template_until_next_restart() {
    let mut set = children(serde_json::json!({}), &live(true)).unwrap().set;
    let first = set.spec.as_mut().unwrap().template.spec.as_mut().unwrap();
    first.affinity = None;
    first.topology_spread_constraints.as_mut().unwrap().remove(0);
    let worker = &mut first.containers[0];
    worker.termination_message_policy = None;
    for probe in [&mut worker.startup_probe, &mut worker.liveness_probe] {
        probe.as_mut().unwrap().http_get.as_mut().unwrap().path = Some("/health".into());
    }
    let running = Live { set: Some(set.clone()), ..live(true) };
    for spec in [serde_json::json!({}), serde_json::json!({"replicas": 3})] {
        assert_eq!(children(spec, &running).unwrap().set, set);
    }
    let upgraded = children(serde_json::json!({"image": "vltava:2"}), &running).unwrap();
    let probe = pod(&upgraded).containers[0].liveness_probe.clone().unwrap();
    assert_eq!(probe.http_get.unwrap().path.as_deref(), Some("/connector-plugins"));
}

#[test]
fn mounts_secrets_and_config_maps_in_allowed_paths() {
    let mut object = connect(serde_json::json!({}));
    let names = [(SECRETS, "db"), (CONFIG_MAPS, "db")];
    object.metadata.annotations = Some(names.map(|(k, v)| (k.to_owned(), v.to_owned())).into());
    let children = build(&validate(&object, &live(true), "vltava:1").unwrap());
    let volume_at = |dir: &str| {
        let mounts = pod(&children).containers[0].volume_mounts.as_ref().unwrap();
        let name = &mounts.iter().find(|mount| mount.mount_path == dir).unwrap().name;
        pod(&children).volumes.iter().flatten().find(|v| v.name == *name).unwrap().clone()
    };
    assert_eq!(volume_at("/mnt/secrets/db").secret.unwrap().secret_name.unwrap(), "db");
    assert_eq!(volume_at("/mnt/config-maps/db").config_map.unwrap().name, "db");
    let properties =
        &children.shared.config.as_ref().unwrap().data.as_ref().unwrap()["connect.properties"];
    assert!(properties.contains("allowed.paths=/mnt/secrets,/mnt/config-maps\n"), "{properties}");
}
