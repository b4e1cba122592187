//! `spec.pod` has the same effect on every workload.

use crds::SchemaRegistry;

use super::*;
use crate::workload::PodExtras;

pub(super) fn settings() -> Value {
    json!({
        "securityContext": {"runAsUser": 1234},
        "containerSecurityContext": {"readOnlyRootFilesystem": false},
        "serviceAccount": {"name": "own"},
        "env": [{"name": "RUST_LOG", "value": "debug"}],
        "volumes": [{"name": "share", "emptyDir": {}}],
        "volumeMounts": [{"name": "share", "mountPath": "/var/lib/vltava/files"}],
        "initContainers": [{"name": "prepare", "image": "i"}],
        "sidecars": [{"name": "agent", "image": "i", "resources": {"limits": {"cpu": "1"}}}],
    })
}

/// Asserts that a pod spec has [`settings`] and that everything else in it is reserved.
pub(super) fn check(pod: &Value) {
    let context = &pod["securityContext"];
    assert_eq!((&context["runAsUser"], &context["runAsNonRoot"]), (&json!(1234), &json!(true)));
    assert_eq!(context["fsGroupChangePolicy"], "Always");
    assert_eq!(pod["serviceAccountName"], "own");
    let [main] = &pod["containers"].as_array().unwrap()[..] else { panic!("{pod}") };
    assert_eq!(main["securityContext"]["readOnlyRootFilesystem"], false);
    assert_eq!(main["securityContext"]["allowPrivilegeEscalation"], false);
    let [sidecar, init] = [0, 1].map(|index| &pod["initContainers"][index]);
    assert_eq!((&sidecar["name"], &sidecar["restartPolicy"]), (&json!("agent"), &json!("Always")));
    assert_eq!(*init, settings()["initContainers"][0]);
    for (field, owner) in [("volumes", pod), ("volumeMounts", main), ("env", main)] {
        let (added, own) = owner[field].as_array().unwrap().split_last().unwrap();
        assert_eq!(*added, settings()[field][0]);
        // Users may override the allocator's options.
        for item in own.iter().filter(|item| item["name"] != "MIMALLOC_ALLOW_THP") {
            let colliding = serde_json::from_value(json!({field: [item]})).unwrap();
            assert!(PodExtras::of(Some(&colliding)).is_err(), "{item} is not reserved");
        }
    }
}

async fn check_kind<K: Reconcile>(mut spec: Value, set: &str) {
    let (api, ctx) = FakeApi::start().await;
    users::put_cluster(&api, "disabled");
    spec["pod"] = settings();
    api.put(&path::<K>("x"), object(K::KIND, "x", spec));
    reconciled::<K>(&api, &ctx, "x").await;
    check(&api.get(&SET.replace("demo-0", set)).unwrap()["spec"]["template"]["spec"]);
}

#[tokio::test]
async fn settings_extend_the_defaults_of_every_kind() {
    let workers = json!({"clusterRef": {"name": "main"}, "image": "own:1"});
    let connect = json!({"clusterRef": {"name": "main"}, "replicas": 2});
    check_kind::<Cluster>(json!({}), "x-0").await;
    check_kind::<Connect>(connect, "x-connect").await;
    check_kind::<SchemaRegistry>(workers.clone(), "x-registry").await;
    check_kind::<StreamsApp>(workers, "x-streams").await;
}
