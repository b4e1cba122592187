//! Ordinary mistakes in and around a cluster with one broker.

use k8s_openapi::jiff::Timestamp;

use super::*;
use crate::reconciler::Context;

const PREFLIGHT_POD: &str = "/api/v1/namespaces/shop/pods/demo-preflight";

/// Creates the Cluster `demo` with a ready pod.
pub(super) async fn single_broker() -> (FakeApi, Context) {
    let (api, mut ctx) = FakeApi::start().await;
    ctx.kafka = KafkaClients::with_retry_timeout(1);
    api.put(&path::<Cluster>("demo"), object("Cluster", "demo", json!({})));
    pass(&api, &ctx).await;
    start_pods(&api, 0..1, None);
    pass(&api, &ctx).await;
    api.writes();
    (api, ctx)
}

async fn pass(api: &FakeApi, ctx: &Context) -> Value {
    reconciled::<Cluster>(api, ctx, "demo").await
}

#[tokio::test]
async fn reverts_scaling_of_broker_stateful_set_even_if_spec_is_invalid() {
    let (api, ctx) = single_broker().await;
    for (replicas, spec) in [(0, json!({})), (2, json!({"config": {"node.id": "1"}}))] {
        change(&api, "/spec", spec);
        edit(&api, SET, |set| set["spec"]["replicas"] = json!(replicas));
        pass(&api, &ctx).await;
        assert_eq!(api.get(SET).unwrap()["spec"]["replicas"], 1);
    }
}

#[tokio::test]
async fn broker_keeps_running_while_its_next_pod_is_rejected() {
    let (api, ctx) = single_broker().await;
    change(&api, "/spec", json!({"brokers": {"resources": {"requests": {"memory": "2Gi"}}}}));
    for rejection in [
        "maximum memory usage per Container is 1Gi",
        "exceeded quota: q, requested: memory=2Gi, used: memory=256Mi, limited: memory=1Gi",
    ] {
        api.reject_pods(Some(rejection));
        let cluster = pass(&api, &ctx).await;
        assert!(stalled(&cluster).is_some() && ready_message(&cluster).contains(rejection));
        assert_eq!(sets(&api.writes()), [""; 0]);
    }
    // The new pod fits once the old one is gone.
    api.reject_pods(Some(
        "exceeded quota: q, requested: pods=1,requests.memory=2Gi, \
         used: pods=1,requests.memory=256Mi, limited: pods=1,requests.memory=2Gi",
    ));
    pass(&api, &ctx).await;
    assert_eq!(sets(&api.writes()), ["demo-0"]);
}

#[tokio::test]
async fn only_broker_keeps_running_until_its_next_image_has_run() {
    let (api, ctx) = single_broker().await;
    let attempt = async |image: &str, state: Value| {
        change(&api, "/spec", json!({"image": image}));
        for _ in 0..2 {
            pass(&api, &ctx).await;
        }
        assert_eq!(api.get(PREFLIGHT_POD).unwrap()["spec"]["containers"][0]["image"], image);
        assert_eq!(sets(&api.writes()), [""; 0]);
        edit(&api, PREFLIGHT_POD, |pod| {
            pod["status"] = json!({"containerStatuses": [{"state": state}]});
        });
        pass(&api, &ctx).await
    };
    let cluster = attempt("vltvaa:2", json!({"waiting": {"reason": "ErrImagePull"}})).await;
    assert_eq!(stalled(&cluster).as_deref(), Some("PodFailing"));
    attempt("vltava:2", json!({"terminated": {"exitCode": 0}})).await;
    assert_eq!(sets(&api.writes()), ["demo-0"]);
    pass(&api, &ctx).await;
    assert_eq!(api.get(PREFLIGHT_POD), None);
}

#[tokio::test]
async fn replaces_restored_trial_pod() {
    let (api, ctx) = single_broker().await;
    change(&api, "/spec", json!({"image": "vltava:2"}));
    for _ in 0..2 {
        pass(&api, &ctx).await;
    }
    edit(&api, PREFLIGHT_POD, |pod| pod["metadata"]["ownerReferences"] = json!([]));
    assert_eq!(stalled(&pass(&api, &ctx).await), None);
    assert_eq!(api.get(PREFLIGHT_POD).unwrap()["metadata"]["ownerReferences"][0]["name"], "demo");
}

#[tokio::test]
async fn only_broker_keeps_running_while_no_node_has_its_next_requests() {
    let (api, ctx) = single_broker().await;
    edit(&api, "/api/v1/namespaces/shop/pods/demo-0-0", |pod| {
        pod["spec"]["containers"][0]["resources"] = json!({"requests": {"cpu": "100m"}});
    });
    let attempt = async |resources: Value, increase: &str, status: Value| {
        change(&api, "/spec", json!({"brokers": {"resources": resources}}));
        for _ in 0..2 {
            pass(&api, &ctx).await;
        }
        let trial = api.get(PREFLIGHT_POD).unwrap();
        assert_eq!(trial["spec"]["containers"][0]["resources"]["requests"]["cpu"], increase);
        assert_eq!(sets(&api.writes()), [""; 0]);
        edit(&api, PREFLIGHT_POD, |pod| pod["status"] = status);
        pass(&api, &ctx).await
    };
    for typo in [json!({"requests": {"cpu": "500"}}), json!({"limits": {"cpu": "500"}})] {
        let pending = json!({"conditions": [{"type": "PodScheduled", "status": "False"}]});
        let cluster = attempt(typo, "499900m", pending).await;
        assert_eq!(stalled(&cluster).as_deref(), Some("PodFailing"));
    }
    let exited = json!({"containerStatuses": [{"state": {"terminated": {"exitCode": 0}}}]});
    attempt(json!({"requests": {"cpu": "500m"}}), "400m", exited).await;
    assert_eq!(sets(&api.writes()), ["demo-0"]);
}

#[tokio::test]
async fn annotation_skips_preflight_that_a_policy_rejects() {
    let (api, ctx) = single_broker().await;
    api.reject_pods(Some("only built-in controllers may create pods"));
    change(&api, "/spec", json!({"image": "vltava:2"}));
    assert!(ready_message(&pass(&api, &ctx).await).contains("vltava.dev/skip-preflight=true"));
    assert_eq!(sets(&api.writes()), [""; 0]);
    edit(&api, &path::<Cluster>("demo"), |cluster| {
        cluster["metadata"]["annotations"] = json!({"vltava.dev/skip-preflight": "true"});
    });
    pass(&api, &ctx).await;
    assert_eq!(sets(&api.writes()), ["demo-0"]);
}

#[tokio::test]
async fn stalls_if_pod_cannot_be_created_without_intervention() {
    let (api, ctx) = single_broker().await;
    api.remove("/api/v1/namespaces/shop/pods/demo-0-0");
    for (cause, is_stalled) in [
        ("pods is forbidden: failed quota: q: must specify limits.cpu", true),
        ("Pod is invalid: must be less than or equal to memory limit", true),
        (r#"storageclass.storage.k8s.io "fats" not found"#, true),
        ("pods is forbidden: error looking up service account shop/demo-broker", false),
        ("etcdserver: request timed out", false),
    ] {
        let event = json!({"metadata": {}, "type": "Warning", "message": cause,
            "involvedObject": {"kind": "StatefulSet", "name": "demo-0"},
            "lastTimestamp": Timestamp::now().to_string()});
        api.put("/api/v1/namespaces/shop/events/e", event);
        let cluster = pass(&api, &ctx).await;
        assert!(ready_message(&cluster).ends_with(cause));
        assert_eq!(stalled(&cluster).is_some(), is_stalled, "{cause}");
    }
}

#[tokio::test]
async fn reports_volume_that_differs_from_spec() {
    let (api, _worker, ctx) = connectors::api_with_worker().await;
    let claim = "/api/v1/namespaces/shop/persistentvolumeclaims/data-demo-connect-0";
    let error = json!({"type": "ControllerResizeError", "status": "True", "message": "disk quota"});
    for (status, expected, is_stalled) in [
        (json!({"conditions": [error]}), "disk quota", true),
        (json!({"allocatedResourceStatuses": {"storage": "NodeResizeInfeasible"}}), "Node", true),
        (json!({"capacity": {"storage": "1Gi"}}), "has 1Gi of 10Gi", false),
    ] {
        edit(&api, claim, |claim| claim["status"] = status);
        let connect = reconciled::<Connect>(&api, &ctx, "demo").await;
        assert!(ready_message(&connect).contains(expected), "{connect}");
        assert_eq!(stalled(&connect).is_some(), is_stalled);
    }
    let bound = json!({"capacity": {"storage": "10Gi"}});
    edit(&api, claim, |claim| claim["status"] = bound);
    edit(&api, claim, |claim| claim["spec"]["storageClassName"] = json!("standard"));
    for (class, ending) in [("standard", "serves"), ("fast", "instead of fast")] {
        let storage = json!({"storageClassName": class});
        edit(&api, &path::<Connect>("demo"), |connect| connect["spec"]["storage"] = storage);
        let connect = reconciled::<Connect>(&api, &ctx, "demo").await;
        assert!(ready_message(&connect).ends_with(ending), "{connect}");
    }
}

#[tokio::test]
async fn invalid_config_is_reported_before_broker_is_stopped() {
    let (api, mut ctx) = single_broker().await;
    ctx.check_broker_config =
        Some(|config| config.keys().map(|key| format!("bad {key}")).collect());
    let spec = json!({"config": {"log.retention.hour": 5}});
    let preview = warnings(&api, &ctx, "/spec", spec.clone()).await;
    assert!(preview[0].as_str().unwrap().contains("bad log.retention.hour"), "{preview}");

    change(&api, "/spec", spec);
    // The broker keeps its image when the operator is upgraded.
    for image in ["vltava:1", "vltava:2"] {
        ctx.config.image = image.to_owned();
        assert_eq!(stalled(&pass(&api, &ctx).await).as_deref(), Some("InvalidSpec"));
        assert!(!api.writes().iter().any(|at| at == SET || at.ends_with("broker-config")));
    }
    edit(&api, &path::<Cluster>("demo"), |cluster| cluster["spec"]["image"] = json!("newer:1"));
    assert_eq!(stalled(&pass(&api, &ctx).await), None);
}
