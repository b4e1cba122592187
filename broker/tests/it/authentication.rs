//! SASL logins, over real sockets.

mod cluster;
mod oauth;
mod reserved;
mod scram;
mod tokens;

use std::path::Path;
use std::time::Duration;

use broker::{Broker, BrokerConfig, BrokerHandle};
use broker_testing::certificates::Authority;
use protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use protocol::messages::{
    AlterClientQuotasRequest, ApiVersionsRequest, MetadataRequest, SaslAuthenticateRequest,
    SaslAuthenticateResponse, SaslHandshakeRequest,
};
use protocol::{ErrorCode, Str};
use security::sasl::ClientExchange;
use security::sasl::scram::Hash;
use tempfile::TempDir;

use crate::wire::{Conn, batch, produce_request};

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=a-pw user_bob=b-pw;";

/// The listener `INSIDE` is plain; `OUTSIDE` has SASL.
fn config(dir: &Path) -> BrokerConfig {
    BrokerConfig::local(dir)
        .with("listeners", "INSIDE://127.0.0.1:0,OUTSIDE://127.0.0.1:0")
        .with("listener.security.protocol.map", "INSIDE:PLAINTEXT,OUTSIDE:SASL_PLAINTEXT")
        .with("inter.broker.listener.name", "INSIDE")
        .with("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512")
        .with("listener.name.outside.plain.sasl.jaas.config", PLAIN)
        .with("connection.failed.authentication.delay.ms", "1")
}

/// Only a failing test waits for the deadline.
async fn with_timeout(test: impl Future<Output = ()>) {
    tokio::time::timeout(Duration::from_secs(90), test).await.expect("the test ends in time");
}

async fn connect(broker: &BrokerHandle) -> Conn {
    Conn::connect(broker.listener_addr("OUTSIDE").unwrap()).await
}

fn handshake(mechanism: &str) -> SaslHandshakeRequest {
    SaslHandshakeRequest { mechanism: Str::copy(mechanism) }
}

/// Runs a SASL exchange and returns the last response.
async fn exchange(
    conn: &mut Conn,
    mechanism: &str,
    mut client: ClientExchange,
) -> SaslAuthenticateResponse {
    assert_eq!(conn.call(1, &handshake(mechanism)).await.error_code, 0);
    let mut last = SaslAuthenticateResponse::default();
    // OAUTHBEARER's error is acknowledged by one byte.
    while last.error_code == 0
        && let Some(message) = client.step(&last.auth_bytes).unwrap_or(Some(vec![1]))
    {
        last = conn.call(2, &SaslAuthenticateRequest { auth_bytes: message.into() }).await;
    }
    last
}

async fn plain(broker: &BrokerHandle, user: &str, password: &str) -> Conn {
    let mut conn = connect(broker).await;
    let last = exchange(&mut conn, "PLAIN", ClientExchange::plain(user, password)).await;
    assert_eq!(last.error_code, 0, "{last:?}");
    conn
}

async fn scram(
    conn: &mut Conn,
    hash: Hash,
    user: &str,
    password: &str,
) -> SaslAuthenticateResponse {
    let client = ClientExchange::scram(hash, user, password, false, "nonce");
    exchange(conn, hash.mechanism().name(), client).await
}

async fn is_served(conn: &mut Conn) -> bool {
    conn.send(9, &MetadataRequest::default()).await;
    conn.frame().await.is_some()
}

#[tokio::test]
async fn serves_nothing_before_authentication() {
    with_timeout(async {
        let dir = TempDir::new().unwrap();
        let broker = Broker::start(config(dir.path())).await.unwrap();
        let mut conn = connect(&broker).await;
        assert_eq!(conn.call(0, &ApiVersionsRequest::default()).await.error_code, 0);
        assert!(!is_served(&mut conn).await);

        let mut conn = connect(&broker).await;
        let rejected = conn.call(1, &handshake("GSSAPI")).await;
        assert_eq!(ErrorCode(rejected.error_code), ErrorCode::UNSUPPORTED_SASL_MECHANISM);
        assert_eq!(rejected.mechanisms.len(), 3);
        assert!(!is_served(&mut conn).await);

        let mut conn = connect(&broker).await;
        let rejected = exchange(&mut conn, "PLAIN", ClientExchange::plain("alice", "b-pw")).await;
        assert_eq!(ErrorCode(rejected.error_code), ErrorCode::SASL_AUTHENTICATION_FAILED);
        assert_eq!(
            rejected.error_message.unwrap(),
            "Authentication failed: Invalid username or password"
        );
        assert!(!is_served(&mut conn).await);

        let mut conn = plain(&broker, "alice", "a-pw").await;
        let again = conn.call(1, &handshake("PLAIN")).await;
        assert_eq!(ErrorCode(again.error_code), ErrorCode::ILLEGAL_SASL_STATE);
        assert!(is_served(&mut conn).await);
    })
    .await;
}

#[tokio::test]
async fn handshake_v0_uses_raw_sasl_messages() {
    with_timeout(async {
        let dir = TempDir::new().unwrap();
        let broker = Broker::start(config(dir.path())).await.unwrap();
        for (message, is_valid) in
            [(b"\0\0\0\x09\0bob\0b-pw", true), (b"\0\0\0\x09\0bob\0a-pw", false)]
        {
            let mut conn = connect(&broker).await;
            assert_eq!(conn.call(0, &handshake("PLAIN")).await.error_code, 0);
            conn.write(message).await;
            assert_eq!(conn.frame().await.map(|frame| frame.len()), is_valid.then_some(0));
            assert!(!is_valid || is_served(&mut conn).await);
        }
    })
    .await;
}

#[tokio::test]
async fn session_expires_unless_same_user_reauthenticates() {
    with_timeout(async {
        let dir = TempDir::new().unwrap();
        let config = config(dir.path()).with("connections.max.reauth.ms", "20");
        let broker = Broker::start(config).await.unwrap();
        let mut conn = plain(&broker, "alice", "a-pw").await;
        let renewed = exchange(&mut conn, "PLAIN", ClientExchange::plain("alice", "a-pw")).await;
        assert_eq!((renewed.error_code, renewed.session_lifetime_ms), (0, 20));
        while is_served(&mut conn).await {}
        let mut conn = plain(&broker, "alice", "a-pw").await;
        let other = exchange(&mut conn, "PLAIN", ClientExchange::plain("bob", "b-pw")).await;
        assert_eq!(ErrorCode(other.error_code), ErrorCode::SASL_AUTHENTICATION_FAILED);
        assert!(!is_served(&mut conn).await);
    })
    .await;
}

#[tokio::test]
async fn first_request_after_authentication_is_attributed_to_user() {
    with_timeout(async {
        let dir = TempDir::new().unwrap();
        let broker = Broker::start(config(dir.path())).await.unwrap();
        let entity =
            vec![EntityData { entity_type: "user".into(), entity_name: Some("alice".into()) }];
        let ops = vec![OpData { key: "producer_byte_rate".into(), value: 1.0, remove: false }];
        let entries = vec![EntryData { entity, ops }];
        let request = AlterClientQuotasRequest { entries, validate_only: false };
        let set = Conn::connect(broker.addr()).await.call(1, &request).await;
        assert_eq!(set.entries[0].error_code, 0);
        let produce = produce_request("t", 1, batch(&[&"x".repeat(3000)]));
        let mut alice = plain(&broker, "alice", "a-pw").await;
        assert!(alice.call(9, &produce).await.throttle_time_ms > 0);
    })
    .await;
}

#[tokio::test]
async fn sasl_listener_rejects_plaintext_fallback() {
    with_timeout(async {
        let dir = TempDir::new().unwrap();
        let mut config = config(dir.path())
            .with("listener.security.protocol.map", "INSIDE:PLAINTEXT,OUTSIDE:SASL_SSL")
            .with("ssl.allow.plaintext", "true");
        config.properties.extend(Authority::new("ours").server("broker").inline());
        let error = Broker::start(config).await.err().unwrap();
        assert!(format!("{error:?}").contains("OUTSIDE: ssl.allow.plaintext"), "{error:?}");
    })
    .await;
}
