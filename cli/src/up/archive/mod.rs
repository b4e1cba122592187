//! The Cluster's archive and recovery, and the kinds Backup, ScheduledBackup and Restore.
//!
//! [`declared`] validates the objects and adds the archive to the brokers' settings. [`plan`]
//! compares them with the brokers' status. [`requests`] reads and changes that status, and [`wait`]
//! holds the start for a recovery and the exit for a restore point. [`history`] records removed
//! Restores.

pub(super) mod declared;
pub(super) mod history;
pub(super) mod plan;
pub(super) mod requests;
pub(super) mod wait;

use archive_api::PointId;
use k8s_openapi::jiff::Timestamp;

/// Returns the time of a restore point in whole seconds.
pub(super) fn time_of(point: PointId) -> Timestamp {
    Timestamp::from_second(point.time_ms / 1000).unwrap_or_default()
}

/// Describes a restore that has not ended.
fn progress(restore: &archive_api::RestoreStatus) -> String {
    let state = match restore.point {
        Some(point) => {
            let copied = restore.copied_bytes.saturating_mul(100);
            let percent = copied.checked_div(restore.total_bytes).unwrap_or(0).min(100);
            format!("restoring to {}, {percent}% copied", time_of(point))
        }
        None => "waiting to restore".to_owned(),
    };
    match &restore.message {
        Some(message) => format!("{state}: {message}"),
        None => state,
    }
}

/// Describes a completed restore.
fn restored(restore: &archive_api::RestoreStatus) -> String {
    let point = restore.point.map(|point| format!(" to {}", time_of(point)));
    let caveats = restore.message.as_ref().map(|message| format!(": {message}"));
    format!("restored{}{}", point.unwrap_or_default(), caveats.unwrap_or_default())
}
