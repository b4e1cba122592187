//! Step one: the cluster, the workers and their pods.

use crds::connect::resource::Connect;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt as _;

use super::{names, size};
use crate::api::{self, ApiFailure};
use crate::context::Context;
use crate::references::ClusterFound;

/// What is there.
#[derive(Debug, Default)]
pub(crate) struct Live {
    pub(crate) cluster: Option<ClusterFound>,
    pub(crate) set: Option<StatefulSet>,
    pub(crate) pods: Vec<Pod>,
    /// Volumes of workers that are or were, and other claims with the names that the workers need.
    pub(crate) claims: Vec<PersistentVolumeClaim>,
    /// What a lone worker reports, if it is to get others and answers.
    pub(crate) version: Option<String>,
}

pub(crate) async fn dereference(object: &Connect, ctx: &Context) -> Result<Live, ApiFailure> {
    let (name, namespace) = (object.name_any(), object.namespace().unwrap_or_default());
    let (common, labels) = (names::common(&name), names::labels(&name).query());
    let (cluster, set, pods, mut claims) = tokio::try_join!(
        ClusterFound::get(ctx, &namespace, &object.spec.cluster_ref.name),
        api::get(&ctx.client, &namespace, &common),
        api::list(&ctx.client, &namespace, &labels),
        api::list::<PersistentVolumeClaim>(&ctx.client, &namespace, &labels),
    )?;
    for volume in (0..object.spec.replicas).map(|ordinal| names::volume(&name, ordinal)) {
        if !claims.iter().any(|claim| claim.metadata.name.as_ref() == Some(&volume)) {
            claims.extend(api::get(&ctx.client, &namespace, &volume).await?);
        }
    }
    let mut version = None;
    if size::grows_from_one(object.spec.replicas, set.as_ref(), &pods) {
        let worker = ctx.connect.worker(&names::url(&name, &namespace)).await;
        version = worker.ok().map(|worker| worker.version);
    }
    Ok(Live { cluster, set, pods, claims, version })
}
