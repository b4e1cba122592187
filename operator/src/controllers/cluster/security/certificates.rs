//! Maintains a cluster's published CA certificates and its broker certificate.

use crds::cluster::resource::Cluster;
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use k8s_openapi::jiff::Timestamp;

use super::{Protected, authority, keystore};
use crate::cluster_info::security_stage::Stage;
use crate::controllers::cluster::dereference::Live;
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::kubernetes::labels::Map;
use crate::names::cluster as names;
use crate::pki::authority::{Authority, TRUSTED_KEY};
use crate::reconciler::Reconciled as _;
use crate::reconciler::context::Context;

/// A cluster's certificates after a pass.
#[derive(Debug, Default)]
pub(crate) struct Certificates {
    pub(crate) authority: Option<Authority>,
    pub(super) brokers_not_after: Option<Timestamp>,
    /// The condition that a CA replacement is waiting for.
    pub(super) waiting_for: Option<String>,
    /// Whether to requeue for work that no event will trigger.
    pub(crate) is_busy: bool,
    /// A problem that requires user action. Existing certificates remain in use.
    pub(crate) problem: Option<Verdict>,
    /// Whether required broker certificates could not be issued.
    pub(crate) are_missing: bool,
}

pub(crate) async fn keep_certificates(
    ctx: &Context,
    cluster: &Protected,
    live: &Live,
) -> Result<Certificates, ApiFailure> {
    let authority = live.authority.as_ref().and_then(Authority::of_secret);
    let mut kept = Certificates { authority, ..Certificates::default() };
    if cluster.security.is_open() {
        if cluster.security.is_concerned {
            ctx.metrics.forget_certificates(&cluster.namespace, &cluster.name);
            keystore::delete(ctx, cluster).await?;
        }
        return Ok(kept);
    }
    let old = keystore::read(ctx, cluster).await?;
    if let Some(conflict) = of_another_owner(ctx, cluster, old.as_ref()).await? {
        (kept.problem, kept.are_missing) = (Some(conflict), cluster.security.stage != Stage::OPEN);
        return Ok(kept);
    }
    kept.authority.take_if(|authority| old.as_ref().is_some_and(|old| !authority.matches(old)));
    authority::step(ctx, (cluster, live), old.is_some(), &mut kept).await?;
    let Some(authority) = kept.authority.clone() else {
        kept.are_missing = cluster.security.stage != Stage::OPEN;
        return Ok(kept);
    };
    publish(ctx, cluster, &authority).await?;
    keystore::keep(ctx, (cluster, live), &authority, old.as_ref(), &mut kept).await?;
    let ends = [Some(authority.signer().facts().not_after), kept.brokers_not_after];
    ctx.metrics.certificates_end(&cluster.namespace, &cluster.name, ends);
    Ok(kept)
}

/// Returns a conflict if a foreign object has a name that the cluster needs.
async fn of_another_owner(
    ctx: &Context,
    cluster: &Protected,
    keystore: Option<&Secret>,
) -> Result<Option<Verdict>, ApiFailure> {
    let trusted = names::trusted(&cluster.name);
    let trusted = api::get::<ConfigMap>(&ctx.client, &cluster.namespace, &trusted).await?;
    let owner = cluster.as_owner();
    let conflict = keystore.and_then(|secret| owner.check(secret).err());
    Ok(conflict.or_else(|| owner.check(&trusted?).err()).map(|conflict| conflict.verdict()))
}

async fn publish(
    ctx: &Context,
    cluster: &Protected,
    authority: &Authority,
) -> Result<(), ApiFailure> {
    let (labels, name) = (names::labels(&cluster.name), names::trusted(&cluster.name));
    let config_map = ConfigMap {
        metadata: labels.meta(name, &cluster.namespace, cluster.owner.clone()),
        data: Some(Map::from([(TRUSTED_KEY.to_owned(), authority.trusted_pem().to_owned())])),
        ..Default::default()
    };
    api::apply(&ctx.client, Cluster::MANAGER, &config_map).await.map(drop)
}
