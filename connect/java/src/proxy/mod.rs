//! The REST API of a Java worker.
//!
//! Kafka's API has no ACLs and returns passwords, so it listens only on loopback, behind this proxy.
//! A request first passes the authentication, authorization and audit log of Vltava's own workers.
//! `routes` then admits only known endpoints, `writes` and `policy` check new configurations, and
//! `mask` removes secrets from the response. The client's credentials never reach the JVM.
//!
//! Kafka forwards a change to the leader's advertised URL, which is the leader's proxy. It presents
//! the workers' certificate, whose principal is a super user of the API. Signed requests pass
//! unchanged, and the leader's JVM verifies them.
//!
//! The JVM trusts the URLs that its group's members advertise. ACLs must therefore keep other users
//! out of that group, as the operator's do.

mod mask;
mod metrics;
mod passwords;
mod policy;
mod reads;
mod routes;
mod upstream;
mod writes;

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use connect::StartError;
use connect::foreign::ForeignWorker;
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::CancellationToken;

use self::metrics::Metrics;
use self::upstream::Upstream;
use crate::error::Error;
use crate::launch::advertised_address;

/// Maximum wait for the JVM to exit. A pod's grace period is 30 s.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(25);
const DRAIN_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Returns a future that serves the API of the JVM on the loopback `java_port`. After `stop`, it
/// continues until that port closes, because the JVM may still lead its group.
///
/// # Errors
/// If the advertised URL is invalid.
pub fn serve(
    worker: ForeignWorker,
    listener: TcpListener,
    java_port: u16,
    stop: CancellationToken,
) -> Result<impl Future<Output = ()> + Send, Error> {
    let address = listener
        .local_addr()
        .map_err(|source| StartError::Listen { address: worker.config().rest_listen, source })?;
    let (host, port) = advertised_address(worker.config())?;
    let metrics = Arc::new(Metrics::new(format!("{host}:{port}")));
    let java = SocketAddr::from((Ipv4Addr::LOCALHOST, java_port));
    let upstream = Arc::new(Upstream::new(worker, java)?);
    let api = routes::router(Arc::clone(&upstream), Arc::clone(&metrics));
    let close = CancellationToken::new();
    let server = upstream.worker.serve(listener, address, api, close.clone());
    let lifecycle = async move {
        stop.run_until_cancelled(metrics.refresh(&upstream.client)).await;
        if tokio::time::timeout(DRAIN_TIMEOUT, wait_until_closed(java)).await.is_err() {
            tracing::warn!("the proxy stops although the Java worker still runs");
        }
        close.cancel();
    };
    Ok(async move {
        tokio::join!(server, lifecycle);
    })
}

async fn wait_until_closed(address: SocketAddr) {
    while TcpStream::connect(address).await.is_ok() {
        tokio::time::sleep(DRAIN_POLL_INTERVAL).await;
    }
}
