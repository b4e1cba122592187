//! Reads the cluster id, the voters and the brokers without data from the data directory.
//!
//! An empty broker may bootstrap only if no cluster exists. Otherwise it would create a second,
//! empty cluster with the same id.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use broker::BrokerConfig;

use super::kept;

/// Records the initial brokers, which are voters. Brokers added later are observers.
const VOTERS_FILE: &str = "voters";
/// File present in every partition directory.
const PARTITION_FILE: &str = "partition.metadata";

/// The cluster to start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Cluster {
    pub(crate) id: String,
    /// Number of voters, with ids starting at 0.
    pub(crate) voters: usize,
    /// Brokers without data, which replicate it from the others.
    pub(crate) joining: Vec<i32>,
}

/// A broker directory that belongs to a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Member {
    cluster: String,
    has_partitions: bool,
}

/// Returns a broker's directory.
pub(crate) fn folder(data_dir: &Path, id: i32) -> PathBuf {
    // Broker 0 keeps the directory name from single-broker versions.
    data_dir.join(if id == 0 { "broker".to_owned() } else { format!("broker-{id}") })
}

/// Returns whether `data_dir` contains broker data.
pub(crate) fn has_data(data_dir: &Path) -> bool {
    !members(data_dir).is_empty()
}

/// Loads the existing cluster, or creates one with a new id and all `brokers` as voters.
///
/// # Errors
/// Returns a message that describes the problem and its fix.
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
    // An interrupted first start can leave cluster ids but no topics.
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

/// Checks that a majority of voters have data. Empty voters cannot elect a leader and must not
/// bootstrap again.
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

/// Returns the directories that belong to a cluster, by broker id.
fn members(data_dir: &Path) -> BTreeMap<i32, Member> {
    let member = |id: i32| {
        let folder = folder(data_dir, id);
        let cluster = property(&folder, "cluster.id")?;
        Some((id, Member { cluster, has_partitions: has_partitions(&folder) }))
    };
    (0..i32::from(super::MAX_BROKERS)).filter_map(member).collect()
}

/// Reads a metadata property of a broker directory.
pub(super) fn property(folder: &Path, key: &str) -> Option<String> {
    let text = std::fs::read_to_string(folder.join("meta.properties")).ok()?;
    let value = text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('='))?;
    Some(value.trim().to_owned())
}

fn has_partitions(folder: &Path) -> bool {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    entries.into_iter().any(|entry| entry.path().join(PARTITION_FILE).exists())
}

/// Returns the number of voters, which is the initial broker count.
fn voters(data_dir: &Path, brokers: u16, members: &BTreeMap<i32, Member>) -> Result<usize, String> {
    let noted = kept::read(data_dir, VOTERS_FILE).map_err(|error| error.to_string())?;
    let noted = noted.map(|bytes| String::from_utf8_lossy(&bytes).trim().to_owned());
    match noted.as_deref() {
        // Single-broker versions did not write the file.
        None if !members.is_empty() => Ok(1),
        // A power failure soon after the first start could leave the file empty when it was not
        // synced.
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
