//! Requests to a realm's KDCs, over TCP.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// So long one KDC may take before the next is asked.
const TIMEOUT: Duration = Duration::from_secs(3);
const MAX_REPLY_BYTES: u32 = 128 * 1024;

/// The reply of the first KDC that gives one. That KDC is first from then on.
pub(super) async fn ask(kdcs: &mut [String], request: &[u8]) -> io::Result<Vec<u8>> {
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
    Ok(reply)
}
