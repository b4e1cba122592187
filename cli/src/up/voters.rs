//! Restores a broker's voter status after its directory is replaced.
//!
//! The quorum identifies voters by directory id. The lost directory still counts and the new one
//! cannot vote, so a second loss would leave no majority.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use client::{Admin, Client, ClientConfig, ClientError, RaftVoter};

use super::bootstrap;

/// Timeout for the voter changes. The next start retries.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Retry interval while the new directory catches up on metadata.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// A change to the voter set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Change {
    Remove(RaftVoter),
    Add(RaftVoter),
}

/// Returns the next change needed to replace lost voters with `local`.
pub(crate) fn next_change(voters: &[RaftVoter], local: &[RaftVoter]) -> Option<Change> {
    let change = |local: &RaftVoter| match voters.iter().find(|voter| voter.id == local.id) {
        None => Some(Change::Add(local.clone())),
        // A voter without a directory id matches the first directory to appear.
        Some(voter) if voter.directory_id.is_zero() || voter == local => None,
        Some(lost) => Some(Change::Remove(lost.clone())),
    };
    local.iter().find_map(change)
}

/// Restores the initial `voters` brokers as voters. All brokers must be serving at `addrs`.
pub(crate) async fn restore(data_dir: &Path, addrs: &[SocketAddr], voters: usize) {
    let local = |id: i32| {
        let directory = bootstrap::property(&bootstrap::broker_dir(data_dir, id), "directory.id")?;
        Some(RaftVoter { id, directory_id: directory.parse().ok()? })
    };
    let local: Vec<RaftVoter> = (0..).take(voters).filter_map(local).collect();
    let servers: Vec<String> = addrs.iter().map(ToString::to_string).collect();
    let client = Client::new(ClientConfig::new(&servers.join(",")).with_client_id("vltava-up"));
    let changed =
        tokio::time::timeout(TIMEOUT, apply_changes(&client.admin(), &local, addrs)).await;
    if changed.is_err() {
        tracing::warn!("a broker with a new directory is not a voter yet; the next start retries");
    }
}

async fn apply_changes(admin: &Admin, local: &[RaftVoter], addrs: &[SocketAddr]) {
    loop {
        match apply_next_change(admin, local, addrs).await {
            Ok(true) => return,
            Ok(false) => {}
            Err(error) => {
                tracing::debug!(%error, "the voters cannot be changed yet");
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        }
    }
}

/// Makes one change. Returns `true` if none remains.
async fn apply_next_change(
    admin: &Admin,
    local: &[RaftVoter],
    addrs: &[SocketAddr],
) -> Result<bool, ClientError> {
    let voters = admin.describe_metadata_quorum().await?.voters;
    match next_change(&voters, local) {
        None => return Ok(true),
        Some(Change::Remove(voter)) => admin.remove_raft_voter(&voter).await?,
        Some(Change::Add(voter)) => {
            let addr = usize::try_from(voter.id).ok().and_then(|id| addrs.get(id));
            let (host, port) =
                addr.map_or_else(Default::default, |addr| (addr.ip().to_string(), addr.port()));
            admin.add_raft_voter(&voter, &host, port).await?;
        }
    }
    Ok(false)
}
