//! Computes `status.standby`, the condition `StandbyCurrent` and the health of a role. No I/O.

use archive_api::{Copied, MAX_CLOCK_SKEW_MS, PointId, Role, RoleChange, StandbyStatus as Report};
use crds::cluster::resource::Cluster;
use crds::cluster::standby::{ClusterRole, LaggingTopic, Promotion, StandbyStatus};
use crds::{ConditionStatus, Reason};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::{SignedDuration, Timestamp};

use super::plan::{self, Intent};
use crate::cluster_info::recovery::{point_time, whole_seconds};
use crate::cluster_info::standby::{self, has_started};
use crate::controllers::cluster::status::ConditionState;
use crate::kubernetes::Health;

/// Minimum advance of the restore points that is written, since each write triggers a reconcile.
const MIN_ADVANCE: SignedDuration = SignedDuration::from_secs(10);
/// Maximum number of lagging topics in the status.
const MAX_LAGGING_TOPICS: usize = 20;

/// Returns the last status, or the first one of a Cluster that has just received `spec.standby`.
pub(super) fn previous(cluster: &Cluster) -> StandbyStatus {
    standby::status(cluster).cloned().unwrap_or_else(|| {
        let mut status = StandbyStatus::default();
        // Until now, it had no peer.
        status.role = has_started(cluster).then_some(ClusterRole::Primary);
        status
    })
}

/// Returns whether a broker has yet to learn that a promotion has finished.
pub(super) fn is_outdated(report: &Report, before: &StandbyStatus) -> bool {
    before.role == Some(ClusterRole::Primary)
        && report.role == Role::Promoting
        && report.promotion.as_ref().map(promotion) == before.last_promotion
}

/// Converts the brokers' report.
pub(super) fn observe(cluster: &Cluster, before: &StandbyStatus, report: &Report) -> StandbyStatus {
    let mut status = before.clone();
    status.role = Some(match report.role {
        Role::Primary => ClusterRole::Primary,
        Role::Demoting => ClusterRole::Demoting,
        Role::Standby => ClusterRole::Standby,
        Role::Promoting => ClusterRole::Promoting,
    });
    status.fenced = report.is_fenced;
    status.last_promotion = report.promotion.as_ref().map(promotion);
    // The last known times matter most while the archive cannot be read.
    let is_unreadable = report.error.is_some() && report.copied.newest_point.is_none();
    if status.role != before.role || !(is_unreadable || is_nearly_same(before, &report.copied)) {
        set_copied(&mut status, &report.copied);
    }
    status.change_requested = report.requested.is_some();
    status.may_demote = plan::may_demote(&status, before, cluster.spec.standby.as_ref());
    let is_same_term = status.last_promotion == before.last_promotion;
    let known = if is_same_term { before.next_promotion } else { None };
    status.next_promotion = match report.role {
        Role::Standby => next_promotion(report).or(known),
        _ => None,
    };
    // A value that was there before the number was published is from another history.
    let force = cluster.spec.standby.as_ref().and_then(|spec| spec.force);
    status.next_promotion.take_if(|number| force == Some(*number) && known != force);
    status
}

/// Returns `None` until the standby has read a restore point.
fn next_promotion(report: &Report) -> Option<i64> {
    report.copied.newest_point?;
    let own = report.promotion.as_ref().map_or(0, |promotion| promotion.number);
    i64::try_from(report.copied.promotions.max(own) + 1).ok()
}

fn is_nearly_same(before: &StandbyStatus, copied: &Copied) -> bool {
    let is_near = |written: Option<&Time>, point| match (written, point) {
        (Some(written), Some(point)) => {
            point_time(point).0.duration_since(written.0).abs() < MIN_ADVANCE
        }
        (written, point) => written.is_none() && point.is_none(),
    };
    !copied.is_final
        && before.partial_reason.is_some() == copied.partial_reason.is_some()
        && is_near(before.restore_point.as_ref(), copied.complete_point)
        && is_near(before.newest_restore_point.as_ref(), copied.newest_point)
}

fn set_copied(status: &mut StandbyStatus, copied: &Copied) {
    status.restore_point = copied.complete_point.map(point_time);
    status.newest_restore_point = copied.newest_point.map(point_time);
    status.partial_reason.clone_from(&copied.partial_reason);
    status.lagging_topic_count = i64::try_from(copied.lagging_count).ok().filter(|it| *it > 0);
    status.lagging_topics.clear();
    for reported in copied.lagging_topics.iter().take(MAX_LAGGING_TOPICS) {
        let mut topic = LaggingTopic::default();
        topic.name.clone_from(&reported.name);
        topic.restore_point =
            (reported.time_ms > 0).then(|| whole_seconds(reported.time_ms / 1000));
        status.lagging_topics.push(topic);
    }
}

fn promotion(reported: &archive_api::Promotion) -> Promotion {
    let mut promotion = Promotion::default();
    promotion.number = i64::try_from(reported.number).unwrap_or(i64::MAX);
    promotion.last_failover = i64::try_from(reported.last_failover).ok().filter(|it| *it > 0);
    promotion.time = Some(whole_seconds(reported.time_ms / 1000));
    promotion.restore_point = reported.point.map(point_time);
    promotion.possible_loss.clone_from(&reported.loss);
    promotion
}

/// Returns the condition `StandbyCurrent`.
pub(super) fn currency(
    cluster: &Cluster,
    report: Option<&Report>,
    now: Timestamp,
) -> ConditionState {
    use ConditionStatus::{False, True, Unknown};
    let spec = &cluster.spec;
    let (Some(report), Some(archive), Some(standby)) = (report, &spec.archive, &spec.standby)
    else {
        return (Unknown, "NoReport", "the brokers have not reported".to_owned());
    };
    let peer = report.peer.as_deref().map(|url| url.trim_end_matches('/'));
    if peer != Some(standby.source.url.trim().trim_end_matches('/')) {
        let text = "the brokers have yet to restart with spec.standby.source";
        return (Unknown, "NoReport", text.to_owned());
    }
    if let Some(error) = &report.error {
        return (False, "StandbyFailing", error.clone());
    }
    let copied = &report.copied;
    let cause = copied.partial_reason.as_ref().map_or_default(|cause| format!(": {cause}"));
    let has = |what: &str| format!("the standby's region has {what}");
    let age_ms = |point: PointId| now.as_millisecond().saturating_sub(point.time_ms);
    let is_applied =
        report.applied_point.is_some_and(|it| age_ms(it) <= archive.max_point_age_ms());
    match copied.complete_point.map(age_ms) {
        None => (Unknown, "NoRestorePoint", has(&format!("no complete restore point yet{cause}"))),
        Some(_) if copied.is_final && report.role != Role::Primary => {
            (True, "FinalRestorePoint", has("the final restore point of the former primary"))
        }
        Some(age_ms) if age_ms > archive.max_point_age_ms() => {
            (False, "StandbyBehind", has(&format!("no recent complete restore point{cause}")))
        }
        Some(age_ms) if age_ms < -MAX_CLOCK_SKEW_MS => {
            (Unknown, "ClockSkew", has("a restore point that is dated in the future"))
        }
        Some(_) if !is_applied => (
            False,
            "StandbyBehind",
            "the standby's replicas have yet to copy a recent restore point".to_owned(),
        ),
        Some(_) => (True, "RestorePointRecent", has("a recent restore point")),
    }
}

/// Returns the health while the brokers do not report. A primary that is to stay one is unaffected.
pub(super) fn unreported_health(status: &StandbyStatus, intent: Intent) -> Health {
    if status.role == Some(ClusterRole::Primary) && intent == Intent::Keep {
        return Health::ready("primary");
    }
    Health::reconciling(Reason::Unreachable, "the brokers have not reported their role")
}

/// Returns the health of the reported role.
pub(super) fn health(report: &Report, intent: Intent, currency: &ConditionState) -> Health {
    let (is_current, _, currency) = currency;
    let is_current = *is_current == ConditionStatus::True;
    let waits = |change: &str| {
        let cause = report.waiting_for.as_ref().or(report.error.as_ref());
        let text = match cause {
            Some(cause) => format!("the {change} waits: {cause}"),
            None => format!("the {change} is in progress"),
        };
        Health::reconciling(Reason::Applying, text)
    };
    let stalled = if report.is_stalled { report.error.as_ref() } else { None };
    match (intent, report.role, stalled) {
        (Intent::UnconfirmedDemotion, ..) => Health::invalid_spec(
            "this cluster is the primary, and stays so: set spec.standby.promote to true. To demote \
             it, set that to false afterwards",
        ),
        (Intent::Change(RoleChange::Failover { .. }), ..) => waits("failover"),
        (_, Role::Standby, Some(error)) if report.is_fenced => Health::stalled(
            Reason::BrokerRefused,
            format!(
                "the other cluster was promoted, so this one is a standby: remove \
                 spec.standby.promote and force, and set spec.archive.url and the other Cluster's \
                 spec.standby.source.url to an empty prefix; {error}"
            ),
        ),
        (Intent::UnconfirmedFailover, ..) => Health::invalid_spec(
            "spec.standby.force is ignored, because it may be left over from an earlier failover: remove \
             promote and force to keep this standby. To fail over, remove force, and then set it to \
             status.standby.nextPromotion",
        ),
        (_, Role::Standby, Some(error)) => Health::stalled(Reason::BrokerRefused, error),
        (Intent::Change(RoleChange::Promote), ..) | (_, Role::Promoting, _) => waits("promotion"),
        (Intent::Change(RoleChange::Demote), ..) | (_, Role::Demoting, _) => waits("demotion"),
        (_, Role::Primary, _) if is_current || report.peer.is_none() => Health::ready("primary"),
        (_, Role::Primary, _) => Health::ready(format!("primary; {currency}")),
        (_, Role::Standby, _) if is_current => Health::ready("standby; it serves no clients"),
        (_, Role::Standby, _) => {
            Health::reconciling(Reason::Applying, format!("the standby is not current: {currency}"))
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn cluster() -> Cluster {
        let spec =
            json!({"archive": {"url": "s3://b/p"}, "standby": {"source": {"url": "s3://a/p/"}}});
        Cluster::new("demo", serde_json::from_value(spec).unwrap())
    }

    fn report(role: Role, point_s: Option<i64>) -> Report {
        let point = point_s.map(|second| PointId { sequence: 1, time_ms: second * 1000 });
        let copied = Copied { complete_point: point, newest_point: point, ..Copied::default() };
        Report {
            role,
            peer: Some("s3://a/p".to_owned()),
            copied,
            applied_point: point,
            ..Report::default()
        }
    }

    fn state(report: &Report) -> ConditionState {
        currency(&cluster(), Some(report), Timestamp::from_second(1000).unwrap())
    }

    #[test]
    fn standby_is_ready_only_with_a_recent_restore_point() {
        let recent = report(Role::Standby, Some(990));
        let failing = Report { error: Some("access denied".to_owned()), ..recent.clone() };
        let moved = Report { peer: Some("s3://a/old".to_owned()), ..recent.clone() };
        let copying = Report { applied_point: None, ..recent.clone() };
        for (report, reason) in [
            (copying, "StandbyBehind"),
            (recent, "RestorePointRecent"),
            (failing, "StandbyFailing"),
            (moved, "NoReport"),
            (report(Role::Standby, None), "NoRestorePoint"),
            (report(Role::Standby, Some(1)), "StandbyBehind"),
            (report(Role::Standby, Some(9000)), "ClockSkew"),
        ] {
            let state = state(&report);
            let is_ready = matches!(health(&report, Intent::Keep, &state), Health::Ready(..));
            assert_eq!((state.1, is_ready), (reason, reason == "RestorePointRecent"));
        }
    }

    #[test]
    fn primary_stays_ready_while_its_standby_is_behind() {
        let mut report = report(Role::Primary, Some(1));
        report.copied.is_final = true;
        let state = state(&report);
        assert_eq!(state.1, "StandbyBehind");
        let health = health(&report, Intent::Keep, &state);
        assert!(matches!(&health, Health::Ready(_, text) if text.contains("no recent")));
    }

    #[test]
    fn waiting_change_is_reported_with_its_cause() {
        let waiting_for = Some("the peer is not demoted".to_owned());
        let report = Report { waiting_for, ..report(Role::Standby, Some(990)) };
        let health = health(&report, Intent::Change(RoleChange::Promote), &state(&report));
        let expected = "the promotion waits: the peer is not demoted";
        assert_eq!(health, Health::reconciling(Reason::Applying, expected));
    }

    #[test]
    fn keeps_restore_point_until_it_has_advanced_enough() {
        let cluster = cluster();
        let first = observe(&cluster, &previous(&cluster), &report(Role::Standby, Some(100)));
        assert_eq!(first.restore_point, Some(whole_seconds(100)));
        assert_eq!(observe(&cluster, &first, &report(Role::Standby, Some(105))), first);
        let unreadable = Report { error: Some("denied".to_owned()), ..report(Role::Standby, None) };
        assert_eq!(observe(&cluster, &first, &unreadable), first);
        let later = observe(&cluster, &first, &report(Role::Standby, Some(110)));
        assert_eq!(later.restore_point, Some(whole_seconds(110)));
    }

    #[test]
    fn next_promotion_follows_the_history_and_the_clusters_own() {
        let mut report = report(Role::Standby, Some(100));
        report.copied.promotions = 2;
        assert_eq!(next_promotion(&report), Some(3));
        report.promotion = Some(archive_api::Promotion { number: 3, ..Default::default() });
        assert_eq!(next_promotion(&report), Some(4));
        report.copied = Copied::default();
        assert_eq!(next_promotion(&report), None);
    }

    #[test]
    fn cluster_that_is_created_with_force_has_no_next_promotion() {
        let report = report(Role::Standby, Some(100));
        let mut forced = cluster();
        forced.spec.standby.as_mut().unwrap().force = Some(1);
        let created = observe(&forced, &StandbyStatus::default(), &report);
        assert_eq!(observe(&forced, &created, &report).next_promotion, None);
        let unforced = observe(&cluster(), &created, &report);
        assert_eq!(observe(&forced, &unforced, &report).next_promotion, Some(1));
    }

    #[test]
    fn finished_promotion_does_not_begin_again() {
        let promotion = Some(archive_api::Promotion { number: 1, ..Default::default() });
        let mut report = Report { promotion, ..report(Role::Primary, None) };
        let primary = observe(&cluster(), &StandbyStatus::default(), &report);
        report.role = Role::Promoting;
        assert!(is_outdated(&report, &primary));
        report.promotion = Some(archive_api::Promotion { number: 3, ..Default::default() });
        assert!(!is_outdated(&report, &primary));
    }
}
