//! Revokes a User's access. The finalizer is present from before the first grant until everything
//! is revoked.

use crds::Reason;
use crds::user::resource::User;
use kube::ResourceExt as _;

use super::brokers::Brokers;
use super::dereference::Live;
use super::plan::{self, PrincipalState};
use super::{secret, validate, worker};
use crate::clients::kafka::KafkaError;
use crate::cluster_info::standby::is_standby;
use crate::kubernetes::{Health, KubeError, api, finalizer};
use crate::reconciler::Context;

/// Revokes a deleted User. Returns the reason to wait, if any.
pub(super) async fn on_deletion(
    object: &User,
    live: &Live,
    ctx: &Context,
) -> Result<Option<Health>, KubeError> {
    if finalizer::has(object) && worker::is_in_use(object, ctx).await? {
        return Ok(Some(waiting("its workers stop first, and commit their offsets")));
    }
    revoke_access(object, live, ctx).await
}

/// Revokes a User that the cluster no longer allows. Returns the reason to wait, if any.
pub(super) async fn revoke_access(
    object: &User,
    live: &Live,
    ctx: &Context,
) -> Result<Option<Health>, KubeError> {
    if !finalizer::has(object) {
        return Ok(None);
    }
    // Brokers without authentication do not manage ACLs. A standby follows the primary's, and revokes
    // the principals without a User after its promotion.
    let cluster = live.cluster.as_ref().filter(|cluster| {
        let is_open = validate::security_of(cluster).is_none() && validate::stays_open(cluster);
        !api::is_deleted(*cluster) && !is_open && !is_standby(cluster)
    });
    if cluster.is_some_and(|cluster| {
        cluster.spec.hibernate && cluster.status.as_ref().is_none_or(|it| it.ready_replicas == 0)
    }) {
        return Ok(Some(waiting("the cluster is hibernated")));
    }
    let mut external = live.remote.as_ref();
    if let Some(found) = external
        && let Some(Err(cause)) = &found.remote
    {
        if !found.deleting {
            return Ok(Some(waiting(cause.message())));
        }
        // The credentials are gone permanently, as when the namespace is deleted.
        let namespace = object.namespace();
        let name = object.name_any();
        tracing::warn!(
            namespace,
            name,
            "cannot revoke a User: remove it from the external cluster"
        );
        external = None;
    }
    if cluster.is_some() || external.is_some() {
        if let Err(cause) =
            ctx.check_namespace_managed(&object.namespace().unwrap_or_default()).await?
        {
            return Ok(Some(waiting(&cause.to_string())));
        }
        let principal = validate::principal(object);
        let removed = async {
            match (cluster, external) {
                (Some(cluster), _) => {
                    remove_principal(&Brokers::of(ctx, cluster, &principal).await?).await
                }
                (_, Some(found)) => {
                    remove_principal(&Brokers::at(ctx, &found.address, &principal)).await
                }
                (None, None) => Ok(true),
            }
        };
        match removed.await {
            Ok(true) => {}
            Ok(false) => return Ok(Some(waiting("waiting for all brokers to forget the user"))),
            Err(failure) => return Ok(Some(waiting(&failure.to_string()))),
        }
    }
    let owned_secret =
        live.secret.as_ref().filter(|found| secret::ownership_conflict(object, found).is_none());
    if let Some(owned_secret) = owned_secret {
        api::delete(&ctx.client, owned_secret).await?;
    }
    finalizer::set(&ctx.client, object, false).await?;
    Ok(None)
}

/// Returns whether the principal was already fully removed.
pub(super) async fn remove_principal(brokers: &Brokers<'_>) -> Result<bool, KafkaError> {
    let changes = plan::plan(&PrincipalState::default(), &brokers.observe(None).await?);
    for change in &changes {
        brokers.change(change, &[]).await?;
    }
    Ok(changes.is_empty())
}

fn waiting(cause: &str) -> Health {
    Health::reconciling(Reason::Deleting, format!("revoking its password and ACLs: {cause}"))
}
