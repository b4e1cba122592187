//! Resolves the `clusterRef` of a Backup, ScheduledBackup or Restore.
//!
//! The operator sends their requests with its own credentials, which can read every topic. The
//! reference must therefore name a Cluster in the object's namespace, never a RemoteCluster.

use crds::Reason;
use crds::cluster::resource::Cluster;
use k8s_openapi::jiff::Timestamp;
use kube::{Resource, ResourceExt as _};
use protocol::messages::IncrementalAlterConfigsRequest;

use crate::clients::kafka::KafkaError;
use crate::cluster_info::recovery::hold;
use crate::cluster_info::standby;
use crate::kubernetes::{Health, KubeError, api};
use crate::reconciler::references::missing_reference;
use crate::reconciler::{Context, remote};

/// The archive of a Cluster that exists and is not being deleted.
pub(crate) struct Archive<'a> {
    ctx: &'a Context,
    pub(crate) cluster: Box<Cluster>,
    /// The key of the operator's client.
    address: String,
}

impl<'a> Archive<'a> {
    /// Finds the Cluster `name`. The inner error means that it is gone or will be.
    pub(crate) async fn find<K: Resource + Sync>(
        ctx: &'a Context,
        object: &K,
        name: &str,
    ) -> Result<Result<Self, Health>, KubeError> {
        let namespace = object.namespace().unwrap_or_default();
        let cluster = Box::pin(api::get::<Cluster>(&ctx.client, &namespace, name)).await?;
        let health = match cluster.map(Box::new) {
            Some(cluster) if !api::is_deleted(&*cluster) => {
                let address = ctx.kafka.prepare(&ctx.client, &namespace, name).await?;
                return Ok(Ok(Self { ctx, cluster, address }));
            }
            Some(_) => not_ready(name, "is being deleted"),
            None if remote::get(ctx, &namespace, name).await?.is_some() => {
                let text = format!(
                    "spec.clusterRef names RemoteCluster {name}, but backups and restores belong \
                     in the namespace of a Cluster"
                );
                Health::stalled(Reason::Unsupported, text)
            }
            None => {
                let text = format!(
                    "there is no Cluster {name} in namespace {namespace}: create it, or recreate \
                     this object with another spec.clusterRef.name"
                );
                missing_reference(object, Reason::ClusterNotFound, text, Timestamp::now())
            }
        };
        Ok(Err(health))
    }

    /// Returns the URL of the cluster's own archive.
    pub(crate) fn url(&self) -> Result<&str, Health> {
        let archive = self.cluster.spec.archive.as_ref();
        archive.map(|archive| archive.url.as_str()).ok_or_else(|| self.lacks("spec.archive"))
    }

    /// Returns whether the cluster is a standby, whose backups and restores are the other region's.
    pub(crate) fn is_standby(&self) -> bool {
        standby::is_standby(&self.cluster)
    }

    /// Returns the health status for a field that the Cluster needs.
    pub(crate) fn lacks(&self, field: &str) -> Health {
        Health::invalid_spec(format!("Cluster {} has no {field}: add it", self.cluster.name_any()))
    }

    /// Returns the brokers' status. Fails during a recovery, so that no backup has half of it.
    pub(crate) async fn status(&self) -> Result<archive_api::Status, Health> {
        let name = self.cluster.name_any();
        if self.cluster.spec.hibernate {
            return Err(not_ready(&name, "is hibernated"));
        }
        if let Some(state) = hold(&self.cluster) {
            return Err(not_ready(&name, state));
        }
        let status = self.ctx.kafka.archive(&self.address).await.map_err(health_of)?;
        status.ok_or_else(|| not_ready(&name, "has yet to restart with its archive"))
    }

    /// Like [`Self::status`], but fails while the brokers use another archive than the spec's.
    pub(crate) async fn own_status(&self) -> Result<archive_api::Status, Health> {
        let url = self.url()?;
        let status = self.status().await?;
        if status.is_at(url) {
            return Ok(status);
        }
        // Unlike an unreachable cluster, this must not leave an object ready.
        let text = format!("Cluster {} has yet to restart with {url}", self.cluster.name_any());
        Err(Health::reconciling(Reason::Applying, text))
    }

    pub(crate) async fn change(
        &self,
        request: IncrementalAlterConfigsRequest,
    ) -> Result<(), Health> {
        self.ctx.kafka.change_archive(&self.address, &request).await.map_err(health_of)
    }

    /// Lets a backup's restore point expire, if this operator still manages the namespace.
    pub(crate) async fn delete_backup(&self, name: &str) -> Result<(), Health> {
        let namespace = self.cluster.namespace().unwrap_or_default();
        let managed = self.ctx.check_namespace_managed(&namespace).await;
        let managed = managed.map_err(|failure| failure.health())?;
        managed.map_err(|cause| Health::reconciling(Reason::Applying, cause.to_string()))?;
        self.change(archive_api::admin::delete_backup(name)).await?;
        tracing::info!(namespace, backup = name, "deleted a backup from the archive");
        Ok(())
    }
}

fn not_ready(cluster: &str, state: &str) -> Health {
    Health::reconciling(Reason::ClusterNotReady, format!("Cluster {cluster} {state}"))
}

fn health_of(failure: KafkaError) -> Health {
    match failure {
        KafkaError::Rejected(text) => Health::stalled(Reason::BrokerRefused, text),
        KafkaError::Retriable(text) => {
            Health::reconciling(Reason::Unreachable, format!("the broker does not answer: {text}"))
        }
    }
}

/// Returns the health status while a backup waits for the next complete restore point.
pub(crate) fn waiting_for_point(backup: &str, status: &archive_api::Status) -> Health {
    let cause = status.backup_delay_reason();
    let cause = cause.map_or_default(|cause| format!(": {cause}"));
    let text = format!("backup {backup} waits for a complete restore point{cause}");
    Health::reconciling(Reason::Applying, text)
}
