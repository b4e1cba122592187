//! The User that workers of a secured cluster authenticate as. It shares their name and owner, and
//! uses a certificate.
//!
//! [`WorkerAuth`] decides whether they authenticate, [`Login`] configures their pods, and [`apply`]
//! reconciles the User.

mod account;
mod kind;
mod pods;
mod renewal;

use crds::cluster::resource::Cluster;
use crds::cluster::security::SecurityMode;
use crds::user::resource::User;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use serde_json::json;

use self::pods::file_flag;
use super::validate::{MTLS_LISTENER, security_of, stays_open};
use crate::kubernetes::{KubeError, api};
use crate::reconciler::Context;
use crate::workload::partition::partition_of;

pub(crate) use self::account::{Step, apply, has_permissions, permissions_of};
pub(crate) use self::kind::Kind;
pub(super) use self::pods::is_in_use;
pub(crate) use self::pods::{Login, VOLUME, public_url, unsupported_image};
pub(crate) use self::renewal::Certificates;

#[derive(Debug, Default)]
pub(crate) struct WorkerAuth {
    /// Name of the User and of its Secret.
    name: String,
    /// Boxed, since each future that reads it would copy it on the stack.
    cluster: Option<Box<Cluster>>,
    /// The User with this name, regardless of owner.
    pub(crate) user: Option<User>,
}

impl WorkerAuth {
    pub(crate) async fn read(
        ctx: &Context,
        kind: Kind,
        namespace: &str,
        owner: &str,
        cluster: &str,
    ) -> Result<Self, KubeError> {
        let name = kind.user_name(owner);
        let (cluster, user) = tokio::try_join!(
            api::get(&ctx.client, namespace, cluster),
            api::get(&ctx.client, namespace, &name),
        )?;
        Ok(Self { name, cluster: cluster.map(Box::new), user })
    }

    /// Returns the workers' login based on the Cluster's status, or `None` for no authentication.
    pub(crate) fn login(&self, set: Option<&StatefulSet>) -> Option<Login> {
        let cluster = self.cluster.as_ref()?;
        let Some(security) = security_of(cluster) else {
            // A recreated Cluster has no status yet.
            return if stays_open(cluster) { None } else { set.and_then(Login::of) };
        };
        let listener = security.listeners.iter().find(|listener| listener.name == MTLS_LISTENER);
        let is_optional = security.mode == SecurityMode::Optional;
        let login =
            listener.map(|listener| Login::new(&self.name, &listener.bootstrap, is_optional));
        login.or_else(|| set.and_then(Login::of))
    }

    /// Returns the StatefulSet whose default image to keep. Workers that enable authentication get
    /// the operator's image, as they restart anyway and an older image may lack TLS.
    pub(crate) fn image_source<'a>(&self, set: Option<&'a StatefulSet>) -> Option<&'a StatefulSet> {
        set.filter(|set| self.login(Some(set)).is_none() || Login::of(set).is_some())
    }

    /// Returns a client with the operator's certificate if any worker may require it.
    pub(crate) async fn https(&self, ctx: &Context) -> Result<Option<reqwest::Client>, KubeError> {
        match (&self.cluster, self.user.as_ref().and_then(Kind::of_user)) {
            (Some(cluster), Some(_)) => ctx.https(cluster).await,
            _ => Ok(None),
        }
    }

    /// Applies a stricter security mode and renewed certificates to workers that an update of their
    /// template has not reached.
    pub(crate) async fn maintain(
        &self,
        ctx: &Context,
        certificates: &Certificates,
        set: Option<&StatefulSet>,
        pods: &[Pod],
    ) -> Result<(), KubeError> {
        self.require_authentication(ctx, set).await?;
        certificates.renew(ctx, set, pods).await
    }

    /// Restarts workers that accept unauthenticated REST requests once the cluster requires
    /// authentication. The rest of the template is unchanged.
    pub(crate) async fn require_authentication(
        &self,
        ctx: &Context,
        set: Option<&StatefulSet>,
    ) -> Result<(), KubeError> {
        let is_required = self.login(set).is_some_and(|login| !login.is_optional);
        let is_behind = |set: &&StatefulSet| Login::of(set).is_some_and(|login| login.is_optional);
        if !is_required {
            return Ok(());
        }
        let Some(set) = set.filter(is_behind) else { return Ok(()) };
        let pod = set.spec.as_ref().and_then(|spec| spec.template.spec.as_ref());
        let mut pod = pod.cloned().unwrap_or_default();
        let containers = pod.containers.iter_mut().chain(pod.init_containers.iter_mut().flatten());
        let args = containers.flat_map(|container| container.args.iter_mut().flatten());
        for arg in args.filter(|arg| **arg == file_flag(true)) {
            *arg = file_flag(false);
        }
        // A patch replaces the whole list, so it must be the one that was read.
        let lists = json!({"containers": pod.containers, "initContainers": pod.init_containers});
        let mut patch = json!({
            "metadata": {"resourceVersion": set.resource_version()},
            "spec": {"template": {"spec": lists}},
        });
        if partition_of(set) > 0 {
            // Nothing lowers the partition while the spec is blocked.
            patch["spec"]["updateStrategy"] = json!({"rollingUpdate": {"partition": 0}});
        }
        api::merge_patch(&ctx.client, set, "require logins of", patch).await
    }
}
