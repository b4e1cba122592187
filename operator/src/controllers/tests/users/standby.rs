//! Users of a standby. The broker has the password that the primary has set.

use k8s_openapi::ByteString;

use super::fixture::{Fixture, is_ready, sees};
use super::*;

fn set_role(api: &FakeApi, role: &str) {
    edit(api, &path::<Cluster>("main"), |it| it["status"]["standby"] = json!({"role": role}));
}

#[tokio::test]
async fn missing_or_different_password_is_reported_and_never_overwrites_the_primarys() {
    let fixture = Fixture::start().await;
    let api = &fixture.api;
    let user = path::<User>("alice");
    let stored = format!("{SECRETS}/alice");
    let reports = async |status: &str, part: &str| {
        let holds = |user: &Value| {
            ready_message(user).contains(part) && condition(user, "CredentialsReady").0 == status
        };
        fixture.until(&user, holds).await
    };
    put_user(api, json!({"authentication": {"type": "scram-sha-512"}, "writes": ["a"]}));
    let original = fixture.edit(|_| {}).await;

    set_role(api, "Standby");
    assert!(!is_ready(&reports("True", "is a standby").await));
    edit(api, &stored, |secret| secret["data"]["password"] = json!(ByteString(b"other".into())));
    reports("False", "another password").await;
    api.remove(&stored);
    reports("False", "is missing").await;

    set_role(api, "Primary");
    let promoted = reports("False", "recreate the User").await;
    assert_eq!(stalled(&promoted).as_deref(), Some("IdentityLost"));
    assert!(api.get(&stored).is_none());
    assert_eq!(sees(&original, "a").await, Some(true));

    api.put(&stored, json!(original));
    let ready = fixture.until(&user, is_ready).await;
    assert_eq!(ready["status"]["conditions"].as_array().unwrap().len(), 3);
    assert_eq!(sees(&original, "a").await, Some(true));
}

#[tokio::test]
async fn user_that_the_primary_never_had_gets_a_password_after_the_promotion() {
    let fixture = Fixture::start().await;
    let api = &fixture.api;
    set_role(api, "Standby");
    put_user(api, json!({"authentication": {"type": "scram-sha-512"}}));
    let waiting = pass(api, fixture.ctx(), "alice").await;
    assert_eq!(condition(&waiting, "CredentialsReady").0, "Unknown");
    assert!(secret(api, "alice").is_none());
    set_role(api, "Primary");
    fixture.until(&path::<User>("alice"), is_ready).await;
}
