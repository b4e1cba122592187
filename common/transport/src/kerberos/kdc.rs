//! Requests to a realm's KDCs, over TCP.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Timeout per KDC.
const TIMEOUT: Duration = Duration::from_secs(3);
const MAX_REPLY_BYTES: u32 = 128 * 1024;

/// Returns the reply of the first KDC that responds, and moves that KDC to the front.
pub(super) async fn send(kdcs: &mut [String], request: &[u8]) -> io::Result<Vec<u8>> {
    let mut failures = Vec::new();
    for _ in 0..kdcs.len() {
        let reply = tokio::time::timeout(TIMEOUT, round_trip(&kdcs[0], request)).await;
        match reply.unwrap_or_else(|elapsed| Err(elapsed.into())) {
            Ok(reply) => return Ok(reply),
            Err(error) => failures.push(format!("{}: {error}", kdcs[0])),
        }
        kdcs.rotate_left(1);
    }
    Err(io::Error::other(format!("no KDC answers ({})", failures.join("; "))))
}

async fn round_trip(address: &str, request: &[u8]) -> io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect(address).await?;
    let length = u32::try_from(request.len()).map_err(io::Error::other)?;
    stream.write_all(&[&length.to_be_bytes(), request].concat()).await?;
    let length = stream.read_u32().await?;
    if length > MAX_REPLY_BYTES {
        return Err(io::Error::other("its reply is too long"));
    }
    let mut reply = vec![0; length as usize];
    stream.read_exact(&mut reply).await?;
    if kerberos::is_kdc_unavailable(&reply) {
        return Err(io::Error::other("it reports that it is unavailable"));
    }
    Ok(reply)
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// A KRB-ERROR with nothing but its code.
    fn error(code: u8) -> [u8; 9] {
        [0x7e, 7, 0x30, 5, 0xa6, 3, 2, 1, code]
    }

    async fn kdc_that_replies(reply: [u8; 9]) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            stream.read_u32().await.unwrap();
            stream.write_all(&[&[0, 0, 0, 9], &reply[..]].concat()).await.unwrap();
        });
        address
    }

    #[tokio::test]
    async fn skips_unavailable_kdc_and_returns_rejection() {
        let mut kdcs = [kdc_that_replies(error(29)).await, kdc_that_replies(error(6)).await];
        let second = kdcs[1].clone();
        assert_eq!(send(&mut kdcs, b"").await.unwrap(), error(6));
        assert_eq!(kdcs[0], second);
    }
}
