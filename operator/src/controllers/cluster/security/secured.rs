//! The inputs for a cluster's certificates. They are available even with an invalid spec, so that
//! renewal continues. No I/O.

use crds::cluster::resource::Cluster;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::{Resource as _, ResourceExt as _};

use super::{SecurityConfig, validate};
use crate::cluster_info::identity::Identity;
use crate::cluster_info::security_stage::Stage;
use crate::controllers::cluster::dereference::Live;
use crate::controllers::cluster::validate::Desired;
use crate::kubernetes::ownership::Owner;
use crate::names::cluster as names;
use crate::pki::authority::Authority;

/// A cluster with managed certificates.
#[derive(Debug)]
pub(crate) struct SecuredCluster {
    pub(crate) name: String,
    pub(super) namespace: String,
    pub(super) owner: Option<OwnerReference>,
    pub(super) security: SecurityConfig,
    /// Whether the brokers follow an earlier spec, and so may advertise names that `security`
    /// lacks.
    pub(super) is_blocked: bool,
}

impl SecuredCluster {
    pub(crate) fn of(desired: &Desired) -> Self {
        Self {
            name: desired.name.clone(),
            namespace: desired.namespace.clone(),
            owner: desired.owner.clone(),
            security: desired.security.clone(),
            is_blocked: false,
        }
    }

    pub(super) fn as_owner(&self) -> Owner {
        names::labels(&self.name).owned_by(self.owner.clone())
    }

    /// Derives the state of a cluster whose spec cannot be applied. Returns `None` if it uses no
    /// certificates.
    pub(crate) fn from_live(object: &Cluster, live: &Live) -> Option<Self> {
        live.authority.as_ref().and_then(Authority::of_secret)?;
        let recorded = live.identity.as_ref().and_then(Identity::read).unwrap_or_default().recorded;
        let security = validate::from_live(object, live, &recorded);
        (security.stage != Stage::OPEN && !live.sets.is_empty()).then(|| Self {
            name: object.name_any(),
            namespace: object.namespace().unwrap_or_default(),
            owner: object.controller_owner_ref(&()),
            security,
            is_blocked: true,
        })
    }
}
