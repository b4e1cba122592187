//! The condition `Damaged`, which exists from the detection of damage until its repair.
//!
//! The brokers do the repair and serve everything else, so the Cluster stays ready. Events record both
//! the detection and the end of the damage. Most repairs end between two passes, so the message of
//! `Ready` counts them.

use std::time::Duration;

use crds::cluster::resource::{Cluster, ClusterStatus};
use crds::cluster::{BrokerStatus, DAMAGED};
use crds::{Condition, ConditionStatus};
use futures_util::future::join_all;
use health::node::Cause;
use health::report::Status;
use k8s_openapi::jiff::Timestamp;
use kube::runtime::events::{Event, EventType};
use kube::{Resource as _, ResourceExt as _};

use super::status::{condition, with_note};
use crate::kubernetes::{Health, conditions};
use crate::names::cluster as names;
use crate::reconciler::{Context, Outcome};

/// Kept short, since the rest of the reconcile may be needed to repair the brokers.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The causes that count as damage and the condition's reason for each, the most urgent first.
const REASONS: [(Cause, &str); 2] =
    [(Cause::DamagedRecords, "DamagedRecords"), (Cause::ArchiveDamaged, "ArchiveDamaged")];

/// Adds the brokers' findings of damage to their outcome.
pub(super) async fn report(
    cluster: &Cluster,
    ctx: &Context,
    outcome: Outcome<ClusterStatus>,
) -> Outcome<ClusterStatus> {
    let Outcome::Reconciled { health, mut status, requeue } = outcome else { return outcome };
    let address = names::bootstrap(&cluster.name_any(), &cluster.namespace().unwrap_or_default());
    let mut requests = Vec::new();
    // A slow broker would delay `Ready` until it may be outdated. Writing it causes another pass.
    if !becomes_ready(cluster, &health) {
        for broker in &status.brokers {
            requests.push(query(ctx, &address, broker));
        }
    }
    let reports = join_all(requests).await;
    let current = next_condition(cluster, &reports, Timestamp::now());
    if let Some(event) = event(previous(cluster), current.as_ref()) {
        ctx.events.publish(&event, &cluster.object_ref(&())).await;
    }
    let note = current.as_ref().map(|it| format!("damage awaits a repair: {}", it.message));
    status.conditions.retain(|condition| condition.type_ != DAMAGED);
    status.conditions.extend(current);
    let ids = status.brokers.iter().map(|broker| broker.id);
    let health = with_note(describe_repairs(ids, &reports), with_note(note, health));
    Outcome::Reconciled { health, status, requeue }
}

fn becomes_ready(cluster: &Cluster, health: &Health) -> bool {
    let before = cluster.status.as_ref().map_or(&[][..], |status| &status.conditions);
    matches!(health, Health::Ready(..))
        && !conditions::is_ready(before, cluster.metadata.generation)
}

fn describe_repairs(ids: impl Iterator<Item = i32>, reports: &[Option<Status>]) -> Option<String> {
    let mut counts = Vec::new();
    for (id, report) in ids.zip(reports) {
        if let Some(Status { repaired_segments: count @ 1.., .. }) = report {
            counts.push(format!("{count} on broker {id}"));
        }
    }
    (!counts.is_empty()).then(|| format!("repaired segments: {}", counts.join(", ")))
}

async fn query(ctx: &Context, address: &str, broker: &BrokerStatus) -> Option<Status> {
    if !broker.ready {
        return None;
    }
    tokio::time::timeout(TIMEOUT, ctx.kafka.health_report(address, broker.id)).await.ok()?.ok()
}

fn previous(cluster: &Cluster) -> Option<&Condition> {
    cluster.status.as_ref()?.conditions.iter().find(|condition| condition.type_ == DAMAGED)
}

/// `reports` has each broker's report, or `None` if it has not responded. Damage ends only when all
/// have finished their first health check and responded.
fn next_condition(
    cluster: &Cluster,
    reports: &[Option<Status>],
    now: Timestamp,
) -> Option<Condition> {
    let mut damage = Vec::new();
    for (cause, reason) in REASONS {
        for finding in
            reports.iter().flatten().flat_map(|it| &it.findings).filter(|it| it.cause == cause)
        {
            let text = match cause {
                // Every broker repeats the controller's finding.
                Cause::ArchiveDamaged => finding.message.clone(),
                _ => format!("broker {}: {}", finding.broker, finding.message),
            };
            damage.push((reason, text));
        }
    }
    damage.dedup();
    let Some((reason, first)) = damage.first() else {
        let is_conclusive =
            |report: &Option<Status>| report.as_ref().is_some_and(|it| !it.is_starting);
        let is_complete = !reports.is_empty() && reports.iter().all(is_conclusive);
        return if is_complete { None } else { previous(cluster).cloned() };
    };
    let message = match damage.len() {
        1 => first.clone(),
        count => format!("{count} findings, including: {first}"),
    };
    Some(condition(cluster, DAMAGED, (ConditionStatus::True, *reason, message), now))
}

fn event(before: Option<&Condition>, after: Option<&Condition>) -> Option<Event> {
    let (type_, reason, note) = match (before, after) {
        (Some(before), Some(after)) if before.reason == after.reason => return None,
        (_, Some(after)) => (EventType::Warning, after.reason.clone(), after.message.clone()),
        (Some(before), None) => {
            let note = format!("the brokers no longer report: {}", before.message);
            (EventType::Normal, "DamageCleared".to_owned(), note)
        }
        (None, None) => return None,
    };
    Some(Event { type_, reason, note: Some(note), action: "Reconcile".to_owned(), secondary: None })
}

#[cfg(test)]
mod tests {
    use health::node::Finding;

    use super::*;

    fn report(cause: Cause, broker: i32) -> Option<Status> {
        let finding =
            Finding { cause, broker, subject: None, message: "It is corrupt.".to_owned() };
        Some(Status { findings: vec![finding], ..Status::default() })
    }

    #[test]
    fn counts_completed_repairs_by_broker() {
        let repaired = |repaired_segments| Some(Status { repaired_segments, ..Status::default() });
        assert_eq!(describe_repairs(0.., &[repaired(0), None]), None);
        let text = describe_repairs(0.., &[repaired(0), None, repaired(3)]);
        assert_eq!(text.unwrap(), "repaired segments: 3 on broker 2");
    }

    /// Stores the next condition. Returns its message and the reason of any Event.
    fn pass(cluster: &mut Cluster, reports: &[Option<Status>]) -> [String; 2] {
        let next = next_condition(cluster, reports, Timestamp::UNIX_EPOCH);
        let event = event(previous(cluster), next.as_ref()).map(|event| event.reason);
        cluster.status.get_or_insert_default().conditions = Vec::from_iter(next.clone());
        [next.map(|condition| condition.message), event].map(Option::unwrap_or_default)
    }

    #[test]
    fn damage_is_shown_until_every_broker_reports_none() {
        let cluster = &mut Cluster::new("demo", Default::default());
        let healthy = || report(Cause::SlowDisk, 0);
        let archive = |broker| report(Cause::ArchiveDamaged, broker);
        assert_eq!(pass(cluster, &[healthy(), None]), ["", ""]);
        assert_eq!(pass(cluster, &[archive(0), archive(1)]), ["It is corrupt.", "ArchiveDamaged"]);
        let both = "2 findings, including: broker 1: It is corrupt.";
        let reports = [archive(0), report(Cause::DamagedRecords, 1)];
        assert_eq!(pass(cluster, &reports), [both, "DamagedRecords"]);
        assert_eq!(pass(cluster, &[healthy(), None]), [both, ""]);
        let starting = Some(Status { is_starting: true, ..Status::default() });
        assert_eq!(pass(cluster, &[healthy(), starting]), [both, ""]);
        assert_eq!(pass(cluster, &[healthy(), healthy()]), ["", "DamageCleared"]);
    }
}
