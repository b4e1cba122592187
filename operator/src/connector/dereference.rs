//! Step one: reads the connector's Connect.

use crds::connect::resource::Connect;
use crds::connector::resource::Connector;
use kube::ResourceExt as _;

use crate::api::{self, ApiFailure};
use crate::connect_rest::ConnectRest;
use crate::context::Context;
use crate::user::worker::{Found, Kind};

pub(crate) async fn dereference(
    object: &Connector,
    ctx: &Context,
) -> Result<Option<Connect>, ApiFailure> {
    let Some(name) = object.connect_name() else { return Ok(None) };
    api::get(&ctx.client, &object.namespace().unwrap_or_default(), &name).await
}

/// The client for a Connect's workers, and the User that they log in as.
pub(super) async fn workers(
    connect: &Connect,
    ctx: &Context,
) -> Result<(ConnectRest, Found), ApiFailure> {
    let (namespace, name) = (connect.namespace().unwrap_or_default(), connect.name_any());
    let found =
        Found::read(ctx, Kind::Connect, &namespace, &name, &connect.spec.cluster_ref.name).await?;
    let url = connect.status.as_ref().and_then(|status| status.url.as_deref());
    let is_https_only = url.is_some_and(|url| url.starts_with("https:"));
    Ok((ctx.connect.with_login(found.https(ctx).await?, is_https_only), found))
}
