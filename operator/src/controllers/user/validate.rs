//! Step 2 (pure): validates the User and resolves its principal and authentication method.

use crds::Reason;
use crds::cluster::resource::Cluster;
use crds::cluster::security::{ListenerAuthentication, SecurityMode, SecurityStatus};
use crds::user::AuthenticationType;
use crds::user::resource::User;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use security::Principal;
use security::sasl::scram::Hash;

use super::dereference::{Live, Trust, cluster_namespace};
use crate::clients::remote_connection::Connection;
use crate::cluster_info::recovery::awaited_data;
use crate::kubernetes::{Health, api, conditions};
use crate::pki::authority::Authority;
use crate::reconciler::references::{
    ResolvedCluster, cluster_ready, is_running, missing_reference, ready_reason,
};

/// The listeners that every protected cluster has.
pub(crate) const SCRAM_LISTENER: &str = "scram";
pub(super) const MTLS_LISTENER: &str = "mtls";

/// A user of a protected cluster.
pub(super) struct Desired<'a> {
    pub(super) principal: Principal,
    /// `None` for a user with a certificate.
    pub(super) hash: Option<Hash>,
    pub(super) target: Target<'a>,
    pub(super) trust: &'a Trust,
}

/// The cluster that stores the user.
#[derive(Clone, Copy)]
pub(super) enum Target<'a> {
    Managed {
        cluster: &'a Cluster,
        security: &'a SecurityStatus,
        authority: &'a Authority,
    },
    /// An external cluster, and the key of the operator's client for it.
    External {
        connection: &'a Connection,
        address: &'a str,
    },
}

pub(super) enum ValidationError {
    /// The Cluster does not allow users from this namespace. Existing access is revoked.
    NotGranted(Health),
    Other(Health),
}

/// Returns the User's principal. Object and namespace names cannot contain uppercase, `*`, `:`, `#`
/// or `/`, so it cannot collide with another User, anonymous clients, brokers, the operator or a
/// previous password.
pub(super) fn principal(object: &User) -> Principal {
    let name = object.name_any();
    let namespace = object.namespace().unwrap_or_default();
    if cluster_namespace(object) == namespace {
        Principal::user(&name)
    } else {
        Principal::user(&format!("{namespace}/{name}"))
    }
}

/// Returns the security status that all brokers have reached, if authentication is enabled.
pub(super) fn security_of(cluster: &Cluster) -> Option<&SecurityStatus> {
    let security = cluster.status.as_ref()?.security.as_ref();
    security.filter(|security| security.mode != SecurityMode::Disabled)
}

pub(super) fn validate<'a>(object: &User, live: &'a Live) -> Result<Desired<'a>, ValidationError> {
    let hash = match object.spec.authentication.type_ {
        AuthenticationType::ScramSha512 => Some(Hash::Sha512),
        AuthenticationType::ScramSha256 => Some(Hash::Sha256),
        AuthenticationType::Tls => None,
    };
    let target = match &live.remote {
        Some(remote) => external(object, remote).map_err(ValidationError::Other)?,
        None => managed(object, live)?,
    };
    Ok(Desired { principal: principal(object), hash, target, trust: &live.trust })
}

fn external<'a>(object: &User, found: &'a ResolvedCluster) -> Result<Target<'a>, Health> {
    let name = &object.spec.cluster_ref.name;
    let remote = cluster_ready(object, Some(found), name)?.remote();
    let problem = match remote.filter(|remote| remote.tenant.is_none()).map(|it| &it.connection) {
        None => "is a tenant's: set the name and namespace of the Cluster in spec.clusterRef",
        Some(_) if object.spec.authentication.type_ == AuthenticationType::Tls => {
            "cannot issue certificates: use SCRAM"
        }
        Some(_) if object.spec.listener.is_some() => "has one address: remove spec.listener",
        Some(connection) if !connection.protocol().contains("SASL") => {
            "does not use a SASL listener, so its address would not work for this User"
        }
        Some(connection) if connection.user() == object.metadata.name => {
            "authenticates as this user, which would lock the operator out: use another name"
        }
        Some(connection) => return Ok(Target::External { connection, address: &found.address }),
    };
    Err(Health::stalled(Reason::Unsupported, format!("RemoteCluster {name} {problem}")))
}

fn managed<'a>(object: &User, live: &'a Live) -> Result<Target<'a>, ValidationError> {
    let cluster = granted(object, live)?;
    let name = cluster.name_any();
    let waiting = |what: &str| {
        ValidationError::Other(Health::reconciling(
            Reason::ClusterNotReady,
            format!("Cluster {name} {what}"),
        ))
    };
    if api::is_deleted(cluster) {
        return Err(waiting("is being deleted"));
    }
    if let Some(state) = awaited_data(cluster) {
        return Err(waiting(state));
    }
    let (Some(security), Some(authority)) = (security_of(cluster), &live.authority) else {
        if !stays_open(cluster) {
            let status = cluster.status.as_ref().map_or_default(|status| &*status.conditions);
            if security_of(cluster).is_some() || conditions::is_stalled(status) {
                return Err(waiting(&format!(
                    "cannot issue credentials: {}",
                    ready_reason(status)
                )));
            }
            return Err(waiting("does not require authentication yet"));
        }
        let text = format!(
            "Cluster {name} does not authenticate clients, so this User has no effect: set its \
             spec.security.mode to required"
        );
        return Err(ValidationError::Other(Health::stalled(Reason::Unsupported, text)));
    };
    Ok(Target::Managed { cluster, security, authority })
}

/// Returns whether authentication will remain disabled. A new cluster enables it by default.
pub(super) fn stays_open(cluster: &Cluster) -> bool {
    let reached = cluster.status.as_ref().and_then(|status| status.security.as_ref());
    if reached.is_some_and(|reached| reached.mode == SecurityMode::Disabled) {
        return true;
    }
    match cluster.spec.security.as_ref().and_then(|security| security.mode) {
        Some(mode) => mode == SecurityMode::Disabled,
        None => reached.is_none() && is_running(cluster),
    }
}

/// Returns the cluster if it allows this user, without revealing its existence to other namespaces.
fn granted<'a>(object: &User, live: &'a Live) -> Result<&'a Cluster, ValidationError> {
    let name = &object.spec.cluster_ref.name;
    let home = cluster_namespace(object);
    let namespace = object.namespace().unwrap_or_default();
    if live.is_unwatched {
        let text = format!("this operator does not watch namespace {home}");
        return Err(ValidationError::Other(Health::stalled(Reason::Unsupported, text)));
    }
    let missing = |text| missing_reference(object, Reason::ClusterNotFound, text, Timestamp::now());
    if home == namespace {
        return live.cluster.as_ref().ok_or_else(|| {
            ValidationError::Other(missing(format!(
                "there is no Cluster {name} in namespace {home}: create it or correct spec.clusterRef.name"
            )))
        });
    }
    let health = missing(format!(
        "namespace {home} has no Cluster {name} with {namespace} in its spec.security.tenants or userNamespaces"
    ));
    let Some(cluster) = &live.cluster else { return Err(ValidationError::Other(health)) };
    if admits(cluster, &namespace) { Ok(cluster) } else { Err(ValidationError::NotGranted(health)) }
}

/// Returns whether the cluster accepts Users from a namespace.
pub(super) fn admits(cluster: &Cluster, namespace: &str) -> bool {
    let guests = cluster.spec.security.iter().flat_map(|security| &security.user_namespaces);
    guests.chain(&cluster.metadata.namespace).any(|admitted| admitted == namespace)
        || cluster.tenant(namespace).is_some()
}

impl Desired<'_> {
    /// Returns the CA, which only a Cluster has.
    pub(super) fn authority(&self) -> Option<&Authority> {
        match self.target {
            Target::Managed { authority, .. } => Some(authority),
            Target::External { .. } => None,
        }
    }

    /// Returns the address of a listener that can authenticate this user, by default the internal
    /// one.
    pub(super) fn bootstrap(&self, listener: Option<&str>) -> Result<&str, Health> {
        let (cluster, security) = match self.target {
            Target::Managed { cluster, security, .. } => (cluster, security),
            Target::External { connection, .. } => return Ok(&connection.bootstrap),
        };
        let (needed, default) = match self.hash {
            Some(_) => (ListenerAuthentication::Scram, SCRAM_LISTENER),
            None => (ListenerAuthentication::Tls, MTLS_LISTENER),
        };
        let name = listener.unwrap_or(default);
        let mut matching = security.listeners.iter().filter(|l| l.authentication == needed);
        let names: Vec<_> = matching.clone().map(|listener| listener.name.as_str()).collect();
        matching.find(|listener| listener.name == name).map(|l| &*l.bootstrap).ok_or_else(|| {
            let text = format!(
                "the cluster serves no listener {name} for this type of authentication: write one of {} in spec.listener",
                names.join(", ")
            );
            if is_running(cluster) {
                Health::invalid_spec(text)
            } else {
                Health::reconciling(Reason::Applying, format!("waiting for listener {name}"))
            }
        })
    }
}
