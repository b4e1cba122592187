//! Limits that apply to all REST clients.

use connect::herder::PutMode;
use connect::{Worker, WorkerConfig};
use reqwest::{Method, RequestBuilder, header};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::support::TestEnv;

async fn send_request(request: RequestBuilder) -> (u16, Value) {
    let response = request.send().await.unwrap();
    let status = response.status().as_u16();
    (status, response.json().await.unwrap())
}

fn error(code: u16, reason: &str) -> (u16, Value) {
    (code, json!({ "error_code": code, "message": format!("HTTP {code} {reason}") }))
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_outside_handlers_use_kafka_format() {
    let mut env = TestEnv::start().await;
    let http = transport::http::plain().build().unwrap();
    let create = || http.post(env.url("/connectors"));
    let body = json!({ "name": "a", "config": {} }).to_string();
    for type_ in ["text/plain", "application/x-www-form-urlencoded"] {
        let sent = create().header(header::CONTENT_TYPE, type_).body(body.clone());
        assert_eq!(send_request(sent).await, error(415, "Unsupported Media Type"));
    }
    let long = json!({ "name": "x".repeat(4 << 20) });
    assert_eq!(send_request(create().json(&long)).await, error(413, "Request Entity Too Large"));
    let path = env.url("/connectors/%ff/status");
    assert_eq!(send_request(http.get(path)).await, error(400, "Bad Request"));
    let page = create().header(header::ORIGIN, "http://example.com").json(&json!({}));
    assert_eq!(send_request(page).await.0, 403);
    let renamed = http.get(env.url("/connectors")).header(header::HOST, "example.com");
    assert_eq!(send_request(renamed).await.0, 403);
    let nulls = json!({ "connector.class": "FileStreamSource", "file": null, "topic": "t" });
    let (status, body) = env.put("/connectors/a/config", Some(nulls)).await;
    assert_eq!(status, 400);
    assert!(body["message"].as_str().unwrap().contains("Null value can not be supplied"), "{body}");
    env.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rest_connectors_cannot_use_outside_files() {
    let mut env = TestEnv::start().await;
    let source =
        |file: &str| json!({ "connector.class": "FileStreamSource", "file": file, "topic": "t" });
    let inside = env.file("in.txt").display().to_string();
    assert_eq!(env.put("/connectors/inside/config", Some(source(&inside))).await.0, 201);
    let outside = env.file("../in.txt").display().to_string();
    for file in [outside.as_str(), "../in.txt", "/in.txt"] {
        let (status, body) = env.put("/connectors/new/config", Some(source(file))).await;
        assert_eq!(status, 400, "{file}");
        assert!(body["message"].as_str().unwrap().contains("files.outside.allowed"), "{body}");
        let patch = json!({ "file": file });
        let patched = env.request(Method::PATCH, "/connectors/inside/config", Some(patch));
        assert_eq!(patched.await.0, 400, "{file}");
    }
    let config = serde_json::from_value(source(&outside)).unwrap();
    env.herder().put_config("up", config, PutMode::Create, None).await.unwrap();
    let patch = json!({ "batch.size": "10" });
    let patched = env.request(Method::PATCH, "/connectors/up/config", Some(patch)).await;
    assert_eq!(patched.0, 200, "{patched:?}");
    env.stop_worker().await;
}

#[tokio::test]
async fn serves_requests_despite_many_incomplete_ones() {
    // REST responds even without a broker.
    let closed = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let bootstrap = closed.local_addr().unwrap().to_string();
    drop(closed);
    let worker = Worker::start(WorkerConfig::local(&bootstrap, ".")).await.unwrap();
    let mut half_sent = Vec::new();
    for _ in 0..300 {
        let mut client = TcpStream::connect(worker.rest_addr()).await.unwrap();
        let half = b"POST /connectors HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\n{";
        client.write_all(half).await.unwrap();
        half_sent.push(client);
    }
    let plugins = format!("http://{}/connector-plugins", worker.rest_addr());
    assert_eq!(
        transport::http::plain().build().unwrap().get(plugins).send().await.unwrap().status(),
        200
    );
    assert_eq!(half_sent[0].read(&mut [0]).await.unwrap_or(0), 0, "the oldest was closed");
    worker.shutdown().await;
}
