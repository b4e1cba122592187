//! Steps shared by the workloads that a Cluster runs with their own User: the REST proxy and the
//! canary.

mod apply;
mod dereference;

use crds::Reason;
use crds::cluster::resource::Cluster;
use crds::pod::PodSettings;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{LocalObjectReference, PodTemplateSpec, Service};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::{Resource as _, ResourceExt as _};

pub(super) use self::dereference::Live;
use super::budget;
use crate::cluster_info::recovery::hold;
use crate::controllers::rollout::Workers;
use crate::controllers::user::Permissions;
use crate::controllers::user::worker::Kind;
use crate::kubernetes::labels::Labels;
use crate::kubernetes::ownership::Owner;
use crate::kubernetes::{Health, KubeError, api};
use crate::reconciler::children::apply_set;
use crate::reconciler::diagnosis::{self, EventSource};
use crate::reconciler::{Context, Reconcile as _, stuck_pods};
use crate::workload::{PodExtras, pods_health, set_state};

/// One reconcile of a companion.
pub(super) struct Companion<'a> {
    pub(super) ctx: &'a Context,
    pub(super) cluster: &'a Cluster,
    pub(super) kind: Kind,
    pub(super) labels: Labels<'a>,
    /// Names of its Services.
    pub(super) services: Vec<String>,
    /// Path of its pod settings in the Cluster.
    pub(super) pod_path: &'static str,
}

/// The desired objects.
#[derive(Debug)]
pub(super) struct Children {
    /// Present whenever the brokers have a policy, so that the companion cannot bypass it.
    pub(super) policy: Option<NetworkPolicy>,
    pub(super) services: Vec<Service>,
    pub(super) set: StatefulSet,
    pub(super) permissions: Permissions,
}

impl Companion<'_> {
    fn name(&self) -> String {
        self.kind.user_name(self.labels.owner)
    }

    fn owner(&self) -> Owner {
        self.labels.owned_by(self.cluster.controller_owner_ref(&()))
    }

    /// Reads the live objects. Returns `None` if the companion neither exists nor `may_exist`.
    pub(super) async fn read(&self, may_exist: bool) -> Result<Option<Live>, KubeError> {
        let namespace = self.cluster.namespace().unwrap_or_default();
        let set = api::get::<StatefulSet>(&self.ctx.client, &namespace, &self.name()).await?;
        if !may_exist && !set.as_ref().is_some_and(|set| self.owner().owns(set)) {
            return Ok(None);
        }
        Box::pin(dereference::dereference(self, set)).await.map(Some)
    }

    /// Deletes the companion. Returns `None` once nothing is left.
    pub(super) async fn remove(&self, live: &Live) -> Result<Option<Health>, KubeError> {
        budget::reconcile(self.ctx, self.cluster, (self.labels, self.name().as_str()), None)
            .await?;
        let is_gone = apply::remove(self.ctx, &self.owner(), live).await?;
        Ok((!is_gone).then(|| Health::reconciling(Reason::Deleting, "it is being removed")))
    }

    /// Applies the objects from `build`, and awaits `check_serving` once the pods are ready. Also
    /// returns the applied StatefulSet, unless it has to wait.
    pub(super) async fn deploy(
        &self,
        live: &Live,
        pod: Option<&PodSettings>,
        build: impl FnOnce(&PodExtras) -> Children,
        check_serving: impl Future<Output = Health>,
    ) -> Result<(Health, Option<StatefulSet>), KubeError> {
        let Self { ctx, cluster, labels, .. } = *self;
        let name = self.name();
        let namespace = cluster.namespace().unwrap_or_default();
        live.check(&self.owner())?;
        // Until a broker is ready, the status may not show that authentication is required.
        if live.set.is_none() && cluster.status.as_ref().is_none_or(|it| it.ready_replicas == 0) {
            let health = Health::reconciling(Reason::ClusterNotReady, "waiting for the brokers");
            return Ok((health, None));
        }
        if live.set.is_none()
            && let Some(state) = hold(cluster)
        {
            let text = format!("waiting for the cluster, which {state}");
            return Ok((Health::reconciling(Reason::ClusterNotReady, text), None));
        }
        let extras = match PodExtras::with_shared_account(self.pod_path, pod) {
            Ok(extras) => extras,
            Err(health) => {
                live.login.require_authentication(ctx, live.set.as_ref()).await?;
                return Ok((health, None));
            }
        };
        let mut children = build(&extras);
        if let Err(health) = apply::apply_dependencies(ctx, &self.owner(), live, &children).await? {
            return Ok((health, None));
        }
        budget::reconcile(ctx, cluster, (labels, name.as_str()), Some(&extras)).await?;
        let replicas = children.set.spec.as_ref().and_then(|spec| spec.replicas).unwrap_or(1);
        let workers =
            Workers::of(cluster, labels.owner, (live.set.as_ref(), &live.pods[..]), replicas);
        let rollout = workers.prepare(ctx, &mut children.set).await?;
        let applied = apply_set(ctx, Cluster::MANAGER, &children.set).await?;
        if rollout.is_held() {
            live.login.require_authentication(ctx, Some(&applied)).await?;
        }
        stuck_pods::delete(ctx, &namespace, &[&applied], &live.pods).await?;
        let expected: Vec<_> = (0..replicas).map(|ordinal| format!("{name}-{ordinal}")).collect();
        let health = match pods_health("instances", &expected, &live.pods, set_state(&applied)) {
            None => check_serving.await,
            Some(health) => {
                let source =
                    (live.pods.len() < expected.len()).then(|| EventSource::stateful_set(&name));
                diagnosis::explain(ctx, &namespace, source, health).await
            }
        };
        Ok((rollout.report(&applied, &live.pods, health), Some(applied)))
    }
}

/// Gives a pod the `imagePullSecrets` of the brokers.
pub(super) fn inherit_pull_secrets(cluster: &Cluster, template: &mut PodTemplateSpec) {
    let secrets = cluster.spec.pod.iter().flat_map(|pod| &pod.image_pull_secrets);
    let secrets: Vec<_> =
        secrets.map(|it| LocalObjectReference { name: it.name.clone() }).collect();
    template.spec.get_or_insert_default().image_pull_secrets =
        (!secrets.is_empty()).then_some(secrets);
}
