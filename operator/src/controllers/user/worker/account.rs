//! Creates, updates and deletes the workers' User.
//!
//! Uses create and replace, because an apply would take over an unrelated User of the same name.

use crds::Reason;
use crds::user::AuthenticationType;
use crds::user::resource::{User, UserSpec};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt as _;

use super::{Login, WorkerAuth};
use crate::controllers::user::Permissions;
use crate::kubernetes::ownership::Owner;
use crate::kubernetes::{Health, KubeError, api, conditions, inherit};
use crate::reconciler::{Context, Reconcile as _};
use crate::workload::{config_hash_of, template_config_hash};

/// Current and desired state of the workers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Step<'a> {
    pub(crate) set: Option<&'a StatefulSet>,
    pub(crate) pods: &'a [Pod],
    pub(crate) next: &'a StatefulSet,
}

impl Step<'_> {
    fn owner(&self) -> Owner {
        Owner::of(&self.next.metadata)
    }

    /// Returns whether a pod has an outdated configuration and may need different permissions.
    fn has_outdated_pods(&self) -> bool {
        self.pods.iter().any(|pod| config_hash_of(&pod.metadata) != template_config_hash(self.next))
    }

    /// Returns whether the next template starts workers whose permissions are new.
    fn needs_ready_user(&self) -> bool {
        let is_same = |set| {
            Login::of(set).is_some() && template_config_hash(set) == template_config_hash(self.next)
        };
        !self.set.is_some_and(is_same)
    }
}

pub(crate) fn permissions_of(user: &User) -> Permissions {
    Permissions::of_entries(&user.spec.acls)
}

/// Returns whether the permissions have propagated to all brokers.
pub(crate) fn has_permissions(user: &User, permissions: &Permissions) -> bool {
    let conditions = user.status.as_ref().map_or_default(|status| &*status.conditions);
    conditions::is_ready(conditions, user.metadata.generation)
        && permissions_of(user).contains(permissions)
}

/// Grants the permissions if the next template authenticates, and deletes the User once no pod
/// does. `Err` is the reason the template must wait.
pub(crate) async fn apply(
    ctx: &Context,
    auth: &WorkerAuth,
    step: Step<'_>,
    mut permissions: Permissions,
) -> Result<Result<(), Health>, KubeError> {
    let (Some(login), Some(cluster)) = (Login::of(step.next), &auth.cluster) else {
        let is_used =
            step.set.and_then(Login::of).is_some() || step.pods.iter().any(Login::is_used_by);
        if let Some(user) = auth.user.as_ref().filter(|user| step.owner().owns(*user) && !is_used) {
            api::delete(&ctx.client, user).await?;
        }
        return Ok(Ok(()));
    };
    if let Some(health) = auth.user.as_ref().and_then(|user| rejection(user, step)) {
        return Ok(Err(health));
    }
    if let Some(user) = auth.user.as_ref()
        && step.has_outdated_pods()
    {
        permissions.add(&permissions_of(user));
    }
    let mut spec = UserSpec::new(&cluster.name_any(), AuthenticationType::Tls);
    spec.acls = permissions.entries();
    let Some(user) = &auth.user else {
        let metadata =
            ObjectMeta { name: Some(login.user), annotations: None, ..step.next.metadata.clone() };
        let user =
            api::create(&ctx.client, User::MANAGER, &User { metadata, spec, status: None }).await?;
        return Ok(Err(unready(&user)));
    };
    // Preserve quotas that an administrator set on the User.
    spec.quotas.clone_from(&user.spec.quotas);
    let is_changed = user.spec != spec;
    let mut metadata = step.owner().adopt(&user.metadata);
    inherit::stamp(&mut metadata);
    if is_changed || metadata != user.metadata {
        api::replace(&ctx.client, User::MANAGER, &User { metadata, spec, ..user.clone() }).await?;
    }
    let health = unready(user);
    let is_ready = !is_changed && has_permissions(user, &permissions);
    let must_wait = !is_ready && step.needs_ready_user();
    Ok(if must_wait { Err(health) } else { Ok(()) })
}

fn rejection(user: &User, step: Step<'_>) -> Option<Health> {
    let name = user.name_any();
    if api::is_deleted(user) {
        let text = format!("waiting for the earlier User {name} to be deleted");
        return Some(Health::reconciling(Reason::Applying, text));
    }
    step.owner().check(user).err().map(|conflict| conflict.health())
}

/// Surfaces the generated User's status on its owner, where administrators look for it.
fn unready(user: &User) -> Health {
    let conditions = user.status.as_ref().map_or_default(|status| &*status.conditions);
    let ready = conditions.iter().find(|c| c.type_ == "Ready" && c.status == "False");
    let cause = ready.map_or_default(|ready| format!(": {}", ready.message));
    let text = format!("waiting for User {}{cause}", user.name_any());
    if conditions::is_stalled(conditions) {
        Health::stalled(Reason::Conflict, text)
    } else {
        Health::reconciling(Reason::Applying, text)
    }
}
