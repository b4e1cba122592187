//! A converter with an `http` URL for a secured registry.

use broker_testing::certificates::Authority;
use broker_testing::protected::ProtectedBroker;
use connect_formats::registry::{Endpoint, Patience, RegistryClient, TrustStore};
use registry::{Registry, RegistryConfig};
use std::time::Duration;
use transport::upgrade::use_certificate_of;

const TIMEOUT: Patience = Patience {
    connect_timeout: Duration::from_secs(30),
    read_timeout: Duration::from_secs(30),
    retries: 0,
    wait: Duration::ZERO,
    max_wait: Duration::ZERO,
};

#[tokio::test]
async fn presents_worker_certificate_only_to_own_cluster_registry() {
    let cluster = ProtectedBroker::start(&[]).await;
    let mut config = RegistryConfig::new(&cluster.broker.bootstrap());
    config.listen.set_port(0);
    config.properties = cluster.worker_configs("worker");
    let registry = Registry::start(config).await.unwrap();
    let endpoints = vec![Endpoint::parse(&format!("http://{}", registry.addr())).unwrap()];
    let client = RegistryClient::new(endpoints, TrustStore::default(), TIMEOUT, "AVRO").unwrap();
    let register = || client.register("orders-value", "\"int\"", false);

    let without = register().await.unwrap_err();
    assert!(without.is_retriable() && without.to_string().contains("https://"), "{without}");
    let of_another = cluster.authority.client("worker").trusting(&Authority::new("other"));
    use_certificate_of(&of_another.inline()).unwrap();
    let unverified = register().await.unwrap_err();
    assert!(unverified.to_string().contains("certificate"), "{unverified}");
    use_certificate_of(&cluster.client_configs("worker")).unwrap();
    assert_eq!(register().await, Ok(1));
    assert_eq!(client.look_up("orders-value", "\"int\"", false).await, Ok(1));

    let other = TrustStore::parse(&Authority::new("other").pem()).unwrap();
    for (trust, expected) in [(TrustStore::default(), Some(1)), (other, None)] {
        let endpoints = vec![Endpoint::parse(&format!("https://{}", registry.addr())).unwrap()];
        let client = RegistryClient::new(endpoints, trust, TIMEOUT, "AVRO").unwrap();
        assert_eq!(client.look_up("orders-value", "\"int\"", false).await.ok(), expected);
    }
}
