//! Restarts Java workers and external applications when their certificates are renewed. Unlike
//! Vltava's workers, they read certificates only at startup.
//!
//! The pod template has a hash of the certificates. A new hash is not an edit: it needs no trial or
//! maintenance window, and also reaches workers whose spec is invalid, held back or paused. Their
//! certificates would otherwise expire.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt as _;
use serde_json::json;

use super::WorkerAuth;
use crate::kubernetes::labels::CERTIFICATE_HASH;
use crate::kubernetes::{KubeError, api};
use crate::pki::authority::{CERTIFICATE_KEY, TRUSTED_KEY, secret_text};
use crate::reconciler::Context;
use crate::workload::{PodPlan, hash, template_annotation};

/// The version of the workers' certificate and trusted CAs. The default never causes a restart.
#[derive(Clone, Debug, Default)]
pub(crate) struct Certificates {
    hash: Option<String>,
}

impl Certificates {
    /// Reads the User's Secret. While it is missing, `set` keeps its version.
    pub(crate) async fn read(
        ctx: &Context,
        auth: &WorkerAuth,
        set: Option<&StatefulSet>,
    ) -> Result<Self, KubeError> {
        let Some(cluster) = auth.cluster.as_ref().filter(|_| auth.login(set).is_some()) else {
            return Ok(Self::default());
        };
        let namespace = cluster.namespace().unwrap_or_default();
        let secret = api::get::<Secret>(&ctx.client, &namespace, &auth.name).await?;
        let current = secret.as_ref().and_then(|secret| {
            Some(hash::of([
                secret_text(secret, CERTIFICATE_KEY)?,
                secret_text(secret, TRUSTED_KEY)?,
            ]))
        });
        Ok(Self { hash: current.or_else(|| applied_hash(set?).cloned()) })
    }

    pub(crate) fn add_to(&self, pod: &mut PodPlan<'_>) {
        pod.annotations.extend(self.hash.clone().map(|hash| (CERTIFICATE_HASH.to_owned(), hash)));
    }

    /// Starts a rolling restart if `set` has older certificates. The rest of its template is
    /// unchanged.
    pub(crate) async fn renew(
        &self,
        ctx: &Context,
        set: Option<&StatefulSet>,
    ) -> Result<(), KubeError> {
        let (Some(set), Some(hash)) = (set, &self.hash) else { return Ok(()) };
        if applied_hash(set).is_none_or(|applied| applied == hash) {
            return Ok(());
        }
        let template = json!({"metadata": {"annotations": {CERTIFICATE_HASH: hash}}});
        let patch = json!({"spec": {"template": template}});
        api::merge_patch(&ctx.client, set, "renew the certificates of", patch).await
    }
}

fn applied_hash(set: &StatefulSet) -> Option<&String> {
    template_annotation(set, CERTIFICATE_HASH)
}
