//! The `ScheduledBackup` controller, which creates Backups and deletes the oldest ones.
//!
//! Its Backups have no owner and retain their backups, so deleting the schedule or the namespace
//! deletes nothing from the archive. Only the history limit does. It applies to the names in the
//! archive, and so also to backups whose objects were lost.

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
    let health = match Archive::find(ctx, &object, &object.spec.cluster_ref.name).await? {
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
    let health = conditions::keep_ready(&status.conditions, object.metadata.generation, health);
    Ok(Outcome::Reconciled { health, status, requeue })
}

async fn run(
    object: &ScheduledBackup,
    ctx: &Context,
    archive: &Archive<'_>,
    status: &mut ScheduledBackupStatus,
) -> Result<Health, KubeError> {
    let (name, namespace) = (object.name_any(), object.namespace().unwrap_or_default());
    let validated = async {
        let schedule = Schedule::new(&name, &object.spec);
        let schedule = schedule.map_err(|error| Health::invalid_spec(error.to_string()))?;
        Ok((schedule, archive.own_status().await?))
    };
    let (schedule, reported) = match validated.await {
        Ok(validated) => validated,
        Err(health) => return Ok(health),
    };
    let mut objects: Vec<Backup> =
        api::list(&ctx.client, &namespace, &format!("{LABEL}={name}")).await?;
    objects.retain(|backup| backup.spec.cluster_ref == object.spec.cluster_ref);
    let now = Timestamp::now();
    let created = object.creation_timestamp().map_or(now, |time| time.0);
    let last_request = status.last_schedule_time.as_ref().map(|time| time.0);
    let plan = schedule.plan(&backups(&reported, &objects), created, last_request, now);
    if let Some(name) = &plan.create {
        api::create(&ctx.client, ScheduledBackup::MANAGER, &build(object, name)).await?;
    }
    status.last_schedule_time = plan.last_request.map(Time);
    status.last_successful_time = plan.last_point.map(Time);
    status.next_schedule_time = plan.next.map(Time);
    for name in plan.delete.iter().rev().take(MAX_DELETIONS) {
        // The object goes first. After a crash, the next plan still finds the name in the archive.
        if let Some(backup) = objects.iter().find(|backup| backup.name_any() == *name) {
            api::delete(&ctx.client, backup).await?;
        }
        if let Err(health) = archive.delete_backup(name).await {
            return Ok(health);
        }
    }
    Ok(stalled_backup(&plan, &objects).unwrap_or_else(|| health(&plan, &reported)))
}

/// Reports a pending Backup that needs attention, for example because the archive has too many.
fn stalled_backup(plan: &Plan, objects: &[Backup]) -> Option<Health> {
    let name = plan.pending.as_ref().filter(|_| plan.next.is_some())?;
    let status = objects.iter().find(|backup| backup.name_any() == *name)?.status.as_ref()?;
    let stalled =
        status.conditions.iter().find(|it| it.type_ == "Stalled" && it.status == "True")?;
    Some(Health::stalled(Reason::BrokerRefused, format!("Backup {name}: {}", stalled.message)))
}

/// Returns the backups in the archive, and those that objects have yet to request. Completed
/// objects of another archive are left alone.
fn backups(
    reported: &archive_api::Status,
    objects: &[Backup],
) -> BTreeMap<String, Option<Timestamp>> {
    let is_pending = |backup: &&Backup| {
        backup.status.as_ref().is_none_or(|status| status.restore_point.is_none())
    };
    let pending = objects.iter().filter(is_pending).map(|backup| (backup.name_any(), None));
    let archived = reported.backups.iter();
    let archived = archived.map(|(name, point)| (name.clone(), point.map(|it| point_time(it).0)));
    pending.chain(archived).collect()
}

fn build(schedule: &ScheduledBackup, name: &str) -> Backup {
    let mut backup = Backup::new(name, BackupSpec::new(schedule.spec.cluster_ref.clone()));
    backup.metadata.namespace = schedule.namespace();
    backup.labels_mut().insert(LABEL.to_owned(), schedule.name_any());
    backup
}

fn health(plan: &Plan, reported: &archive_api::Status) -> Health {
    match (plan.create.as_ref().or(plan.pending.as_ref()), plan.next) {
        (_, None) => Health::ready("suspended"),
        (Some(name), _) => waiting_for_point(name, reported),
        (None, Some(next)) => Health::ready(format!("the next backup is at {next}")),
    }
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
    fn only_backups_in_the_archive_count_as_complete() {
        let mut objects = ["elsewhere", "new", "taken"].map(|name| build(&schedule(), name));
        objects[0].status.get_or_insert_default().restore_point = Some(Time(Timestamp::UNIX_EPOCH));
        let archived = ["orphan", "taken"].map(|name| (name.to_owned(), Some(PointId::default())));
        let reported = archive_api::Status { backups: archived.into(), ..Default::default() };
        let found = backups(&reported, &objects);
        let found: Vec<_> = found.iter().map(|(name, at)| (name.as_str(), at.is_some())).collect();
        assert_eq!(found, [("new", false), ("orphan", true), ("taken", true)]);
    }
}
