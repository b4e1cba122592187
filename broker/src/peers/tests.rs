use std::sync::Arc;
use std::time::Duration;

use broker_testing::certificates::Authority;
use bytes::{Buf, BytesMut};
use protocol::messages::{HeartbeatRequest, HeartbeatResponse};
use protocol::{ApiKey, Decoder, Segment, Str, frame};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use transport::SecurityProtocol;
use transport::tls::Acceptor;

use super::*;

const TIMEOUT: Duration = Duration::from_secs(5);

fn peers() -> Arc<Peers> {
    peers_with(LinkSecurity::default())
}

fn peers_with(security: LinkSecurity) -> Arc<Peers> {
    Arc::new(Peers::new(PeerSettings {
        client_id: Str::from("broker-1"),
        max_frame_bytes: 1024,
        connect_timeout: TIMEOUT,
        security,
    }))
}

async fn read_request(stream: &mut (impl AsyncRead + Unpin)) -> i32 {
    let len = stream.read_i32().await.unwrap();
    let mut frame = vec![0; len as usize];
    stream.read_exact(&mut frame).await.unwrap();
    frame::decode_request_header(&mut Decoder::new(frame.into())).unwrap().correlation_id
}

async fn respond(stream: &mut (impl AsyncWrite + Unpin), correlation_id: i32, error_code: i16) {
    let response = HeartbeatResponse { error_code, ..Default::default() };
    let segments = frame::encode_response(ApiKey::Heartbeat, 4, correlation_id, &response).unwrap();
    let mut out = BytesMut::new();
    for segment in segments {
        if let Segment::Bytes(bytes) = segment {
            out.extend_from_slice(&bytes);
        }
    }
    while out.has_remaining() {
        stream.write_buf(&mut out).await.unwrap();
    }
    stream.flush().await.unwrap();
}

async fn call(peers: Arc<Peers>, timeout: Duration) -> Result<i16, PeerError> {
    let request = HeartbeatRequest::default();
    let response = peers.call(2, Channel::Control, 4, &request, timeout).await?;
    Ok(response.error_code)
}

#[tokio::test]
async fn matches_out_of_order_responses() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let peers = peers();
    assert!(matches!(call(peers.clone(), TIMEOUT).await, Err(PeerError::Unknown(2))));
    let port = listener.local_addr().unwrap().port();
    peers.set_addresses([(2, "127.0.0.1".to_owned(), port)]);
    let first = tokio::spawn(call(peers.clone(), TIMEOUT));
    let (mut stream, _) = listener.accept().await.unwrap();
    let one = read_request(&mut stream).await;
    let second = tokio::spawn(call(peers.clone(), TIMEOUT));
    let two = read_request(&mut stream).await;
    respond(&mut stream, two, 22).await;
    respond(&mut stream, one, 11).await;
    assert_eq!(first.await.unwrap().unwrap(), 11);
    assert_eq!(second.await.unwrap().unwrap(), 22);
}

#[tokio::test]
async fn reconnects_after_close() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let peers = peers();
    let port = listener.local_addr().unwrap().port();
    peers.set_addresses([(2, "127.0.0.1".to_owned(), port)]);
    let first = tokio::spawn(call(peers.clone(), TIMEOUT));
    let (stream, _) = listener.accept().await.unwrap();
    drop(stream);
    assert!(matches!(first.await.unwrap(), Err(PeerError::Closed)));
    let second = tokio::spawn(call(peers.clone(), TIMEOUT));
    let (mut stream, _) = listener.accept().await.unwrap();
    let id = read_request(&mut stream).await;
    respond(&mut stream, id, 7).await;
    assert_eq!(second.await.unwrap().unwrap(), 7);
}

#[tokio::test]
async fn timeout_and_malformed_frame_close_connection() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let peers = peers();
    let port = listener.local_addr().unwrap().port();
    peers.set_addresses([(2, "127.0.0.1".to_owned(), port)]);
    let silent = tokio::spawn(call(peers.clone(), Duration::from_millis(50)));
    let (mut stream, _) = listener.accept().await.unwrap();
    assert!(matches!(silent.await.unwrap(), Err(PeerError::TimedOut)));
    read_request(&mut stream).await;
    assert_eq!(stream.read(&mut [0]).await.unwrap(), 0, "the caller has hung up");

    let huge = tokio::spawn(call(peers.clone(), TIMEOUT));
    let (mut stream, _) = listener.accept().await.unwrap();
    stream.write_i32(4096).await.unwrap();
    assert!(matches!(huge.await.unwrap(), Err(PeerError::Closed)));
}

#[tokio::test]
async fn abandoned_marker_request_closes_connection() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let peers = peers();
    peers.set_addresses([(2, "127.0.0.1".to_owned(), listener.local_addr().unwrap().port())]);
    let request = HeartbeatRequest::default();
    let received = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        read_request(&mut stream).await;
        stream
    };
    let mut stream = tokio::select! {
        response = peers.call(2, Channel::Markers, 4, &request, TIMEOUT) => panic!("{response:?}"),
        stream = received => stream,
    };
    assert!(stream.read_u8().await.is_err());
}

/// The handshake ends shortly before the first call's deadline, or after it.
#[tokio::test]
async fn next_call_uses_the_connection_of_a_slow_handshake() {
    let authority = Authority::new("ours");
    let acceptor = Acceptor::new(&authority.server("a").inline()).unwrap();
    let keys = authority.client("b").inline();
    for delay in [700, 1100].map(Duration::from_millis) {
        let peers = peers_with(LinkSecurity::new(("SSL", SecurityProtocol::Ssl), &keys, ""));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        peers.set_addresses([(2, "127.0.0.1".to_owned(), listener.local_addr().unwrap().port())]);
        let first = tokio::spawn(call(peers.clone(), Duration::from_secs(1)));
        let (socket, _) = listener.accept().await.unwrap();
        tokio::time::sleep(delay).await;
        let mut stream = acceptor.accept(socket).await.unwrap().stream;
        assert!(matches!(first.await.unwrap(), Err(PeerError::TimedOut)));

        tokio::spawn(async move {
            loop {
                let correlation_id = read_request(&mut stream).await;
                respond(&mut stream, correlation_id, 11).await;
            }
        });
        assert_eq!(call(peers, TIMEOUT).await.unwrap(), 11);
    }
}

/// The old address has another node, then none. A peer's hint leads to the new one.
#[tokio::test]
async fn finds_moved_peer() {
    let old = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let new = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = |listener: &TcpListener| listener.local_addr().unwrap().port();
    let old_port = port(&old);
    let new_port = port(&new);
    let peers = peers();
    peers.set_addresses([(2, "127.0.0.1".to_owned(), old_port)]);
    peers.suggest(2, "127.0.0.1", new_port);
    let send = || {
        let peers = Arc::clone(&peers);
        tokio::spawn(async move {
            let request = HeartbeatRequest::default();
            let response = peers.call_with_address(2, Channel::Votes, 4, &request, TIMEOUT).await;
            response.map(|(_, address)| address)
        })
    };
    let pending = send();
    let (mut stream, _) = old.accept().await.unwrap();
    let id = read_request(&mut stream).await;
    respond(&mut stream, id, 0).await;
    let address = pending.await.unwrap().unwrap();
    peers.reject_address(2, Channel::Votes, &address);
    assert_eq!(stream.read(&mut [0]).await.unwrap(), 0, "the caller has hung up");
    drop(old);

    let pending = send();
    let (mut stream, _) = new.accept().await.unwrap();
    let id = read_request(&mut stream).await;
    respond(&mut stream, id, 0).await;
    let address = pending.await.unwrap().unwrap();
    assert_eq!((address.1, peers.address(2).unwrap().1), (new_port, old_port));
    peers.confirm_address(2, Channel::Votes, &address);
    let pending = tokio::spawn(call(Arc::clone(&peers), TIMEOUT));
    let (mut stream, _) = new.accept().await.unwrap();
    let id = read_request(&mut stream).await;
    respond(&mut stream, id, 7).await;
    assert_eq!(pending.await.unwrap().unwrap(), 7, "other requests go there as well");
}

/// There is only one vote request per election timeout. One stale address hangs and another is
/// closed.
#[tokio::test]
async fn vote_request_tries_all_addresses() {
    let silent = TcpSocket::new_v4().unwrap();
    silent.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let silent = silent.listen(0).unwrap();
    let silent = silent.local_addr().map(|at| (at, silent)).unwrap();
    // Never accept, so that connections hang once the backlog is full.
    let mut queue = Vec::new();
    let connect = || tokio::time::timeout(Duration::from_millis(200), TcpStream::connect(silent.0));
    while let Ok(connected) = connect().await {
        queue.push(connected.unwrap());
    }
    let rejecting = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
    let new = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let peers = peers();
    peers.set_addresses([(2, "127.0.0.1".to_owned(), silent.0.port())]);
    peers.set_configured([(2, "127.0.0.1".to_owned(), rejecting.port())]);
    peers.suggest(2, "127.0.0.1", new.local_addr().unwrap().port());
    let pending = tokio::spawn(async move {
        peers.call_with_address(2, Channel::Votes, 4, &HeartbeatRequest::default(), TIMEOUT).await
    });
    let (mut stream, _) =
        tokio::time::timeout(TIMEOUT, new.accept()).await.expect("no connection arrived").unwrap();
    let id = read_request(&mut stream).await;
    respond(&mut stream, id, 0).await;
    assert_eq!(pending.await.unwrap().unwrap().1.1, new.local_addr().unwrap().port());
}

/// All voters have moved, so a vote's recipient must learn the sender's address.
#[tokio::test]
async fn tries_announced_address() {
    let new = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let rejecting = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
    let peers = peers();
    peers.set_addresses([(2, "127.0.0.1".to_owned(), rejecting.port())]);
    let request = HeartbeatRequest::default();
    for _ in 0..2 {
        let error = peers.call(2, Channel::Quorum, 4, &request, TIMEOUT).await.unwrap_err();
        assert!(error.is_connection_refused(), "{error}");
    }
    peers.record_announced_address(2, "127.0.0.1", new.local_addr().unwrap().port());
    let pending = Arc::clone(&peers);
    let pending = tokio::spawn(async move {
        pending.call(2, Channel::Quorum, 4, &HeartbeatRequest::default(), TIMEOUT).await
    });
    let (mut stream, _) =
        tokio::time::timeout(TIMEOUT, new.accept()).await.expect("no connection arrived").unwrap();
    let id = read_request(&mut stream).await;
    respond(&mut stream, id, 0).await;
    pending.await.unwrap().unwrap();
    assert_eq!(
        peers.address(2).unwrap().1,
        rejecting.port(),
        "it has not answered as the quorum does"
    );
}

/// The quorum treats two consecutive "connection refused" errors as a dead process.
#[tokio::test]
async fn dead_peer_rejects_two_consecutive_connections() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let peers = peers();
    let port = listener.local_addr().unwrap().port();
    peers.set_addresses([(2, "127.0.0.1".to_owned(), port)]);
    peers.suggest(2, "127.0.0.1", silent.local_addr().unwrap().port());
    drop(listener);
    let request = HeartbeatRequest::default();
    for _ in 0..2 {
        let error = peers.call(2, Channel::Quorum, 4, &request, TIMEOUT).await.unwrap_err();
        assert!(error.is_connection_refused(), "{error}");
    }
}
