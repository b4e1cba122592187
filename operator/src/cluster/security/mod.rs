//! How a cluster is protected. [`Protection`] says all of it, and everything else here is made of that.
//!
//! Pure: [`validate`], [`listeners`] and [`upgrade`] check the spec, [`stage`] goes from mode to mode, [`addresses`] says what brokers advertise,
//! [`settings`] and [`pod`] are what a broker gets, [`services`], [`routes`] and [`policy`] the other objects, [`status`] what is shown.
//! With I/O: [`certificates`] keeps, for a [`protected`] cluster, the [`authority`], and [`keystore`] the Secret with the [`broker_certificate`], [`verify`] finds how far a replacement is,
//! [`expose`] applies the objects of listeners, [`advance`] notes the next stage; [`probe`] connects to one broker.

mod addresses;
mod advance;
mod authority;
mod broker_certificate;
mod certificates;
mod expose;
mod keystore;
mod listeners;
mod pod;
mod policy;
mod probe;
mod protected;
mod routes;
mod services;
mod settings;
mod stage;
mod status;
mod upgrade;
mod validate;
mod verify;

use crds::cluster::listener::Listener;
use crds::cluster::network::NetworkRules;
use crds::cluster::security::SecurityMode;

pub(super) use self::addresses::Addresses;
pub(super) use self::advance::advance;
pub(super) use self::certificates::{Certificates, keep_certificates};
pub(super) use self::expose::expose;
pub(super) use self::pod::{add_to_pod, args};
pub(super) use self::policy::rule_of_proxy;
pub(super) use self::protected::Protected;
pub(super) use self::services::client_ports;
pub(crate) use self::stage::Stage;
pub(super) use self::status::{add_to_status, authority_status};
pub(super) use self::upgrade::check_upgrade;
pub(super) use self::validate::validate;
use crate::labels::{RENEW_AUTHORITY, REPLACE_AUTHORITY};
use crate::pki::authority::Requests;
use crate::verdict::Verdict;

/// Port of the listener `scram`.
const SCRAM_PORT: i32 = 9093;
/// Port of the listener `mtls`.
const MTLS_PORT: i32 = 9094;
/// The name of the brokers' principal. No User can have it.
const BROKER_NAME: &str = "vltava:broker";

/// A cluster's whole security, checked and with every default filled in.
#[derive(Clone, Debug)]
pub(crate) struct Protection {
    /// The mode in which it is to end.
    pub(super) goal: SecurityMode,
    /// The modes that brokers have now. StatefulSets are built for `stage.to`.
    pub(super) stage: Stage,
    /// Whether it is protected, is to be, or has been. If not, it has none of the objects that are made here.
    is_concerned: bool,
    listeners: Vec<Listener>,
    pub(super) addresses: Addresses,
    super_users: Vec<String>,
    user_namespaces: Vec<String>,
    /// The Secret of a person's authority.
    authority_secret: Option<String>,
    requests: Requests,
    network: NetworkRules,
    /// Why the NetworkPolicy is not as this pass wants it.
    policy_problem: Option<Verdict>,
}

impl Default for Protection {
    fn default() -> Self {
        Self {
            goal: SecurityMode::Disabled,
            stage: Stage::OPEN,
            is_concerned: false,
            listeners: Vec::new(),
            addresses: Addresses::default(),
            super_users: Vec::new(),
            user_namespaces: Vec::new(),
            authority_secret: None,
            requests: Requests::default(),
            network: NetworkRules::default(),
            policy_problem: None,
        }
    }
}

impl Protection {
    /// What the identity ConfigMap is to say.
    pub(super) fn noted(&self) -> Option<Stage> {
        self.is_concerned.then_some(self.stage)
    }

    /// The same once the goal has been reached.
    pub(super) fn at_goal(&self) -> Self {
        Self { stage: Stage::at(self.goal), ..self.clone() }
    }

    /// Whether no broker has TLS, and none is to get it.
    fn is_open(&self) -> bool {
        self.goal == SecurityMode::Disabled && self.stage == Stage::OPEN
    }

    /// Whether no broker takes anonymous callers, and none is to.
    fn stays_required(&self) -> bool {
        self.goal == SecurityMode::Required && self.stage == Stage::at(SecurityMode::Required)
    }

    /// What to say of an annotation that asks the operator to change an authority of somebody else's.
    pub(super) fn ignored_request(&self) -> Option<String> {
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

    /// The mode that clients and workers are to go by.
    fn shown_mode(&self) -> SecurityMode {
        let all_take_plain = self.stage.most() < SecurityMode::Required;
        if all_take_plain { self.stage.least().min(self.goal) } else { self.stage.least() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_to_replace_a_persons_authority_is_said_to_have_no_effect() {
        let mut protection = Protection::default();
        protection.requests.replace = Some("1".to_owned());
        assert_eq!(protection.ignored_request(), None);
        protection.authority_secret = Some("ours".to_owned());
        let text = protection.ignored_request().unwrap();
        assert!(text.contains("replace-authority has no effect") && text.contains("Secret ours"));
        protection.requests.replace = None;
        assert_eq!(protection.ignored_request(), None);
    }
}
