//! Tests admission requests over TLS against a fake API server.

use std::net::Ipv4Addr;

use axum::http::StatusCode;
use k8s_openapi::jiff::Timestamp;
use kube::Client;
use serde_json::json;

use super::*;
use crate::config::OperatorConfig;
use crate::pki::Material;
use crate::testing::FakeApi;

const HOST: &str = "vltava-webhook.system.svc";

async fn server(client: &Client) -> (WebhookServer, reqwest::Client, Arc<Metrics>) {
    let webhook = WebhookConfig {
        listen: SocketAddr::from((Ipv4Addr::LOCALHOST, 0)),
        name: "vltava-webhook".into(),
    };
    let config = OperatorConfig { own_namespace: "system".into(), ..OperatorConfig::from_env() };
    let metrics = Arc::new(Metrics::new());
    let stop = CancellationToken::new();
    let server = WebhookServer::start(
        client,
        &config,
        Extensions::default(),
        &webhook,
        Arc::clone(&metrics),
        stop,
    )
    .await
    .unwrap();
    let http = transport::http::plain().build().unwrap();
    (server, http, metrics)
}

/// Requests an eviction as the API server does.
async fn call_webhook(
    server: &WebhookServer,
    trusted: &Material,
    body: &Value,
) -> io::Result<(StatusCode, Value)> {
    send(server, trusted, &format!("{EVICT}/{}", token::of(trusted)), body).await
}

/// Sends a request on a new connection, trusting only the certificate's CA.
async fn send(
    server: &WebhookServer,
    trusted: &Material,
    path: &str,
    body: &Value,
) -> io::Result<(StatusCode, Value)> {
    use rustls::pki_types::pem::PemObject as _;
    use rustls::pki_types::{CertificateDer, ServerName};
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let mut roots = rustls::RootCertStore::empty();
    for ca in CertificateDer::pem_slice_iter(trusted.authorities.as_bytes()) {
        roots.add(ca.unwrap()).unwrap();
    }
    let provider = Arc::new(transport::tls::crypto_provider());
    let config = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
    let stream = tokio::net::TcpStream::connect(server.address).await.unwrap();
    let name = ServerName::try_from(HOST).unwrap();
    let mut stream = connector.connect(name, stream).await?;
    let body = body.to_string();
    let head = format!(
        "POST {path} HTTP/1.1\r\nHost: {HOST}\r\nContent-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n",
        body.len()
    );
    stream.write_all(head.as_bytes()).await.unwrap();
    stream.write_all(body.as_bytes()).await.unwrap();
    let mut response = String::new();
    // The server may close without a TLS close_notify.
    let _ = stream.read_to_string(&mut response).await;
    let (head, body) = response.split_once("\r\n\r\n").unwrap();
    let status = head.split(' ').nth(1).unwrap().parse().unwrap();
    Ok((status, serde_json::from_str(body).unwrap_or_default()))
}

fn review(pod: &str, dry_run: bool) -> Value {
    json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
        "uid": "u", "name": pod, "namespace": "shop", "dryRun": dry_run,
        "resource": {"group": "", "version": "v1", "resource": "pods"}, "subResource": "eviction",
        "object": {"metadata": {"name": pod}}}})
}

fn broker(api: &FakeApi, running: bool) {
    let state = if running { json!({"running": {}}) } else { json!({"waiting": {}}) };
    api.put(
        "/api/v1/namespaces/shop/pods/demo-0-0",
        json!({"apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": "demo-0-0", "namespace": "shop",
                "labels": {"vltava.dev/cluster": "demo", "vltava.dev/broker-id": "0"}},
            "spec": {"containers": []},
            "status": {"containerStatuses": [{"name": "broker", "image": "i", "imageID": "", "ready": true,
                "restartCount": 0, "state": state}]}}),
    );
}

fn material() -> Material {
    Material::generate(HOST, None, Timestamp::now()).unwrap()
}

#[tokio::test]
async fn serves_trusted_certificate_before_and_after_renewal() {
    let (_, ctx) = FakeApi::start().await;
    let (server, ..) = server(&ctx.client).await;
    let first = material();
    let stranger = material();
    assert!(
        call_webhook(&server, &first, &review("x", false)).await.is_err(),
        "there is no certificate yet"
    );
    server.serving.set(first.clone()).unwrap();
    assert!(call_webhook(&server, &stranger, &review("x", false)).await.is_err(), "another CA");
    // The API server reports the missing pod itself.
    let (status, response) = call_webhook(&server, &first, &review("x", false)).await.unwrap();
    assert_eq!(status, StatusCode::OK);
    assert_eq!(response["response"], json!({"uid": "u", "allowed": true}));
    let second = Material::generate(HOST, Some(&first), Timestamp::now()).unwrap();
    assert!(
        call_webhook(&server, &second, &review("x", false)).await.is_ok(),
        "this one serves the old one"
    );
    server.serving.set(second.clone()).unwrap();
    assert!(call_webhook(&server, &second, &review("x", false)).await.is_ok());
}

#[tokio::test]
async fn denies_eviction_when_brokers_are_unreachable() {
    let (api, ctx) = FakeApi::start().await;
    let (server, _, metrics) = server(&ctx.client).await;
    let material = material();
    server.serving.set(material.clone()).unwrap();
    let allowed = async |pod: &str, dry_run: bool| {
        let response = call_webhook(&server, &material, &review(pod, dry_run)).await.unwrap().1;
        response["response"].clone()
    };
    broker(&api, true);
    // The pod is unmanaged because its Cluster is gone.
    assert_eq!(allowed("demo-0-0", false).await["allowed"], true);
    api.put(
        "/apis/vltava.dev/v1alpha1/namespaces/shop/clusters/demo",
        json!({"apiVersion": crds::API_VERSION, "kind": "Cluster",
            "metadata": {"name": "demo", "namespace": "shop"}, "spec": {}}),
    );
    for dry_run in [true, false] {
        let rejected = allowed("demo-0-0", dry_run).await;
        assert_eq!(rejected["status"]["code"], 429);
        let message = rejected["status"]["message"].as_str().unwrap();
        assert!(message.contains("broker 0 of Cluster demo may not stop yet"), "{message}");
    }
    assert_eq!(api.writes(), [""; 0], "a rejection marks nothing");
    assert!(
        metrics.render().contains(r#"evictions_total{result="refused"} 1"#),
        "a dry run does not count"
    );
    broker(&api, false);
    assert_eq!(allowed("demo-0-0", false).await["allowed"], true, "it does not run");
}

#[tokio::test]
async fn processes_only_requests_with_the_token() {
    let (_, ctx) = FakeApi::start().await;
    let (server, ..) = server(&ctx.client).await;
    let own = material();
    let other = material();
    server.serving.set(own.clone()).unwrap();
    for (key, is_accepted) in [(None, false), (Some(&other), false), (Some(&own), true)] {
        let suffix = key.map_or_default(|key| format!("/{}", token::of(key)));
        for route in [EVICT, PREVIEW] {
            let path = format!("{route}{suffix}");
            let (_, response) = send(&server, &own, &path, &review("x", false)).await.unwrap();
            assert_eq!(response.to_string().contains(token::MISSING), !is_accepted, "{path}");
            assert_eq!(response["response"]["allowed"], is_accepted || route == PREVIEW, "{path}");
        }
    }
}

#[tokio::test]
async fn responds_when_saturated_with_partial_requests() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let (_, ctx) = FakeApi::start().await;
    let (server, ..) = server(&ctx.client).await;
    let material = material();
    server.serving.set(material.clone()).unwrap();
    let mut half_sent = Vec::new();
    for _ in 0..=LIMITS.connections {
        let mut client = tokio::net::TcpStream::connect(server.address).await.unwrap();
        // The first byte of a TLS handshake.
        client.write_all(&[22]).await.unwrap();
        half_sent.push(client);
    }
    assert_eq!(
        call_webhook(&server, &material, &review("x", false)).await.unwrap().0,
        StatusCode::OK
    );
    assert_eq!(half_sent[0].read(&mut [0]).await.unwrap_or(0), 0, "the oldest was closed");
}

#[test]
fn all_routes_are_documented() {
    broker_testing::routes::assert_documented("Operator webhooks", &routes());
}
