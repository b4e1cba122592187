//! Step one: the Connect that runs it.

use crds::connect::resource::Connect;
use crds::connector::resource::Connector;
use kube::ResourceExt as _;

use crate::api::{self, ApiFailure};
use crate::context::Context;

pub(crate) async fn dereference(
    object: &Connector,
    ctx: &Context,
) -> Result<Option<Connect>, ApiFailure> {
    let Some(name) = object.connect_name() else { return Ok(None) };
    api::get(&ctx.client, &object.namespace().unwrap_or_default(), &name).await
}
