//! Step four: applies the child objects, pods last.

use k8s_openapi::api::apps::v1::StatefulSet;

use super::build::Children;
use super::dereference::Live;
use crate::api::{self, ApiFailure};
use crate::context::Context;
use crate::drive::Reconciled as _;
use crate::volumes::{self, Existing};

/// Returns the applied StatefulSet and any claim failure.
pub(crate) async fn apply(
    ctx: &Context,
    live: &Live,
    children: Children,
) -> Result<(StatefulSet, Option<ApiFailure>), ApiFailure> {
    let manager = crds::streams_app::resource::StreamsApp::MANAGER;
    let client = &ctx.client;
    api::apply(client, manager, &children.account).await?;
    api::apply(client, manager, &children.config).await?;
    api::apply(client, manager, &children.service).await?;
    if let Some(service) = &children.query_service {
        api::apply(client, manager, service).await?;
    }
    api::apply(client, manager, &children.budget).await?;
    let existing = Existing { set: live.set.as_ref(), claims: &live.claims };
    volumes::apply(ctx, manager, existing, &children.claims, &children.set).await
}
