//! What the data folder says of the cluster that its brokers make: its id, who votes, and whose data is missing.
//!
//! A broker with an empty folder may begin a cluster only where there was none. Else it would begin a second one under the
//! same id, without the first one's records.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use broker::BrokerConfig;

use super::kept;

/// Says which brokers the cluster began with: they vote. Brokers that came later only follow.
const VOTERS_FILE: &str = "voters";
/// Every folder of a partition has this file.
const PARTITION_FILE: &str = "partition.metadata";

/// The cluster that the brokers are to make.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Cluster {
    pub(crate) id: String,
    /// Brokers 0 up to this one vote.
    pub(crate) voters: usize,
    /// Brokers without data, which get it from the others.
    pub(crate) joining: Vec<i32>,
}

/// A broker's folder that belongs to a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Member {
    cluster: String,
    has_partitions: bool,
}

/// The folder of a broker.
pub(crate) fn folder(data_dir: &Path, id: i32) -> PathBuf {
    // The first one's folder has the name that it had when there could be only one.
    data_dir.join(if id == 0 { "broker".to_owned() } else { format!("broker-{id}") })
}

/// Whether a broker has run here.
pub(crate) fn has_data(data_dir: &Path) -> bool {
    !members(data_dir).is_empty()
}

/// Finds out about the cluster for `brokers` brokers; a new one gets an id, and all of them vote.
///
/// # Errors
/// A sentence about what is wrong and what to do.
pub(crate) fn find(data_dir: &Path, brokers: u16) -> Result<Cluster, String> {
    let members = members(data_dir);
    let voters = voters(data_dir, brokers, &members)?;
    let shown = data_dir.display();
    if usize::from(brokers) < voters {
        return Err(format!(
            "the cluster in {shown} was created with {voters} brokers, all of them voters; start \
             it with --brokers {voters} or more"
        ));
    }
    // While a first start is cut short there may be ids, but no topic.
    let Some(member) = members.values().max_by_key(|member| member.has_partitions) else {
        return Ok(Cluster { id: BrokerConfig::new_cluster_id(), voters, joining: Vec::new() });
    };
    let Member { cluster: id, has_partitions: is_founded } = member.clone();
    if let Some((other, _)) = members.iter().find(|(_, member)| member.cluster != id) {
        return Err(format!(
            "{} belongs to another cluster than the other brokers' directories: move it away, \
             and the broker replicates its data from them",
            folder(data_dir, *other).display()
        ));
    }
    if !is_founded {
        return Ok(Cluster { id, voters, joining: Vec::new() });
    }
    let joining: Vec<i32> =
        (0..i32::from(brokers)).filter(|broker| !members.contains_key(broker)).collect();
    check_votes(data_dir, voters, &joining)?;
    Ok(Cluster { id, voters, joining })
}

/// Most of those that vote must have their data: the others cannot elect anybody, and must not begin anew.
fn check_votes(data_dir: &Path, voters: usize, without_data: &[i32]) -> Result<(), String> {
    let votes = |broker: &&i32| usize::try_from(**broker).is_ok_and(|broker| broker < voters);
    let lost = without_data.iter().filter(votes);
    let lost: Vec<String> =
        lost.map(|voter| folder(data_dir, *voter).display().to_string()).collect();
    if lost.len() * 2 < voters {
        return Ok(());
    }
    Err(format!(
        "the data of {} of the {voters} voting brokers is missing ({}), and the cluster cannot \
         work without it: restore it, or create a new cluster in another directory with \
         --data-dir",
        lost.len(),
        lost.join(", ")
    ))
}

/// The folders that belong to a cluster, by their brokers' ids.
fn members(data_dir: &Path) -> BTreeMap<i32, Member> {
    let member = |id: i32| {
        let folder = folder(data_dir, id);
        let cluster = property(&folder, "cluster.id")?;
        Some((id, Member { cluster, has_partitions: has_partitions(&folder) }))
    };
    (0..i32::from(super::MAX_BROKERS)).filter_map(member).collect()
}

/// What a broker's folder says of itself.
pub(super) fn property(folder: &Path, key: &str) -> Option<String> {
    let text = std::fs::read_to_string(folder.join("meta.properties")).ok()?;
    let value = text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('='))?;
    Some(value.trim().to_owned())
}

fn has_partitions(folder: &Path) -> bool {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    entries.into_iter().any(|entry| entry.path().join(PARTITION_FILE).exists())
}

/// How many brokers vote: those that the cluster began with.
fn voters(data_dir: &Path, brokers: u16, members: &BTreeMap<i32, Member>) -> Result<usize, String> {
    let noted = kept::read(data_dir, VOTERS_FILE).map_err(|error| error.to_string())?;
    let noted = noted.map(|bytes| String::from_utf8_lossy(&bytes).trim().to_owned());
    match noted.as_deref() {
        // Before there could be several, nothing was noted.
        None if !members.is_empty() => Ok(1),
        // A power failure soon after the first start could leave the file empty when it was not synced.
        Some("") if !members.is_empty() => Ok(members.len()),
        None | Some("") => {
            std::fs::create_dir_all(data_dir)
                .map_err(|error| format!("{}: {error}", data_dir.display()))?;
            kept::write(data_dir, VOTERS_FILE, brokers.to_string().as_bytes())
                .map_err(|error| error.to_string())?;
            Ok(usize::from(brokers))
        }
        Some(text) => text
            .parse()
            .map_err(|error| format!("{}: {error}", data_dir.join(VOTERS_FILE).display())),
    }
}
