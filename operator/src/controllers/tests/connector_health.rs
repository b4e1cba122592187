//! Connectors that run without moving data, or whose configuration is rejected.

use crds::connector::resource::Connector;

use super::connectors::{api_with_worker, create};
use super::*;

#[tokio::test]
async fn blocked_task_on_any_worker_makes_connector_unready() {
    let (api, worker, ctx) = api_with_worker().await;
    create(&api, &ctx, "out").await;
    edit(&api, &path::<Connect>("demo"), |connect| connect["status"]["replicas"] = json!(2));
    let annotations = json!({crds::connector::details::AUTO_RESTART: "true"});
    edit(&api, &path::<Connector>("out"), |out| out["metadata"]["annotations"] = annotations);
    for (message, reason) in [
        ("password authentication failed; trying again", "ConnectorFailed"),
        ("stalled: no progress for 60s or more in flushing the sink", "ConnectorFailed"),
        ("starting: opening partitions in the sink", "ConnectorStarting"),
        ("waits for the file a, which does not exist", "Ready"),
    ] {
        worker.set_message("demo-connect-1", message);
        let connector = reconciled::<Connector>(&api, &ctx, "out").await;
        assert_eq!(condition(&connector, "Ready").1, reason);
        assert!(ready_message(&connector).ends_with(message));
    }
    assert_eq!(worker.requests(), [""; 0], "the task retries without a restart");
}

#[tokio::test]
async fn state_applies_although_configuration_is_rejected() {
    let (api, _worker, ctx) = api_with_worker().await;
    create(&api, &ctx, "in").await;
    for state in ["stopped", "running"] {
        edit(&api, &path::<Connector>("in"), |connector| {
            connector["spec"]["state"] = json!(state);
            connector["spec"]["config"]["file"] = json!(crate::testing::REJECTED);
        });
        reconciled::<Connector>(&api, &ctx, "in").await;
        let connector = reconciled::<Connector>(&api, &ctx, "in").await;
        assert_eq!(connector["status"]["state"], state.to_uppercase());
        assert_eq!(stalled(&connector).as_deref(), Some("ConnectorRefused"));
        assert!(ready_message(&connector).contains("keeps its previous configuration"));
    }
}

#[tokio::test]
async fn sink_does_not_take_group_of_another_connect() {
    let (api, worker, ctx) = api_with_worker().await;
    let spec = json!({"connectRef": {"name": "demo"}, "class": "FileStreamSink",
        "config": {"topics": "a"}});
    api.put(&path::<Connector>("out"), object("Connector", "out", spec));
    for (cluster, expected) in [("demo", Some("Conflict")), ("other", None)] {
        let spec = json!({"clusterRef": {"name": cluster}});
        api.put(&path::<Connect>("out"), object("Connect", "out", spec));
        let connector = reconciled::<Connector>(&api, &ctx, "out").await;
        assert_eq!(stalled(&connector).as_deref(), expected);
        assert_eq!(worker.get("out").is_some(), expected.is_none());
    }
}
