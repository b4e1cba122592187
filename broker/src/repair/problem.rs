//! The problems that an inspection finds, each with its remedy and its cost.

use std::fmt;
use std::ops::Range;
use std::path::{Path, PathBuf};

use quorum::identity::Identity;
use storage::Folder;
use storage::log_dir::{Salvaged, SalvagedKind};

const START_OFFSETS: &str = "log-start-offset-checkpoint";

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Problem {
    /// `meta.properties` cannot be read, for this reason.
    Identity(String),
    /// `meta.properties` is missing or damaged, but its copy is intact.
    LostIdentity {
        log_dir: PathBuf,
        identity: Identity,
    },
    /// The metadata cannot be used, for this reason.
    Metadata(String),
    /// The vote is lost, but the metadata log is intact.
    QuorumState,
    /// The metadata may be outdated, so the node does not vote.
    Abstaining {
        is_trusted: bool,
    },
    /// The directory is not the one with which this node has voted.
    ReplacedDisk {
        node_id: i32,
    },
    /// A majority of voters has lost its metadata, and this node's ends in this epoch and offset.
    LostQuorum {
        epoch: i32,
        offset: u64,
    },
    /// The only voter's metadata is damaged or older than that of `source`, which ends in this epoch
    /// and offset.
    MetadataBehind {
        source: PathBuf,
        epoch: i32,
        offset: u64,
    },
    /// The checkpoints name a log whose files are gone.
    MissingLog {
        topic: String,
        partition: i32,
    },
    /// The directory of a partition's only log is gone, and the journal had records of it.
    OrphanedEntries {
        log_dir: PathBuf,
        topic: String,
        partition: i32,
    },
    /// The file has bad sectors. The other problems describe it with zeros in their place.
    Unreadable {
        log_dir: PathBuf,
        file: PathBuf,
    },
    /// The record of each replica's log directory is damaged.
    Placements {
        file: PathBuf,
    },
    Journal {
        log_dir: PathBuf,
        file: PathBuf,
    },
    Checkpoint {
        log_dir: PathBuf,
        file: PathBuf,
    },
    ShortLog(ShortLog),
    /// Damaged batches within a log.
    Records {
        file: PathBuf,
        offsets: Range<i64>,
    },
}

/// A log that may lack its latest records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShortLog {
    pub(super) log_dir: PathBuf,
    pub(super) folder: Folder,
    pub(super) topic_id: String,
    pub(super) end_offset: i64,
    /// The log is known to have reached this offset.
    pub(super) durable_offset: i64,
    pub(super) is_replicated: bool,
}

impl Problem {
    pub(super) fn of_file(log_dir: &Path, damage: Salvaged) -> Self {
        let log_dir = log_dir.to_owned();
        let file = damage.path;
        match damage.kind {
            SalvagedKind::Journal => Self::Journal { log_dir, file },
            SalvagedKind::Checkpoint => Self::Checkpoint { log_dir, file },
        }
    }

    pub(super) fn log_dir(&self) -> Option<&Path> {
        match self {
            Self::LostIdentity { log_dir, .. }
            | Self::Unreadable { log_dir, .. }
            | Self::OrphanedEntries { log_dir, .. }
            | Self::Journal { log_dir, .. }
            | Self::Checkpoint { log_dir, .. }
            | Self::ShortLog(ShortLog { log_dir, .. }) => Some(log_dir),
            _ => None,
        }
    }

    /// Returns `false` if the node resolves the problem when it runs.
    pub fn needs_change(&self) -> bool {
        match self {
            Self::Abstaining { is_trusted } => *is_trusted,
            Self::ShortLog(short) => !short.is_replicated,
            Self::Records { .. } | Self::MissingLog { .. } => false,
            _ => true,
        }
    }

    pub fn remedy(&self) -> &'static str {
        match self {
            Self::Identity(_) => {
                "Remove it and the metadata. Then start the node with --join-only and --cluster-id, \
                 and run `vltava repair --bootstrap` to replace its vote."
            }
            Self::LostIdentity { .. } => "Restore it from its copy.",
            Self::Metadata(_) => {
                "Empty it. The node fetches it from the leader before it votes again."
            }
            Self::QuorumState => "Replace it. The node catches up before it votes again.",
            Self::Abstaining { is_trusted: false } => {
                "Start the node and the other voters. If one is lost permanently and the quorum has \
                 no leader, add --trust-metadata. If this node is the only voter and a broker has \
                 later metadata, add --metadata-from with that broker's data directory instead."
            }
            Self::ReplacedDisk { .. } => {
                "Give the vote to this directory. The node fetches its records from the other replicas."
            }
            Self::Abstaining { is_trusted: true } => "Let the node vote.",
            Self::Records { .. } => {
                "Start the node. It fetches them from another replica or the archive. Without a copy, \
                 only these offsets are unreadable."
            }
            Self::LostQuorum { .. } => {
                "Make this node the only voter. Then start it and the other nodes, adding --join-only \
                 to those that lost their disks, and run `vltava repair --bootstrap`."
            }
            Self::MetadataBehind { .. } => {
                "Replace it with that copy. Then start this node and the brokers."
            }
            Self::MissingLog { .. } => {
                "If the partition's directory was moved, move it back before you start the node. \
                 Otherwise the node fetches the records from another replica or the archive. Without \
                 a copy, the partition starts empty."
            }
            Self::OrphanedEntries { .. } => {
                "Discard those records. To keep them, move the partition's directory back instead, \
                 or list the log directory that now has it."
            }
            Self::Unreadable { .. } => "Replace it with a copy that has zeros in their place.",
            Self::Placements { .. } => {
                "Remove it. Then start the node with all its log directories, from which it rebuilds \
                 the file."
            }
            Self::Journal { .. } => "Replay its intact entries, and empty it.",
            Self::Checkpoint { .. } => "Replace it. The node rebuilds it from the logs.",
            Self::ShortLog(short) if short.is_replicated => {
                "Start the node. It fetches the records from the other replicas."
            }
            Self::ShortLog(_) => {
                "Continue from the end of the log. If the cluster has an archive, the node first copies \
                 the later records from it. New records reuse the offsets that it lacks. If an older \
                 copy has replaced the partition's directory, move the original back instead."
            }
        }
    }

    /// Returns what the remedy loses, if anything.
    pub fn loss(&self) -> Option<String> {
        match self {
            Self::Identity(_) => Some(
                "All topics, if this node is the only voter: it cannot fetch the metadata from a node \
                 that does not vote. Restore a backup instead."
                    .to_owned(),
            ),
            Self::Metadata(_) => Some(
                "All topics, if this node is the only voter. In that case, stop all nodes and add \
                 --metadata-from with a broker's data directory, or restore a backup."
                    .to_owned(),
            ),
            Self::Unreadable { .. } => Some(
                "Their content, unless another node or the archive has it. First rule out an outage of \
                 the whole device."
                    .to_owned(),
            ),
            Self::OrphanedEntries { .. } => Some(
                "The partition's records, unless the archive has them. If its directory returns \
                 later, it lacks the latest ones."
                    .to_owned(),
            ),
            Self::Placements { .. } => Some(
                "Unreplicated partitions start empty if their log directory is missing at that start."
                    .to_owned(),
            ),
            Self::MetadataBehind { .. } => Some(
                "Any change to the metadata that this copy lacks. If there are several brokers, use \
                 the one whose plan shows the highest epoch, and among those the highest offset."
                    .to_owned(),
            ),
            Self::ReplacedDisk { .. } => Some(
                "Any records that only the old disk has. That disk must not return: a node that starts \
                 on it forms a second cluster."
                    .to_owned(),
            ),
            Self::Abstaining { is_trusted: true } => {
                Some("Any change to the metadata that only the missing voters have.".to_owned())
            }
            Self::LostQuorum { .. } => Some(
                "Any change to the metadata that only the other voters have. If a majority of them \
                 starts again with its metadata, it forms a second cluster."
                    .to_owned(),
            ),
            Self::Checkpoint { file, .. } if file.ends_with(START_OFFSETS) => Some(
                "The effect of `kafka-delete-records` on the first segment of unreplicated partitions."
                    .to_owned(),
            ),
            Self::ShortLog(short) if !short.is_replicated => {
                let ShortLog { end_offset, durable_offset, .. } = short;
                let lost = match durable_offset > end_offset {
                    true => format!("Offsets {end_offset} to {} and any later ones", durable_offset - 1),
                    false => format!("Any records from offset {end_offset} on"),
                };
                Some(format!("{lost}, unless the archive has them."))
            }
            _ => None,
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Identity(reason) => write!(f, "The node's identity cannot be read: {reason}."),
            Self::LostIdentity { log_dir, identity } => write!(
                f,
                "The file meta.properties in {} is missing or damaged. Its copy has cluster.id={}, \
                 node.id={} and directory.id={}.",
                log_dir.display(),
                identity.cluster_id,
                identity.node_id,
                identity.directory_id
            ),
            Self::Metadata(reason) => write!(f, "The metadata cannot be used: {reason}."),
            Self::ReplacedDisk { node_id } => {
                write!(f, "This directory replaces the disk of node {node_id}.")
            }
            Self::QuorumState => f.write_str("The file quorum-state is damaged or missing."),
            Self::Abstaining { .. } => {
                f.write_str("The metadata may lack its last changes, so the node waits for any other voters before it votes.")
            }
            Self::LostQuorum { epoch, offset } => write!(
                f,
                "--sole-voter was given. This node's metadata ends in epoch {epoch}, at offset {offset}."
            ),
            Self::MetadataBehind { source, epoch, offset } => write!(
                f,
                "The metadata is missing, damaged or older than the copy in {}, which ends in epoch {epoch}, at offset {offset}.",
                source.display()
            ),
            Self::MissingLog { topic, partition } => {
                write!(f, "The log of {topic}-{partition} is missing.")
            }
            Self::OrphanedEntries { log_dir, topic, partition } => write!(
                f,
                "The log of {topic}-{partition} is missing from {}, whose journal has its latest records.",
                log_dir.display()
            ),
            Self::Records { file, offsets } => {
                let last = offsets.end - 1;
                write!(f, "Offsets {} to {last} in {} are damaged.", offsets.start, file.display())
            }
            Self::Unreadable { file, .. } => {
                write!(f, "The file {} has unreadable sectors.", file.display())
            }
            Self::Placements { file } => write!(f, "The file {} is damaged.", file.display()),
            Self::Journal { file, .. } => write!(f, "The journal {} is damaged.", file.display()),
            Self::Checkpoint { file, .. } => {
                write!(f, "The checkpoint {} is damaged.", file.display())
            }
            Self::ShortLog(ShortLog { folder, end_offset, .. }) => write!(
                f,
                "The log of {}-{} ends at offset {end_offset}, and may lack later records.",
                folder.topic, folder.partition
            ),
        }
    }
}
