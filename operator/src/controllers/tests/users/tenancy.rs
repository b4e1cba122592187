//! Limits on what Users and Topics can obtain through the operator.

use ::security::Principal;
use ::security::acl::AclFilter;

use super::fixture::{Fixture, is_ready};
use super::*;
use crate::pki::authority::secret_text;

const INTERNAL: [&str; 3] = ["_schemas", "connect-x-configs", "app-counts-changelog"];

async fn with_internal_topics() -> Fixture {
    let fixture = Fixture::start().await;
    let spec = json!({"clusterRef": {"name": "main"}, "image": "app:1"});
    fixture.api.put(&path::<Connect>("x"), object("Connect", "x", spec.clone()));
    fixture.api.put(&path::<StreamsApp>("app"), object("StreamsApp", "app", spec));
    for topic in INTERNAL {
        fixture.create_compacted(topic).await;
    }
    fixture
}

#[tokio::test]
async fn topic_neither_changes_nor_deletes_internal_topic() {
    let fixture = with_internal_topics().await;
    let at = path::<Topic>("t");
    for name in INTERNAL {
        for (cleanup, deletion, expected) in [
            ("compact", "retain", None),
            ("delete", "retain", Some("Conflict")),
            ("compact", "delete", Some("Conflict")),
        ] {
            let spec = json!({"clusterRef": {"name": "main"}, "topicName": name, "partitions": 1,
                "config": {"cleanup.policy": cleanup}, "deletionPolicy": deletion});
            fixture.api.put(&at, object("Topic", "t", spec));
            let topic = reconciled::<Topic>(&fixture.api, fixture.ctx(), "t").await;
            assert_eq!(stalled(&topic).as_deref(), expected, "{topic}");
        }
        edit(&fixture.api, &at, |t| {
            t["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
        });
        reconciled::<Topic>(&fixture.api, fixture.ctx(), "t").await;
        fixture.ctx().topic_deletions.expire_grace_periods().await;
        let topic = reconciled::<Topic>(&fixture.api, fixture.ctx(), "t").await;
        assert_eq!(topic["metadata"]["finalizers"], json!([]));
        assert!(fixture.has_topic(name).await);
    }
}

#[tokio::test]
async fn password_is_copied_only_from_labelled_secret() {
    let fixture = Fixture::start().await;
    let put_source = |password: &str, labels: Value| {
        let data = json!({"password": k8s_openapi::ByteString(password.into())});
        fixture
            .api
            .put(&format!("{SECRETS}/db"), json!({"metadata": {"labels": labels}, "data": data}));
    };
    put_source("first", json!({}));
    put_user(
        &fixture.api,
        json!({"authentication": {"type": "scram-sha-512", "passwordSecret": "db"}}),
    );
    assert_eq!(
        stalled(&pass(&fixture.api, fixture.ctx(), "alice").await).as_deref(),
        Some("InvalidSpec")
    );
    assert!(secret(&fixture.api, "alice").is_none());

    put_source("first", json!({"vltava.dev/password-source": "true"}));
    let copy = fixture.edit(|_| {}).await;
    assert_eq!(secret_text(&copy, "password"), Some("first"));
    // As after an upgrade, the User stays ready until the password changes.
    put_source("first", json!({}));
    fixture.edit(|_| {}).await;
    put_source("second", json!({}));
    assert!(stalled(&pass(&fixture.api, fixture.ctx(), "alice").await).is_some());
    assert!(secret(&fixture.api, "alice") == Some(copy));
}

/// Creates a guest User that asks for too much, and returns the ACLs that it gets.
async fn limited_acls(fixture: &Fixture, mut spec: Value) -> Vec<String> {
    let grant = json!({"security": {"userNamespaces": ["apps"]}});
    edit(&fixture.api, &path::<Cluster>("main"), |cluster| cluster["spec"] = grant);
    spec["clusterRef"] = json!({"name": "main", "namespace": "shop"});
    spec["authentication"] = json!({"type": "tls"});
    let mut user = object("User", "bob", spec);
    user["metadata"]["namespace"] = json!("apps");
    let at = path::<User>("bob").replace("/shop/", "/apps/");
    fixture.api.put(&at, user);
    let user = fixture.until(&at, |user| is_ready(user) || stalled(user).is_some()).await;
    assert_eq!(stalled(&user).as_deref(), Some("InvalidSpec"));

    let filter = AclFilter::of_principal(&Principal::user("apps/bob"));
    let acls = fixture.admin().describe_acls(&filter).await.unwrap();
    acls.iter()
        .map(|a| format!("{:?} {:?} {}", a.permission, a.operation, a.resource_name))
        .collect()
}

#[tokio::test]
async fn guest_cannot_use_groups_and_transactional_ids_of_workers() {
    let fixture = Fixture::start().await;
    let spec = json!({"clusterRef": {"name": "main"}, "authentication": {"type": "tls"},
        "group": "connect-x", "transactionalId": "connect-x-*"});
    let mut workers = object("User", "x-connect", spec);
    workers["metadata"]["labels"] = json!({"vltava.dev/connect": "x"});
    fixture.api.put(&path::<User>("x-connect"), workers);

    let spec = json!({"group": "*", "transactionalId": "connect-x-in-0"});
    let mut acls = limited_acls(&fixture, spec).await;
    acls.sort();
    let marker = "Deny Describe vltava.dev/managed-user";
    assert_eq!(acls, ["Allow Read *", marker, "Deny Read connect-x"]);
}

#[tokio::test]
async fn guest_cannot_reserve_foreign_group() {
    let spec = json!({"group": "g", "transactionalId": "connect-cluster-billing"});
    let acls = limited_acls(&Fixture::start().await, spec).await;
    assert!(acls.iter().all(|acl| !acl.contains("billing")), "{acls:?}");
}

#[tokio::test]
async fn guest_gets_neither_administration_nor_internal_topics() {
    let fixture = with_internal_topics().await;
    let all = |of, name| json!({"resource": {"type": of, "name": name}, "operations": ["All"]});
    let acls = [all("cluster", "*"), all("topic", "*"), all("group", "*"), all("topic", "apps.a")];
    let acls = limited_acls(&fixture, json!({"acls": acls})).await;
    let is_administrative = |acl: &&String| {
        ["All", "Alter", "Delete", "Cluster"]
            .iter()
            .any(|op| acl.starts_with(&format!("Allow {op}")))
    };
    assert_eq!(Vec::from_iter(acls.iter().filter(is_administrative)), ["Allow All apps.a"]);
    assert!(acls.contains(&"Allow Write *".to_owned()));
    for topic in INTERNAL.iter().chain(&["__consumer_offsets", "__transaction_state"]) {
        assert!(acls.contains(&format!("Deny All {topic}")), "{topic}: {acls:?}");
    }
}

#[tokio::test]
async fn guest_cannot_administer_home_topics_that_have_its_prefix() {
    let fixture = Fixture::start().await;
    let spec = json!({"clusterRef": {"name": "main"}, "authentication": {"type": "tls"},
        "writes": ["apps.public.*", "*"], "reads": ["apps.own"]});
    let mut workers = object("User", "x-connect", spec);
    workers["metadata"]["labels"] = json!({"vltava.dev/connect": "x"});
    fixture.api.put(&path::<User>("x-connect"), workers);
    let spec = json!({"clusterRef": {"name": "main"}, "topicName": "apps.audit", "partitions": 1});
    fixture.api.put(&path::<Topic>("t"), object("Topic", "t", spec));
    for topic in ["apps.audit", "apps.own", "apps.public.orders"] {
        fixture.create_compacted(topic).await;
    }

    let all = ["apps.", "other."].map(|name| {
        let resource = json!({"type": "topic", "name": name, "patternType": "prefix"});
        json!({"resource": resource, "operations": ["All"]})
    });
    let mut acls = limited_acls(&fixture, json!({"acls": all})).await;
    acls.sort();
    for rule in ["Deny Alter ", "Deny AlterConfigs ", "Deny Delete "] {
        let topics: Vec<&str> = acls.iter().filter_map(|acl| acl.strip_prefix(rule)).collect();
        assert_eq!(topics, ["apps.audit", "apps.public.orders"]);
    }
}
