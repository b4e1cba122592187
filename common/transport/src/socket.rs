//! The TCP connection to a broker.

use std::io;
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpStream, ToSocketAddrs};

/// A broker whose machine is gone closes nothing. A request that waits at the broker for minutes, as JoinGroup does, learns
/// of it only by these probes: after 25 seconds, on Linux after [`unacknowledged`].
const KEEPALIVE: TcpKeepalive = TcpKeepalive::new()
    .with_time(Duration::from_secs(10))
    .with_interval(Duration::from_secs(5))
    .with_retries(3);

/// Connects to `host:port`. `request_timeout` is the longest wait for an answer.
pub async fn connect(
    address: impl ToSocketAddrs,
    request_timeout: Duration,
) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    let socket = SockRef::from(&stream);
    socket.set_tcp_keepalive(&KEEPALIVE)?;
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(unacknowledged(request_timeout)))?;
    #[cfg(not(target_os = "linux"))]
    let _ = request_timeout;
    Ok(stream)
}

/// How long sent bytes may stay unacknowledged. Until they are acknowledged there are no probes, and Linux would repeat them for
/// 15 minutes. It also ends a connection whose broker reads nothing for so long, which a slow broker may do as long as a request
/// may take; and it counts instead of the number of probes.
#[cfg(target_os = "linux")]
fn unacknowledged(request_timeout: Duration) -> Duration {
    request_timeout.clamp(Duration::from_secs(25), Duration::from_mins(15))
}

#[cfg(test)]
mod tests {
    use super::*;

    const REQUEST: Duration = Duration::from_secs(30);

    #[tokio::test]
    async fn a_broker_that_is_gone_without_a_word_is_noticed() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let stream = connect(&address, REQUEST).await.unwrap();
        let socket = SockRef::from(&stream);
        assert!(socket.keepalive().unwrap());
        let probes = socket.tcp_keepalive_retries().unwrap();
        let probing = socket.tcp_keepalive_interval().unwrap() * probes;
        let longest = socket.tcp_keepalive_time().unwrap() + probing;
        assert!(longest <= Duration::from_secs(30), "{longest:?}");
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn nor_is_a_request_repeated_for_minutes_that_it_does_not_acknowledge() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let stream = connect(&address, REQUEST).await.unwrap();
        let longest = SockRef::from(&stream).tcp_user_timeout().unwrap();
        assert_eq!(longest, Some(REQUEST));
    }
}
