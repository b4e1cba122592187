//! Restores of a whole namespace, and of parts of it.

use crds::connector::resource::Connector;
use crds::user::resource::User;

use super::invalid_specs::single_broker;
use super::users::SECRETS;
use super::*;

/// Recreates all objects as Velero does: with new UIDs, and without owners and statuses.
pub(super) fn restore(api: &FakeApi) {
    for (path, mut object) in api.objects() {
        object.as_object_mut().unwrap().remove("status");
        object["metadata"]["uid"] = json!(format!("restored-{}", path.rsplit('/').next().unwrap()));
        object["metadata"].as_object_mut().unwrap().remove("ownerReferences");
        api.put(&path, object);
    }
}

#[tokio::test]
async fn connector_adopts_its_restored_workers_unchanged() {
    let (api, ctx) = FakeApi::start().await;
    let spec = json!({"class": "FileStreamSink", "workers": {"clusterRef": {"name": "main"}}});
    api.put(&path::<Connector>("out"), object("Connector", "out", spec));
    reconciled::<Connector>(&api, &ctx, "out").await;
    let before = api.get(&path::<Connect>("out-workers")).unwrap();
    restore(&api);
    for _ in 0..2 {
        assert_eq!(stalled(&reconciled::<Connector>(&api, &ctx, "out").await), None);
    }
    let after = api.get(&path::<Connect>("out-workers")).unwrap();
    assert_eq!(after["metadata"]["ownerReferences"][0]["uid"], "restored-out");
    assert_eq!(after["spec"], before["spec"]);
}

#[tokio::test]
async fn restoring_only_volumes_keeps_cluster_protected() {
    let handwritten = json!({"metadata": {"name": "demo-identity", "namespace": "shop"},
        "data": {"clusterId": "a", "voters": "0"}});
    for config_map in [None, Some(handwritten)] {
        let (api, ctx) = single_broker().await;
        let objects = api.objects();
        objects.keys().filter(|at| !at.contains("volumeclaims")).for_each(|at| api.remove(at));
        if let Some(config_map) = config_map {
            api.put(identity::IDENTITY, config_map);
        }
        api.put(&path::<Cluster>("demo"), object("Cluster", "demo", json!({})));
        let cluster = reconciled::<Cluster>(&api, &ctx, "demo").await;
        assert_eq!(cluster["status"]["security"]["mode"], "required");
        assert!(api.get(SET).unwrap().to_string().contains("StandardAuthorizer"));
    }
}

#[tokio::test]
async fn missing_or_outdated_ca_changes_nothing() {
    let key = format!("{SECRETS}/demo-authority-key");
    for outdated in [single_broker().await.0.get(&key), None] {
        let (api, ctx) = single_broker().await;
        let current = api.get(&key).unwrap();
        let spec = json!({"clusterRef": {"name": "demo"}, "authentication": {"type": "tls"}});
        api.put(&path::<User>("app"), object("User", "app", spec));
        match outdated {
            Some(secret) => api.put(&key, secret),
            None => api.remove(&key),
        }
        let cluster = reconciled::<Cluster>(&api, &ctx, "demo").await;
        assert_eq!(stalled(&cluster).as_deref(), Some("IdentityLost"));
        let user = reconciled::<User>(&api, &ctx, "app").await;
        assert!(ready_message(&user).contains("IdentityLost"), "{user}");
        assert!(!api.writes().iter().any(|at| at.contains("/secrets/") || at.ends_with("demo-ca")));

        api.put(&key, current);
        assert_eq!(stalled(&reconciled::<Cluster>(&api, &ctx, "demo").await), None);
    }
}

#[tokio::test]
async fn user_never_adopts_secret_of_cluster() {
    let (api, ctx) = single_broker().await;
    for name in ["demo-authority-key", "demo-broker-tls"] {
        edit(&api, &format!("{SECRETS}/{name}"), |s| s["metadata"]["ownerReferences"] = json!([]));
        let spec = json!({"clusterRef": {"name": "demo"}, "authentication": {"type": "tls"}});
        api.put(&path::<User>(name), object("User", name, spec));
        let user = reconciled::<User>(&api, &ctx, name).await;
        let message = ready_message(&user);
        assert!(
            message.contains("belongs to Cluster demo") && !message.contains("delete"),
            "{user}"
        );
    }
}
