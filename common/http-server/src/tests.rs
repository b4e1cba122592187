//! Tests of slow and well-behaved clients over real sockets.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use axum::Router;
use axum::routing::{get, post};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::{Limits, serve, serve_secured};

/// Larger than the socket buffer.
static LARGE: [u8; 16 << 20] = [b'x'; 16 << 20];
/// Longer than any test takes.
const NEVER: Duration = Duration::from_secs(3_600);
const PARTIAL_HEADER: &str = "GET / HTTP/1.1\r\nHost:";
const PARTIAL_BODY: &str = "POST /length HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n12345";

async fn start_server(connections: usize, request_timeout: Duration) -> (SocketAddr, DropGuard) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let address = listener.local_addr().unwrap();
    let router = Router::new()
        .route("/", get(|| async { "ok" }))
        .route("/length", post(|body: String| async move { body.len().to_string() }))
        .route("/large", get(|| async { LARGE.to_vec() }))
        .route("/slow", get(std::future::pending::<()>));
    let shutdown = CancellationToken::new();
    let limits = Limits { connections, request_timeout };
    tokio::spawn(serve(listener, router, limits, shutdown.clone()));
    (address, shutdown.drop_guard())
}

async fn send(address: SocketAddr, text: &str) -> TcpStream {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(text.as_bytes()).await.unwrap();
    stream
}

/// Reads until the server closes or resets the connection.
async fn read_to_end(mut stream: TcpStream) -> String {
    let mut response = Vec::new();
    stream.read_to_end(&mut response).await.ok();
    String::from_utf8(response).unwrap()
}

async fn assert_served(address: SocketAddr) {
    let request = "GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
    let response = read_to_end(send(address, request).await).await;
    assert!(response.starts_with("HTTP/1.1 200") && response.ends_with("ok"), "{response}");
}

#[tokio::test]
async fn serves_new_request_when_full_of_partial_requests() {
    for partial in [PARTIAL_HEADER, PARTIAL_BODY] {
        let (address, _running) = start_server(2, NEVER).await;
        let mut stalled = Vec::new();
        for _ in 0..20 {
            stalled.push(send(address, partial).await);
        }
        assert_served(address).await;
        assert_eq!(read_to_end(stalled.remove(0)).await, "", "the oldest was closed");
    }
}

#[tokio::test]
async fn stalled_handshake_does_not_block_other_clients() {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let address = listener.local_addr().unwrap();
    let handshake = |mut stream: TcpStream| async move {
        assert_eq!(stream.read_u8().await?, b'!');
        Ok::<_, std::io::Error>(stream)
    };
    let router = Router::new().route("/", get(|| async { "ok" }));
    let limits = Limits { connections: 2, request_timeout: NEVER };
    tokio::spawn(serve_secured(listener, handshake, router, limits, CancellationToken::new()));
    let mut silent = Vec::new();
    for _ in 0..20 {
        silent.push(send(address, "").await);
    }
    let request = "!GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
    let response = read_to_end(send(address, request).await).await;
    assert!(response.ends_with("ok"), "{response}");
}

#[tokio::test]
async fn evicts_idle_connection() {
    let (address, _running) = start_server(1, NEVER).await;
    let _idle = send(address, "GET / HTTP/1.1\r\nHost: x\r\n\r\n").await;
    assert_served(address).await;
}

#[tokio::test]
async fn finishes_response_before_eviction() {
    let (address, _running) = start_server(1, NEVER).await;
    let request = "GET /large HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
    let large = send(address, request).await;
    large.readable().await.unwrap();
    let next = tokio::spawn(assert_served(address));
    let response = read_to_end(large).await;
    assert!(response.len() > LARGE.len(), "{}", response.len());
    next.await.unwrap();
}

#[tokio::test]
async fn evicts_client_that_stops_reading() {
    let (address, _running) = start_server(1, Duration::from_millis(50)).await;
    let large = send(address, "GET /large HTTP/1.1\r\nHost: x\r\n\r\n").await;
    large.readable().await.unwrap();
    assert_served(address).await;
}

#[tokio::test]
async fn partial_requests_do_not_block_shutdown() {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let address = listener.local_addr().unwrap();
    let shutdown = CancellationToken::new();
    let limits = Limits { connections: 2, request_timeout: NEVER };
    let server = tokio::spawn(serve(listener, Router::new(), limits, shutdown.clone()));
    let _stalled = send(address, PARTIAL_HEADER).await;
    // Connections are accepted in order, so a response on the second means the first is open.
    read_to_end(send(address, "GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await)
        .await;
    shutdown.cancel();
    server.await.unwrap();
}

#[tokio::test]
async fn incomplete_request_times_out() {
    let (address, _running) = start_server(10, Duration::from_millis(50)).await;
    assert_eq!(read_to_end(send(address, PARTIAL_HEADER).await).await, "");
    let response = read_to_end(send(address, PARTIAL_BODY).await).await;
    assert!(response.starts_with("HTTP/1.1 400"), "{response}");
    let whole = "POST /length HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\n12345";
    let response = read_to_end(send(address, whole).await).await;
    assert!(response.ends_with("\r\n\r\n5"), "{response}");
}

#[tokio::test]
async fn does_not_evict_request_in_progress() {
    let (address, _running) = start_server(2, NEVER).await;
    let mut slow = send(address, "GET /slow HTTP/1.1\r\nHost: x\r\n\r\n").await;
    for _ in 0..5 {
        assert_served(address).await;
        drop(send(address, PARTIAL_HEADER).await);
    }
    let error = slow.try_read(&mut [0]).expect_err("expected no response or EOF");
    assert_eq!(error.kind(), std::io::ErrorKind::WouldBlock);
    slow.shutdown().await.unwrap();
}
