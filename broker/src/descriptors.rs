//! The file descriptor budget.

use rustix::process::{Resource, getrlimit, setrlimit};

/// Logs may use `1 / LOG_FILES_DIVISOR` of the limit. The rest is for sockets and short-lived files.
const LOG_FILES_DIVISOR: u64 = 4;
/// Maximum open log files. Each costs memory, while reopening one takes microseconds.
const MAX_LOG_FILES: u64 = 16_384;
/// Minimum open log files. Files that are being written stay open regardless.
const MIN_LOG_FILES: u64 = 32;
/// The admin port's fraction of the limit, and its bounds. Probes, scrapers and the operator need
/// only a few connections.
const ADMIN_DIVISOR: u64 = 16;
const MIN_ADMIN_CONNECTIONS: u64 = 8;
const MAX_ADMIN_CONNECTIONS: u64 = 256;

/// Raises the soft limit, since clients soon exhaust the common 1,024. Returns the effective limit.
pub(crate) fn raise_limit() -> u64 {
    let limit = getrlimit(Resource::Nofile);
    if limit.current != limit.maximum {
        let raised = rustix::process::Rlimit { current: limit.maximum, ..limit };
        match setrlimit(Resource::Nofile, raised) {
            Ok(()) => return limit.maximum.unwrap_or(u64::MAX),
            Err(error) => tracing::warn!(%error, "failed to raise the limit of open files"),
        }
    }
    limit.current.unwrap_or(u64::MAX)
}

/// Returns how many log files to keep open under `limit`.
pub(crate) fn log_files(limit: u64) -> usize {
    (limit / LOG_FILES_DIVISOR).clamp(MIN_LOG_FILES, MAX_LOG_FILES) as usize
}

/// Returns the maximum concurrent admin connections under `limit`.
pub(crate) fn admin_connections(limit: u64) -> usize {
    (limit / ADMIN_DIVISOR).clamp(MIN_ADMIN_CONNECTIONS, MAX_ADMIN_CONNECTIONS) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_leave_most_descriptors_to_others() {
        assert_eq!(log_files(20_000), 5_000);
        assert_eq!(log_files(u64::MAX), MAX_LOG_FILES as usize);
        assert_eq!(log_files(0), MIN_LOG_FILES as usize);
        assert_eq!(admin_connections(1_024), 64);
        assert_eq!(admin_connections(u64::MAX), MAX_ADMIN_CONNECTIONS as usize);
    }
}
