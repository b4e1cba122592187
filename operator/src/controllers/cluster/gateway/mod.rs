//! Steps shared by the workloads that act only with the credentials of their users: the console
//! and the SQL endpoint.
//!
//! Their pods have no credentials for Kafka or Kubernetes. They learn about the cluster's resources
//! from a ConfigMap, which they reload, and listen only on loopback unless the brokers require
//! authentication.

mod build;
mod config_map;
mod definitions;
mod login;

use crds::Reason;
use crds::cluster::resource::{Cluster, ClusterStatus};
use crds::cluster::security::SecurityMode;
use crds::cluster::sql_endpoint::DEFINITIONS_KIND;
use crds::pod::PodSettings;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Pod, Secret, Service};
use k8s_openapi::api::networking::v1::{NetworkPolicy, NetworkPolicyIngressRule};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::{Resource as _, ResourceExt as _};

pub(super) use self::build::Workload;
pub(super) use self::config_map::{Documents, document};
pub(super) use self::definitions::Definitions;
use self::login::Login;
use super::budget;
use crate::cluster_info::token_listener::TokenListener;
use crate::controllers::rollout::{self, Workers};
use crate::kubernetes::labels::Labels;
use crate::kubernetes::ownership::Owner;
use crate::kubernetes::{Health, KubeError, api};
use crate::reconciler::children::apply_set;
use crate::reconciler::diagnosis::{self, EventSource};
use crate::reconciler::{Context, Reconcile as _, stuck_pods};
use crate::workload::{PodExtras, pods_health, replicas_of, set_state, template_config_hash};

/// The key of the ConfigMap.
const RESOURCES_FILE: &str = "resources.yaml";

/// One reconcile of a gateway.
pub(super) struct Gateway<'a> {
    pub(super) ctx: &'a Context,
    pub(super) cluster: &'a Cluster,
    pub(super) labels: Labels<'a>,
    /// Name of its StatefulSet, ConfigMap, Service and NetworkPolicy.
    pub(super) name: String,
    /// Path of its pod settings in the Cluster.
    pub(super) pod_path: &'static str,
    /// Noun for its pods in a status.
    pub(super) noun: &'static str,
}

/// The inputs from which the objects are built.
pub(super) struct Prepared {
    /// Absent unless the brokers require authentication.
    pub(super) login: Option<Login>,
    extras: PodExtras,
    set: Option<StatefulSet>,
    pods: Vec<Pod>,
    is_upgrade_due: bool,
}

impl Prepared {
    /// Returns the StatefulSet whose default image the pods keep.
    pub(super) fn image_source(&self) -> Option<&StatefulSet> {
        if self.is_upgrade_due { None } else { self.set.as_ref() }
    }
}

/// The desired objects. `service` and `ingress` apply only while users log in.
pub(super) struct Children {
    pub(super) resources: Documents,
    pub(super) service: Service,
    pub(super) ingress: Vec<NetworkPolicyIngressRule>,
    pub(super) set: StatefulSet,
}

impl Gateway<'_> {
    fn namespace(&self) -> String {
        self.cluster.namespace().unwrap_or_default()
    }

    fn owner(&self) -> Owner {
        self.labels.owned_by(self.cluster.controller_owner_ref(&()))
    }

    /// Returns the name of the Secret with the certificate. The plain name remains free for a User.
    fn secret_name(&self) -> String {
        format!("{}-tls", self.name)
    }

    /// Reads the live objects and issues the certificate. Users log in with SCRAM, or at
    /// `token_listener`. The inner error is the reason why nothing can be applied.
    pub(super) async fn prepare(
        &self,
        status: &ClusterStatus,
        pod: Option<&PodSettings>,
        token_listener: Option<TokenListener<'_>>,
    ) -> Result<Result<Prepared, Health>, KubeError> {
        let extras = match PodExtras::with_shared_account(self.pod_path, pod) {
            Ok(extras) => extras,
            Err(health) => return Ok(Err(health)),
        };
        let set: Option<StatefulSet> =
            api::get_owned(&self.ctx.client, &self.owner(), &self.namespace(), &self.name).await?;
        // Until a broker is ready, the status may not show that authentication is required.
        if status.ready_replicas == 0 && (set.is_none() || status.security.is_none()) {
            return Ok(Err(Health::reconciling(
                Reason::ClusterNotReady,
                "waiting for the brokers",
            )));
        }
        let login = match login::prepare(self, status, token_listener).await? {
            Ok(login) => login,
            Err(health) => return Ok(Err(health)),
        };
        let pods = self.pods().await?;
        let is_upgrade_due =
            rollout::is_upgrade_due(self.ctx, self.labels.owner, set.as_ref(), &pods).await?;
        Ok(Ok(Prepared { login, extras, set, pods, is_upgrade_due }))
    }

    /// Appends the SQL definitions, and returns a note if they are incomplete or outdated.
    ///
    /// If they are unreadable, the gateway keeps its previous ones, so that a tenant's namespace
    /// cannot block the renewal of its certificate.
    pub(super) async fn append_definitions(
        &self,
        definitions: &Definitions<'_>,
        resources: &mut Documents,
    ) -> Result<Option<String>, KubeError> {
        let omitted_before = resources.omitted();
        let Err(failure) = definitions.append_to(resources).await else {
            let omitted = resources.omitted() - omitted_before;
            return Ok((omitted > 0).then(|| {
                format!(
                    "the SQL of {omitted} apps exceeds its ConfigMap, so their views are plain topics"
                )
            }));
        };
        let live: Option<ConfigMap> =
            api::get_owned(&self.ctx.client, &self.owner(), &self.namespace(), &self.name).await?;
        if let Some(text) = live.and_then(|map| map.data?.remove(RESOURCES_FILE)) {
            resources.push_of_kind(&text, DEFINITIONS_KIND);
        }
        Ok(Some(format!("it keeps its previous SQL definitions: {failure}")))
    }

    /// Applies the objects, pods last. Returns `ready` once the pods are, and the applied
    /// StatefulSet.
    pub(super) async fn apply(
        &self,
        prepared: &Prepared,
        children: Children,
        ready: Health,
    ) -> Result<(Health, StatefulSet), KubeError> {
        let Self { ctx, cluster, labels, name, .. } = self;
        let Prepared { login, extras, set: live, pods, .. } = prepared;
        let Children { resources, service, ingress, mut set } = children;
        let client = &ctx.client;
        let namespace = self.namespace();
        api::apply(client, Cluster::MANAGER, &self.config_map(resources)).await?;
        if let Some(login) = login {
            api::apply(client, Cluster::MANAGER, &login.secret).await?;
            api::apply(client, Cluster::MANAGER, &self.policy(ingress)).await?;
            api::apply(client, Cluster::MANAGER, &service).await?;
        }
        budget::reconcile(ctx, cluster, (*labels, name.as_str()), Some(extras)).await?;
        let replicas = replicas_of(&set);
        let workers = Workers {
            // The hash covers the certificate and the login.
            is_urgent: live.as_ref().and_then(template_config_hash) != template_config_hash(&set),
            ..Workers::of(*cluster, labels.owner, (live.as_ref(), &pods[..]), replicas)
        };
        let rollout = workers.prepare(ctx, &mut set).await?;
        let set = apply_set(ctx, Cluster::MANAGER, &set).await?;

        stuck_pods::delete(ctx, &namespace, &[&set], pods).await?;
        let expected: Vec<_> = (0..replicas).map(|ordinal| format!("{name}-{ordinal}")).collect();
        let health = match pods_health(self.noun, &expected, pods, set_state(&set)) {
            Some(health) => {
                let source = (pods.len() < expected.len()).then(|| EventSource::stateful_set(name));
                diagnosis::explain(ctx, &namespace, source, health).await
            }
            None => {
                if login.is_none() && !rollout.is_held() {
                    self.unexpose().await?;
                }
                ready
            }
        };
        Ok((rollout.report(&set, pods, health), set))
    }

    /// Deletes the gateway. Returns `None` once nothing is left.
    pub(super) async fn remove(&self, may_exist: bool) -> Result<Option<Health>, KubeError> {
        if self.delete::<StatefulSet>(&self.name).await?
            || (may_exist && !self.pods().await?.is_empty())
        {
            return Ok(Some(Health::reconciling(Reason::Deleting, "it is being removed")));
        }
        if may_exist {
            self.delete::<ConfigMap>(&self.name).await?;
            self.delete::<PodDisruptionBudget>(&self.name).await?;
            self.unexpose().await?;
        }
        Ok(None)
    }

    /// Returns whether the gateway is still on the network, although the brokers no longer require
    /// authentication.
    pub(super) async fn is_exposed_without_login(
        &self,
        status: &ClusterStatus,
    ) -> Result<bool, KubeError> {
        let may_require_login = match &status.security {
            Some(security) => security.mode == SecurityMode::Required,
            None => status.ready_replicas == 0,
        };
        if may_require_login {
            return Ok(false);
        }
        // The Secret is the first object for network access to be created, and the last to be deleted.
        let secret: Option<Secret> =
            api::get(&self.ctx.client, &self.namespace(), &self.secret_name()).await?;
        Ok(secret.is_some_and(|secret| self.owner().owns(&secret)))
    }

    /// Deletes the objects for network access. No pod may still listen on the network.
    async fn unexpose(&self) -> Result<(), KubeError> {
        self.delete::<Service>(&self.name).await?;
        self.delete::<NetworkPolicy>(&self.name).await?;
        self.delete::<Secret>(&self.secret_name()).await.map(drop)
    }

    /// Deletes an object if the gateway owns it, and returns whether it does.
    async fn delete<K: api::Namespaced>(&self, name: &str) -> Result<bool, KubeError> {
        match api::get::<K>(&self.ctx.client, &self.namespace(), name).await? {
            Some(object) if self.owner().owns(&object) => {
                api::delete(&self.ctx.client, &object).await.map(|()| true)
            }
            _ => Ok(false),
        }
    }

    async fn pods(&self) -> Result<Vec<Pod>, KubeError> {
        api::list(&self.ctx.client, &self.namespace(), &self.labels.query()).await
    }
}
