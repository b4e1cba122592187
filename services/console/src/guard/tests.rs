use broker_testing::protected::ProtectedBroker;
use broker_testing::{TestBroker, routes};
use reqwest::{Method, RequestBuilder, Response};
use transport::Properties;

use super::QUERY_PATHS;
use crate::{Console, ConsoleConfig};

/// A console, and a client that keeps the cookie and the CSRF token as a browser does.
pub(crate) struct Browser {
    console: Console,
    http: reqwest::Client,
    pub(crate) cookie: String,
    token: String,
}

impl Browser {
    pub(crate) async fn new(mut config: ConsoleConfig, trust: &Properties) -> Self {
        config.listen.set_port(0);
        let http = crate::upstream::http_client(trust, true).unwrap();
        let console = Console::start(config).await.unwrap();
        Self { console, http, cookie: String::new(), token: String::new() }
    }

    pub(crate) fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let request = self.http.request(method, format!("{}{path}", self.console.url()));
        request.header("cookie", &self.cookie).header("x-csrf-token", &self.token)
    }

    pub(crate) async fn open(&mut self, path: &str) {
        let page = self.request(Method::GET, path).send().await.unwrap().text().await.unwrap();
        let (_, rest) = page.split_once("data-csrf-token=\"").expect(&page);
        self.token = rest.split('"').next().unwrap().to_owned();
    }

    pub(crate) async fn post(&self, path: &str, form: &'static str) -> Response {
        self.request(Method::POST, path).body(form).send().await.unwrap()
    }
}

async fn assert_forbidden(response: Response, reason: &str) {
    assert_eq!(response.status(), 403, "{}", response.url());
    let text = response.text().await.unwrap();
    assert!(text.contains(reason), "{text}");
}

#[test]
fn all_routes_are_documented() {
    routes::assert_documented("Console", &crate::server::routes());
}

#[tokio::test]
async fn every_change_needs_the_token_and_a_writable_console() {
    let broker = TestBroker::start(&[]).await;
    let config = ConsoleConfig { read_only: true, ..ConsoleConfig::new(&broker.bootstrap()) };
    let mut browser = Browser::new(config, &Properties::new()).await;
    let mut changes = routes::documented("Console");
    changes.retain(|route| route.method == "POST" && route.permission == "Delegated");
    changes.retain(|route| !QUERY_PATHS.contains(&route.path.as_str()));
    assert!(!changes.is_empty());
    for reason in ["CSRF token", "read-only"] {
        for route in &changes {
            assert_forbidden(browser.post(&route.path, "").await, reason).await;
        }
        browser.open("/").await;
    }
}

#[tokio::test]
async fn a_query_needs_the_token_and_an_engine_but_no_writable_console() {
    let broker = TestBroker::start(&[]).await;
    let config = ConsoleConfig { read_only: true, ..ConsoleConfig::new(&broker.bootstrap()) };
    let mut browser = Browser::new(config, &Properties::new()).await;
    for path in QUERY_PATHS {
        assert_forbidden(browser.post(path, "").await, "CSRF token").await;
    }
    browser.open("/").await;
    let mut responses = vec![browser.request(Method::GET, "/sql").send().await.unwrap()];
    for path in QUERY_PATHS {
        responses.push(browser.post(path, "query=SELECT+1&name=one").await);
    }
    let reason = if cfg!(feature = "sql") { "without a SQL engine" } else { "--features sql" };
    for response in responses {
        assert_eq!(response.status(), 404, "{}", response.url());
        let page = response.text().await.unwrap();
        assert!(page.contains(reason), "{page}");
        assert!(page.contains("Topics</a>") && !page.contains("SQL</a>"), "{page}");
    }
}

#[tokio::test]
async fn rejects_other_hosts_and_origins_without_revealing_the_token() {
    let broker = TestBroker::start(&[]).await;
    let mut browser =
        Browser::new(ConsoleConfig::new(&broker.bootstrap()), &Properties::new()).await;
    browser.open("/").await;
    for (method, name, value) in [
        (Method::GET, "host", "other.example"),
        (Method::POST, "origin", "http://other.example"),
        (Method::POST, "origin", "null"),
    ] {
        let response = browser.request(method, "/topics").header(name, value).send().await.unwrap();
        assert_eq!(response.status(), 403, "{value}");
        assert!(response.headers().contains_key("content-security-policy"));
        assert!(!response.text().await.unwrap().contains(&browser.token));
    }
}

#[tokio::test]
async fn only_a_session_opens_the_routes_of_a_secured_console() {
    let cluster = ProtectedBroker::start(&[]).await;
    let dir = tempfile::tempdir().unwrap();
    let files = cluster.authority.server("console").files(dir.path());
    let pem = &files["ssl.keystore.location"];
    let config = ConsoleConfig {
        properties: cluster.sasl_configs("PLAIN", "ignored", "ignored"),
        tls: Some((pem.into(), pem.into())),
        read_only: true,
        ..ConsoleConfig::new(&cluster.sasl_address())
    };
    let mut browser = Browser::new(config, &cluster.authority.trust()).await;
    let credentials = "user=pat&password=p%22a:t";
    assert_forbidden(browser.post("/login", credentials).await, "CSRF token").await;
    browser.open("/login").await;
    assert_eq!(browser.post("/login", "user=pat&password=wrong").await.status(), 401);
    assert_eq!(browser.post("/login", "user=pat%00a&password=b").await.status(), 400);

    let response = browser.post("/login", credentials).await;
    let cookie = response.headers()["set-cookie"].to_str().unwrap();
    assert!(["__Host-", "; HttpOnly", "; Secure"].iter().all(|part| cookie.contains(part)));
    browser.cookie = cookie.split(';').next().unwrap().to_owned();
    // Anyone can read the login form's token.
    assert_forbidden(browser.post("/logout", "").await, "CSRF token").await;
    browser.open("/").await;
    assert_eq!(browser.post("/logout", "").await.status(), 303);

    for route in routes::documented("Console") {
        let response =
            browser.request(route.method.parse().unwrap(), &route.path).send().await.unwrap();
        let location = response.headers().get("location");
        let needs_login = location.is_some_and(|it| it.as_bytes().starts_with(b"/login?next="));
        assert_eq!(needs_login, route.permission != "None", "{}", route.path);
    }
}

#[tokio::test]
async fn only_the_access_token_opens_a_console_that_has_one() {
    let broker = TestBroker::start(&[]).await;
    let with_token = |token: &str| ConsoleConfig {
        access_token: Some(token.to_owned()),
        ..ConsoleConfig::new(&broker.bootstrap())
    };
    let error = Console::start(with_token("short")).await.unwrap_err();
    assert!(matches!(error, crate::StartError::ShortAccessToken(_)), "{error}");

    let mut browser = Browser::new(with_token("0123456789abcdef"), &Properties::new()).await;
    for route in routes::documented("Console") {
        let response =
            browser.request(route.method.parse().unwrap(), &route.path).send().await.unwrap();
        let location = response.headers().get("location");
        let needs_login = location.is_some_and(|it| it.as_bytes().starts_with(b"/login?next="));
        assert_eq!(needs_login, route.permission != "None", "{}", route.path);
    }
    browser.open("/login").await;
    assert_eq!(browser.post("/login", "token=0123456789abcde").await.status(), 401);
    let response = browser.post("/login", "token=0123456789abcdef").await;
    let cookie = response.headers()["set-cookie"].to_str().unwrap();
    browser.cookie = cookie.split(';').next().unwrap().to_owned();
    let request = browser.request(Method::GET, "/topics");
    assert_eq!(request.send().await.unwrap().status(), 200);
}
