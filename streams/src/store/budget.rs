//! Memory budget for state caches and buffers.

use std::sync::LazyLock;

/// Container memory limit files for cgroup v2 and v1.
const LIMIT_FILES: [&str; 2] =
    ["/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"];
/// Without a limit, v1 shows a number above this.
const NO_LIMIT_BYTES: u64 = 1 << 60;
const MIB: u64 = 1024 * 1024;
/// The smallest memory limit under which buffers have their full size.
const FULL_BUFFERS_LIMIT_BYTES: u64 = 1024 * MIB;

static LIMIT_BYTES: LazyLock<Option<u64>> = LazyLock::new(|| {
    let limit = LIMIT_FILES.iter().find_map(|path| std::fs::read_to_string(path).ok());
    parse_limit(&limit?)
});

/// Size of the engine's block cache, and also of the row cache shared by a worker's tasks.
pub(crate) static CACHE_BYTES: LazyLock<u64> = LazyLock::new(|| cache_bytes(*LIMIT_BYTES));

/// Returns the size of a buffer that has `full_bytes` unless the memory limit is below 1 GiB.
///
/// It shrinks in proportion to the limit, down to 1 MiB, the default maximum size of a record. A
/// buffer that rejects larger records needs a higher minimum.
pub(crate) fn buffer_bytes(full_bytes: usize) -> usize {
    scale(full_bytes, *LIMIT_BYTES)
}

fn parse_limit(text: &str) -> Option<u64> {
    text.trim().parse().ok().filter(|bytes| *bytes < NO_LIMIT_BYTES)
}

/// Uses a sixteenth of the limit, leaving the rest for in-flight records and unwritten changes.
fn cache_bytes(limit: Option<u64>) -> u64 {
    limit.map_or(32 * MIB, |bytes| (bytes / 16).clamp(4 * MIB, 1024 * MIB))
}

fn scale(full_bytes: usize, limit: Option<u64>) -> usize {
    let Some(limit) = limit.filter(|bytes| *bytes < FULL_BUFFERS_LIMIT_BYTES) else {
        return full_bytes;
    };
    let scaled = (full_bytes as u64).saturating_mul(limit) / FULL_BUFFERS_LIMIT_BYTES;
    usize::try_from(scaled.max(MIB)).map_or(full_bytes, |bytes| bytes.min(full_bytes))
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
            assert_eq!(cache_bytes(parse_limit(limit)), mib * MIB, "{limit}");
        }
    }

    #[test]
    fn buffer_shrinks_only_below_a_limit_of_one_gib() {
        for (limit_mib, mib) in [(4096, 64), (1024, 64), (512, 32), (128, 8), (8, 1)] {
            assert_eq!(scale(64 << 20, Some(limit_mib * MIB)), mib << 20, "{limit_mib}");
        }
        assert_eq!(scale(64 << 20, None), 64 << 20);
        assert_eq!(scale(1000, Some(128 * MIB)), 1000);
    }
}
