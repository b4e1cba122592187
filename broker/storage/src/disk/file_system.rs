//! Syncs a whole file system, where that is as reliable as syncing each file.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;

use super::DiskFile;

/// The magic numbers of ext4 and XFS. With some others, such as FUSE, `syncfs` does not wait for
/// the disk.
const RELIABLE_TYPES: [u64; 2] = [0xEF53, 0x5846_5342];
/// The first Linux release whose `syncfs` reports all errors.
const MIN_KERNEL: (u32, u32) = (5, 17);

/// Syncs the file system of `file`. Returns `false` without syncing if that might not cover all of
/// `others`, for example because a partition directory is a link to another volume.
pub(super) fn sync(file: &File, others: &[&dyn DiskFile]) -> io::Result<bool> {
    let kind = rustix::fs::fstatfs(file)?.f_type;
    let is_reliable = RELIABLE_TYPES.iter().any(|reliable| i128::from(*reliable) == kind.into());
    if !is_reliable || !is_recent(&rustix::system::uname().release().to_string_lossy()) {
        return Ok(false);
    }
    let device = file.metadata()?.dev();
    let is_here = |other: &&dyn DiskFile| {
        other.raw().is_some_and(|other| other.metadata().is_ok_and(|other| other.dev() == device))
    };
    if !others.iter().all(is_here) {
        return Ok(false);
    }
    rustix::fs::syncfs(file)?;
    Ok(true)
}

fn is_recent(kernel_release: &str) -> bool {
    let mut numbers = kernel_release.split(['.', '-']).map_while(|number| number.parse().ok());
    numbers.next().zip(numbers.next()).is_some_and(|version| version >= MIN_KERNEL)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trusts_only_kernels_that_report_errors() {
        assert!(["5.17.0", "6.1.0-18-amd64", "7.0-rc1"].into_iter().all(is_recent));
        assert!(!["5.15.0-91-generic", "4.18.0-513.el8", "6", ""].into_iter().any(is_recent));
    }
}
