use k8s_openapi::jiff::{SignedDuration, Timestamp};

use super::*;
use crate::pki::authority::{Authority, CertificateInfo, Requests, Subject};

#[tokio::test]
async fn renews_certificate_and_keeps_names_while_spec_is_invalid() {
    let mut listener = json!({"name": "out", "type": "nodePort", "port": 9100, "advertisedHost": "a.example.com",
            "brokers": [{"id": 0, "port": 30001}], "bootstrap": {"port": 30000}});
    let demo = Demo::new(json!({"listeners": [listener]})).await;
    demo.run(2).await;
    let info = || CertificateInfo::read(&demo.secret(KEYSTORE, "tls.crt")).unwrap();
    let CertificateInfo { common_name, server_names, .. } = info();
    assert!(server_names.contains("a.example.com"));

    let then = Timestamp::now() - SignedDuration::from_hours(300 * 24);
    let requests = Requests { cluster: "demo".into(), ..Requests::default() };
    let authority = Authority::first(&requests, then).unwrap();
    let metadata = demo.core("secrets/demo-authority-key").unwrap()["metadata"].take();
    let secret = authority.secret(serde_json::from_value(metadata).unwrap());
    demo.api.put(&format!("{CORE}/secrets/demo-authority-key"), json!(secret));
    let subject = Subject { common_name, server_names: server_names.iter().cloned().collect() };
    let old = authority.issue(&subject, then).unwrap();
    let pair = [("tls.crt", &*old.certificate_pem), ("tls.key", &*old.key_pem)];
    put_secret(&demo.api, demo.core("secrets/demo-broker-tls").unwrap()["metadata"].take(), &pair);
    let end = info().not_after;

    listener["advertisedHost"] = json!("A typo");
    change(&demo.api, "/spec", json!({"listeners": [listener]}));
    demo.api.writes();
    demo.pass().await;
    let action = reconcile_object::<Cluster>(&guard(&demo.api, "demo"), &demo.ctx).await.unwrap();
    assert_ne!(action, kube::runtime::controller::Action::await_change());
    let status = demo.pass().await;
    assert_eq!(status["conditions"][0]["reason"], "InvalidSpec");
    assert!(info().not_after > end && info().server_names == server_names);
    assert_eq!(status["security"]["authority"]["brokersNotAfter"], info().not_after.to_string());
    assert_eq!(sets(&demo.api.writes()), [""; 0]);
}
