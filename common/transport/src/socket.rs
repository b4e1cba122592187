//! The TCP connection to a broker.

use std::io;
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpStream, ToSocketAddrs};

/// Detects a dead broker host during long requests such as JoinGroup: after 25 seconds, or on Linux
/// after [`unacknowledged_timeout`].
const KEEPALIVE: TcpKeepalive = TcpKeepalive::new()
    .with_time(Duration::from_secs(10))
    .with_interval(Duration::from_secs(5))
    .with_retries(3);

/// Connects to `host:port`. `request_timeout` is the response timeout.
pub async fn connect(
    address: impl ToSocketAddrs,
    request_timeout: Duration,
) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    let socket = SockRef::from(&stream);
    socket.set_tcp_keepalive(&KEEPALIVE)?;
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(unacknowledged_timeout(request_timeout)))?;
    #[cfg(not(target_os = "linux"))]
    let _ = request_timeout;
    Ok(stream)
}

/// Returns the timeout for unacknowledged data, which suppresses keepalives and which Linux would
/// retransmit for 15 minutes. It overrides the probe count. It also fires if the broker stops
/// reading, which a slow one may do for a whole request timeout.
#[cfg(target_os = "linux")]
fn unacknowledged_timeout(request_timeout: Duration) -> Duration {
    request_timeout.clamp(Duration::from_secs(25), Duration::from_mins(15))
}

#[cfg(test)]
mod tests {
    use super::*;

    const REQUEST: Duration = Duration::from_secs(30);

    #[tokio::test]
    async fn keepalive_detects_dead_broker() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let stream = connect(&address, REQUEST).await.unwrap();
        let socket = SockRef::from(&stream);
        assert!(socket.keepalive().unwrap());
        let probes = socket.tcp_keepalive_retries().unwrap();
        let probing = socket.tcp_keepalive_interval().unwrap() * probes;
        let max = socket.tcp_keepalive_time().unwrap() + probing;
        assert!(max <= Duration::from_secs(30), "{max:?}");
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn unacknowledged_data_times_out() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let stream = connect(&address, REQUEST).await.unwrap();
        let max = SockRef::from(&stream).tcp_user_timeout().unwrap();
        assert_eq!(max, Some(REQUEST));
    }
}
