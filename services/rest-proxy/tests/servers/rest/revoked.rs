//! Password revocation.

use serde_json::Value;

use crate::secured::Secured;

#[tokio::test]
async fn old_password_loses_access_to_client_and_instances() {
    let secured = Secured::start(&[]).await;
    let old = secured.api("admin", "right");
    old.create_topic("t", 1).await;
    let instance = format!("{}/subscription", old.subscribe("g", "json", "t").await);
    secured.set_password("admin", "new").await;
    old.until("/topics", |response| response["error_code"] == 40101).await;
    old.expect_error(&format!("GET {instance}"), Value::Null, 40101).await;
    assert_eq!(secured.api("admin", "new").get(&instance).await["topics"][0], "t");
}
