//! Workers that could not do their work if they logged in stay as they are.

use crds::streams_app::resource::StreamsApp;

use super::*;

fn is_refused(object: &Value, why: &str) -> bool {
    condition(object, "Stalled").1 == "InvalidSpec" && object["status"].to_string().contains(why)
}

#[tokio::test]
async fn a_connect_waits_for_the_topics_of_connectors_that_were_made_over_rest() {
    let (api, ctx) = FakeApi::start().await;
    let (workers, connect) = FakeWorker::start().await;
    let ctx = Context { connect, ..ctx };
    let with = async |mut spec: Value| {
        spec["clusterRef"] = json!({"name": "main"});
        api.put(&path::<Connect>("x"), object("Connect", "x", spec));
        pass::<Connect>(&api, &ctx, "x").await
    };
    let plain = json!({"config": {"security.protocol": "PLAINTEXT"}});
    put_cluster(&api, "disabled");
    with(plain.clone()).await;
    assert!(api.get(&format!("{SETS}/x-connect")).is_some());
    workers.put("by-hand", json!({"topics": "a"}));

    put_cluster(&api, "optional");
    assert!(is_refused(&with(plain).await, "may not set security.protocol"));
    assert!(is_refused(&with(json!({})).await, "connector by-hand"));
    assert_eq!(api.get(&path::<User>("x-connect")), None);
    with(json!({"access": {"reads": ["a"]}})).await;
    assert!(topics(&api, "x-connect").contains(&"a".to_owned()));
}

#[tokio::test]
async fn an_app_waits_for_the_topics_of_its_own_topology() {
    let (api, ctx) = FakeApi::start().await;
    put_cluster(&api, "optional");
    let mut spec = json!({"clusterRef": {"name": "main"}, "image": "own:1"});
    api.put(&path::<StreamsApp>("x"), object("StreamsApp", "x", spec.clone()));
    assert!(is_refused(&pass::<StreamsApp>(&api, &ctx, "x").await, "spec.access"));
    spec["access"] = json!({"reads": ["a"]});
    api.put(&path::<StreamsApp>("x"), object("StreamsApp", "x", spec));
    pass::<StreamsApp>(&api, &ctx, "x").await;
    assert!(topics(&api, "x-streams").contains(&"a".to_owned()));
}
