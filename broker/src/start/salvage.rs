//! Removes damage that prevents a start, if other nodes can replace what it has cost.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use quorum::identity::METADATA_DIR;
use quorum::node::QuorumNode;
use storage::discarded::{Discard, Reason};
use storage::log_dir::Deletions;
use storage::{Disk, DiskError, FolderMark, LogDir, LogDirError};

/// Opens a log directory whose journal or checkpoint is damaged.
pub(super) fn salvage_log_dir(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    now_ms: i64,
) -> Result<LogDir, LogDirError> {
    let (log_dir, salvaged) = LogDir::salvage(Arc::clone(disk), dir, Deletions::Preserve, now_ms)?;
    for damage in salvaged {
        tracing::error!(
            file = %damage.path.display(), kept_in = %damage.kept_in.display(),
            "continuing without a damaged file; replicas fetch what they lack from the others"
        );
    }
    Ok(log_dir)
}

/// Empties the metadata directory, so that the node fetches it from the leader. Keeps the log if only
/// `quorum-state` is damaged. Returns the directory with the original files.
pub(crate) fn discard_metadata(
    disk: &Arc<dyn Disk>,
    data_dir: &Path,
    now_ms: i64,
) -> Result<PathBuf, DiskError> {
    let kept_in = copy_metadata(&**disk, data_dir, now_ms)?;
    let dir = data_dir.join(METADATA_DIR);
    if !QuorumNode::replace_state(disk, &dir)? {
        QuorumNode::reset(&**disk, &dir)?;
    }
    Ok(kept_in)
}

/// Copies the metadata directory before a repair, and returns the copy.
pub(crate) fn copy_metadata(
    disk: &dyn Disk,
    data_dir: &Path,
    now_ms: i64,
) -> Result<PathBuf, DiskError> {
    let dir = data_dir.join(METADATA_DIR);
    let discard = Discard::begin(disk, data_dir, METADATA_DIR, Reason::Damaged, now_ms)?;
    if disk.exists(&dir)? {
        for name in disk.list(&dir)? {
            discard.copy_file(&dir, &name)?;
        }
    }
    discard.keep()
}

/// Keeps a copied directory out of the quorum's elections. This must precede its new folder mark.
pub(super) fn distrust_copy(disk: &dyn Disk, data_dir: &Path) -> Result<(), DiskError> {
    if FolderMark::read(disk, data_dir)? == FolderMark::Copy {
        QuorumNode::set_recovering(disk, &data_dir.join(METADATA_DIR), true)?;
    }
    Ok(())
}
