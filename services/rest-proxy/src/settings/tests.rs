use broker_testing::certificates::{Authority, properties, with};
use client::Acks;

use super::*;

fn config(pairs: &[(&str, &str)]) -> ProxyConfig {
    ProxyConfig { properties: properties(pairs), ..ProxyConfig::default() }
}

#[tokio::test]
async fn accepts_confluent_config_file() {
    let config = config(&[
        ("id", "kafka-rest-test-server"),
        ("bootstrap.servers", " PLAINTEXT://a:9092, PLAINTEXT://b:9092 "),
        ("listeners", "HTTP://:9000"),
        ("host.name", "rest-1"),
        ("consumer.threads", "50"),
        ("authentication.method", "NONE"),
        ("acks", "all"),
        ("producer.acks", " 1"),
        ("consumer.request.timeout.ms", "30"),
        ("consumer.interceptor.classes", ""),
        ("api.v3.enable", "False"),
    ]);
    let settings = Settings::new(&config).unwrap();
    assert_eq!(settings.client.bootstrap, ["a:9092", "b:9092"]);
    assert_eq!((settings.producer.acks, settings.producer.linger_ms), (Acks::Leader, 0));
    assert_eq!((settings.consumer.wait, settings.has_v3), (Duration::from_millis(30), false));
    let listener = Listener::new(&config).await.unwrap();
    assert_eq!(listener.address.to_string(), "0.0.0.0:9000");
    assert_eq!(listener.advertised_url(9000, true).unwrap(), "https://rest-1:9000");
}

#[test]
fn rejects_unsupported_settings_by_key() {
    for (key, value) in [
        ("authentication.method", "BASIC"),
        ("producer.acks", "0"),
        ("producer.partitioner.class", "com.example.Mine"),
        ("consumer.sasl.jaas.config", "hunter2"),
        ("rate.limit.enable", "true"),
        ("request.max.bytes", "hunter2"),
    ] {
        let error = Settings::new(&config(&[(key, value)])).unwrap_err();
        assert_eq!(error.key(), key);
        assert!(!error.to_string().contains("hunter2"), "{error}");
    }
}

#[test]
fn callers_never_use_proxy_credentials() {
    let security = |keys: &transport::Properties, is_https| Security::new(keys, "a:9092", is_https);
    let certificate = Authority::new("test").server("proxy").inline();
    let jaas = r#"LoginModule required username="proxy" password="secret";"#;
    let by_password = properties(&[
        ("client.security.protocol", "SASL_PLAINTEXT"),
        ("client.sasl.mechanism", "PLAIN"),
        ("client.sasl.jaas.config", jaas),
    ]);
    for keys in [by_password, with(certificate.clone(), &[("security.protocol", "SSL")])] {
        assert_eq!(security(&keys, false).unwrap_err().key(), "rest.authentication");
    }
    // Here only the listener uses the certificate.
    let keys = with(certificate, &[("client.security.protocol", "PLAINTEXT")]);
    assert!(security(&keys, true).unwrap().requires_tls());
}

#[test]
fn disabling_idempotence_limits_in_flight_requests() {
    for (key, value, expected) in
        [("acks", "all", 5), ("acks", "1", 1), ("enable.idempotence", "false", 1)]
    {
        assert_eq!(
            Settings::new(&config(&[(key, value)])).unwrap().producer.max_in_flight,
            expected
        );
    }
}
