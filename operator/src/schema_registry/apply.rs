//! Step four: applies the child objects, pods last.

use k8s_openapi::api::apps::v1::StatefulSet;

use super::build::Children;
use crate::api::{self, ApiFailure};
use crate::context::Context;
use crate::drive::Reconciled as _;

/// Returns the applied StatefulSet.
pub(super) async fn apply(ctx: &Context, children: &Children) -> Result<StatefulSet, ApiFailure> {
    let (client, manager) = (&ctx.client, crds::SchemaRegistry::MANAGER);
    api::apply(client, manager, &children.account).await?;
    api::apply_all(client, manager, &children.services).await?;
    api::apply(client, manager, &children.budget).await?;
    api::apply(client, manager, &children.set).await
}
