//! The objects of a workload, and the order in which they are applied.

use crds::Reason;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Service, ServiceAccount};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::Client;
use serde_json::json;

use crate::kubernetes::{Health, KubeError, api};
use crate::reconciler::Context;
use crate::reconciler::volumes::{self, Existing};

/// The objects that all pods of a workload depend on.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) account: ServiceAccount,
    pub(crate) config: Option<ConfigMap>,
    pub(crate) services: Vec<Service>,
    pub(crate) budget: PodDisruptionBudget,
}

impl Shared {
    pub(crate) async fn apply(&self, ctx: &Context, manager: &str) -> Result<(), KubeError> {
        api::apply(&ctx.client, manager, &self.account).await?;
        api::apply_all(&ctx.client, manager, self.config.as_slice()).await?;
        api::apply_all(&ctx.client, manager, &self.services).await?;
        api::apply(&ctx.client, manager, &self.budget).await.map(drop)
    }
}

/// The objects of a worker group.
#[derive(Debug)]
pub(crate) struct Children {
    pub(crate) shared: Shared,
    pub(crate) claims: Vec<PersistentVolumeClaim>,
    pub(crate) set: StatefulSet,
}

impl Children {
    /// Applies the objects, pods last. Returns the applied StatefulSet and any claim failure.
    pub(crate) async fn apply(
        &self,
        ctx: &Context,
        manager: &str,
        existing: Existing<'_>,
    ) -> Result<(StatefulSet, Option<KubeError>), KubeError> {
        self.shared.apply(ctx, manager).await?;
        volumes::apply(ctx, manager, existing, &self.claims, &self.set).await
    }
}

/// Applies a StatefulSet in the form that the platform requires.
pub(crate) async fn apply_set(
    ctx: &Context,
    manager: &str,
    set: &StatefulSet,
) -> Result<StatefulSet, KubeError> {
    api::apply(&ctx.client, manager, &ctx.platform.adapt(set.clone())).await
}

/// Changes the number of pods of a StatefulSet, if necessary.
pub(crate) async fn scale(
    client: &Client,
    set: &StatefulSet,
    replicas: i32,
) -> Result<(), KubeError> {
    if set.spec.as_ref().and_then(|spec| spec.replicas).unwrap_or(1) == replicas {
        return Ok(());
    }
    api::merge_patch(client, set, "scale", json!({"spec": {"replicas": replicas}})).await
}

/// Checks that the Service responds, since its endpoints lag pod readiness.
pub(crate) async fn check_service(ctx: &Context, url: &str, replicas: i32) -> Health {
    let response = ctx.http.get(format!("{url}/readyz")).send().await;
    match response.and_then(reqwest::Response::error_for_status) {
        Ok(_) if replicas == 1 => Health::ready("1 instance serves".to_owned()),
        Ok(_) => Health::ready(format!("{replicas} instances serve")),
        Err(error) => Health::reconciling(
            Reason::EndpointNotReady,
            format!("the instances do not answer at {url}: {}", error.without_url()),
        ),
    }
}
