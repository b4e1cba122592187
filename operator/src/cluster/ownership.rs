//! Detects name conflicts with objects that do not belong to the cluster.

use crds::Reason;
use k8s_openapi::api::core::v1::Service;
use kube::api::{Api, ListParams};
use kube::{Resource, ResourceExt as _};

use super::dereference::Live;
use super::names;
use super::validate::Wanted;
use crate::api::ApiFailure;
use crate::context::Context;
use crate::verdict::Verdict;

/// Accepts an owner reference or all of the operator's labels, since restores and
/// `--cascade=orphan` keep only labels.
pub(super) fn is_own(wanted: &Wanted, object: &impl Resource) -> bool {
    let uid = wanted.owner.as_ref().map(|owner| &owner.uid);
    let labels = names::labels(&wanted.name).all();
    object.owner_references().iter().any(|owner| Some(&owner.uid) == uid)
        || labels.iter().all(|(key, value)| object.labels().get(key) == Some(value))
}

pub(super) fn conflict(kind: &str, name: &str) -> Verdict {
    let text = format!("the cluster needs to own {kind} {name}: give yours another name");
    Verdict::stalled(Reason::Conflict, text)
}

/// Returns a conflict if a foreign Service has this name.
pub(super) async fn of_service(
    ctx: &Context,
    (wanted, live): (&Wanted, &Live),
    name: &str,
) -> Result<Option<Verdict>, ApiFailure> {
    let is_foreign = match live.services.iter().find(|service| service.name_any() == name) {
        Some(service) => !is_own(wanted, service),
        None => service(ctx, &wanted.namespace, name)
            .await?
            .is_some_and(|found| !is_own(wanted, &found)),
    };
    Ok(is_foreign.then(|| conflict("Service", name)))
}

/// The operator has permission to list Services, but not to get them.
pub(super) async fn service(
    ctx: &Context,
    namespace: &str,
    name: &str,
) -> Result<Option<Service>, ApiFailure> {
    let services = Api::<Service>::namespaced(ctx.client.clone(), namespace);
    let named = ListParams::default().fields(&format!("metadata.name={name}")).limit(1);
    let found = services.list(&named).await;
    Ok(found.map_err(|e| ApiFailure::new(format!("read Service {name}"), e))?.items.pop())
}

/// Checks the headless and bootstrap Services for conflicts.
pub(super) async fn of_common_services(
    ctx: &Context,
    (wanted, live): (&Wanted, &Live),
) -> Result<Option<Verdict>, ApiFailure> {
    match of_service(ctx, (wanted, live), &names::headless(&wanted.name)).await? {
        None => of_service(ctx, (wanted, live), &names::bootstrap_service(&wanted.name)).await,
        found => Ok(found),
    }
}
