//! Memory budget for state caches.

use std::sync::LazyLock;

/// Container memory limit files for cgroup v2 and v1.
const LIMIT_FILES: [&str; 2] =
    ["/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"];
/// Without a limit, v1 shows a number above this.
const NO_LIMIT_BYTES: u64 = 1 << 60;
const MIB: u64 = 1024 * 1024;

/// Size of the engine's block cache, and also of the row cache shared by a worker's tasks.
pub(crate) static CACHE_BYTES: LazyLock<u64> = LazyLock::new(|| {
    let limit = LIMIT_FILES.iter().find_map(|path| std::fs::read_to_string(path).ok());
    cache_bytes(&limit.unwrap_or_default())
});

/// Uses a sixteenth of the limit, leaving the rest for in-flight records and unwritten changes.
fn cache_bytes(limit: &str) -> u64 {
    let limit = limit.trim().parse().ok().filter(|bytes| *bytes < NO_LIMIT_BYTES);
    limit.map_or(32 * MIB, |bytes: u64| (bytes / 16).clamp(4 * MIB, 1024 * MIB))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cache_grows_with_limit() {
        for (limit, mib) in [
            ("", 32),
            ("max\n", 32),
            ("9223372036854771712\n", 32),
            ("1000000\n", 4),
            ("2147483648\n", 128),
            ("1099511627776\n", 1024),
        ] {
            assert_eq!(cache_bytes(limit), mib * MIB, "{limit}");
        }
    }
}
