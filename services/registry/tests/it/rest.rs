//! The routes of one instance.

use serde_json::{Value, json};

use crate::support::Cluster;

const MANUAL: &str = include_str!("../../../../docs/guides/connect/schema-registry.md");

#[tokio::test]
async fn documented_session_works() {
    let cluster = Cluster::start().await;
    let (_registry, api) = cluster.registry().await;
    let session = MANUAL.split("```http\n").skip(1).map(|rest| rest.split("```").next().unwrap());
    let exchanges: Vec<_> = session.flat_map(|block| block.trim().split("\n\n")).collect();
    assert!(exchanges.len() >= 5);
    for exchange in exchanges {
        let (sent, expected) = exchange.split_once("\n→ ").unwrap();
        let (request, body) = sent.split_once('\n').unwrap_or((sent, ""));
        let expected: Value = serde_json::from_str(expected).unwrap();
        assert_eq!(api.send(request, body.to_owned()).await.1, expected, "{request}");
    }
}

#[tokio::test]
async fn routes_return_expected_responses() {
    let cluster = Cluster::start().await;
    let (_registry, api) = cluster.registry().await;
    // Each line has a request, its body, and the response or error code.
    for line in include_str!("routes.txt").lines().filter(|line| !line.is_empty()) {
        let [request, body, expected] = line.split('|').map(str::trim).collect::<Vec<_>>()[..]
        else {
            panic!("{line}")
        };
        let (status, response) = api.send(request, body.to_owned()).await;
        match expected.strip_prefix("error ") {
            Some(code) => {
                assert_eq!(response["error_code"].to_string(), code, "{line}: {response}");
                assert!(code.starts_with(&status.to_string()), "{line}: {status}");
            }
            None => assert_eq!(
                (status, response),
                (200, serde_json::from_str(expected).unwrap()),
                "{line}"
            ),
        }
    }
}

#[tokio::test]
async fn rejects_dns_rebinding() {
    let cluster = Cluster::start().await;
    let (_registry, api) = cluster.registry().await;
    for (host, status) in [("example.com:8081", 403), ("localhost:8081", 200)] {
        let request = api.http.get(format!("{}/subjects", api.url)).header("host", host);
        assert_eq!(request.send().await.unwrap().status(), status, "{host}");
    }
}

#[tokio::test]
async fn rejects_browser_writes_and_oversized_schemas() {
    let cluster = Cluster::start().await;
    let (_registry, api) = cluster.registry().await;
    let request = api.http.post(format!("{}/subjects/a/versions", api.url));
    let request =
        request.header("origin", "http://page.test").json(&json!({ "schema": "\"int\"" }));
    assert_eq!(request.send().await.unwrap().status(), 403);

    let of_size = |bytes| {
        let schema = json!({ "type": "int", "doc": "x".repeat(bytes) }).to_string();
        json!({ "schema": schema }).to_string()
    };
    let register = "POST /subjects/a/versions";
    assert_eq!(api.send(register, of_size(1_000_000)).await.1["error_code"], 42201);
    assert_eq!(api.get("/subjects").await, json!([]));
    assert_eq!(api.send(register, of_size(999_000)).await.0, 200);
}
