//! Connects a client to a server.

use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use transport::tls::{Acceptor, HandshakeError};
use transport::{ClientSecurity, ConnectError, Properties};

use crate::certificates::with;

pub(crate) async fn with_timeout<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(60), future).await.expect("timed out")
}

pub(crate) async fn sockets() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = with_timeout(TcpStream::connect(listener.local_addr().unwrap())).await.unwrap();
    (client, with_timeout(listener.accept()).await.unwrap().0)
}

pub(crate) fn ssl(properties: Properties) -> ClientSecurity {
    ClientSecurity::from_properties(&with(properties, &[("security.protocol", "SSL")])).unwrap()
}

pub(crate) fn mutual(properties: Properties) -> Acceptor {
    Acceptor::new(&with(properties, &[("ssl.client.auth", "required")])).unwrap()
}

/// Connects and returns the principal that the server saw, or the client's error.
pub(crate) async fn handshake(
    client: &ClientSecurity,
    server: &Acceptor,
) -> Result<String, ConnectError> {
    let (near, far) = sockets().await;
    let serve = async {
        let mut accepted = server.accept(far).await?;
        accepted.stream.read_u8().await?;
        let name = accepted.principal.map_or_default(String::from);
        accepted.stream.write_all(name.as_bytes()).await?;
        Ok::<_, HandshakeError>(accepted.stream.flush().await?)
    };
    let connect = async {
        let mut stream = client.secure(near, "localhost").await?.stream;
        let mut name = String::new();
        stream.write_u8(0).await?;
        stream.flush().await?;
        stream.read_to_string(&mut name).await?;
        Ok::<_, ConnectError>(name)
    };
    let (served, connected) = with_timeout(async { tokio::join!(serve, connect) }).await;
    assert_eq!(served.is_ok(), connected.is_ok(), "{served:?}, {connected:?}");
    connected
}

/// Returns the client's error for a rejected handshake.
pub(crate) async fn handshake_error(client: &ClientSecurity, server: &Acceptor) -> String {
    let error = handshake(client, server).await.unwrap_err();
    assert!(error.is_authentication(), "{error}");
    error.to_string()
}
