//! The NetworkPolicy's lifecycle. Its rules are tested with the code that builds it.

use super::*;

#[tokio::test]
async fn disabling_security_waits_for_restricted_policy() {
    let demo = Demo::new(json!({})).await;
    demo.run(2).await;
    demo.api.reject(&[POLICY.to_owned()]);
    change(&demo.api, "/spec", json!({"security": {"mode": "optional"}}));
    assert!(message(&demo.run(3).await).contains("NetworkPolicy demo-broker"));
    assert!(demo.is_open(9644) && demo.stage() == "required");
    demo.api.reject(&[]);
    demo.run(1).await;
    assert_eq!(demo.stage(), "required,optional");
    assert!(!demo.is_open(9092) && !demo.is_open(9644) && demo.is_open(9093));
}

#[tokio::test]
async fn adopts_orphaned_policy_and_keeps_foreign_one() {
    let demo = Demo::new(json!({})).await;
    let mut policy = demo.api.get(POLICY).unwrap();
    (policy["metadata"]["ownerReferences"], policy["spec"]["ingress"]) = (json!([]), json!([]));
    demo.api.put(POLICY, policy.clone());
    demo.run(1).await;
    assert!(demo.is_open(9093));

    policy["metadata"]["labels"] = json!({"vltava.dev/cluster": "demo"});
    demo.api.put(POLICY, policy.clone());
    assert!(message(&demo.run(2).await).contains("NetworkPolicy demo-broker was not created"));
    change(&demo.api, "/spec", json!({"security": {"mode": "optional"}}));
    demo.run(4).await;
    assert_eq!((demo.stage(), demo.api.get(POLICY)), (json!("optional"), Some(policy)));
}
