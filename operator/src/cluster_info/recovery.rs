//! The progress of recoveries and restores, as statuses show it. No I/O.

use archive_api::{Phase, PointId};
use crds::cluster::archive::{ARCHIVING, RestorePhase, RestoreProgress};
use crds::cluster::resource::Cluster;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;

use super::standby::{self, has_started};

/// The worker setting that makes Connect stop the restored connectors.
pub(crate) const RECOVERY_ID_KEY: &str = "recovery.id";
/// Reason of the condition `Archiving` until a new cluster has found its location to be free.
pub(crate) const LOCATION_UNCHECKED: &str = "LocationUnchecked";
/// Reason of the condition `Archiving` while an empty cluster finds another one's archive.
pub(crate) const LOCATION_OCCUPIED: &str = "LocationOccupied";

/// Describes the state of a Cluster that nothing may use, because it may lack its data or is not the
/// primary.
pub(crate) fn hold(cluster: &Cluster) -> Option<&'static str> {
    awaited_data(cluster).or_else(|| standby::hold(cluster))
}

/// Describes the state of a Cluster that may lack its data.
pub(crate) fn awaited_data(cluster: &Cluster) -> Option<&'static str> {
    if is_recovering(cluster) {
        return Some("is recovering from an archive");
    }
    awaits_location_check(cluster).then_some("has yet to find its spec.archive.url free")
}

/// Returns whether a Cluster may be the empty successor of the one that wrote to its archive's
/// location. Once the brokers have ruled that out, a failing store no longer affects readiness.
pub(crate) fn awaits_location_check(cluster: &Cluster) -> bool {
    let mut conditions = cluster.status.iter().flat_map(|status| &status.conditions);
    cluster.spec.archive.is_some()
        && match conditions.find(|condition| condition.type_ == ARCHIVING) {
            Some(it) => [LOCATION_UNCHECKED, LOCATION_OCCUPIED].contains(&it.reason.as_str()),
            None => !has_started(cluster),
        }
}

/// Returns whether a Cluster has been available to clients, which may have created topics.
pub(crate) fn has_served(cluster: &Cluster) -> bool {
    let is_restored = recovery_point(cluster).is_some();
    has_started(cluster) && (is_restored || awaited_data(cluster).is_none())
}

/// Returns whether a Cluster is not known to have finished its `bootstrap.recovery`. Until it has,
/// clients would see incomplete topics, users and group offsets.
pub(crate) fn is_recovering(cluster: &Cluster) -> bool {
    let progress = cluster.status.as_ref().and_then(|status| status.recovery.as_ref());
    cluster.spec.recovery().is_some() && !progress.is_some_and(is_done)
}

/// Returns the restore point that a Cluster was recovered to, if any.
pub(crate) fn recovery_point(cluster: &Cluster) -> Option<Timestamp> {
    Some(cluster.status.as_ref()?.recovery.as_ref()?.restore_point.as_ref()?.0)
}

/// Returns whether a restore has ended without a failure.
pub(crate) fn is_done(progress: &RestoreProgress) -> bool {
    matches!(progress.phase, Some(RestorePhase::Completed | RestorePhase::Skipped))
}

/// Returns the time of a restore point in whole seconds, since a stored status has no fractions.
/// It is rounded up, so that it does not select an earlier point when used as a target.
pub(crate) fn point_time(point: PointId) -> Time {
    whole_seconds(point.time_ms.saturating_add(999) / 1000)
}

pub(crate) fn whole_seconds(seconds: i64) -> Time {
    Time(Timestamp::from_second(seconds).unwrap_or_default())
}

/// Returns a progress that has only a phase and its reason.
pub(crate) fn in_phase(phase: RestorePhase, message: Option<String>) -> RestoreProgress {
    let mut progress = RestoreProgress::default();
    progress.phase = Some(phase);
    progress.message = message;
    progress
}

/// Converts the brokers' report. `before` is the previous result.
pub(crate) fn progress(
    reported: &archive_api::RestoreStatus,
    before: &RestoreProgress,
    now: Timestamp,
) -> RestoreProgress {
    let phase = match reported.phase {
        Phase::Pending => RestorePhase::Pending,
        Phase::Running => RestorePhase::Running,
        Phase::Completed => RestorePhase::Completed,
        Phase::Failed => RestorePhase::Failed,
    };
    let mut progress = in_phase(phase, reported.message.clone());
    progress.restore_point = reported.point.map(point_time);
    if reported.total_bytes > 0 {
        let copied = u128::from(reported.copied_bytes.min(reported.total_bytes));
        progress.bytes_total = i64::try_from(reported.total_bytes).ok();
        progress.percent = i32::try_from(100 * copied / u128::from(reported.total_bytes)).ok();
    }
    if phase == RestorePhase::Completed {
        let now = whole_seconds(now.as_second());
        progress.percent = Some(100);
        progress.completion_time = before.completion_time.clone().or(Some(now));
    }
    progress
}

/// Describes a progress for a condition's message.
pub(crate) fn describe(progress: &RestoreProgress) -> String {
    let point = progress.restore_point.as_ref().map(|time| format!(" to {}", time.0));
    let point = point.unwrap_or_default();
    let state = match progress.phase.unwrap_or_default() {
        RestorePhase::Running => {
            format!("restoring{point}, {}% copied", progress.percent.unwrap_or(0))
        }
        RestorePhase::Completed => format!("restored{point}"),
        RestorePhase::Failed => "the restore has failed".to_owned(),
        RestorePhase::Skipped => "nothing was restored".to_owned(),
        _ => "the restore has not begun".to_owned(),
    };
    match &progress.message {
        Some(message) => format!("{state}: {message}"),
        None => state,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_percentage_and_keeps_first_completion_time() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let mut reported = archive_api::RestoreStatus {
            phase: Phase::Running,
            point: Some(PointId { sequence: 1, time_ms: 1999 }),
            total_bytes: 3000,
            copied_bytes: 1000,
            ..Default::default()
        };
        let running = progress(&reported, &RestoreProgress::default(), at(5));
        assert_eq!(describe(&running), "restoring to 1970-01-01T00:00:02Z, 33% copied");
        assert!(!is_done(&running));
        reported.phase = Phase::Completed;
        let completed = progress(&reported, &running, at(6));
        assert_eq!((completed.percent, is_done(&completed)), (Some(100), true));
        assert_eq!(progress(&reported, &completed, at(7)), completed);
    }
}
