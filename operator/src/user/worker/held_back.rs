//! Enforces authentication on workers whose spec cannot be applied.

use k8s_openapi::api::apps::v1::StatefulSet;
use kube::ResourceExt as _;
use serde_json::json;

use super::pods::file_flag;
use super::{Found, Login};
use crate::api::{self, ApiFailure};
use crate::context::Context;

impl Found {
    /// Restarts workers that accept unauthenticated REST requests once the cluster requires
    /// authentication. The rest of the template is unchanged.
    pub(crate) async fn require_logins(
        &self,
        ctx: &Context,
        set: Option<&StatefulSet>,
    ) -> Result<(), ApiFailure> {
        let is_required = self.login(set).is_some_and(|login| !login.is_optional);
        let is_behind = |set: &&StatefulSet| Login::of(set).is_some_and(|login| login.is_optional);
        let Some(set) = set.filter(is_behind).filter(|_| is_required) else { return Ok(()) };
        let pod = set.spec.as_ref().and_then(|spec| spec.template.spec.as_ref());
        let mut containers = pod.map(|pod| pod.containers.clone()).unwrap_or_default();
        let args = containers.iter_mut().flat_map(|container| container.args.iter_mut().flatten());
        for arg in args.filter(|arg| **arg == file_flag(true)) {
            *arg = file_flag(false);
        }
        // A patch replaces the whole list, so it must be the one that was read.
        let patch = json!({
            "metadata": {"resourceVersion": set.resource_version()},
            "spec": {"template": {"spec": {"containers": containers}}},
        });
        api::merge(&ctx.client, set, "require logins of", patch).await
    }
}
