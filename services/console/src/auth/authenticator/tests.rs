use std::net::Ipv4Addr;

use broker_testing::certificates::{Authority, properties};
use broker_testing::protected::ProtectedBroker;
use broker_testing::tokens::Signer;
use security::sasl::scram::Hash;
use serde_json::json;

use super::*;
use crate::{Error, ProxyConfig};

const ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

fn password(user: &str, password: &str) -> Credentials {
    Credentials::Basic { user: user.into(), password: password.into() }
}

fn behind_proxy(bootstrap: &str) -> ConsoleConfig {
    ConsoleConfig {
        single_sign_on: Some(SingleSignOn::Proxy(ProxyConfig::new("X-Token".to_owned()))),
        trusted_proxies: vec![ADDRESS.into()],
        ..ConsoleConfig::new(bootstrap)
    }
}

#[tokio::test]
async fn an_access_token_needs_tls_unless_the_cluster_is_plaintext() {
    let allows_plaintext = |protocol: &str, access_token: Option<String>| {
        let config = ConsoleConfig {
            properties: properties(&[("security.protocol", protocol)]),
            access_token,
            ..ConsoleConfig::new("127.0.0.1:1")
        };
        Authenticator::new(&config).unwrap().allows_plaintext()
    };
    assert!(allows_plaintext("PLAINTEXT", Some(random_token())));
    assert!(!allows_plaintext("PLAINTEXT", None));
    assert!(!allows_plaintext("SSL", Some(random_token())));
}

#[tokio::test]
async fn revocation_ends_a_session_but_an_outage_does_not() {
    let users = "SCRAM-SHA-256=[name=admin,password=p];SCRAM-SHA-256=[name=kim,password=p]";
    let mut cluster = ProtectedBroker::start(&[("sasl.scram.initial.users", users)]).await;
    let config = ConsoleConfig {
        properties: cluster.sasl_configs("SCRAM-SHA-256", "ignored", "ignored"),
        ..ConsoleConfig::new(&cluster.sasl_address())
    };
    let auth = Authenticator::new(&config).unwrap();
    let log_in = |user: &str| auth.log_in(password(user, "p"), None, ADDRESS);
    let start = Instant::now();
    let admin = log_in("admin").await.unwrap();
    let kim = log_in("kim").await.unwrap();

    admin.identity().client.admin().delete_scram_credential("kim", Hash::Sha256).await.unwrap();
    while let Ok(session) = log_in("kim").await {
        auth.log_out(&session, ADDRESS);
    }
    assert!(auth.session(&kim.id, ADDRESS, start).await.is_some());
    let due = Instant::now() + RECHECK_INTERVAL;
    assert!(auth.session(&kim.id, ADDRESS, due).await.is_none());
    assert!(auth.session(&admin.id, ADDRESS, due).await.is_some());

    cluster.broker.stop().await;
    assert!(auth.session(&admin.id, ADDRESS, due + RECHECK_INTERVAL).await.is_some());
    assert!(auth.session(&kim.id, ADDRESS, due + RECHECK_INTERVAL).await.is_none());
}

#[tokio::test]
async fn a_failed_login_blames_the_password_only_if_it_is_wrong() {
    let cluster = ProtectedBroker::start(&[]).await;
    // The port is reserved, but refuses connections.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind((ADDRESS, 0).into()).unwrap();
    let online = cluster.sasl_address();
    let offline = socket.local_addr().unwrap().to_string();
    let [plain, scram] = ["PLAIN", "SCRAM-SHA-512"].map(|it| cluster.sasl_configs(it, "", ""));
    let mut other_ca = plain.clone();
    other_ca.extend(Authority::new("other").trust());

    let wrong = "The user name or password is wrong.";
    let unavailable = "The cluster cannot verify your login now.";
    for (bootstrap, properties, expected) in [
        (&online, &plain, wrong),
        (&online, &scram, wrong),
        (&format!("{online},{offline}"), &plain, wrong),
        (&format!("{offline},{online}"), &plain, wrong),
        (&online, &other_ca, unavailable),
        (&offline, &plain, unavailable),
    ] {
        let config =
            ConsoleConfig { properties: properties.clone(), ..ConsoleConfig::new(bootstrap) };
        let auth = Authenticator::new(&config).unwrap();
        let error = auth.log_in(password("pat", "wrong"), None, ADDRESS).await.err().unwrap();
        let cause = error.to_string();
        assert_eq!(Error::from(error).message, expected, "{cause}");
    }
}

#[test]
fn single_sign_on_never_uses_a_shared_identity() {
    for (protocol, mechanism) in [("PLAINTEXT", "OAUTHBEARER"), ("SASL_PLAINTEXT", "PLAIN")] {
        let properties =
            properties(&[("security.protocol", protocol), ("sasl.mechanism", mechanism)]);
        let result =
            Authenticator::new(&ConsoleConfig { properties, ..behind_proxy("kafka:9092") });
        assert!(matches!(result, Err(StartError::SingleSignOnRequires(_))), "{protocol}");
    }
}

#[tokio::test]
async fn a_proxy_session_needs_a_valid_token_of_its_user_on_each_request() {
    let signer = Signer::generate();
    let keys = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(keys.path(), signer.key_set()).unwrap();
    let mut cluster = ProtectedBroker::start(&[
        ("sasl.enabled.mechanisms", "OAUTHBEARER,PLAIN"),
        ("sasl.oauthbearer.jwks.endpoint.url", &format!("file:{}", keys.path().display())),
    ])
    .await;
    let properties = cluster.sasl_configs("OAUTHBEARER", "", "");
    let config = ConsoleConfig { properties, ..behind_proxy(&cluster.sasl_address()) };
    let auth = Authenticator::new(&config).unwrap();
    let request = async |id: &str, is_trusted_proxy, tokens: &[&str]| {
        let mut headers = HeaderMap::new();
        for token in tokens {
            headers.append("x-token", token.parse().unwrap());
        }
        let sender = Sender { address: ADDRESS, is_local: true, is_trusted_proxy };
        auth.authenticate(id, sender, &headers).await.map(Option::unwrap)
    };
    let claims = |user: &str| json!({ "sub": user, "iat": 1, "exp": 99_999_999_999_u64 });
    let token = signer.sign(&claims("ann"));
    let ann = request("", true, &[&token]).await.unwrap();
    assert_eq!(ann.user(), Some("ann"));

    let mut large = claims("ann");
    large["groups"] = vec!["a group with a long name"; 1500].into();
    request("", true, &[&signer.sign(&large)]).await.unwrap();

    let forged = Signer::generate().sign(&claims("ann"));
    let expired = signer.sign(&json!({ "sub": "ann", "iat": 1, "exp": 2 }));
    for (is_trusted, tokens, cause) in [
        (false, vec![token.as_str()], "not from a trusted proxy"),
        (true, vec![], "exactly one"),
        (true, vec![token.as_str(); 2], "exactly one"),
        (true, vec![forged.as_str()], "rejected"),
        (true, vec![expired.as_str()], "expired"),
    ] {
        let error = request(&ann.id, is_trusted, &tokens).await.err().unwrap();
        assert!(error.to_string().contains(cause), "{error}");
    }

    let renewed = signer.sign(&claims("ann"));
    assert_eq!(request(&ann.id, true, &[&format!("Bearer {renewed}")]).await.unwrap().id, ann.id);
    assert_eq!(ann.identity().credentials, Some(Credentials::Bearer { token: renewed }));
    let bob = request(&ann.id, true, &[&signer.sign(&claims("bob"))]).await.unwrap();
    assert_eq!(bob.user(), Some("bob"));
    assert_ne!(bob.id, ann.id);
    assert!(matches!(
        request(&bob.id, true, &["bob"]).await,
        Err(LoginError::Verify(VerifyError::RejectedToken))
    ));

    // An outage prevents logins, but a session continues with its user's next token.
    let ann = request("", true, &[&token]).await.unwrap();
    cluster.broker.stop().await;
    assert_eq!(request(&ann.id, true, &[&signer.sign(&claims("ann"))]).await.unwrap().id, ann.id);
    assert_eq!(ann.identity().brokers.len(), 1);
    assert!(matches!(
        request("", true, &[&token]).await,
        Err(LoginError::Verify(VerifyError::ClusterUnavailable(_)))
    ));
}
