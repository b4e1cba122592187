//! Inspects and repairs the directories of a stopped node, for `vltava repair`.
//!
//! A node repairs at startup whatever other nodes can replace. This module handles the rest, which
//! needs a decision.
//!
//! 1. [`Repair::plan`] locks the directories and opens everything on a [`DryRunDisk`], as a start
//!    would. It therefore finds the same problems and the exact loss, and changes nothing.
//! 2. The caller shows the [`Problem`]s to the administrator.
//! 3. [`Repair::apply`] repeats the steps on the real disk.
//!
//! # Guarantees
//! - The plan fails if a node is using one of the directories.
//! - Damaged files are copied before they are replaced, and `apply` returns the copies' locations.
//! - Intact metadata is discarded or replaced only on request ([`MetadataAction`]).
//!
//! # Caveats
//! - `apply` is not atomic. After a failure, plan the repair again.
//! - No other node is contacted. Damaged records inside a log are only reported here, and the
//!   running node repairs them from other copies (`integrity`).

mod moved;
mod problem;
mod source;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use quorum::MetadataImage;
use quorum::identity::{self, Identity, IdentityError, METADATA_DIR};
use quorum::log::SnapshotId;
use quorum::node::{QuorumNode, Takeover};
use quorum::raft::Voter;
use storage::discarded::{Discard, Reason};
use storage::disk::DryRunDisk;
use storage::log::{OpenError, ReadError, RecoveryReport};
use storage::log_dir::{Deletions, Salvaged, SalvagedKind};
use storage::{Disk, DiskError, DiskFile, EpochFile, Folder, FolderMark, Log, LogConfig};
use storage::{LogDir, LogDirError, OsDisk};
use thiserror::Error;

use self::moved::{MovedLogs, find_superseded};
pub use self::problem::Problem;
use self::problem::ShortLog;
pub use self::source::SourceError;
use crate::clock::{Clock, SystemClock};
use crate::partition::{PlacementFile, PlacementFileError, restore_topic_ids};
use crate::start::directories::{has_foreign_files, misplaced_primary};
use crate::start::salvage::{copy_metadata, discard_metadata};

/// Files that a node never creates in an additional log directory.
const DATA_DIR_FILES: [&str; 4] = [METADATA_DIR, "metadata.reserve", "broker-epoch", PLACEMENTS];
const PLACEMENTS: &str = "replica-directories";

/// The treatment of the metadata. By default, it is emptied only if it is damaged.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum MetadataAction<'a> {
    #[default]
    Keep,
    /// Fetch it from the other nodes again.
    Discard,
    /// Vote with it, although it may be outdated.
    Trust,
    /// Continue from it as the only voter.
    TakeOver,
    /// Replace the only voter's with that in this data directory, unless it is intact and as recent.
    /// An empty or missing directory becomes that voter's new disk.
    CopyFrom(&'a Path),
    /// Like `CopyFrom`, for one of several voters, which becomes the only one.
    TakeOverFrom(&'a Path),
}

impl<'a> MetadataAction<'a> {
    /// Returns the other node's data directory, if the action names one.
    fn source(self) -> Option<&'a Path> {
        match self {
            Self::CopyFrom(dir) | Self::TakeOverFrom(dir) => Some(dir),
            Self::Keep | Self::Discard | Self::Trust | Self::TakeOver => None,
        }
    }

    fn takes_over(self) -> bool {
        matches!(self, Self::TakeOver | Self::TakeOverFrom(_))
    }
}

#[derive(Debug, Error)]
pub enum RepairError {
    #[error("{} is not a node's data directory: it has neither {} nor {METADATA_DIR}", .0.display(), identity::FILE_NAME)]
    NotDataDir(PathBuf),
    #[error("{0}; to give the node a new identity, add --discard-metadata")]
    Identity(#[from] IdentityError),
    #[error("{} has no {} and no copy of it: restore that file, or add --discard-metadata if other voters have the metadata", .0.display(), identity::FILE_NAME)]
    NoIdentity(PathBuf),
    #[error("{0}; list the directories of only one node")]
    OtherNode(IdentityError),
    #[error("the directories are in the wrong order: {} has the metadata, so list it first, here and in log.dirs", .0.display())]
    MisplacedPrimary(PathBuf),
    #[error("{} is an additional log directory, which has no metadata: list the node's data directory first. If it is the data directory, add --discard-metadata or --metadata-from", .0.display())]
    AdditionalDir(PathBuf),
    #[error("{} cannot be the only voter: its metadata does not list it as a voter", .0.display())]
    NotVoter(PathBuf),
    #[error("cannot use the metadata of {}: {reason}", dir.display())]
    Source { dir: PathBuf, reason: Box<SourceError> },
    #[error(transparent)]
    LogDir(#[from] LogDirError),
    #[error(transparent)]
    Log(#[from] OpenError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Metadata(#[from] quorum::node::OpenError),
    #[error(transparent)]
    Disk(#[from] DiskError),
}

/// The problems of a node's directories. They stay locked until it is dropped.
#[derive(Debug)]
pub struct Repair {
    disk: Arc<dyn Disk>,
    data_dir: PathBuf,
    /// All log directories, including the data directory.
    dirs: Vec<PathBuf>,
    problems: Vec<Problem>,
    /// The remedy of [`Problem::MetadataBehind`].
    replacement: Option<Takeover>,
    /// The identity to create, if the data directory is empty.
    new_identity: Option<Identity>,
    locks: Vec<Arc<dyn DiskFile>>,
}

impl Repair {
    /// Inspects a data directory and the node's additional log directories. Changes nothing.
    ///
    /// # Errors
    /// If a directory is in use or cannot be read.
    pub fn plan(
        data_dir: &Path,
        additional: &[PathBuf],
        metadata: MetadataAction<'_>,
    ) -> Result<Self, RepairError> {
        Self::plan_on(Arc::new(OsDisk), data_dir, additional, metadata)
    }

    /// Like [`Repair::plan`], but reads and later writes the files through `real_disk`.
    ///
    /// # Errors
    /// If a directory is in use or cannot be read.
    pub fn plan_on(
        real_disk: Arc<dyn Disk>,
        data_dir: &Path,
        additional: &[PathBuf],
        metadata: MetadataAction<'_>,
    ) -> Result<Self, RepairError> {
        let dirs: Vec<PathBuf> = [&[data_dir.to_owned()], additional].concat();
        let source_dir = metadata.source();
        let new_identity = match source_dir {
            Some(dir) if is_unused(data_dir)? => {
                Some(source::new_identity(dir).map_err(|reason| unusable_source(dir, reason))?)
            }
            _ => None,
        };
        let mut locks = Vec::new();
        let mut existing = Vec::new();
        let mut problems = Vec::new();
        for dir in &dirs {
            let is_new = new_identity.is_some() && dir.as_path() == data_dir;
            let has = |name| OsDisk.exists(&dir.join(name));
            let lost = if is_new { None } else { Identity::find_lost(&*real_disk, dir)? };
            if let Some(identity) = lost {
                problems.push(Problem::LostIdentity { log_dir: dir.clone(), identity });
            } else if !is_new && !has(identity::FILE_NAME)? && !has(METADATA_DIR)? {
                return Err(RepairError::NotDataDir(dir.clone()));
            }
            if OsDisk.exists(dir)? {
                locks.push(LogDir::lock(&OsDisk, dir)?);
                existing.push(dir.clone());
            }
        }
        // A log directory's salvage also accounts for the records that its journal has lost. A node
        // loses its identity only on request, because a failed device makes that unreadable too.
        let tolerates: fn(&Path) -> bool = match metadata {
            MetadataAction::Discard => |file| SalvagedKind::of(file).is_none(),
            _ => |file| SalvagedKind::of(file).is_none() && !file.ends_with(identity::FILE_NAME),
        };
        let view = Arc::new(DryRunDisk::new(Arc::clone(&real_disk), &existing, tolerates)?);
        let disk: Arc<dyn Disk> = Arc::<DryRunDisk>::clone(&view);
        for problem in &problems {
            if let Problem::LostIdentity { log_dir, identity } = problem {
                identity.restore(&*disk, log_dir)?;
            }
        }
        let lost_identities = std::mem::take(&mut problems);
        // An inspection stops at the first damage, and does not need every file that a start reads.
        for dir in existing.iter().chain([&data_dir.join(METADATA_DIR)]) {
            view.find_bad_sectors(dir)?;
        }
        if let Some(identity) = &new_identity {
            identity.create(&*disk, data_dir)?;
        }
        if let Ok(first) = Identity::read(&*disk, data_dir)
            && let Some(primary) = misplaced_primary(&OsDisk, data_dir, additional, first.node_id)
        {
            return Err(RepairError::MisplacedPrimary(primary));
        }
        let replaces_metadata = metadata == MetadataAction::Discard || source_dir.is_some();
        if !replaces_metadata && is_additional(data_dir)? {
            return Err(RepairError::AdditionalDir(data_dir.to_owned()));
        }
        let mut image = inspect_metadata(&view, data_dir, metadata, &mut problems)?;
        let mut replacement: Option<Takeover> = None;
        if let Some(dir) = source_dir {
            let node = Identity::read(&*disk, data_dir)?;
            let unusable = |reason| unusable_source(dir, reason);
            let (source_image, takeover) =
                source::read(dir, &node, metadata.takes_over()).map_err(unusable)?;
            // Damaged metadata counts as empty, and a completed repair is ahead of its source.
            let own_dir = data_dir.join(METADATA_DIR);
            let is_behind = image.offset() < source_image.offset()
                && (image.offset() == 0 || !takeover.is_superseded_by(&disk, &own_dir)?);
            if is_behind {
                let SnapshotId { epoch, offset } = takeover.previous_end;
                problems = vec![Problem::MetadataBehind { source: dir.to_owned(), epoch, offset }];
                let listed = takeover.previous_voters.directory(node.node_id);
                if listed.is_some_and(|id| !id.is_zero() && id != node.directory_id) {
                    problems.push(Problem::ReplacedDisk { node_id: node.node_id });
                }
                image = source_image;
                replacement = Some(takeover);
            } else if !takeover.is_included_in(&disk, &own_dir)? {
                return Err(unusable(SourceError::Diverged));
            }
        }
        if metadata.takes_over() {
            let SnapshotId { epoch, offset } = match &replacement {
                Some(takeover) => takeover.previous_end,
                None => take_over(&disk, data_dir)?,
            };
            problems.push(Problem::LostQuorum { epoch, offset });
        }
        if let Ok(first) = Identity::read(&*disk, data_dir) {
            for dir in additional {
                first.check_further(&*disk, dir).map_err(RepairError::OtherNode)?;
            }
        }
        match PlacementFile::read(&disk, data_dir) {
            Ok(_) => {}
            Err(PlacementFileError::Disk(error)) => return Err(error.into()),
            Err(PlacementFileError::Malformed { path, .. }) => {
                problems.push(Problem::Placements { file: path });
            }
        }
        let report = |dir: &Path, damage: Salvaged| problems.push(Problem::of_file(dir, damage));
        let log_dirs = salvage_all(&disk, &dirs, 0, report)?;
        let superseded = find_superseded(&log_dirs)?;
        let mut moved = MovedLogs::default();
        for log_dir in log_dirs {
            inspect_log_dir(&view, log_dir, &image, &mut moved, &mut problems)?;
        }
        problems.retain(|problem| match problem {
            Problem::MissingLog { topic, partition } => !moved.contains(topic, *partition),
            Problem::ShortLog(short) => {
                !superseded.contains(&(short.log_dir.clone(), short.folder.clone()))
            }
            _ => true,
        });
        let unreadable = view.unreadable_files().into_iter().filter_map(|file| {
            let log_dir = dirs.iter().find(|dir| file.starts_with(dir))?.clone();
            Some(Problem::Unreadable { log_dir, file })
        });
        let problems = lost_identities.into_iter().chain(unreadable).chain(problems).collect();
        Ok(Self {
            disk: real_disk,
            data_dir: data_dir.to_owned(),
            dirs,
            problems,
            replacement,
            new_identity,
            locks,
        })
    }

    pub fn problems(&self) -> &[Problem] {
        &self.problems
    }

    /// Makes the changes, and returns the directories with the original files.
    ///
    /// # Errors
    /// If a disk operation fails. The repair can then be planned again.
    pub fn apply(self) -> Result<Vec<PathBuf>, RepairError> {
        let Self { disk, data_dir, dirs, problems, replacement, new_identity, locks } = self;
        if let Some(identity) = new_identity {
            identity.create(&*disk, &data_dir)?;
        }
        let now_ms = SystemClock::new().now_ms();
        let mut kept = Vec::new();
        // A start cannot notice what these remedies remove.
        let hides_loss = |problem: &Problem| {
            matches!(problem, Problem::Unreadable { .. } | Problem::Placements { .. })
        };
        if problems.iter().any(hides_loss) {
            EpochFile::clear(&*disk, &data_dir)?;
        }
        for problem in &problems {
            match problem {
                Problem::LostIdentity { log_dir, identity } => {
                    kept.push(restore_identity(&*disk, log_dir, identity, now_ms)?);
                }
                Problem::Unreadable { log_dir, file } => {
                    kept.push(replace_unreadable(&*disk, log_dir, file, now_ms)?);
                }
                _ => {}
            }
        }
        // Each step locks the directory that it opens.
        drop(locks);
        // The plan measured the logs with the journal's records from the other directories.
        let accepts_short_log =
            |it: &Problem| matches!(it, Problem::ShortLog(_)) && it.needs_change();
        if dirs.len() > 1 && problems.iter().any(accepts_short_log) {
            let keep = |_: &Path, damage: Salvaged| kept.push(damage.kept_in);
            for log_dir in salvage_all(&disk, &dirs, now_ms, keep)? {
                if log_dir.was_clean() {
                    log_dir.mark_clean(-1)?;
                }
            }
        }
        for problem in problems.iter().filter(|problem| problem.needs_change()) {
            let dir = problem.log_dir().unwrap_or(&data_dir);
            let (log_dir, salvaged) =
                LogDir::salvage(Arc::clone(&disk), dir, Deletions::MayForget, now_ms)?;
            kept.extend(salvaged.into_iter().map(|damage| damage.kept_in));
            match problem {
                Problem::Identity(_) => kept.push(discard_identity(&disk, dir, now_ms)?),
                Problem::Placements { file } => {
                    let discard = Discard::begin(&*disk, dir, PLACEMENTS, Reason::Damaged, now_ms)?;
                    discard.copy_file(dir, PLACEMENTS)?;
                    kept.push(discard.keep()?);
                    disk.remove(file)?;
                    disk.sync_dir(dir)?;
                }
                Problem::Metadata(_) => kept.push(discard_metadata(&disk, dir, now_ms)?),
                // The file may have become readable since the plan. The log stays in any case.
                Problem::QuorumState => {
                    kept.push(copy_metadata(&*disk, dir, now_ms)?);
                    QuorumNode::replace_state(&disk, &dir.join(METADATA_DIR))?;
                }
                Problem::Abstaining { .. } => {
                    // A copy would abstain again, unless it is marked as the original.
                    EpochFile::open(Arc::clone(&disk), dir)?;
                    // So would a node that finds a damaged last frame, which opening removes.
                    kept.push(copy_metadata(&*disk, dir, now_ms)?);
                    let metadata_dir = dir.join(METADATA_DIR);
                    QuorumNode::inspect(&disk, &metadata_dir)?;
                    QuorumNode::set_recovering(&*disk, &metadata_dir, false)?;
                }
                // The replacement already has a single voter.
                Problem::LostQuorum { .. } if replacement.is_some() => {}
                Problem::LostQuorum { .. } => {
                    kept.push(copy_metadata(&*disk, dir, now_ms)?);
                    take_over(&disk, dir)?;
                }
                Problem::MetadataBehind { .. } => {
                    kept.push(copy_metadata(&*disk, dir, now_ms)?);
                    if let Some(takeover) = &replacement {
                        takeover.replace(&disk, &dir.join(METADATA_DIR))?;
                    }
                }
                Problem::ShortLog(short) => {
                    let Folder { topic, partition, .. } = &short.folder;
                    // The plan may have restored a damaged id.
                    log_dir.write_topic_id(topic, *partition, &short.topic_id)?;
                    let (mut log, _, copy) = open_log(&log_dir, &short.folder, &short.topic_id)?;
                    log.close()?;
                    kept.extend(copy);
                    log_dir.mark_complete(topic, *partition);
                    log_dir.checkpoint()?;
                }
                Problem::OrphanedEntries { topic, partition, .. } => {
                    kept.extend(log_dir.discard_orphaned_entries(topic, *partition, now_ms)?);
                }
                Problem::ReplacedDisk { .. }
                | Problem::LostIdentity { .. }
                | Problem::Unreadable { .. }
                | Problem::Journal { .. }
                | Problem::Checkpoint { .. }
                | Problem::Records { .. }
                | Problem::MissingLog { .. } => {}
            }
            if log_dir.was_clean() {
                log_dir.mark_clean(-1)?;
            }
        }
        Ok(kept)
    }
}

/// Opens the log directories despite damaged files, and applies orphaned journal entries to moved logs.
fn salvage_all(
    disk: &Arc<dyn Disk>,
    dirs: &[PathBuf],
    now_ms: i64,
    mut on_damage: impl FnMut(&Path, Salvaged),
) -> Result<Vec<LogDir>, RepairError> {
    let mut log_dirs = Vec::new();
    for dir in dirs {
        let (log_dir, salvaged) =
            LogDir::salvage(Arc::clone(disk), dir, Deletions::MayForget, now_ms)?;
        for damage in salvaged {
            on_damage(dir, damage);
        }
        log_dirs.push(log_dir);
    }
    LogDir::follow_moved_logs(&log_dirs.iter().collect::<Vec<_>>())?;
    Ok(log_dirs)
}

/// Returns whether the directory is missing or empty, apart from an interrupted initialization.
fn is_unused(dir: &Path) -> Result<bool, DiskError> {
    let metadata_dir = dir.join(METADATA_DIR);
    if OsDisk.exists(&dir.join(identity::FILE_NAME))? {
        Ok(false)
    } else if OsDisk.exists(&metadata_dir)? {
        Ok(!QuorumNode::was_opened(&OsDisk, &metadata_dir)?)
    } else {
        Ok(!has_foreign_files(&OsDisk, dir)?)
    }
}

/// Returns whether a node's directory has none of the files that only a data directory has.
fn is_additional(dir: &Path) -> Result<bool, DiskError> {
    let names = OsDisk.list(dir)?;
    Ok(!names.iter().any(|name| DATA_DIR_FILES.contains(&name.as_str())))
}

fn unusable_source(dir: &Path, reason: SourceError) -> RepairError {
    RepairError::Source { dir: dir.to_owned(), reason: Box::new(reason) }
}

/// Returns the local metadata, which is empty if it cannot be used.
fn inspect_metadata(
    view: &Arc<DryRunDisk>,
    data_dir: &Path,
    action: MetadataAction<'_>,
    problems: &mut Vec<Problem>,
) -> Result<MetadataImage, RepairError> {
    let disk: &Arc<dyn Disk> = &(Arc::clone(view) as _);
    match Identity::read(&**disk, data_dir) {
        Ok(_) => {}
        Err(IdentityError::Disk(error)) => return Err(error.into()),
        Err(error) if action == MetadataAction::Discard => {
            problems.push(Problem::Identity(error.to_string()));
            return Ok(MetadataImage::default());
        }
        Err(IdentityError::Missing(dir)) => return Err(RepairError::NoIdentity(dir)),
        Err(error) => return Err(error.into()),
    }
    let dir = data_dir.join(METADATA_DIR);
    let mut inspected = QuorumNode::inspect(disk, &dir);
    if inspected.is_err() && QuorumNode::replace_state(disk, &dir)? {
        problems.push(Problem::QuorumState);
        inspected = QuorumNode::inspect(disk, &dir).map(|(image, _)| (image, false));
    }
    let (image, is_recovering) = match inspected {
        Ok(found) => found,
        Err(error) => {
            let damage = error.damage().ok_or(error)?;
            problems.push(Problem::Metadata(damage));
            return Ok(MetadataImage::default());
        }
    };
    let is_copy = FolderMark::read(&**disk, data_dir)? == FolderMark::Copy;
    let has_bad_sectors = view.unreadable_files().iter().any(|file| file.starts_with(&dir));
    if action == MetadataAction::Discard {
        problems.push(Problem::Metadata("--discard-metadata was given".to_owned()));
    } else if (is_recovering || is_copy || has_bad_sectors) && !action.takes_over() {
        problems.push(Problem::Abstaining { is_trusted: action == MetadataAction::Trust });
    }
    Ok(image)
}

fn inspect_log_dir(
    view: &Arc<DryRunDisk>,
    log_dir: LogDir,
    image: &MetadataImage,
    moved: &mut MovedLogs,
    problems: &mut Vec<Problem>,
) -> Result<(), RepairError> {
    let disk: &Arc<dyn Disk> = &(Arc::clone(view) as _);
    let dir = log_dir.path();
    // A damaged identity is a separate problem.
    let node_id = Identity::read(&**disk, dir).map_or(-1, |it| it.node_id);
    let folders = restore_topic_ids(&log_dir, node_id, image)?;
    for topic in image.topics().iter() {
        for (partition, state) in topic.iter() {
            if !log_dir.has_lost(&topic.name, partition)? {
                continue;
            }
            let topic = topic.name.to_string();
            if state.replicas.len() == 1 && log_dir.has_orphaned_entries(&topic, partition) {
                problems.push(Problem::OrphanedEntries {
                    log_dir: dir.to_owned(),
                    topic,
                    partition,
                });
            } else {
                let durable_offset = log_dir.recovery_point(&topic, partition).unwrap_or(0);
                moved.add_missing(&topic, partition, durable_offset);
                problems.push(Problem::MissingLog { topic, partition });
            }
        }
    }
    for folder in folders {
        // A log without a topic id has never been flushed.
        let Some(topic_id) = folder.topic_id.clone() else { continue };
        let durable_offset = log_dir.recovery_point(&folder.topic, folder.partition).unwrap_or(0);
        let is_current = image.topic(&folder.topic).is_some_and(|it| it.id.to_string() == topic_id);
        // Opening recreates a lost log.
        let is_lost = log_dir.has_lost(&folder.topic, folder.partition)?;
        let (log, recovery, copy) = open_log(&log_dir, &folder, &topic_id)?;
        if is_current && !is_lost {
            moved.add_existing(&folder.topic, folder.partition, log.end_offset());
        }
        // Recovery takes the zeros of a bad sector for a write that was never acknowledged.
        let log_path = dir.join(format!("{}-{}", folder.topic, folder.partition));
        let is_cut = recovery.truncated_bytes > 0
            && view.unreadable_files().iter().any(|file| file.starts_with(&log_path));
        // A dry run holds the copy in memory.
        copy.map_or(Ok(()), |copy| disk.remove_dir(&copy))?;
        for scrub in log.segment_offsets().into_iter().filter_map(|base| log.plan_scrub(base)) {
            scrub.run(false, &mut |_| true)?;
        }
        let damaged = log.damage().into_iter();
        problems.extend(damaged.map(|it| Problem::Records { file: it.path, offsets: it.offsets }));
        if is_cut || log_dir.incomplete_log(&folder.topic, folder.partition).is_some() {
            let partition = image.partition(&folder.topic, folder.partition);
            problems.push(Problem::ShortLog(ShortLog {
                log_dir: dir.to_owned(),
                folder,
                topic_id,
                end_offset: log.end_offset(),
                durable_offset,
                // Without the metadata, no loss is accepted.
                is_replicated: partition.is_none_or(|it| it.replicas.len() > 1),
            }));
        }
    }
    Ok(())
}

/// Opens a log without its damaged end. Also returns the directory with the original segments, if
/// there was one.
fn open_log(
    log_dir: &LogDir,
    folder: &Folder,
    topic_id: &str,
) -> Result<(Log, RecoveryReport, Option<PathBuf>), RepairError> {
    let Folder { topic, partition, .. } = folder;
    let now_ms = SystemClock::new().now_ms();
    let open = || log_dir.open_log(topic, *partition, topic_id, LogConfig::default(), now_ms);
    let ((log, recovery), kept_in) = match open() {
        Err(OpenError::Corrupt { path, .. }) => {
            let kept_in = log_dir.salvage_log(topic, *partition, &path, now_ms)?;
            (open()?, Some(kept_in))
        }
        opened => (opened?, None),
    };
    Ok((log, recovery, kept_in))
}

/// Replaces a file's bad sectors with zeros, and returns the directory with the original.
fn replace_unreadable(
    disk: &dyn Disk,
    log_dir: &Path,
    file: &Path,
    now_ms: i64,
) -> Result<PathBuf, DiskError> {
    let dir = file.parent().unwrap_or(log_dir);
    let name = file.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    if dir.ends_with(METADATA_DIR) {
        // Zeros at the end of the log look like a shorter, intact log.
        match QuorumNode::set_recovering(disk, dir, true) {
            // The state itself is unreadable. Its replacement makes the node abstain too.
            Err(error) if error.is_unreadable() => {}
            saved => saved?,
        }
    }
    Discard::begin(disk, log_dir, name, Reason::Damaged, now_ms)?.replace_unreadable(dir, name)
}

/// Replaces `meta.properties`, and returns the directory with its readable content.
fn restore_identity(
    disk: &dyn Disk,
    dir: &Path,
    identity: &Identity,
    now_ms: i64,
) -> Result<PathBuf, DiskError> {
    let discard = Discard::begin(disk, dir, identity::FILE_NAME, Reason::Damaged, now_ms)?;
    discard.copy_readable(dir, identity::FILE_NAME)?;
    let kept_in = discard.keep()?;
    identity.restore(disk, dir)?;
    Ok(kept_in)
}

/// Makes the node the only voter, and returns the previous end of its metadata.
fn take_over(disk: &Arc<dyn Disk>, data_dir: &Path) -> Result<SnapshotId, RepairError> {
    let Identity { node_id, directory_id, .. } = Identity::read(&**disk, data_dir)?;
    let dir = data_dir.join(METADATA_DIR);
    QuorumNode::inspect(disk, &dir)?;
    let end = QuorumNode::make_sole_voter(disk, &dir, Voter { id: node_id, directory_id })?;
    end.ok_or_else(|| RepairError::NotVoter(data_dir.to_owned()))
}

/// Removes the metadata and `meta.properties`, so that the next start creates a new directory id.
fn discard_identity(
    disk: &Arc<dyn Disk>,
    data_dir: &Path,
    now_ms: i64,
) -> Result<PathBuf, DiskError> {
    let discard = Discard::begin(&**disk, data_dir, identity::FILE_NAME, Reason::Damaged, now_ms)?;
    discard.copy_file(data_dir, identity::FILE_NAME)?;
    discard.keep()?;
    let kept_in = discard_metadata(disk, data_dir, now_ms)?;
    disk.remove_dir(&data_dir.join(METADATA_DIR))?;
    disk.remove(&data_dir.join(identity::FILE_NAME))?;
    disk.sync_dir(data_dir)?;
    Ok(kept_in)
}
