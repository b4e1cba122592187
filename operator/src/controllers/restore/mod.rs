//! The `Restore` controller, which starts one restore in the brokers and reports its progress.
//!
//! The restore's name includes the object's UID, so a repeated request has no effect. The final
//! phase is written to the status before the brokers forget the restore, and never changes
//! afterwards. A failed Restore therefore cannot bring back a topic that is deleted later.

mod plan;

use std::time::Duration;

use archive_api::{Phase, admin};
use crds::cluster::archive::{RestorePhase, RestoreProgress};
use crds::restore::RestoreSource;
use crds::{Reason, Restore, RestoreStatus};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;

use crate::cluster_info::recovery;
use crate::kubernetes::{Health, KubeError, api, finalizer};
use crate::reconciler::archive::Archive;
use crate::reconciler::{Context, Outcome, reconciled};

reconciled!(Restore, RestoreStatus, restore);

/// Poll interval until the restore has ended and the brokers have forgotten it.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
const STALLED_INTERVAL: Duration = Duration::from_secs(30);
/// Requeue delay once nothing is left to do.
const IDLE_INTERVAL: Duration = Duration::from_secs(3600);

async fn reconcile(cached: &Restore, ctx: &Context) -> Result<Outcome<RestoreStatus>, KubeError> {
    // Bypass the cache, since the stored phase is authoritative.
    let namespace = cached.namespace().unwrap_or_default();
    let object = api::get::<Restore>(&ctx.client, &namespace, &cached.name_any()).await?;
    let Some(object) = object else { return Ok(Outcome::Deleted) };
    let mut status = object.status.clone().unwrap_or_default();
    if api::is_deleted(&object) || plan::has_ended(&status.progress) {
        return finish(&object, ctx, status).await;
    }
    let result = match Archive::find(ctx, &object, &object.spec.cluster_ref.name).await? {
        Ok(archive) => {
            finalizer::set(&ctx.client, &object, true).await?;
            advance(&object, &archive, &mut status.progress).await
        }
        Err(health) => Err(health),
    };
    let (health, requeue) = match result {
        Ok(()) => (plan::health(&status.progress), POLL_INTERVAL),
        Err(health @ Health::Stalled(..)) => (health, STALLED_INTERVAL),
        Err(health) => (health, POLL_INTERVAL),
    };
    Ok(Outcome::Reconciled { health, status, requeue })
}

/// Starts the restore unless the brokers have it, and updates its progress.
async fn advance(
    object: &Restore,
    archive: &Archive<'_>,
    progress: &mut RestoreProgress,
) -> Result<(), Health> {
    if let Some(skipped) = plan::skipped(object, &archive.cluster) {
        *progress = skipped;
        return Ok(());
    }
    match object.spec.source {
        RestoreSource::Archive => drop(archive.url()?),
        RestoreSource::Recovery if archive.cluster.spec.recovery().is_none() => {
            return Err(archive.lacks("spec.bootstrap.recovery"));
        }
        RestoreSource::Recovery => {}
    }
    let name = plan::name(object);
    if let Some(reported) = archive.status().await?.restores.get(&name) {
        *progress = recovery::progress(reported, progress, Timestamp::now());
        if reported.is_stalled {
            return Err(Health::stalled(Reason::BrokerRefused, recovery::describe(progress)));
        }
        return Ok(());
    }
    if object.spec.source == RestoreSource::Archive {
        archive.own_status().await?;
    }
    let request = admin::create_restore(&name, &plan::request(&object.spec));
    *progress = match archive.change(request).await {
        Ok(()) => recovery::in_phase(RestorePhase::Pending, None),
        Err(Health::Stalled(_, cause)) => recovery::in_phase(RestorePhase::Failed, Some(cause)),
        Err(health) => return Err(health),
    };
    Ok(())
}

/// Releases an object that has ended or is being deleted.
async fn finish(
    object: &Restore,
    ctx: &Context,
    status: RestoreStatus,
) -> Result<Outcome<RestoreStatus>, KubeError> {
    let mut waiting = None;
    if finalizer::has(object) {
        if let Ok(archive) = Archive::find(ctx, object, &object.spec.cluster_ref.name).await? {
            waiting = forget(object, &archive).await.err();
        }
        finalizer::set(&ctx.client, object, waiting.is_some()).await?;
    }
    let requeue = if waiting.is_some() { POLL_INTERVAL } else { IDLE_INTERVAL };
    let health = match (api::is_deleted(object), waiting) {
        (true, None) => return Ok(Outcome::Deleted),
        (true, Some(cause)) => Health::reconciling(Reason::Deleting, cause.message()),
        (false, _) => plan::health(&status.progress),
    };
    Ok(Outcome::Reconciled { health, status, requeue })
}

/// Removes the restore from the brokers, which keep a limited number. This cancels a pending one.
async fn forget(object: &Restore, archive: &Archive<'_>) -> Result<(), Health> {
    let spec = &archive.cluster.spec;
    let is_used = spec.archive.is_some() || spec.recovery().is_some();
    // No restore is requested during a recovery or on a standby.
    if !is_used || recovery::is_recovering(&archive.cluster) || archive.is_standby() {
        return Ok(());
    }
    let name = plan::name(object);
    let reported = archive.status().await?;
    if reported.restores.get(&name).is_some_and(|restore| restore.phase == Phase::Running) {
        let text = "waiting for the restore to end; to cancel it, delete its topics";
        return Err(Health::reconciling(Reason::Deleting, text));
    }
    archive.change(admin::delete_restore(&name)).await
}
