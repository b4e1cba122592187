//! Checks a User's password on a standby, which has the primary's SCRAM verifiers.
//!
//! Nothing is written there. A User that fails the check keeps failing it after the promotion,
//! since writing a generated or outdated password would lock out the clients that have the right one.

use crds::cluster::resource::Cluster;
use crds::cluster::standby::CREDENTIALS_READY;
use crds::user::resource::{User, UserStatus};
use crds::{ConditionStatus, Reason};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;

use super::brokers::Brokers;
use super::dereference::Live;
use super::password::Password;
use super::plan::{PrincipalState, Slot};
use super::validate::{Desired, Target};
use super::{apply, orphans, secret, worker};
use crate::clients::kafka::KafkaError;
use crate::cluster_info::standby;
use crate::kubernetes::labels::HOLDER_NAMESPACE;
use crate::kubernetes::{Health, api, conditions};
use crate::reconciler::Context;

enum Check {
    Passed(&'static str),
    /// The brokers have no password for the user, so there is none to lose.
    NoPassword,
    Unavailable(String),
    Failed(String),
}

/// Updates the condition `CredentialsReady`. Returns the health status if the User must not be applied.
pub(super) async fn check(
    object: &User,
    (desired, live): (&Desired<'_>, &Live),
    ctx: &Context,
    status: &mut UserStatus,
) -> Option<Health> {
    use ConditionStatus::{False, True, Unknown};
    let Target::Managed { cluster, .. } = desired.target else { return None };
    let hold =
        standby::hold(cluster).map(|state| format!("Cluster {} {state}", cluster.name_any()));
    if hold.is_some() && !standby::is_standby(cluster) {
        return hold.map(|text| Health::reconciling(Reason::ClusterNotReady, text));
    }
    let before = status.conditions.clone();
    let previous = before.iter().find(|it| it.type_ == CREDENTIALS_READY);
    status.conditions.retain(|it| it.type_ != CREDENTIALS_READY);
    if hold.is_none() && previous.is_none_or(|it| it.status == True.as_str()) {
        return None;
    }
    let state = match (check_password(object, (desired, live), cluster, ctx).await, previous) {
        (Check::Passed(_) | Check::NoPassword, _) if hold.is_none() => return None,
        (Check::Passed(text), _) => (True, "Verified", text.to_owned()),
        (Check::NoPassword, _) => {
            (Unknown, "Unverified", "the primary's password has not arrived".to_owned())
        }
        (Check::Unavailable(_), Some(it)) if it.status == False.as_str() => {
            (False, "PasswordsMissing", it.message.clone())
        }
        (Check::Unavailable(cause), _) => {
            (Unknown, "Unverified", format!("its password is not verified: {cause}"))
        }
        (Check::Failed(text), _) => (False, "PasswordsMissing", text),
    };
    let health = match (&state, hold) {
        ((False, _, text), Some(_)) => Health::stalled(Reason::IdentityLost, text),
        ((False, _, text), None) => {
            apply::apply_acls(object, desired, ctx).await;
            let text = format!("{text}, or recreate the User to replace the password");
            Health::stalled(Reason::IdentityLost, text)
        }
        ((_, _, text), Some(hold)) => {
            Health::reconciling(Reason::ClusterNotReady, format!("{hold}; {text}"))
        }
        ((_, _, text), None) => Health::reconciling(Reason::Unreachable, text),
    };
    let generation = object.metadata.generation;
    let now = Timestamp::now();
    status.conditions.push(conditions::independent(
        &before,
        generation,
        CREDENTIALS_READY,
        state,
        now,
    ));
    Some(health)
}

async fn check_password(
    object: &User,
    (desired, live): (&Desired<'_>, &Live),
    cluster: &Cluster,
    ctx: &Context,
) -> Check {
    let Some(hash) = desired.hash else {
        return Check::Passed("its certificates need only the primary's CA");
    };
    let (name, password) = match &object.spec.authentication.password_secret {
        Some(name) => (name.as_str(), live.provided_password.clone()),
        None => {
            let found = live.secret.as_ref();
            (object.secret_name(), found.and_then(|it| secret::text(it, secret::PASSWORD)))
        }
    };
    let password = password.map(Password::new);
    let account =
        PrincipalState { password: password.as_ref().map(|it| (hash, it)), ..Default::default() };
    let probe = match apply::login_probe(desired, &account) {
        Ok(probe) => probe,
        Err(health) => return Check::Unavailable(health.message().to_owned()),
    };
    let observed = async {
        Brokers::of(ctx, cluster, &desired.principal).await?.observe(probe.as_ref()).await
    };
    let observed = match observed.await {
        Ok(observed) => observed,
        Err(failure) => return Check::Unavailable(failure.to_string()),
    };
    let conflict = live.secret.as_ref().and_then(|found| secret::ownership_conflict(object, found));
    let copy = "copy it from the other region, with its labels and annotations, and without ownerReferences";
    if !observed.has(Slot::Newest) {
        Check::NoPassword
    } else if password.is_none() {
        Check::Failed(format!("Secret {name} with the password of its clients is missing: {copy}"))
    } else if conflict.is_some() {
        Check::Failed(format!(
            "Secret {} does not belong to this User: {copy}, and set the label {HOLDER_NAMESPACE} \
             to {}",
            object.secret_name(),
            cluster.namespace().unwrap_or_default()
        ))
    } else if observed.has(Slot::Previous) && lacks_rotation(object, live) {
        // The login may have matched the previous password.
        Check::Failed(format!("Secret {name} is older than the rotation of its password: {copy}"))
    } else if observed.accepts_password {
        Check::Passed("the password in its Secret is the primary's")
    } else if let Some(cause) = observed.unreachable {
        Check::Unavailable(cause)
    } else {
        Check::Failed(format!("Secret {name} has another password than its clients: {copy}"))
    }
}

/// Returns whether the Secret of a generated password records no rotation.
fn lacks_rotation(object: &User, live: &Live) -> bool {
    let stored = live.secret.as_ref().and_then(secret::read);
    object.spec.authentication.password_secret.is_none()
        && stored.is_some_and(|stored| stored.password().is_some_and(Password::is_stable))
}

/// The Users of a standby that have not passed the check.
#[derive(Debug, Default)]
pub(crate) struct UncheckedUsers {
    pub(crate) failing: Vec<String>,
    pub(crate) pending: Vec<String>,
    /// The primary's Users that this region lacks. A promotion would revoke them.
    pub(crate) missing: Vec<String>,
}

pub(crate) async fn unchecked_users(
    cluster: &Cluster,
    ctx: &Context,
) -> Result<UncheckedUsers, KafkaError> {
    let orphans = orphans::find(cluster, ctx).await?;
    let missing = orphans.iter().map(|principal| principal.name().to_owned());
    // Workers get their Users when they start.
    let missing = missing.filter(|name| !worker::Kind::may_own(name)).collect();
    let mut users = UncheckedUsers { missing, ..UncheckedUsers::default() };
    for namespace in standby::client_namespaces(cluster).filter(|it| ctx.config.watches(it)) {
        api::for_each::<User>(&ctx.client, namespace, |user| {
            if !orphans::refers_to(user, cluster) {
                return;
            }
            let name = match cluster.metadata.namespace.as_ref() == Some(namespace) {
                true => user.name_any(),
                false => format!("{namespace}/{}", user.name_any()),
            };
            let mut conditions = user.data["status"]["conditions"].as_array().into_iter().flatten();
            let condition = conditions.find(|it| it["type"] == CREDENTIALS_READY);
            match condition.and_then(|it| it["status"].as_str()) {
                Some("True") => {}
                Some("False") => users.failing.push(name),
                _ => users.pending.push(name),
            }
        })
        .await?;
    }
    Ok(users)
}
