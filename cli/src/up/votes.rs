//! Gives a broker that got a new folder its vote back.
//!
//! The metadata quorum knows a voter by its folder. The one that is lost still counts, and the new one does not vote: without
//! this, the loss of a second folder would leave too few votes to elect anybody.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use client::{Admin, Client, ClientConfig, ClientError, RaftVoter};

use super::founding;

/// Longest wait for the votes. The next start tries again.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Pause after a change that cannot be made yet: the new folder must have all metadata first.
const PAUSE: Duration = Duration::from_millis(200);

/// One change of who votes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Change {
    Remove(RaftVoter),
    Add(RaftVoter),
}

/// The next change that lets every one of `own` vote in the place of its lost folder.
pub(crate) fn next_change(voters: &[RaftVoter], own: &[RaftVoter]) -> Option<Change> {
    let change = |own: &RaftVoter| match voters.iter().find(|voter| voter.id == own.id) {
        None => Some(Change::Add(own.clone())),
        // One that has no directory id yet is whichever folder comes first.
        Some(voter) if voter.directory_id.is_zero() || voter == own => None,
        Some(lost) => Some(Change::Remove(lost.clone())),
    };
    own.iter().find_map(change)
}

/// Lets the first `voters` brokers vote, those that the cluster began with. All brokers serve already, at `addrs`.
pub(crate) async fn restore(data_dir: &Path, addrs: &[SocketAddr], voters: usize) {
    let own = |id: i32| {
        let directory = founding::property(&founding::folder(data_dir, id), "directory.id")?;
        Some(RaftVoter { id, directory_id: directory.parse().ok()? })
    };
    let own: Vec<RaftVoter> = (0..).take(voters).filter_map(own).collect();
    let servers: Vec<String> = addrs.iter().map(ToString::to_string).collect();
    let client = Client::new(ClientConfig::new(&servers.join(",")).with_client_id("vltava-up"));
    let changed = tokio::time::timeout(TIMEOUT, change_all(&client.admin(), &own, addrs)).await;
    if changed.is_err() {
        tracing::warn!("a broker with a new directory is not a voter yet; the next start retries");
    }
}

async fn change_all(admin: &Admin, own: &[RaftVoter], addrs: &[SocketAddr]) {
    loop {
        match change_one(admin, own, addrs).await {
            Ok(true) => return,
            Ok(false) => {}
            Err(error) => {
                tracing::debug!(%error, "the voters cannot be changed yet");
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}

/// True when nothing is left to change.
async fn change_one(
    admin: &Admin,
    own: &[RaftVoter],
    addrs: &[SocketAddr],
) -> Result<bool, ClientError> {
    let voters = admin.describe_metadata_quorum().await?.voters;
    match next_change(&voters, own) {
        None => return Ok(true),
        Some(Change::Remove(voter)) => admin.remove_raft_voter(&voter).await?,
        Some(Change::Add(voter)) => {
            let at = usize::try_from(voter.id).ok().and_then(|id| addrs.get(id));
            let (host, port) =
                at.map_or_else(Default::default, |at| (at.ip().to_string(), at.port()));
            admin.add_raft_voter(&voter, &host, port).await?;
        }
    }
    Ok(false)
}
