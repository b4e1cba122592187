//! The configuration that a Connector reconcile writes or preserves.

use crds::connector::resource::Connector;

use super::connectors::{api_with_worker, create};
use super::*;

fn finalizers(api: &FakeApi, name: &str) -> Value {
    api.get(&path::<Connector>(name)).unwrap()["metadata"]["finalizers"].clone()
}

#[tokio::test]
async fn unmarked_connector_keeps_config_and_gets_finalizer() {
    let (api, worker, ctx) = api_with_worker().await;
    create(&api, &ctx, "in").await;
    assert_eq!(finalizers(&api, "in"), Value::Null);
    // As created by an older release or a user.
    let mut unmarked = worker.get("in").unwrap();
    assert!(unmarked.as_object_mut().unwrap().remove("vltava.dev/object").is_some());
    worker.put("in", unmarked.clone());
    for _ in 0..2 {
        reconcile_object::<Connector>(&guard(&api, "in"), &ctx).await.unwrap();
        assert_eq!(worker.get("in").unwrap(), unmarked, "its tasks would restart");
        assert_eq!(finalizers(&api, "in"), json!(["vltava.dev/cleanup"]));
    }
    // The mark comes with the next change.
    let mut connector = api.get(&path::<Connector>("in")).unwrap();
    connector["spec"]["config"]["file"] = json!("b");
    api.put(&path::<Connector>("in"), connector);
    for _ in 0..2 {
        reconcile_object::<Connector>(&guard(&api, "in"), &ctx).await.unwrap();
    }
    assert_eq!(worker.get("in").unwrap()["vltava.dev/object"], "shop/demo/in");
    assert_eq!(finalizers(&api, "in"), json!([]));
}

#[tokio::test]
async fn keeps_user_created_connector_while_worker_rejects_config() {
    let (api, worker, ctx) = api_with_worker().await;
    let made = json!({"connector.class": "FileStreamSource", "file": "a"});
    worker.put("in", made.clone());
    let config = json!({"file": crate::testing::REJECTED});
    let spec =
        json!({"connectRef": {"name": "demo"}, "class": "FileStreamSource", "config": config});
    api.put(&path::<Connector>("in"), object("Connector", "in", spec));
    reconcile_object::<Connector>(&guard(&api, "in"), &ctx).await.unwrap();
    assert_eq!(worker.get("in").unwrap(), made);
    // Deleting the object therefore keeps the connector.
    assert_eq!(finalizers(&api, "in"), Value::Null);
}

#[tokio::test]
async fn connector_with_redacted_secret_is_ready_and_gets_updates() {
    let (api, worker, ctx) = api_with_worker().await;
    let put = |password: &str| {
        let config = json!({"file": "a", "password": password});
        let spec =
            json!({"connectRef": {"name": "demo"}, "class": "FileStreamSink", "config": config});
        api.put(&path::<Connector>("in"), object("Connector", "in", spec));
    };
    for password in ["first", "second"] {
        put(password);
        for _ in 0..2 {
            reconcile_object::<Connector>(&guard(&api, "in"), &ctx).await.unwrap();
        }
        assert_eq!(worker.get("in").unwrap()["password"], password);
        let connector = api.get(&path::<Connector>("in")).unwrap();
        assert_eq!(condition(&connector, "Ready"), ("True".to_owned(), "Ready".to_owned()));
    }
}

#[tokio::test]
async fn connector_gets_redacted_values_before_it_resumes() {
    let (api, worker, ctx) = api_with_worker().await;
    for password in ["old", "new"] {
        let config = json!({"file": "a", "password": password});
        let spec =
            json!({"connectRef": {"name": "demo"}, "class": "FileStreamSink", "config": config});
        api.put(&path::<Connector>("in"), object("Connector", "in", spec));
        reconcile_object::<Connector>(&guard(&api, "in"), &ctx).await.unwrap();
        assert_eq!(worker.get("in").unwrap()["password"], password);
        worker.set_state("STOPPED");
    }
}
