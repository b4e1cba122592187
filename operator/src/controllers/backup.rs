//! The `Backup` controller, which asks the brokers to keep the next complete restore point.
//!
//! The backup has the object's name, so a repeated request has no effect. A completed Backup is
//! never taken again: a later point under the same name would not have the data that it stands for.
//! The same holds for one that is applied again after a recovery, which the brokers list as former.

use std::time::Duration;

use archive_api::admin;
use crds::{Backup, BackupStatus, DeletionPolicy, Reason};
use kube::ResourceExt as _;

use crate::cluster_info::recovery::point_time;
use crate::kubernetes::{Health, KubeError, api, conditions, finalizer};
use crate::reconciler::archive::{Archive, waiting_for_point};
use crate::reconciler::{Context, Outcome, reconciled};

reconciled!(Backup, BackupStatus, backup);

/// Interval for checking that a completed backup still exists.
const RESYNC_INTERVAL: Duration = Duration::from_secs(600);
/// Poll interval while waiting for the cluster or a restore point.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
const STALLED_INTERVAL: Duration = Duration::from_secs(30);

async fn reconcile(cached: &Backup, ctx: &Context) -> Result<Outcome<BackupStatus>, KubeError> {
    // Bypass the cache, which may lack the completion or a change of the deletion policy.
    let namespace = cached.namespace().unwrap_or_default();
    let object = api::get::<Backup>(&ctx.client, &namespace, &cached.name_any()).await?;
    let Some(object) = object else { return Ok(Outcome::Deleted) };
    let mut status = object.status.clone().unwrap_or_default();
    let deletes_backup = object.spec.deletion_policy == DeletionPolicy::Delete;
    let archive = Archive::find(ctx, &object, &object.spec.cluster_ref.name).await?;
    if api::is_deleted(&object) {
        if let Ok(archive) = archive
            && deletes_backup
            && finalizer::has(&object)
            && let Err(health) = delete(&object.name_any(), &status, &archive).await
        {
            let text = format!("the backup is not deleted yet: {}", health.message());
            return Ok(outcome(Health::reconciling(Reason::Deleting, text), status));
        }
        finalizer::set(&ctx.client, &object, false).await?;
        return Ok(Outcome::Deleted);
    }
    finalizer::set(&ctx.client, &object, deletes_backup).await?;
    let result = match archive {
        Ok(archive) => take(&object.name_any(), &mut status, &archive).await,
        // The archive outlives its Cluster.
        Err(health) => completed(&status).ok_or(health),
    };
    let health = result.unwrap_or_else(|health| health);
    let health = conditions::keep_ready(&status.conditions, object.metadata.generation, health);
    Ok(outcome(health, status))
}

async fn take(
    name: &str,
    status: &mut BackupStatus,
    archive: &Archive<'_>,
) -> Result<Health, Health> {
    if !is_in(archive, status)
        && let Some(health) = in_earlier_archive(status)
    {
        return Ok(health);
    }
    let url = archive.url()?;
    let reported = archive.own_status().await?;
    let (health, must_request) = observe(name, status, url, &reported);
    if must_request {
        archive.change(admin::create_backup(name)).await?;
    }
    Ok(health)
}

/// Updates the status from the brokers' report. Also returns whether to request the backup.
fn observe(
    name: &str,
    status: &mut BackupStatus,
    url: &str,
    reported: &archive_api::Status,
) -> (Health, bool) {
    let found = reported.backups.get(name);
    if found.is_none()
        && let Some(health) = adopt_former(name, status, reported)
    {
        return (health, false);
    }
    let point = found.copied().flatten().map(point_time);
    if status.restore_point.is_none() {
        status.archive_url = Some(url.to_owned());
        status.restore_point.clone_from(&point);
    }
    if point.is_some()
        && let Some(cause) = reported.damaged_backups.get(name)
    {
        let text = format!("the backup cannot be restored completely: {cause}");
        return (Health::stalled(Reason::BrokerRefused, text), false);
    }
    match completed(status) {
        None => {
            (waiting_for_point(name, reported), found.is_none() && reported.knows_former_backups())
        }
        // A controller that cannot read the archive may not know its backups.
        Some(health) if point == status.restore_point || reported.error.is_some() => {
            (health, false)
        }
        Some(_) => {
            let text = "the archive no longer has this backup: delete the Backup";
            (Health::stalled(Reason::BrokerRefused, text), false)
        }
    }
}

/// Refers to the backup of this name from before a recovery, unless the status names another one.
fn adopt_former(
    name: &str,
    status: &mut BackupStatus,
    reported: &archive_api::Status,
) -> Option<Health> {
    let former = reported.former_backups.get(name)?;
    let point = point_time(former.point);
    if *status.restore_point.get_or_insert_with(|| point.clone()) != point {
        return None;
    }
    status.archive_url = Some(former.url.clone());
    in_earlier_archive(status)
}

/// Deletes the backup, unless it is in an archive that the Cluster no longer uses, or only mirrors.
async fn delete(name: &str, status: &BackupStatus, archive: &Archive<'_>) -> Result<(), Health> {
    if !is_in(archive, status) || archive.is_standby() {
        return Ok(());
    }
    archive.own_status().await?;
    archive.delete_backup(name).await?;
    // A new Backup of this name would otherwise take the deleted restore point for its own.
    if archive.status().await?.backups.contains_key(name) {
        return Err(Health::reconciling(Reason::Deleting, "the brokers still list it"));
    }
    Ok(())
}

/// Returns whether the backup is, or would be, in the Cluster's present archive.
fn is_in(archive: &Archive<'_>, status: &BackupStatus) -> bool {
    let recorded = status.archive_url.as_deref();
    archive.url().is_ok_and(|url| recorded.is_none_or(|recorded| recorded == url))
}

fn completed(status: &BackupStatus) -> Option<Health> {
    let point = status.restore_point.as_ref()?;
    let url = status.archive_url.as_ref()?;
    Some(Health::ready(format!("{url} keeps the restore point of {}", point.0)))
}

fn in_earlier_archive(status: &BackupStatus) -> Option<Health> {
    let text = format!("not taken again: the earlier archive {}", completed(status)?.message());
    Some(Health::ready(text))
}

fn outcome(health: Health, status: BackupStatus) -> Outcome<BackupStatus> {
    let requeue = match health {
        Health::Ready(..) => backoff::jitter(RESYNC_INTERVAL, 0.8..1.2),
        Health::Reconciling(..) => POLL_INTERVAL,
        Health::Stalled(..) => STALLED_INTERVAL,
    };
    Outcome::Reconciled { health, status, requeue }
}

#[cfg(test)]
mod tests {
    use archive_api::PointId;

    use super::*;

    /// Observes a report in which the backup is absent, pending or at a time.
    fn observed(status: &mut BackupStatus, time_ms: Option<Option<i64>>) -> (Reason, bool) {
        let point = time_ms.map(|time| time.map(|time_ms| PointId { sequence: 1, time_ms }));
        let backups = point.map(|point| ("b".to_owned(), point)).into_iter().collect();
        let reported = archive_api::Status { backups, ..Default::default() };
        let (health, must_request) = observe("b", status, "s3://b/p", &reported);
        (health.reason(), must_request)
    }

    #[test]
    fn requests_a_backup_until_the_brokers_list_it() {
        let mut status = BackupStatus::default();
        assert_eq!(observed(&mut status, None), (Reason::Applying, true));
        assert_eq!(observed(&mut status, Some(None)), (Reason::Applying, false));
        assert_eq!(observed(&mut status, Some(Some(1500))), (Reason::Ready, false));
        assert_eq!(status.restore_point.unwrap().0.as_millisecond(), 2000);
    }

    #[test]
    fn damaged_backup_is_stalled_until_its_repair() {
        let mut status = BackupStatus::default();
        let reported = archive_api::Status {
            backups: [("b".to_owned(), Some(PointId::default()))].into(),
            damaged_backups: [("b".to_owned(), "a chunk is missing".to_owned())].into(),
            ..Default::default()
        };
        let (health, _) = observe("b", &mut status, "s3://b/p", &reported);
        assert!(matches!(health, Health::Stalled(_, text) if text.ends_with("a chunk is missing")));
        assert_eq!(observed(&mut status, Some(Some(0))), (Reason::Ready, false));
    }

    #[test]
    fn lost_backup_is_reported_and_not_taken_again() {
        let mut status = BackupStatus::default();
        observed(&mut status, Some(Some(1500)));
        assert_eq!(observed(&mut status, None), (Reason::BrokerRefused, false));
        assert_eq!(observed(&mut status, Some(Some(9000))), (Reason::BrokerRefused, false));
        assert_eq!(observed(&mut status, Some(Some(1500))), (Reason::Ready, false));
    }
}
