use crds::Reason;
use crds::streams_app::resource::StreamsApp;
use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetSpec};
use k8s_openapi::api::core::v1::Pod;

use super::super::dereference::{Live, Topics};
use super::super::validate::validate;
use super::{Children, build};
use crate::config::AppProblem;
use crate::kubernetes::Health;
use crate::reconciler::references::ResolvedCluster;

fn app(change: impl FnOnce(&mut serde_json::Value)) -> StreamsApp {
    let mut object = serde_json::json!({
        "apiVersion": crds::API_VERSION, "kind": "StreamsApp",
        "metadata": {"name": "word-count", "namespace": "shop", "uid": "u-1"},
        "spec": {
            "clusterRef": {"name": "demo"},
            "sources": [{"name": "lines", "topic": "lines", "key": "string", "value": "string"}],
            "pipelines": [{
                "name": "count-words", "from": "lines",
                "steps": [{"name": "by-word", "groupBy": {"key": "value"}}, {"name": "counts", "count": {}}],
                "to": {"topic": "word-counts", "key": "string", "value": "long"}}],
            "tests": [{"name": "t", "input": [{"from": "lines", "value": "a"}], "expect": []}]}});
    change(&mut object);
    serde_json::from_value(object).unwrap()
}

fn live(topics: Topics) -> Live {
    let cluster = ResolvedCluster {
        remote: None,
        address: "demo-kafka.shop.svc:9092".into(),
        ready: true,
        is_serving: true,
        deleting: false,
        hold: None,
        recovery_point: None,
        is_standby: false,
        failover: None,
        reason: String::new(),
        stalled: false,
        default_replicas: 1,
    };
    Live { cluster: Some(cluster), topics, ..Default::default() }
}

fn children(app: &StreamsApp) -> Children {
    build(&validate(app, &live(Topics::Present), "vltava:1", |_| Vec::new()).unwrap())
}

#[test]
fn sql_with_an_image_is_passed_to_the_workers() {
    let app = app(|app| {
        app["spec"] =
            serde_json::json!({"clusterRef": {"name": "demo"}, "image": "vltava:2", "sql": "text"});
    });
    let desired = validate(&app, &live(Topics::Present), "vltava:1", |_| Vec::new()).unwrap();
    assert!(!desired.has_own_topology);
    assert!(desired.app.contains(r#""sql": "text""#), "{}", desired.app);
}

#[test]
fn app_file_omits_operator_fields() {
    let children = children(&app(|_| ()));
    let text = &children.shared.config.unwrap().data.unwrap()["app.yaml"];
    let object: serde_json::Value = serde_json::from_str(text).unwrap();
    assert_eq!(object["spec"]["applicationId"], "word-count");
    assert_eq!(
        object["spec"]["pipelines"][0]["steps"][1],
        serde_json::json!({"name": "counts", "count": {}})
    );
    for field in ["replicas", "tests", "storage"] {
        assert!(object["spec"].get(field).is_none(), "{field}");
    }
}

#[test]
fn workers_get_one_key_of_registry_secret() {
    let registry = serde_json::json!({"url": "http://r", "credentialsSecret": "login"});
    let set = children(&app(|o| o["spec"]["schemaRegistry"] = registry)).set;
    let env = set.spec.unwrap().template.spec.unwrap().containers.remove(0).env.unwrap();
    let expected = serde_json::json!({"name": "VLTAVA_SCHEMA_REGISTRY_USER_INFO",
        "valueFrom": {"secretKeyRef": {"name": "login", "key": "basic.auth.user.info"}}});
    assert_eq!(serde_json::json!(env.last()), expected);
}

#[test]
fn workers_get_one_key_of_lookup_secret() {
    let lookup = serde_json::json!({"value": "result", "credentialsSecret": "shop-db"});
    let step = serde_json::json!({"name": "customer", "lookup": lookup});
    let set = children(&app(|o| o["spec"]["pipelines"][0]["steps"][0] = step)).set;
    let env = set.spec.unwrap().template.spec.unwrap().containers.remove(0).env.unwrap();
    let expected = serde_json::json!({"name": "VLTAVA_LOOKUP_SHOP_DB",
        "valueFrom": {"secretKeyRef": {"name": "shop-db", "key": "lookup.credentials"}}});
    assert_eq!(serde_json::json!(env.last()), expected);
}

#[test]
fn only_edited_app_gets_new_default_image() {
    let running = Live { set: Some(children(&app(|_| ())).set), ..live(Topics::Present) };
    let image = |app| validate(&app, &running, "vltava:2", |_| Vec::new()).unwrap().image.name;
    assert_eq!(image(app(|o| o["spec"]["replicas"] = 3.into())), "vltava:1");
    assert_eq!(image(app(|o| o["spec"]["sources"][0]["topic"] = "other".into())), "vltava:2");
}

#[test]
fn edit_stops_all_workers_before_it_starts_any() {
    let version = |topic: &str, replicas: i32| {
        app(|o| {
            (o["spec"]["sources"][0]["topic"], o["spec"]["replicas"]) =
                (topic.into(), replicas.into());
        })
    };
    let pass = |app: &StreamsApp, set: &StatefulSet, pods_of: &[&StatefulSet]| {
        let metadata = |set: &&StatefulSet| set.spec.clone().unwrap().template.metadata.unwrap();
        let pods =
            pods_of.iter().map(|set| Pod { metadata: metadata(set), ..Pod::default() }).collect();
        let live = Live { set: Some(set.clone()), pods, ..live(Topics::Present) };
        build(&validate(app, &live, "vltava:1", |_| Vec::new()).unwrap()).set
    };
    let replicas = |set: &StatefulSet| set.spec.as_ref().unwrap().replicas.unwrap();
    let old = children(&version("a", 2)).set;
    assert_eq!(replicas(&pass(&version("a", 3), &old, &[&old, &old])), 3);
    for desired in [1, 2] {
        let edited = version("b", desired);
        let stopped = pass(&edited, &old, &[&old, &old]);
        assert_eq!(replicas(&stopped), 0);
        assert_eq!(replicas(&pass(&edited, &stopped, &[&old])), 0);
        assert_eq!(replicas(&pass(&edited, &stopped, &[])), desired);
    }
    let lone = children(&version("a", 1)).set;
    assert_eq!(replicas(&pass(&version("b", 1), &lone, &[&lone])), 1);
}

#[test]
fn pipeline_edit_restarts_workers_but_scaling_does_not() {
    let template = |app: &StreamsApp| children(app).set.spec.unwrap().template;
    let before = template(&app(|_| ()));
    assert_eq!(template(&app(|o| o["spec"]["replicas"] = 3.into())), before);
    assert_eq!(template(&app(|o| o["spec"]["tests"] = serde_json::json!([]))), before);
    assert_ne!(
        template(&app(|o| o["spec"]["pipelines"][0]["steps"][0]["groupBy"]["key"] = "key".into())),
        before
    );
}

#[test]
fn reports_missing_topics() {
    let reject = |topics| match validate(&app(|_| ()), &live(topics), "vltava:1", |_| Vec::new()) {
        Err(health) => health,
        Ok(_) => panic!("not rejected"),
    };
    let unknown = reject(Topics::Missing { declared: vec![], unknown: vec!["lines".into()] });
    assert!(matches!(unknown, Health::Stalled(Reason::TopicNotFound, _)));
    assert!(unknown.message().contains("no topic lines"));
    let declared = reject(Topics::Missing { declared: vec!["lines".into()], unknown: vec![] });
    assert!(matches!(declared, Health::Reconciling(Reason::WaitingForTopic, _)));
}

#[test]
fn rejects_app_that_does_not_compile() {
    let check = |spec: &serde_json::Value| {
        let text = spec["pipelines"][0]["steps"][0]["groupBy"]["key"].as_str().unwrap_or_default();
        let problem =
            |path: &str| AppProblem { path: path.into(), message: format!("unknown name {text}") };
        vec![problem("pipelines[0].steps[0].groupBy.key"), problem("pipelines[0].to")]
    };
    let health = validate(&app(|_| ()), &live(Topics::Present), "vltava:1", check).unwrap_err();
    let text = "spec.pipelines[0].steps[0].groupBy.key: unknown name value (and 1 more)";
    assert_eq!(health, Health::invalid_spec(text));
}

#[test]
fn only_an_app_with_a_queryable_store_listens_for_queries() {
    let args = |children: Children| {
        let mut pod = children.set.spec.unwrap().template.spec.unwrap();
        pod.containers.remove(0).args.unwrap().join(" ")
    };
    let plain = children(&app(|_| ()));
    assert_eq!(plain.shared.services.len(), 1);
    assert!(!args(plain).contains("--query"));
    let queried = children(&app(|o| o["spec"]["pipelines"][0]["steps"][1]["query"] = true.into()));
    let name = queried.shared.services[1].metadata.name.as_deref();
    assert_eq!(name, Some("word-count-query"));
    let flags = "--query-listen=0.0.0.0:7070 --query-advertise=$(POD_NAME).word-count-streams.shop.svc:7070";
    assert!(args(queried).ends_with(flags));
}

/// Returns the StatefulSet after changing an app with two running workers.
fn after(before: &StreamsApp, changed: &StreamsApp) -> StatefulSetSpec {
    let set = children(before).set;
    let metadata = set.spec.clone().unwrap().template.metadata.unwrap();
    let pods = vec![Pod { metadata, ..Pod::default() }; 2];
    let live = Live { set: Some(set), pods, ..live(Topics::Present) };
    build(&validate(changed, &live, "vltava:1", |_| Vec::new()).unwrap()).set.spec.unwrap()
}

#[test]
fn image_or_resource_change_uses_rolling_update() {
    let with = |field: &str, value: serde_json::Value| {
        app(|o| (o["spec"]["replicas"], o["spec"][field]) = (2.into(), value))
    };
    let before = with("replicas", 2.into());
    let resources = serde_json::json!({"limits": {"memory": "2Gi"}});
    for changed in [with("image", "vltava:2".into()), with("resources", resources)] {
        let set = after(&before, &changed);
        assert_ne!(set.template, after(&before, &before).template);
        assert_eq!((set.replicas, set.min_ready_seconds), (Some(2), Some(10)));
        let strategy = serde_json::to_value(set.update_strategy).unwrap();
        assert_eq!(strategy, serde_json::json!({"type": "RollingUpdate"}));
        let probe = set.template.spec.unwrap().containers.remove(0).readiness_probe.unwrap();
        assert_eq!(probe.http_get.unwrap().path.as_deref(), Some("/readyz"));
    }
}

#[test]
fn built_in_topology_skips_compilation_and_image_change_stops_all_workers() {
    let own = |image: &str| {
        app(|o| {
            o["spec"] =
                serde_json::json!({"clusterRef": {"name": "demo"}, "replicas": 2, "image": image});
        })
    };
    let reject_all = |_: &_| vec![AppProblem { path: "sources".into(), message: "none".into() }];
    let built = build(&validate(&own("own:1"), &live(Topics::Present), "v:1", reject_all).unwrap());
    assert_eq!(built.shared.services.len(), 2);
    let worker = built.set.spec.unwrap().template.spec.unwrap().containers.remove(0);
    assert_eq!(worker.image.as_deref(), Some("own:1"));
    assert_eq!(worker.args.unwrap()[..2], ["streams", "--application-id=word-count"]);
    assert_eq!(after(&own("own:1"), &own("own:1")).replicas, Some(2));
    assert_eq!(after(&own("own:1"), &own("own:2")).replicas, Some(0));
}
