//! The `ScheduledBackup` controller, which creates Backups and deletes the oldest ones.
//!
//! Its Backups have no owner and retain their backups, so deleting the schedule or the namespace
//! deletes nothing from the archive. Only the history limit does. It applies only to the backups
//! whose objects have the schedule's label, because a name does not show who requested a backup.

use std::collections::BTreeMap;
use std::time::Duration;

use crds::scheduled_backup::{LABEL, Plan, Schedule};
use crds::{Backup, BackupSpec, Reason, ScheduledBackup, ScheduledBackupStatus};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;

use crate::cluster_info::recovery::point_time;
use crate::kubernetes::{Health, KubeError, api, conditions};
use crate::reconciler::archive::{Archive, waiting_for_point};
use crate::reconciler::{Context, Outcome, Reconcile as _, reconciled};

reconciled!(ScheduledBackup, ScheduledBackupStatus, scheduled_backup);

/// Maximum time between passes, which bounds the effect of a clock change.
const RESYNC_INTERVAL: Duration = Duration::from_secs(60);
/// Poll interval while waiting for the cluster or a backup.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum number of backups deleted per pass.
const MAX_DELETIONS: usize = 20;

async fn reconcile(
    cached: &ScheduledBackup,
    ctx: &Context,
) -> Result<Outcome<ScheduledBackupStatus>, KubeError> {
    // Bypass the cache, which may lack a suspension or a higher history limit.
    let namespace = cached.namespace().unwrap_or_default();
    let object = api::get::<ScheduledBackup>(&ctx.client, &namespace, &cached.name_any()).await?;
    let Some(object) = object.filter(|object| !api::is_deleted(object)) else {
        return Ok(Outcome::Deleted);
    };
    let mut status = object.status.clone().unwrap_or_default();
    let archive = Archive::find(ctx, &object, &object.spec.cluster_ref.name).await?;
    let is_standby = archive.as_ref().is_ok_and(Archive::is_standby);
    let health = match archive {
        Ok(archive) => run(&object, ctx, &archive, &mut status).await?,
        Err(health) => health,
    };
    let requeue = match (&health, &status.next_schedule_time) {
        (Health::Reconciling(..), _) => POLL_INTERVAL,
        (Health::Ready(..), Some(next)) => {
            let left = Duration::try_from(next.0.duration_since(Timestamp::now()));
            left.unwrap_or_default().min(RESYNC_INTERVAL)
        }
        _ => RESYNC_INTERVAL,
    };
    if is_standby {
        status.next_schedule_time = None;
        return Ok(Outcome::Reconciled { health, status, requeue });
    }
    let health = conditions::keep_ready(&status.conditions, object.metadata.generation, health);
    Ok(Outcome::Reconciled { health, status, requeue })
}

async fn run(
    object: &ScheduledBackup,
    ctx: &Context,
    archive: &Archive<'_>,
    status: &mut ScheduledBackupStatus,
) -> Result<Health, KubeError> {
    let name = object.name_any();
    let namespace = object.namespace().unwrap_or_default();
    let validated = async {
        let schedule = Schedule::new(&name, &object.spec);
        let schedule = schedule.map_err(|error| Health::invalid_spec(error.to_string()))?;
        Ok((schedule, archive.url()?, archive.own_status().await?))
    };
    let (schedule, url, reported) = match validated.await {
        Ok(validated) => validated,
        Err(health) => return Ok(health),
    };
    let mut objects: Vec<Backup> =
        api::list(&ctx.client, &namespace, &format!("{LABEL}={name}")).await?;
    objects.retain(|backup| backup.spec.cluster_ref == object.spec.cluster_ref);
    let now = Timestamp::now();
    let created = object.creation_timestamp().map_or(now, |time| time.0);
    let last_request = status.last_schedule_time.as_ref().map(|time| time.0);
    let mut plan = schedule.plan(&backups(url, &reported, &objects), created, last_request, now);
    if let Some(name) = &plan.create
        && (reported.backups.contains_key(name)
            || api::get::<Backup>(&ctx.client, &namespace, name).await?.is_some())
    {
        // The name belongs to another backup. The next minute has a different one.
        plan.create = None;
        plan.last_request = last_request;
    }
    if let Some(name) = &plan.create {
        api::create(&ctx.client, ScheduledBackup::MANAGER, &build(object, name)).await?;
    }
    status.last_schedule_time = plan.last_request.map(Time);
    status.last_successful_time = plan.last_point.map(Time);
    status.next_schedule_time = plan.next.map(Time);
    for name in plan.delete.iter().rev().take(MAX_DELETIONS) {
        if let Err(health) = archive.delete_backup(name).await {
            return Ok(health);
        }
        // The object goes last, so that the next plan finds it after a crash.
        if let Some(backup) = objects.iter().find(|backup| backup.name_any() == *name) {
            api::delete(&ctx.client, backup).await?;
        }
    }
    let is_foreign = |name: &&String| {
        schedule.could_create(name) && objects.iter().all(|backup| backup.name_any() != **name)
    };
    let foreign = Vec::from_iter(reported.backups.keys().filter(is_foreign));
    Ok(stalled_backup(&plan, &objects).unwrap_or_else(|| health(&plan, &reported, &foreign)))
}

/// Reports a pending Backup that needs attention, for example because the archive has too many.
fn stalled_backup(plan: &Plan, objects: &[Backup]) -> Option<Health> {
    let (Some(name), Some(_)) = (&plan.pending, &plan.next) else { return None };
    let status = objects.iter().find(|backup| backup.name_any() == *name)?.status.as_ref()?;
    let stalled =
        status.conditions.iter().find(|it| it.type_ == "Stalled" && it.status == "True")?;
    Some(Health::stalled(Reason::BrokerRefused, format!("Backup {name}: {}", stalled.message)))
}

/// Returns the restore point of each of the schedule's backups. Completed objects of another archive
/// are left alone. One that this archive has lost counts as incomplete, so that it displaces no other
/// but is deleted in its turn.
fn backups(
    url: &str,
    reported: &archive_api::Status,
    objects: &[Backup],
) -> BTreeMap<String, Option<Timestamp>> {
    let names = objects.iter().map(Backup::name_any);
    let newest = names.filter(|name| reported.backups.contains_key(name)).max();
    let entry = |backup: &Backup| {
        let name = backup.name_any();
        let archived = reported.backups.get(&name);
        let is_listed = match backup.status.as_ref().filter(|it| it.restore_point.is_some()) {
            None => true,
            Some(status) if status.archive_url.as_deref() != Some(url) => false,
            // As the newest, a lost backup would delay the next one indefinitely.
            Some(_) => newest.as_ref().is_some_and(|newest| name <= *newest),
        };
        is_listed.then(|| (name, archived.copied().flatten().map(|point| point_time(point).0)))
    };
    objects.iter().filter_map(entry).collect()
}

fn build(schedule: &ScheduledBackup, name: &str) -> Backup {
    let mut backup = Backup::new(name, BackupSpec::new(schedule.spec.cluster_ref.clone()));
    backup.metadata.namespace = schedule.namespace();
    backup.labels_mut().insert(LABEL.to_owned(), schedule.name_any());
    backup
}

/// `foreign` has the backups that are named like the schedule's, but have no object with its label.
fn health(plan: &Plan, reported: &archive_api::Status, foreign: &[&String]) -> Health {
    let state = match (plan.create.as_ref().or(plan.pending.as_ref()), plan.next) {
        (_, None) => "suspended".to_owned(),
        (Some(name), _) => return waiting_for_point(name, reported),
        (None, Some(next)) => format!("the next backup is at {next}"),
    };
    Health::ready(match foreign.first() {
        None => state,
        Some(oldest) => format!(
            "{state}; backups with no Backup of this schedule are never deleted: {}, from {oldest}",
            foreign.len()
        ),
    })
}

#[cfg(test)]
mod tests {
    use archive_api::PointId;
    use serde_json::json;

    use super::*;

    fn schedule() -> ScheduledBackup {
        let spec = json!({"clusterRef": {"name": "demo"}, "schedule": "0 3 * * *"});
        ScheduledBackup::new("daily", serde_json::from_value(spec).unwrap())
    }

    #[test]
    fn backups_outlive_their_schedule_and_their_objects() {
        let backup = build(&schedule(), "daily-202701020300");
        assert_eq!(backup.spec.deletion_policy, crds::DeletionPolicy::Retain);
        assert!(backup.owner_references().is_empty());
    }

    #[test]
    fn reports_the_cause_of_a_stalled_backup() {
        let mut plan = Plan::default();
        plan.pending = Some("daily-1".to_owned());
        plan.next = Some(Timestamp::UNIX_EPOCH);
        let mut backup = build(&schedule(), "daily-1");
        assert_eq!(stalled_backup(&plan, std::slice::from_ref(&backup)), None);
        let stalled = json!({"type": "Stalled", "status": "True", "reason": "BrokerRefused",
            "message": "too many", "lastTransitionTime": "2027-01-01T00:00:00Z"});
        backup.status = serde_json::from_value(json!({"conditions": [stalled]})).unwrap();
        assert_eq!(stalled_backup(&plan, &[backup]).unwrap().message(), "Backup daily-1: too many");
    }

    #[test]
    fn only_own_backups_in_the_archive_count_as_complete() {
        let completed = |name, url: &str| {
            let mut backup = build(&schedule(), name);
            let status = backup.status.get_or_insert_default();
            status.restore_point = Some(Time(Timestamp::UNIX_EPOCH));
            status.archive_url = Some(url.to_owned());
            backup
        };
        let objects = [
            completed("1-elsewhere", "old"),
            completed("2-lost", "own"),
            completed("3-taken", "own"),
            completed("4-lost", "own"),
            build(&schedule(), "5-new"),
        ];
        let archived = ["0-other", "3-taken"].map(|it| (it.to_owned(), Some(PointId::default())));
        let reported = archive_api::Status { backups: archived.into(), ..Default::default() };
        let found = backups("own", &reported, &objects);
        let found: Vec<_> = found.iter().map(|(name, at)| (name.as_str(), at.is_some())).collect();
        assert_eq!(found, [("2-lost", false), ("3-taken", true), ("5-new", false)]);
    }
}
