//! Correcting a wrong storage class or size.

use super::identity::{claim_of, message};
use super::*;

/// A cluster of one broker whose storage class does not exist, with this claim.
async fn with_claim(phase: &str, volume: Option<&str>) -> (FakeApi, crate::reconciler::Context) {
    let (api, ctx) = FakeApi::start().await;
    let storage = json!({"size": "1Gi", "storageClassName": "fats"});
    let spec = json!({"brokers": {"replicas": 1, "storage": storage}});
    api.put(&path::<Cluster>("demo"), object("Cluster", "demo", spec));
    message(&api, &ctx).await;
    let mut claim = api.get(&claim_of(0)).unwrap();
    assert_eq!(claim["spec"]["storageClassName"], "fats");
    claim["metadata"]["uid"] = json!("u-0");
    claim["status"] = json!({"phase": phase});
    if let Some(volume) = volume {
        claim["spec"]["volumeName"] = json!(volume);
    }
    api.put(&claim_of(0), claim);
    api.writes();
    (api, ctx)
}

#[tokio::test]
async fn recreates_unbound_claim_from_spec() {
    for (field, wrong, right) in [
        ("storageClassName", json!("fats"), json!("fast")),
        ("storageClassName", json!("fats"), json!(null)),
        ("size", json!("1Gi"), json!("2Gi")),
    ] {
        let (api, ctx) = with_claim("Pending", None).await;
        let pointer = format!("/spec/brokers/storage/{field}");
        let cluster = api.get(&path::<Cluster>("demo")).unwrap();
        assert_eq!(cluster.pointer(&pointer), Some(&wrong));
        change(&api, &pointer, right.clone());
        message(&api, &ctx).await;
        assert!(api.writes().contains(&format!("DELETE {}", claim_of(0))));
        message(&api, &ctx).await;
        let claim = api.get(&claim_of(0)).unwrap();
        let found = match field {
            "size" => &claim["spec"]["resources"]["requests"]["storage"],
            _ => &claim["spec"]["storageClassName"],
        };
        assert_eq!(*found, right);
        assert_eq!(claim["metadata"].get("uid"), None, "it is another one");
    }
}

#[tokio::test]
async fn bound_claim_keeps_storage_class() {
    for (phase, volume) in [("Bound", Some("pv")), ("Pending", Some("restored")), ("Lost", None)] {
        let (api, ctx) = with_claim(phase, volume).await;
        change(&api, "/spec/brokers/storage/storageClassName", json!("fast"));
        for _ in 0..3 {
            message(&api, &ctx).await;
        }
        assert!(!api.writes().iter().any(|write| write.starts_with("DELETE")));
        let claim = api.get(&claim_of(0)).unwrap();
        assert_eq!(
            (&claim["metadata"]["uid"], &claim["spec"]["storageClassName"]),
            (&json!("u-0"), &json!("fats"))
        );
        // This status field makes the storage class immutable.
        let cluster = api.get(&path::<Cluster>("demo")).unwrap();
        assert_eq!(cluster["status"]["volumes"], 1);
    }
}
