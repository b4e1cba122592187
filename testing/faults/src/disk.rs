//! A broker's disk: a plain directory, or a mount that can fill up, slow down or fail.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::tool;

/// The backing storage, chosen by the faults that a scenario needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DiskKind {
    /// A plain directory.
    Directory,
    /// A file system in memory of [`SMALL_MIB`], which can be filled.
    Small,
    /// ext4 on a memory-backed loop device. Exhausting that memory fails writes and syncs, and a
    /// cgroup can throttle the device.
    Device,
}

const SMALL_MIB: u32 = 96;
const DEVICE_MIB: u32 = 256;
/// Space for the image and the filler file.
const BACKING_MIB: u32 = DEVICE_MIB + 32;
/// The cgroup v1 block I/O controller.
const THROTTLES: &str = "/sys/fs/cgroup/blkio";

/// A broker's disk; unmounted when dropped.
#[derive(Debug)]
pub(crate) struct Disk {
    kind: DiskKind,
    dir: PathBuf,
    mounted: Vec<PathBuf>,
    throttle: Option<PathBuf>,
}

impl Disk {
    /// Creates `dir` and a new disk in it.
    pub(crate) fn new(kind: DiskKind, dir: &Path) -> Result<Self> {
        let mut disk = Self { kind, dir: dir.to_owned(), mounted: Vec::new(), throttle: None };
        fs::create_dir_all(disk.root())?;
        match kind {
            DiskKind::Directory => {}
            DiskKind::Small => disk.mount_memory(disk.root(), SMALL_MIB)?,
            DiskKind::Device => {
                fs::create_dir_all(disk.backing())?;
                disk.mount_memory(disk.backing(), BACKING_MIB)?;
                let image = disk.backing().join("image");
                fs::File::create(&image)?.set_len(u64::from(DEVICE_MIB) << 20)?;
                tool::run("mkfs.ext4", [Path::new("-q"), &image])?;
                disk.mount_image()?;
                disk.mounted.push(disk.root());
            }
        }
        Ok(disk)
    }

    fn mount_memory(&mut self, at: PathBuf, mib: u32) -> Result<()> {
        let size = format!("size={mib}m");
        tool::run(
            "mount",
            ["-t", "tmpfs", "-o", &size, "tmpfs"].map(Path::new).iter().chain([&at.as_path()]),
        )
        .context("a disk of limited size needs root")?;
        self.mounted.push(at);
        Ok(())
    }

    fn mount_image(&self) -> Result<()> {
        let image = self.backing().join("image");
        tool::run("mount", [Path::new("-o"), Path::new("loop"), &image, &self.root()])
            .context("a disk that fails needs loop devices and ext4")
            .map(drop)
    }

    fn root(&self) -> PathBuf {
        self.dir.join("disk")
    }

    fn backing(&self) -> PathBuf {
        self.dir.join("backing")
    }

    /// Returns the broker's data directory.
    pub(crate) fn data(&self) -> PathBuf {
        self.root().join("data")
    }

    /// Returns whether the first segment of any partition has space allocated past its end.
    pub(crate) fn has_preallocated_segment(&self) -> Result<bool> {
        let mut segments = fs::read_dir(self.data())?.filter_map(|partition| {
            fs::metadata(partition.ok()?.path().join("00000000000000000000.log")).ok()
        });
        Ok(segments.any(|segment| segment.blocks() * 512 > segment.len() + 2 * segment.blksize()))
    }

    /// Fills the disk with an unrelated file.
    pub(crate) fn fill(&self) -> Result<()> {
        let filler = fs::File::create(self.root().join("filler"))?;
        write_until_full(filler);
        Ok(())
    }

    /// Gives the space back.
    pub(crate) fn free(&self) -> Result<()> {
        Ok(fs::remove_file(self.root().join("filler"))?)
    }

    /// Makes the device reject new blocks: writes reach the page cache, but syncs fail.
    pub(crate) fn fail(&self) -> Result<()> {
        let filler = fs::File::create(self.backing().join("filler"))?;
        write_until_full(filler);
        Ok(())
    }

    /// Repairs and remounts the device, since ext4 stays read-only after an error. Rejected writes
    /// are lost. The disk must not be in use.
    pub(crate) fn repair(&self) -> Result<()> {
        fs::remove_file(self.backing().join("filler"))?;
        self.remount()
    }

    /// Discards everything that has not reached the device. The disk must not be in use.
    pub(crate) fn lose_power(&self) -> Result<()> {
        // After an abort, ext4 writes nothing, so unmounting drops the page cache.
        tool::run("mount", [Path::new("-o"), Path::new("remount,abort"), &self.root()])?;
        self.remount()
    }

    fn remount(&self) -> Result<()> {
        tool::run("umount", [self.root()])?;
        // Any new mount namespace has a copy of the mount, which would keep the page cache.
        // Removing the mount point detaches those copies.
        fs::remove_dir(self.root())?;
        fs::create_dir(self.root())?;
        self.mount_image()
    }

    /// Discards the records that only the broker's journal has, and the recovery points, with which the
    /// broker would notice a loss and stay offline.
    pub(crate) fn forget_flushes(&self) -> Result<()> {
        for name in ["journal.0", "journal.1"] {
            fs::write(self.data().join(name), "")?;
        }
        // The format's version, and the number of entries.
        Ok(fs::write(self.data().join("recovery-point-offset-checkpoint"), "0\n0\n")?)
    }

    /// Limits the process to `operations` IOPS on this disk.
    pub(crate) fn slow_down(&mut self, process: u32, operations: u32) -> Result<()> {
        let source = tool::run("findmnt", [Path::new("-no"), Path::new("SOURCE"), &self.root()])?;
        let name = source.trim().trim_start_matches("/dev/");
        let number = fs::read_to_string(format!("/sys/block/{name}/dev"))?;
        let group =
            Path::new(THROTTLES).join(format!("vltava-faults-{}-{process}", std::process::id()));
        fs::create_dir_all(&group)
            .context("a slow disk needs the blkio controller of control groups, version 1")?;
        self.throttle = Some(group.clone());
        for file in ["blkio.throttle.write_iops_device", "blkio.throttle.read_iops_device"] {
            fs::write(group.join(file), format!("{} {operations}", number.trim()))?;
        }
        Ok(fs::write(group.join("cgroup.procs"), process.to_string())?)
    }

    /// Removes the throttle.
    pub(crate) fn speed_up(&mut self) -> Result<()> {
        let Some(group) = self.throttle.take() else { return Ok(()) };
        let processes = fs::read_to_string(group.join("cgroup.procs"))?;
        for process in processes.lines() {
            fs::write(Path::new(THROTTLES).join("cgroup.procs"), process)?;
        }
        Ok(fs::remove_dir(group)?)
    }

    /// Deletes all data.
    pub(crate) fn erase(&self) -> Result<()> {
        Ok(fs::remove_dir_all(self.data())?)
    }

    /// Takes a snapshot.
    pub(crate) fn copy(&self) -> Result<()> {
        copy(&self.data(), &self.dir.join("copy"))
    }

    /// Restores the snapshot.
    pub(crate) fn restore(&self) -> Result<()> {
        self.erase()?;
        copy(&self.dir.join("copy"), &self.data())
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        self.speed_up().ok();
        for mounted in self.mounted.iter().rev() {
            tool::run("umount", [mounted]).ok();
        }
        if self.kind != DiskKind::Directory {
            // In-memory mounts leave nothing to inspect.
            fs::remove_dir_all(&self.dir).ok();
        }
    }
}

/// Removes mounts that a killed harness left in its work directory.
pub(crate) fn sweep(work: &Path) -> Result<()> {
    let mounts = fs::read_to_string("/proc/self/mounts")?;
    let under = mounts.lines().filter_map(|line| line.split(' ').nth(1));
    let under: Vec<&str> = under.filter(|at| Path::new(at).starts_with(work)).collect();
    // Unmount in reverse, since later mounts may depend on earlier ones.
    for at in under.iter().rev() {
        tool::run("umount", [at])?;
    }
    Ok(())
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    tool::run("cp", [Path::new("-a"), from, to]).map(drop)
}

/// The write error is expected.
fn write_until_full(mut file: fs::File) {
    use std::io::Write as _;
    for size in [1 << 20, 4096, 1] {
        while file.write_all(&vec![b'x'; size]).is_ok() {}
    }
}
