//! Page cache state, which affects the cost of every write.
//!
//! Writing to a previously used page costs one copy. A virtual machine may have to fault in each
//! new page from its host, at several times that cost, until memory is full and pages are reused.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use anyhow::{Context, Result};

use crate::server::cpu_seconds_of;

const CHUNK_BYTES: usize = 64 * 1024;
const PROBE_BYTES: u64 = 512 << 20;

/// Measures the CPU seconds needed to write 1 GiB to a new file.
pub(crate) fn write_cost(folder: &Path) -> Result<f64> {
    let path = folder.join("probe");
    let before = cpu_seconds_of(std::process::id())?;
    write(&path, PROBE_BYTES)?;
    let used = cpu_seconds_of(std::process::id())? - before;
    std::fs::remove_file(&path)?;
    Ok(used * (1 << 30) as f64 / PROBE_BYTES as f64)
}

/// Fills free memory with file pages so that the kernel must reuse pages from now on.
pub(crate) fn fill_memory(folder: &Path) -> Result<()> {
    let memory = std::fs::read_to_string("/proc/meminfo")?;
    let free = memory.lines().find_map(|line| line.strip_prefix("MemFree:"));
    let free = free.and_then(|text| text.split_whitespace().next()).context("no MemFree")?;
    write(&folder.join("filler"), free.parse::<u64>()? * 1024)
}

fn write(path: &Path, bytes: u64) -> Result<()> {
    let mut file = File::create(path).with_context(|| format!("no file {}", path.display()))?;
    let chunk = vec![b'v'; CHUNK_BYTES];
    for _ in 0..bytes / CHUNK_BYTES as u64 {
        file.write_all(&chunk)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_file_of_requested_size() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        write(&path, 3 * CHUNK_BYTES as u64).unwrap();
        assert_eq!(path.metadata().unwrap().len(), 3 * CHUNK_BYTES as u64);
    }
}
