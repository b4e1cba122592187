//! User reconciles. Only the tests in submodules have a broker.

use crds::user::resource::User;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;

use super::*;
use crate::pki::authority::{Authority, Requests, secret_name};
use crate::reconciler::Context;

mod fixture;
mod logins;
mod remote;
mod restored;
mod standby;
mod tenancy;

pub(super) const SECRETS: &str = "/api/v1/namespaces/shop/secrets";

/// A Cluster `main` that is ready in this mode.
pub(super) fn put_cluster(api: &FakeApi, mode: &str) {
    schema_registry::put_cluster(api, "True");
    let mut cluster = api.get(&path::<Cluster>("main")).unwrap();
    let listeners = json!([
        {"name": "scram", "authentication": "scram", "bootstrap": "main-kafka.shop.svc:9093"},
        {"name": "mtls", "authentication": "tls", "bootstrap": "main-kafka.shop.svc:9094"},
    ]);
    if mode != "disabled" {
        cluster["status"]["security"] = json!({"mode": mode, "listeners": listeners});
    }
    api.put(&path::<Cluster>("main"), cluster);
}

/// Creates a new CA for the cluster.
pub(super) fn put_authority(api: &FakeApi) -> Authority {
    let requests = Requests { cluster: "main".into(), ..Requests::default() };
    let authority = Authority::first(&requests, Timestamp::now()).unwrap();
    let secret = json!(authority.secret(Default::default()));
    api.put(&format!("{SECRETS}/{}", secret_name("main")), secret);
    authority
}

pub(super) fn secret(api: &FakeApi, name: &str) -> Option<Secret> {
    api.get(&format!("{SECRETS}/{name}")).map(|secret| serde_json::from_value(secret).unwrap())
}

/// Returns the User after a pass.
pub(super) async fn pass(api: &FakeApi, ctx: &Context, name: &str) -> Value {
    reconcile_object::<User>(&guard(api, name), ctx).await.unwrap();
    api.get(&path::<User>(name)).unwrap()
}

pub(super) fn put_user(api: &FakeApi, mut spec: Value) {
    spec["clusterRef"]["name"] = json!("main");
    api.put(&path::<User>("alice"), object("User", "alice", spec));
}

#[tokio::test]
async fn user_reports_no_effect_on_open_cluster() {
    let (api, ctx) = FakeApi::start().await;
    put_cluster(&api, "disabled");
    put_user(&api, json!({"authentication": {"type": "scram-sha-512"}}));
    let user = pass(&api, &ctx, "alice").await;
    assert_eq!(condition(&user, "Stalled"), ("True".to_owned(), "Unsupported".to_owned()));
    assert_eq!(api.writes(), [format!("{}/status", path::<User>("alice"))]);
}

#[tokio::test]
async fn keeps_foreign_secret_and_deletes_user_without_cluster() {
    let (api, ctx) = FakeApi::start().await;
    put_cluster(&api, "required");
    put_authority(&api);
    let other = json!({"metadata": {"name": "alice", "namespace": "shop"}, "data": {"a": "Yg=="}});
    api.put(&format!("{SECRETS}/alice"), other.clone());
    put_user(&api, json!({"authentication": {"type": "tls"}}));
    let mut user = pass(&api, &ctx, "alice").await;
    assert_eq!(condition(&user, "Stalled"), ("True".to_owned(), "Conflict".to_owned()));
    assert_eq!(user["metadata"]["finalizers"], json!(["vltava.dev/cleanup"]));
    user["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    api.put(&path::<User>("alice"), user);
    api.remove(&path::<Cluster>("main"));
    assert_eq!(pass(&api, &ctx, "alice").await["metadata"]["finalizers"], json!([]));
    assert_eq!(api.get(&format!("{SECRETS}/alice")), Some(other));
}

#[tokio::test]
async fn secret_has_protocol_of_listener_without_tls() {
    let fixture = fixture::Fixture::start().await;
    edit(&fixture.api, &path::<Cluster>("main"), |cluster| {
        cluster["spec"]["listeners"] =
            json!([{"name": "sasl", "type": "internal", "port": 9092, "tls": false}]);
        let listeners = cluster["status"]["security"]["listeners"].as_array_mut().unwrap();
        listeners.push(json!({"name": "sasl", "authentication": "scram", "bootstrap": "a:9092"}));
    });
    put_user(
        &fixture.api,
        json!({"authentication": {"type": "scram-sha-512"}, "listener": "sasl"}),
    );
    let secret = fixture.edit(|_| {}).await;
    let protocol = crate::pki::authority::secret_text(&secret, "security.protocol");
    assert_eq!(protocol, Some("SASL_PLAINTEXT"));
}

#[tokio::test]
async fn hides_cluster_existence_from_other_namespaces() {
    let (api, ctx) = FakeApi::start().await;
    let spec = json!({"clusterRef": {"namespace": "kafka"}, "authentication": {"type": "tls"}});
    put_user(&api, spec);
    let without = pass(&api, &ctx, "alice").await;
    assert_eq!(condition(&without, "Ready").1, "ClusterNotFound");
    let mut cluster = object("Cluster", "main", json!({"security": {"userNamespaces": ["other"]}}));
    cluster["metadata"]["namespace"] = json!("kafka");
    api.put(&path::<Cluster>("main").replace("/shop/", "/kafka/"), cluster);
    assert_eq!(pass(&api, &ctx, "alice").await, without);
    assert!(secret(&api, "alice").is_none());
}
