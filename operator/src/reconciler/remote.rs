//! [`Remote`]: a RemoteCluster as the resources that use it see it.

use crds::cluster::resource::Cluster;
use crds::cluster::tenant::Tenant;
use crds::remote_cluster::PROPERTIES_KEY;
use crds::{Reason, RemoteCluster};
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;

use crate::clients::remote_connection::{Connection, InvalidSecret};
use crate::cluster_info::recovery::{hold, recovery_point};
use crate::cluster_info::standby::last_failover;
use crate::kubernetes::labels::REMOTE_CLUSTER_KEY;
use crate::kubernetes::{Health, KubeError, api};
use crate::pki::authority::secret_text;
use crate::reconciler::Context;
use crate::reconciler::references::missing_reference;
use crate::workload::PodPlan;
use crate::workload::credentials::mount_credentials;

const VOLUME: &str = "vltava-remote-cluster";
/// Pod annotation that restarts workers when their credentials change.
const CREDENTIALS_HASH: &str = "vltava.dev/credentials-hash";

#[derive(Clone, Debug)]
pub(crate) struct Remote {
    name: String,
    pub(crate) connection: Connection,
    /// The name of the Secret and a hash of its settings.
    secret: Option<(String, String)>,
    /// The grant, or `None` for an external cluster.
    pub(crate) tenant: Option<Tenant>,
    /// The restore point that the host of a tenant was recovered to.
    pub(crate) recovery_point: Option<Timestamp>,
    /// The number of the last failover of the host of a tenant.
    pub(crate) failover: Option<i64>,
}

impl Remote {
    /// Reads the credentials and prepares the operator's client, whose key is [`client_key`].
    pub(crate) async fn resolve(
        object: &RemoteCluster,
        ctx: &Context,
    ) -> Result<Result<Self, Health>, KubeError> {
        let namespace = object.namespace().unwrap_or_default();
        let name = object.name_any();
        let missing =
            |reason, text| Ok(Err(missing_reference(object, reason, text, Timestamp::now())));
        let mut secret_name = object.spec.secret_ref.as_ref().map(|secret| secret.name.clone());
        let mut tenant = None;
        let mut point = None;
        let mut failover = None;
        if let Some(reference) = &object.spec.cluster_ref {
            let Some((host, grant)) = host(object, ctx).await? else {
                // The message does not reveal whether the Cluster exists.
                let text = format!(
                    "namespace {} has no Cluster {} with {namespace} in its spec.security.tenants",
                    reference.namespace, reference.name
                );
                return missing(Reason::ClusterNotFound, text);
            };
            if let Some(state) = hold(&host) {
                let text = format!("Cluster {} {state}", reference.name);
                return Ok(Err(Health::reconciling(Reason::ClusterNotReady, text)));
            }
            secret_name = Some(tenant_user_name(&name));
            tenant = Some(grant);
            point = recovery_point(&host);
            failover = last_failover(&host);
        }
        let mut secret = None;
        if let Some(desired) = &secret_name {
            secret = api::get::<Secret>(&ctx.client, &namespace, desired).await?;
            if secret.is_none() && tenant.is_some() {
                let text = format!("waiting for User {desired}");
                return Ok(Err(Health::reconciling(Reason::Applying, text)));
            } else if secret.is_none() {
                let text = format!("there is no Secret {desired}: create it or correct secretRef");
                return missing(Reason::InvalidSpec, text);
            }
        }
        Ok(Self::connect(object, secret.as_ref(), tenant, point, failover, ctx).map_err(|error| {
            let text = format!("Secret {}: {error}", secret_name.unwrap_or_default());
            Health::invalid_spec(text)
        }))
    }

    fn connect(
        object: &RemoteCluster,
        secret: Option<&Secret>,
        tenant: Option<Tenant>,
        recovery_point: Option<Timestamp>,
        failover: Option<i64>,
        ctx: &Context,
    ) -> Result<Self, InvalidSecret> {
        let issued = secret.and_then(|secret| secret_text(secret, "bootstrap.servers"));
        let bootstrap = object.spec.bootstrap.as_deref().or(issued).unwrap_or_default();
        let connection = Connection::new(bootstrap, secret)?;
        ctx.kafka.connect(&client_key(object), &connection)?;
        let secret = secret.map(|secret| {
            (secret.name_any(), connection.fingerprint(&secret.uid().unwrap_or_default()))
        });
        Ok(Self { name: object.name_any(), connection, secret, tenant, recovery_point, failover })
    }

    /// Gives a worker's pod the credentials.
    pub(crate) fn add_to(&self, pod: &mut PodPlan<'_>) {
        pod.extra_labels.insert(REMOTE_CLUSTER_KEY.to_owned(), self.name.clone());
        if let Some((secret, hash)) = &self.secret {
            mount_credentials(pod, (VOLUME, secret), PROPERTIES_KEY, &self.connection.bootstrap);
            pod.annotations.insert(CREDENTIALS_HASH.to_owned(), hash.clone());
        }
    }
}

/// Returns the key of the operator's client. It is not an address, so that a RemoteCluster cannot
/// obtain the privileged client of a Cluster.
pub(crate) fn client_key(object: &RemoteCluster) -> String {
    format!("{}/{}", object.namespace().unwrap_or_default(), object.name_any())
}

/// Reads a RemoteCluster. There is none while the CRD or the permission is not installed.
pub(crate) async fn get(
    ctx: &Context,
    namespace: &str,
    name: &str,
) -> Result<Option<RemoteCluster>, KubeError> {
    match api::get(&ctx.client, namespace, name).await {
        Err(failure) if matches!(failure.code(), Some(403 | 404)) => Ok(None),
        result => result,
    }
}

/// Returns the Cluster that hosts a tenant, with its grant.
pub(crate) async fn host(
    object: &RemoteCluster,
    ctx: &Context,
) -> Result<Option<(Cluster, Tenant)>, KubeError> {
    let reference = object.spec.cluster_ref.as_ref();
    let Some(reference) = reference.filter(|it| ctx.config.watches(&it.namespace)) else {
        return Ok(None);
    };
    let cluster = api::get::<Cluster>(&ctx.client, &reference.namespace, &reference.name).await?;
    Ok(cluster.and_then(|cluster| {
        let grant = cluster.tenant(&object.namespace()?)?.clone();
        Some((cluster, grant))
    }))
}

pub(crate) fn tenant_user_name(remote: &str) -> String {
    format!("{remote}-tenant")
}
