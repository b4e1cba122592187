//! Faults that a correct provider does not produce. `e2e/console` tests against a real one.

use std::collections::HashMap;
use std::time::Duration;

use axum::http::{StatusCode, Uri};
use axum::{Json, Router};
use broker_testing::certificates::properties;
use broker_testing::tokens::Signer;
use futures_util::FutureExt as _;
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::*;
use crate::{Console, SingleSignOn};

const DISCOVERY: &str = "/.well-known/openid-configuration";
const LIFETIME: Duration = Duration::from_hours(1);

#[derive(Default)]
struct Script {
    responses: HashMap<&'static str, (StatusCode, Value)>,
    used_refresh_tokens: Vec<String>,
    /// The scope of each refresh request, which is empty if it has none.
    refresh_scopes: Vec<String>,
    rejects_scopes: bool,
}

struct Fixture {
    issuer: String,
    signer: Signer,
    script: Arc<Mutex<Script>>,
    party: Arc<RelyingParty>,
}

fn relying_party(config: &OidcConfig) -> Result<Arc<RelyingParty>, StartError> {
    let public_url = "https://console.test/kafka".parse().ok();
    RelyingParty::new(config, &ConsoleConfig { public_url, ..ConsoleConfig::new("") })
}

impl Fixture {
    async fn start() -> Self {
        Self::with_scopes(&[]).await
    }

    async fn with_scopes(scopes: &[&str]) -> Self {
        let script = Arc::<Mutex<Script>>::default();
        let served = Arc::clone(&script);
        let router = Router::new().fallback(move |uri: Uri, form: Params| {
            let mut script = served.lock();
            script.used_refresh_tokens.extend(form.get("refresh_token").map(str::to_owned));
            if form.get("refresh_token").is_some() {
                script.refresh_scopes.push(form.get("scope").unwrap_or_default().to_owned());
            }
            let (status, body) = if script.rejects_scopes && form.get("scope").is_some() {
                (StatusCode::BAD_REQUEST, json!({ "error": "invalid_request" }))
            } else {
                script.responses[uri.path()].clone()
            };
            std::future::ready((status, Json(body)))
        });
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let issuer = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(axum::serve(listener, router).into_future());

        let metadata = json!({
            "issuer": issuer,
            "authorization_endpoint": format!("{issuer}/auth"),
            "token_endpoint": format!("{issuer}/token"),
            "jwks_uri": format!("{issuer}/keys"),
            "end_session_endpoint": format!("{issuer}/logout"),
            "authorization_response_iss_parameter_supported": true,
        });
        let mut config = OidcConfig::new(issuer.clone(), "console".to_owned());
        config.scopes = scopes.iter().map(ToString::to_string).collect();
        let party = relying_party(&config).unwrap();
        let fixture = Self { issuer, signer: Signer::generate(), script, party };
        fixture.respond(DISCOVERY, 200, metadata);
        fixture.publish_keys();
        fixture
    }

    fn respond(&self, path: &'static str, status: u16, body: Value) {
        self.script.lock().responses.insert(path, (status.try_into().unwrap(), body));
    }

    fn publish_keys(&self) {
        self.respond("/keys", 200, self.signer.key_set().parse().unwrap());
    }

    /// Sets the response of the token endpoint, and returns its access token.
    fn issue(&self, user: &str, mut response: Value) -> Credentials {
        let token = self.signer.sign(&json!({ "sub": user }));
        response["access_token"] = token.as_str().into();
        response["token_type"] = "Bearer".into();
        response["expires_in"] = LIFETIME.as_secs().into();
        self.respond("/token", 200, response);
        Credentials::Bearer { token }
    }

    /// Logs in, after replacing the values at these JSON pointers in the provider's messages.
    async fn log_in(&self, changes: &[(&str, Value)]) -> Result<Grant, LoginError> {
        let (url, cookie) = self.party.begin("/", false).await?;
        let request = Params::decode(url.split_once('?').unwrap().1.as_bytes());
        let mut messages = json!({
            "query": { "code": "c", "state": request.get("state"), "iss": self.issuer },
            "id": {
                "iss": self.issuer, "aud": "console", "azp": null, "sub": "ann", "iat": 1,
                "exp": 99_999_999_999_u64, "nonce": request.get("nonce"), "groups": [],
            },
            "refresh": "first",
        });
        for (pointer, value) in changes {
            *messages.pointer_mut(pointer).unwrap() = value.clone();
        }
        let id_token = self.signer.sign(&messages["id"]);
        self.issue("ann", json!({ "id_token": id_token, "refresh_token": messages["refresh"] }));
        let query = ["code", "state", "iss"]
            .map(|name| format!("{name}={}", messages["query"][name].as_str().unwrap_or_default()));
        Ok(self.party.finish(&cookie, &Params::decode(query.join("&").as_bytes())).await?.1)
    }
}

#[track_caller]
fn assert_fails<T>(result: Result<T, impl ToString>, cause: &str) {
    let error = result.err().expect(cause).to_string();
    assert!(error.contains(cause), "{error}");
}

#[test]
fn rejects_an_unsafe_configuration() {
    let config = |issuer: &str| OidcConfig::new(issuer.to_owned(), "console".to_owned());
    assert_fails(relying_party(&config("http://login.test")), "https://");
    let parameters = vec![("state".to_owned(), "fixed".to_owned())];
    assert_fails(
        relying_party(&OidcConfig { parameters, ..config("https://login.test") }),
        "state",
    );
}

#[tokio::test]
async fn rejects_a_response_for_another_login_client_or_issuer() {
    let fixture = Fixture::start().await;
    for (pointer, value, cause) in [
        ("/query/state", json!("other"), "state"),
        ("/query/state", Value::Null, "state"),
        ("/query/iss", json!("other"), "--oidc-issuer"),
        ("/query/iss", Value::Null, "no issuer"),
        ("/id/iss", json!("other"), "`iss`"),
        ("/id/aud", json!("other"), "`aud`"),
        ("/id/aud", json!(["console", "other"]), "`azp`"),
        ("/id/azp", json!("other"), "`azp`"),
        ("/id/nonce", json!("other"), "`nonce`"),
        ("/id/nonce", Value::Null, "`nonce`"),
        ("/id/exp", json!(2), "expired"),
    ] {
        assert_fails(fixture.log_in(&[(pointer, value)]).await, cause);
    }
}

#[tokio::test]
async fn rejects_unsafe_metadata() {
    for (key, value, cause) in [
        ("issuer", "other".to_owned(), "--oidc-issuer"),
        ("token_endpoint", "http://login.test/token".to_owned(), "HTTPS"),
        ("end_session_endpoint", "javascript://localhost/".to_owned(), "HTTPS"),
        ("padding", "x".repeat(1 << 20), "too large"),
    ] {
        let fixture = Fixture::start().await;
        fixture.script.lock().responses.get_mut(DISCOVERY).unwrap().1[key] = value.into();
        assert_fails(fixture.party.begin("/", false).await, cause);
    }
}

#[tokio::test]
async fn accepts_a_new_key_once_it_is_published() {
    let mut fixture = Fixture::start().await;
    fixture.log_in(&[]).await.unwrap();
    fixture.signer = Signer::generate();
    assert_fails(fixture.log_in(&[]).await, "signature");
    fixture.publish_keys();
    fixture.log_in(&[]).await.unwrap();
}

#[tokio::test]
async fn an_abandoned_refresh_keeps_the_rotated_token() {
    let fixture = Fixture::start().await;
    let grant = fixture.log_in(&[]).await.unwrap();
    let due = Instant::now() + LIFETIME / 2;
    let renewed = fixture.issue("ann", json!({ "refresh_token": "second" }));
    assert!(grant.credentials(due).now_or_never().is_none());
    assert_eq!(grant.credentials(due).await.unwrap(), renewed);
    for round in 1..=2 {
        let renewed = fixture.issue("ann", json!({}));
        assert_eq!(grant.credentials(due + LIFETIME * round).await.unwrap(), renewed);
    }
    assert_eq!(fixture.script.lock().used_refresh_tokens, ["first", "second", "second"]);
}

#[tokio::test]
async fn an_outage_ends_a_grant_only_when_its_token_expires() {
    let fixture = Fixture::start().await;
    let grant = fixture.log_in(&[]).await.unwrap();
    let due = Instant::now() + LIFETIME / 2;
    fixture.respond("/token", 503, Value::Null);
    assert_eq!(grant.credentials(due).await.unwrap(), grant.credentials(due).await.unwrap());
    assert_eq!(fixture.script.lock().used_refresh_tokens.len(), 1);
    assert_fails(grant.credentials(due + LIFETIME / 2).await, "503");
}

#[tokio::test]
async fn a_grant_ends_if_it_cannot_be_refreshed_for_its_user() {
    let fixture = Fixture::start().await;
    let revoked = fixture.log_in(&[]).await.unwrap();
    let renamed = fixture.log_in(&[]).await.unwrap();
    let without_refresh = fixture.log_in(&[("/refresh", Value::Null)]).await.unwrap();
    let due = Instant::now() + LIFETIME / 2;

    fixture.respond("/token", 400, json!({ "error": "invalid_grant" }));
    assert_fails(revoked.credentials(due).await, "invalid_grant");
    assert_fails(revoked.credentials(Instant::now()).await, "expired");
    fixture.issue("bob", json!({}));
    assert_fails(renamed.credentials(due).await, "another user");
    without_refresh.credentials(due).await.unwrap();
    assert_fails(without_refresh.credentials(due + LIFETIME / 2).await, "expired");
}

#[tokio::test]
async fn a_refresh_repeats_the_scopes_unless_the_provider_rejects_them() {
    let scopes = "openid api://console/kafka";
    for (rejects_scopes, expected) in [(false, vec![scopes]), (true, vec![scopes, ""])] {
        let fixture = Fixture::with_scopes(&["api://console/kafka"]).await;
        fixture.script.lock().rejects_scopes = rejects_scopes;
        let grant = fixture.log_in(&[]).await.unwrap();
        let renewed = fixture.issue("ann", json!({}));
        assert_eq!(grant.credentials(Instant::now() + LIFETIME).await.unwrap(), renewed);
        assert_eq!(fixture.script.lock().refresh_scopes, expected);
    }
}

#[tokio::test]
async fn a_logout_url_omits_a_large_id_token() {
    let fixture = Fixture::start().await;
    for (groups, has_hint) in [(1, true), (200, false)] {
        let claim = vec!["a group with a long name"; groups].into();
        let url = fixture.log_in(&[("/id/groups", claim)]).await.unwrap().logout_url().unwrap();
        assert_eq!(url.contains("id_token_hint"), has_hint, "{url}");
        assert!(url.contains("client_id=console&post_logout_redirect_uri="), "{url}");
    }
}

/// A console that uses the fixture's provider, and a client with a cookie jar.
struct Browser {
    console: Console,
    cookies: HashMap<String, String>,
}

impl Browser {
    async fn start(fixture: &Fixture) -> Self {
        let mut config = ConsoleConfig {
            single_sign_on: Some(SingleSignOn::Oidc(fixture.party.provider.config.clone())),
            public_url: "http://localhost".parse().ok(),
            properties: properties(&[
                ("security.protocol", "SASL_PLAINTEXT"),
                ("sasl.mechanism", "OAUTHBEARER"),
            ]),
            ..ConsoleConfig::new("127.0.0.1:1")
        };
        config.listen.set_port(0);
        Self { console: Console::start(config).await.unwrap(), cookies: HashMap::new() }
    }

    /// Returns the query of a redirect, or else the page.
    async fn open(&mut self, path: &str) -> String {
        let http = crate::upstream::http_client(&properties(&[]), false).unwrap();
        let cookies: Vec<_> = self.cookies.values().cloned().collect();
        let request = http.get(format!("{}{path}", self.console.url()));
        let response = request.header("cookie", cookies.join("; ")).send().await.unwrap();
        for header in response.headers().get_all("set-cookie") {
            let pair = header.to_str().unwrap().split(';').next().unwrap();
            self.cookies.insert(pair.split('=').next().unwrap().to_owned(), pair.to_owned());
        }
        match response.headers().get("location") {
            Some(url) => url.to_str().unwrap().split_once('?').unwrap().1.to_owned(),
            None => response.text().await.unwrap(),
        }
    }
}

#[tokio::test]
async fn each_tab_resumes_its_own_login_in_its_own_browser() {
    let fixture = Fixture::start().await;
    let mut browser = Browser::start(&fixture).await;
    let mut callbacks = Vec::new();
    for page in ["first", "second"] {
        let request = browser.open(&format!("/login/oidc?next=/{page}")).await;
        let request = Params::decode(request.as_bytes());
        let state = request.get("state").unwrap();
        callbacks.push((page, format!("/login/callback?state={state}&error=access_denied")));
    }
    for (page, callback) in &callbacks {
        let response = browser.open(callback).await;
        assert!(response.contains("provider rejected the login"), "{response}");
        assert!(response.contains(&format!("next=%2F{page}")), "{response}");
    }
    browser.cookies.clear();
    browser.open("/login/oidc").await;
    assert!(browser.open(&callbacks[0].1).await.contains("started in another browser"));
}

#[tokio::test]
async fn a_login_after_a_logout_asks_for_credentials() {
    let fixture = Fixture::start().await;
    let mut browser = Browser::start(&fixture).await;
    assert!(!browser.open("/login/oidc").await.contains("prompt="));
    browser.open("/logout/oidc").await;
    assert!(browser.open("/login/oidc").await.contains("prompt=login"));
}
