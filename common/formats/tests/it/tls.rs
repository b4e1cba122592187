//! A registry behind a TLS proxy.

use std::sync::Arc;

use connect_api::{ConnectError, Role, Schema, SchemaAndValue, Value};
use connect_formats::registry::TrustStore;
use rustls::ServerConfig;
use rustls::pki_types::PrivatePkcs8KeyDer;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;

use crate::platform::{Driver, Fixture, make_with};
use crate::support::assert_rejected;

const LOCATION: &str = "schema.registry.ssl.truststore.location";
const CERTIFICATES: &str = "schema.registry.ssl.truststore.certificates";

/// Starts a TLS proxy for the registry. Returns its URL and its PEM certificate for `host`.
async fn add_tls(platform: &Fixture, host: &str) -> (String, String) {
    let own = rcgen::generate_simple_self_signed([host.to_owned()]).unwrap();
    let key = PrivatePkcs8KeyDer::from(own.signing_key.serialize_der());
    let provider = Arc::new(transport::tls::crypto_provider());
    let config =
        ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let config = config.unwrap().with_no_client_auth();
    let config = config.with_single_cert(vec![own.cert.der().clone()], key.into()).unwrap();
    let acceptor = TlsAcceptor::from(Arc::new(config));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("https://{}", listener.local_addr().unwrap());
    let registry = platform.url.replace("http://", "");
    tokio::spawn(async move {
        loop {
            let socket = listener.accept().await.unwrap().0;
            let Ok(mut client) = acceptor.accept(socket).await else { continue };
            let mut server = TcpStream::connect(&registry).await.unwrap();
            tokio::spawn(
                async move { tokio::io::copy_bidirectional(&mut client, &mut server).await },
            );
        }
    });
    (url, own.cert.pem())
}

fn converter(url: &str, trust: &[(&str, &str)]) -> Driver {
    let pairs = [("schema.registry.url", url), ("max.retries", "0")];
    make_with("Avro", Role::Value, pairs.iter().chain(trust).copied()).unwrap()
}

fn certificate() -> String {
    rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap().cert.pem()
}

#[tokio::test]
async fn requires_trusted_certificate_matching_host() {
    let platform = Fixture::start().await;
    let (url, pem) = add_tls(&platform, "127.0.0.1").await;
    let file = tempfile::NamedTempFile::new().unwrap();
    let saved = format!("\u{feff}{}# ours\n{}", certificate(), pem.trim_end());
    std::fs::write(&file, saved.replace('\n', "\r\n")).unwrap();
    let kind = ("schema.registry.ssl.truststore.type", "pem");
    let writer = converter(&url, &[kind, (LOCATION, file.path().to_str().unwrap())]);
    let reader = converter(&url, &[(CERTIFICATES, &pem.replace('\n', " "))]);
    let data = SchemaAndValue::new(Schema::int32(), Value::Int32(1));
    let bytes = writer.write("t", &data).await.unwrap();
    assert_eq!(reader.read("t", &[], &bytes).await.unwrap().value, data.value);

    let (other_url, other_pem) = add_tls(&platform, "registry.example").await;
    for avro in [
        converter(&url, &[]),
        converter(&url, &[(CERTIFICATES, &certificate())]),
        converter(&other_url, &[(CERTIFICATES, &other_pem)]),
    ] {
        let error = avro.read("t", &[], &bytes).await.unwrap_err();
        assert!(error.to_string().contains("invalid peer certificate"), "{error}");
        assert!(ConnectError::from(error).is_retriable(), "the record is not to blame");
    }
    platform.stop().await;
}

#[test]
fn rejects_trust_store_without_https_url() {
    let pem = certificate();
    let settings = [("schema.registry.url", "http://127.0.0.1"), (CERTIFICATES, pem.as_str())];
    assert_rejected(
        make_with("Avro", Role::Value, settings.into_iter()),
        "is only used with https",
    );
}

#[test]
fn ignores_whitespace_and_reports_truncated_certificate() {
    let pem = certificate();
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..100 {
        let mut blank = || random.choice(["", " ", "\r\n", " \n\t"]).unwrap();
        let text: String = pem.lines().flat_map(|line| [line, blank()]).collect();
        TrustStore::parse(&text).unwrap();
        let cut = &pem[..random.usize(27..pem.trim_end().len())];
        assert_rejected(TrustStore::parse(&(text + cut)), "certificate 2 is damaged");
    }
}
