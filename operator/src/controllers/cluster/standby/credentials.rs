//! The condition `CredentialsReady` of a secured standby.
//!
//! Secrets are not in the archive, so an administrator copies them to the standby's region. The
//! mirrored metadata shows whether the copies are right:
//!
//! - The primary publishes the fingerprint of its CA in a marker ACL, which the standby compares
//!   with its own CA.
//! - Each User logs in to the standby with its password, and reports the result in its own condition.

use crds::cluster::resource::Cluster;
use crds::cluster::security::SecurityMode;
use crds::cluster::standby::{CREDENTIALS_READY, ClusterRole};
use crds::{Condition, ConditionStatus};
use kube::ResourceExt as _;
use security::Principal;
use security::acl::{Acl, AclFilter, Operation, Permission, ResourceType};

use crate::clients::access::verified_authority;
use crate::clients::kafka::{KafkaError, with_timeout};
use crate::controllers::cluster::status::ConditionState;
use crate::controllers::user::{self, UncheckedUsers};
use crate::names::cluster as names;
use crate::pki::authority::secret_name;
use crate::reconciler::Context;

/// The principal of the marker. No User can have this name. It is persisted, so it must not change.
const MARKER_PRINCIPAL: &str = "vltava:authority";
const AUTHORITY_DIFFERS: &str = "AuthorityDiffers";
const PASSWORDS_MISSING: &str = "PasswordsMissing";
const UNVERIFIED: &str = "Unverified";
/// Maximum number of Users that a message names.
const MAX_NAMES: usize = 5;

/// Publishes the CA of a primary, or returns the condition of a standby.
pub(super) async fn reconcile(
    cluster: &Cluster,
    ctx: &Context,
    role: Option<ClusterRole>,
    is_serving: bool,
) -> Option<ConditionState> {
    let security = cluster.status.as_ref()?.security.as_ref()?;
    if security.mode == SecurityMode::Disabled {
        return None;
    }
    if role? == ClusterRole::Primary {
        if is_serving && let Err(failure) = publish_authority(cluster, ctx).await {
            tracing::warn!(cluster = cluster.name_any(), %failure, "failed to publish the CA");
        }
        return None;
    }
    let cause = match is_serving {
        true => match check(cluster, ctx).await {
            Ok(state) => return Some(state),
            Err(failure) => failure.to_string(),
        },
        false => "the brokers have not reported".to_owned(),
    };
    // A problem ends only with evidence.
    Some(match previous_problem(cluster) {
        Some(it) if it.reason == AUTHORITY_DIFFERS => {
            (ConditionStatus::False, AUTHORITY_DIFFERS, it.message.clone())
        }
        Some(it) => (ConditionStatus::False, PASSWORDS_MISSING, it.message.clone()),
        None => unverified(&cause),
    })
}

/// Returns the stored condition, if it is false.
pub(super) fn previous_problem(cluster: &Cluster) -> Option<&Condition> {
    let mut conditions = cluster.status.as_ref()?.conditions.iter();
    conditions
        .find(|it| it.type_ == CREDENTIALS_READY && it.status == ConditionStatus::False.as_str())
}

/// The marker of a cluster's own CA, and the markers in its metadata.
struct Markers {
    address: String,
    own: Acl,
    stored: Vec<Acl>,
}

async fn read_markers(cluster: &Cluster, ctx: &Context) -> Result<Markers, KafkaError> {
    let name = cluster.name_any();
    let namespace = cluster.namespace().unwrap_or_default();
    let authority = verified_authority(&ctx.client, &namespace, &name).await?;
    let authority = authority.ok_or_else(|| KafkaError::Retriable("there is no CA".to_owned()))?;
    let principal = Principal::user(MARKER_PRINCIPAL);
    let id = format!("vltava.dev/authority/{}", authority.signer().info().fingerprint());
    // As a deny rule, it grants nothing.
    let rule = Acl::allow(&principal, Operation::Describe, ResourceType::TransactionalId, &id);
    let own = Acl { permission: Permission::Deny, ..rule };
    let address = ctx.kafka.prepare(&ctx.client, &namespace, &name).await?;
    let filter = AclFilter::of_principal(&principal);
    let stored = with_timeout(ctx.kafka.admin(&address).describe_acls(&filter)).await?;
    Ok(Markers { address, own, stored })
}

async fn publish_authority(cluster: &Cluster, ctx: &Context) -> Result<(), KafkaError> {
    let Markers { address, own, stored } = read_markers(cluster, ctx).await?;
    let admin = ctx.kafka.admin(&address);
    // Delete first, so that no restore point confirms a replaced CA.
    let outdated: Vec<_> = stored.iter().filter(|it| **it != own).map(AclFilter::exactly).collect();
    if !outdated.is_empty() {
        with_timeout(admin.delete_acls(&outdated)).await?;
    }
    if !stored.contains(&own) {
        with_timeout(admin.create_acls(&[own])).await?;
    }
    Ok(())
}

async fn check(cluster: &Cluster, ctx: &Context) -> Result<ConditionState, KafkaError> {
    let markers = read_markers(cluster, ctx).await?;
    let users = user::unchecked_users(cluster, ctx).await?;
    let has_same_authority =
        (!markers.stored.is_empty()).then(|| markers.stored.contains(&markers.own));
    Ok(state(&cluster.name_any(), has_same_authority, &users))
}

fn state(
    cluster: &str,
    has_same_authority: Option<bool>,
    users: &UncheckedUsers,
) -> ConditionState {
    let passwords = (!users.failing.is_empty()).then(|| {
        format!(
            "a promotion would lock out the clients of User {}: copy their Secrets from the \
             primary's region",
            list(&users.failing)
        )
    });
    let passwords = passwords.or_else(|| {
        let text = format!(
            "a promotion would revoke User {}: apply it in this region",
            list(&users.missing)
        );
        (!users.missing.is_empty()).then_some(text)
    });
    match (has_same_authority, passwords) {
        (Some(false), passwords) => {
            let text = format!(
                "the CA differs from the primary's, so clients would not trust this cluster: replace \
                 Secret {} with the primary's, and delete Secret {}{}",
                secret_name(cluster),
                names::keystore(cluster),
                passwords.map_or_default(|text| format!("; {text}"))
            );
            (ConditionStatus::False, AUTHORITY_DIFFERS, text)
        }
        (_, Some(text)) => (ConditionStatus::False, PASSWORDS_MISSING, text),
        (None, None) => unverified("the primary's CA is not known yet"),
        (Some(true), None) if !users.pending.is_empty() => {
            unverified(&format!("User {} has yet to log in", list(&users.pending)))
        }
        (Some(true), None) => {
            let text = "the CA and the passwords of all Users are the primary's";
            (ConditionStatus::True, "Verified", text.to_owned())
        }
    }
}

fn unverified(cause: &str) -> ConditionState {
    (ConditionStatus::Unknown, UNVERIFIED, format!("the credentials are not verified: {cause}"))
}

fn list(names: &[String]) -> String {
    let listed = names[..names.len().min(MAX_NAMES)].join(", ");
    match names.len().saturating_sub(MAX_NAMES) {
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_ready_only_with_evidence_for_the_ca_and_every_user() {
        let none = UncheckedUsers::default();
        let pending = UncheckedUsers { pending: vec!["bob".to_owned()], ..Default::default() };
        let failing = UncheckedUsers { failing: vec!["alice".to_owned()], ..Default::default() };
        let missing = UncheckedUsers { missing: vec!["carol".to_owned()], ..Default::default() };
        for (has_same_authority, users, reason, part) in [
            (Some(true), &none, "Verified", "all Users"),
            (None, &none, UNVERIFIED, "CA"),
            (Some(true), &pending, UNVERIFIED, "User bob"),
            (Some(true), &missing, PASSWORDS_MISSING, "revoke User carol"),
            (None, &failing, PASSWORDS_MISSING, "User alice"),
            (Some(false), &none, AUTHORITY_DIFFERS, "demo-authority-key"),
            (Some(false), &failing, AUTHORITY_DIFFERS, "User alice"),
        ] {
            let (_, found, text) = state("demo", has_same_authority, users);
            assert!(found == reason && text.contains(part), "{found}: {text}");
        }
    }
}
