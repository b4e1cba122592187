//! Cluster security. Everything in this module is derived from [`SecurityConfig`].
//!
//! Without I/O: [`validate`], [`listeners`] and [`upgrade`] check the spec.
//! [`crate::cluster_info::security_stage`] handles mode transitions, and [`addresses`] the
//! advertised addresses. [`settings`], [`pod`], [`services`], [`routes`], [`policy`] and [`status`]
//! build objects, and [`warnings`] describes unprotected listeners. With I/O: [`certificates`]
//! maintains the [`authority`] of a [`secured`] cluster, and [`keystore`] the Secret with the
//! [`broker_certificate`] and the [`listener_files`]. [`verify`] tracks CA replacement, [`expose`]
//! applies listener objects, [`node_addresses`] tells brokers where they run, [`advance`] records
//! the next stage, and [`probe`] connects to a broker.
//!
//! Brokers, the operator and its workers use only the built-in listeners, so no edit of
//! `spec.listeners` can affect them. [`crate::cluster_info::ports`] keeps the two groups apart.

mod addresses;
mod advance;
mod authority;
mod broker_certificate;
mod certificates;
mod expose;
mod keystore;
mod listener_files;
mod listeners;
mod node_addresses;
mod pod;
mod policy;
mod probe;
mod routes;
mod secured;
mod services;
mod settings;
mod status;
mod upgrade;
mod validate;
mod verify;
mod warnings;

use std::collections::BTreeSet;

use crds::cluster::listener::Listener;
use crds::cluster::network::NetworkRules;
use crds::cluster::security::{Authorization, SecurityMode};

pub(super) use self::addresses::Addresses;
pub(super) use self::advance::advance;
pub(super) use self::certificates::{Certificates, reconcile_certificates};
pub(super) use self::expose::expose;
pub(super) use self::node_addresses::copy_node_addresses;
pub(super) use self::pod::{add_to_pod, args, has_outdated_listener};
pub(super) use self::policy::{ingress_policy, metrics_rule, proxy_rule};
pub(super) use self::secured::SecuredCluster;
pub(super) use self::services::{bootstrap_service, pod_ports};
pub(super) use self::status::{add_to_status, authority_status};
pub(super) use self::upgrade::{added_feature, check_upgrade};
pub(super) use self::validate::validate;
pub(crate) use self::warnings::admission_warnings;
use crate::cluster_info::ports::{MTLS_PORT, Ports, SCRAM_PORT};
use crate::cluster_info::security_stage::Stage;
use crate::kubernetes::Health;
use crate::kubernetes::labels::{RENEW_AUTHORITY, REPLACE_AUTHORITY};
use crate::pki::authority::Requests;

/// The name of the brokers' principal. No User can have it.
const BROKER_NAME: &str = "vltava:broker";

/// A cluster's validated security settings, with defaults applied.
#[derive(Clone, Debug)]
pub(crate) struct SecurityConfig {
    /// The target mode.
    pub(super) target: SecurityMode,
    /// The modes that brokers have now. StatefulSets are built for `stage.to`.
    pub(super) stage: Stage,
    /// Whether security is, was or will be enabled. Otherwise this module creates no objects.
    is_managed: bool,
    pub(super) ports: Ports,
    listeners: Vec<Listener>,
    /// The pod ports on which a broker still accepts anonymous clients.
    anonymous_ports: BTreeSet<i32>,
    /// The names in `serviceAliases` that other Services have.
    taken_aliases: Vec<String>,
    authorization: Authorization,
    pub(super) addresses: Addresses,
    super_users: Vec<String>,
    user_namespaces: Vec<String>,
    tenant_namespaces: Vec<String>,
    /// The Secret of a user-provided CA.
    authority_secret: Option<String>,
    requests: Requests,
    network: NetworkRules,
    /// The error from reconciling the NetworkPolicy.
    policy_problem: Option<Health>,
}

impl Default for SecurityConfig {
    fn default() -> Self {
        Self {
            target: SecurityMode::Disabled,
            stage: Stage::OPEN,
            is_managed: false,
            ports: Ports::default(),
            listeners: Vec::new(),
            anonymous_ports: BTreeSet::new(),
            taken_aliases: Vec::new(),
            authorization: Authorization::default(),
            addresses: Addresses::default(),
            super_users: Vec::new(),
            user_namespaces: Vec::new(),
            tenant_namespaces: Vec::new(),
            authority_secret: None,
            requests: Requests::default(),
            network: NetworkRules::default(),
            policy_problem: None,
        }
    }
}

impl SecurityConfig {
    /// Returns the stage to record in the identity ConfigMap.
    pub(super) fn recorded(&self) -> Option<Stage> {
        self.is_managed.then_some(self.stage)
    }

    /// Returns these settings at the target mode.
    pub(super) fn at_target(&self) -> Self {
        Self { stage: Stage::at(self.target), ..self.clone() }
    }

    /// Returns whether no broker has or will get TLS.
    fn is_open(&self) -> bool {
        self.target == SecurityMode::Disabled && self.stage == Stage::OPEN
    }

    /// Returns whether no built-in listener accepts or will accept anonymous clients.
    fn stays_required(&self) -> bool {
        self.target == SecurityMode::Required && self.stage == Stage::at(SecurityMode::Required)
    }

    /// Returns the notes for the message of a ready cluster.
    pub(super) fn notes(&self) -> Option<String> {
        let mut notes = warnings::describe(&self.listeners, self.authorization);
        let taken = |name| format!("the alias {name} waits until the existing Service is deleted");
        notes.extend(self.taken_aliases.iter().map(taken));
        notes.extend(self.ignored_request());
        (!notes.is_empty()).then(|| notes.join("; "))
    }

    /// Describes an ignored annotation that targets a user-provided CA.
    fn ignored_request(&self) -> Option<String> {
        let secret = self.authority_secret.as_ref()?;
        let (annotation, what) = match (&self.requests.replace, &self.requests.renew) {
            (Some(_), _) => (REPLACE_AUTHORITY, "key"),
            (None, Some(_)) => (RENEW_AUTHORITY, "certificate"),
            (None, None) => return None,
        };
        Some(format!(
            "the annotation {annotation} has no effect on a user-provided CA: put another {what} \
             into Secret {secret}, and remove the annotation"
        ))
    }

    /// Returns the mode that clients and workers should use.
    fn client_mode(&self) -> SecurityMode {
        let all_accept_plaintext = self.stage.strongest() < SecurityMode::Required;
        if all_accept_plaintext {
            self.stage.weakest().min(self.target)
        } else {
            self.stage.weakest()
        }
    }
}

/// Omits an empty list from a Kubernetes object.
fn non_empty<T>(items: Vec<T>) -> Option<Vec<T>> {
    (!items.is_empty()).then_some(items)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_report_open_access_and_taken_aliases() {
        assert_eq!(SecurityConfig::default().notes(), None);
        let security_config = SecurityConfig {
            authorization: Authorization::None,
            taken_aliases: vec!["old".to_owned()],
            ..SecurityConfig::default()
        };
        let notes = security_config.notes().unwrap();
        assert!(notes.starts_with("all users have full access") && notes.contains("alias old"));
    }

    #[test]
    fn reports_ignored_replacement_of_user_provided_ca() {
        let mut security_config = SecurityConfig::default();
        security_config.requests.replace = Some("1".to_owned());
        assert_eq!(security_config.ignored_request(), None);
        security_config.authority_secret = Some("ours".to_owned());
        let text = security_config.ignored_request().unwrap();
        assert!(text.contains("replace-authority has no effect") && text.contains("Secret ours"));
        security_config.requests.replace = None;
        assert_eq!(security_config.ignored_request(), None);
    }
}
