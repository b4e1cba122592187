//! The results of restores as clients see them.
//!
//! The controller's report and this broker's metadata can both be older than a client's last request,
//! which may have deleted a restore or a topic, or reused a name. The broker therefore catches up
//! with the controller's metadata before it returns a result, and corrects the report from it.

use std::time::Duration;

use archive::TopicId;
use archive_api::{Phase, RECOVERY, RestoreStatus, Source, Status};

use super::rows::{self, RestoreRow};
use super::{Archiver, standby};
use crate::cluster::to_controller;

/// Shorter than the timeouts of the console and the operator.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

impl Archiver {
    /// Returns the status for a client. It is unknown if this broker cannot confirm its results.
    pub(crate) async fn describe(&self) -> Status {
        let mut status = self.status();
        // A broker that was fenced has missed the controller's reports.
        let role = standby::rows::role(&self.cluster.configs, &self.cluster.image());
        if status.standby.as_ref().is_some_and(|reported| reported.role != role) {
            return Status::default();
        }
        let results: Vec<_> =
            status.restores.extract_if(.., |name, it| can_be_outdated(name, it)).collect();
        if results.is_empty() {
            return status;
        }
        if !to_controller::catch_up(&self.cluster, CATCH_UP_TIMEOUT).await {
            tracing::debug!("cannot confirm the results of restores without current metadata");
            return Status::default();
        }
        let image = self.cluster.image();
        for (name, reported) in results {
            let Some(row) = rows::get(&image, &rows::restore_key(&name)) else { continue };
            let restore = correct(reported, row, |id| image.topic_by_id(&id.0).is_some());
            status.restores.insert(name, restore);
        }
        status
    }
}

/// A recovery cannot be deleted or repeated, so its result is final.
fn can_be_outdated(name: &str, reported: &RestoreStatus) -> bool {
    name != RECOVERY && matches!(reported.phase, Phase::Completed | Phase::Failed)
}

/// Returns the status of the restore in `row`, which must be at least as new as the report.
fn correct(
    reported: RestoreStatus,
    row: RestoreRow,
    topic_exists: impl Fn(TopicId) -> bool,
) -> RestoreStatus {
    let mut status = row.status;
    // Only the controller knows whether the topics still read from the source of a recovery.
    let is_same = reported.phase == status.phase && reported.point == status.point;
    if is_same && status.phase == Phase::Completed && row.request.source == Source::Recovery {
        status.message = reported.message;
    }
    let deleted = row.topics.into_iter().filter(|(_, id)| !topic_exists(*id));
    status.deleted_topics = deleted.map(|(topic, _)| topic).collect();
    status
}

#[cfg(test)]
mod tests {
    use archive_api::PointId;

    use super::*;

    fn status(phase: Phase, sequence: u64, message: &str) -> RestoreStatus {
        let point = Some(PointId { sequence, time_ms: 0 });
        RestoreStatus { phase, point, message: Some(message.to_owned()), ..Default::default() }
    }

    fn row(status: &RestoreStatus) -> RestoreRow {
        RestoreRow { status: status.clone(), ..Default::default() }
    }

    #[test]
    fn confirms_only_the_results_of_named_restores() {
        assert!(can_be_outdated("fix", &status(Phase::Completed, 1, "")));
        assert!(can_be_outdated("fix", &status(Phase::Failed, 1, "")));
        assert!(!can_be_outdated("fix", &status(Phase::Running, 1, "")));
        assert!(!can_be_outdated(RECOVERY, &status(Phase::Completed, 1, "")));
    }

    #[test]
    fn replaces_the_result_of_an_earlier_restore_with_the_same_name() {
        for (earlier, later) in [
            (status(Phase::Completed, 1, ""), status(Phase::Running, 1, "")),
            (status(Phase::Failed, 1, ""), status(Phase::Pending, 1, "")),
            (status(Phase::Completed, 1, ""), status(Phase::Completed, 2, "")),
            (status(Phase::Completed, 1, "a warning"), status(Phase::Completed, 1, "")),
            (status(Phase::Failed, 1, "no topic"), status(Phase::Failed, 1, "no backup")),
        ] {
            assert_eq!(correct(earlier, row(&later), |_| true), later);
        }
    }

    #[test]
    fn adds_deleted_topics_and_the_reported_message() {
        let [kept, deleted] = [1, 2].map(|id| TopicId(protocol::Uuid([id; 16])));
        let mut row = row(&status(Phase::Completed, 1, "stored"));
        row.request.source = Source::Recovery;
        row.topics = [("kept".to_owned(), kept), ("deleted".to_owned(), deleted)].into();
        let reported = status(Phase::Completed, 1, "stored; added");
        let deleted_topics = vec!["deleted".to_owned()];
        let expected = RestoreStatus { deleted_topics, ..reported.clone() };
        assert_eq!(correct(reported, row, |id| id == kept), expected);
    }
}
