//! SASL settings and token sources. The client's tests authenticate to a real broker.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use axum::http::{HeaderMap, StatusCode};
use bytes::Bytes;
use protocol::messages::{SaslAuthenticateResponse, SaslHandshakeResponse};
use protocol::{ApiKey, frame};
use transport::{ClientSecurity, ConnectError, LoginChannel, SettingsError};

use crate::certificates::{properties, with};
use crate::pair::with_timeout;

const URL: &str = "sasl.oauthbearer.token.endpoint.url";

fn sasl(mechanism: &str, more: &[(&str, &str)]) -> Result<ClientSecurity, SettingsError> {
    let keys =
        properties(&[("security.protocol", "SASL_PLAINTEXT"), ("sasl.mechanism", mechanism)]);
    ClientSecurity::from_properties(&with(keys, more))
}

/// Accepts any single-message authentication and records the last request.
struct Accepting(Bytes);

impl LoginChannel for Accepting {
    async fn round_trip(&mut self, request: Bytes) -> io::Result<Bytes> {
        let response = match std::mem::replace(&mut self.0, request).is_empty() {
            true => frame::encode_response(
                ApiKey::SaslHandshake,
                1,
                0,
                &SaslHandshakeResponse::default(),
            ),
            false => frame::encode_response(
                ApiKey::SaslAuthenticate,
                1,
                0,
                &SaslAuthenticateResponse::default(),
            ),
        };
        Ok(frame::join(response.unwrap()).unwrap().slice(frame::LENGTH_BYTES..))
    }
}

/// Returns the text after `Bearer` in the client's message.
async fn sent(client: &ClientSecurity) -> Result<String, ConnectError> {
    let mut broker = Accepting(Bytes::new());
    with_timeout(client.log_in_again(&mut broker, "localhost")).await?;
    let request = String::from_utf8_lossy(&broker.0);
    Ok(request.split_once("Bearer ").unwrap().1.replace('\x01', " ").trim().to_owned())
}

/// Starts a provider that issues two numbered tokens valid for `seconds` to `id:s3cret`, then
/// fails.
async fn provider(seconds: u32) -> String {
    let count = Arc::new(AtomicU32::new(1));
    let response = move |headers: HeaderMap, form: String| async move {
        assert_eq!(form, "grant_type=client_credentials&scope=a+b");
        if headers["authorization"] != "Basic aWQ6czNjcmV0" {
            return (StatusCode::UNAUTHORIZED, r#"{"error":"invalid_client"}"#.to_owned());
        }
        match count.fetch_add(1, Ordering::Relaxed) {
            n @ ..=2 => {
                (StatusCode::OK, format!(r#"{{"access_token":"t{n}","expires_in":{seconds}}}"#))
            }
            _ => (StatusCode::SERVICE_UNAVAILABLE, String::new()),
        }
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/token", listener.local_addr().unwrap());
    let app = axum::Router::new().route("/token", axum::routing::post(response));
    tokio::spawn(axum::serve(listener, app).into_future());
    url
}

fn oauth(url: &str, secret: &str) -> ClientSecurity {
    let jaas =
        format!(r#"M required clientId=id clientSecret="{secret}" scope="a b" extension_x=y;"#);
    sasl("OAUTHBEARER", &[(URL, url), ("sasl.jaas.config", &jaas)]).unwrap()
}

#[tokio::test]
async fn caches_token_until_near_expiry() {
    let lasting = oauth(&provider(3600).await, "s3cret");
    let brief = oauth(&provider(0).await, "s3cret");
    for expected in ["t1 x=y", "t2 x=y"] {
        assert_eq!(sent(&lasting.clone()).await.unwrap(), "t1 x=y");
        assert_eq!(sent(&brief).await.unwrap(), expected);
    }
    assert!(!sent(&brief).await.unwrap_err().is_authentication());
    let refused = sent(&oauth(&provider(1).await, "wrong")).await.unwrap_err();
    assert!(refused.is_authentication());
    assert!(refused.to_string().ends_with("/token: 401 Unauthorized invalid_client"), "{refused}");
}

#[tokio::test]
async fn rereads_token_file_and_requires_jwt() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let client =
        sasl("OAUTHBEARER", &[(URL, &format!("file://{}", file.path().display()))]).unwrap();
    std::fs::write(&file, "a.e30.c\n").unwrap();
    assert_eq!(sent(&client).await.unwrap(), "a.e30.c");
    std::fs::write(&file, "s3cret").unwrap();
    assert!(sent(&client).await.unwrap_err().to_string().ends_with("it holds no JWT"));
}

#[test]
fn settings_errors_name_key_and_hide_value() {
    let jaas = |text| [("sasl.jaas.config", text)];
    let no_keytab = match transport::kerberos::MISSING {
        Some(_) => "sasl.mechanism: GSSAPI (Kerberos) needs the feature `kerberos`",
        None => "sasl.jaas.config: GSSAPI needs the options useKeyTab=true",
    };
    for (mechanism, text, expected) in [
        ("GSSAPI", "", no_keytab),
        ("", "Krb5LoginModule required useTicketCache=true;", no_keytab),
        ("", "", "sasl.mechanism: it is missing"),
        (
            "PLAIN",
            "M required password=s3cret;",
            "sasl.jaas.config: PLAIN needs the option username",
        ),
        ("SCRAM-SHA-256", "M required password=s3cret", "sasl.jaas.config: line 1"),
        ("OAUTHBEARER", "", URL),
    ] {
        let error = sasl(mechanism, &jaas(text)).unwrap_err().to_string();
        assert!(error.starts_with(expected) && !error.contains("s3cret"), "{error}");
    }
    let valid = sasl("PLAIN", &jaas("M required username=a password=s3cret;")).unwrap();
    assert!(!format!("{valid:?}").contains("s3cret"));
}
