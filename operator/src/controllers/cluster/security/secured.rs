//! The inputs for a cluster's certificates. They are available even with an invalid spec, so that
//! renewal continues. No I/O.

use crds::cluster::resource::Cluster;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::{Resource as _, ResourceExt as _};

use super::{Protection, validate};
use crate::cluster_info::identity::Identity;
use crate::cluster_info::security_stage::Stage;
use crate::controllers::cluster::dereference::Live;
use crate::controllers::cluster::validate::Wanted;
use crate::kubernetes::ownership::Owner;
use crate::names::cluster as names;
use crate::pki::authority::Authority;

/// A cluster with managed certificates.
#[derive(Debug)]
pub(crate) struct Protected {
    pub(crate) name: String,
    pub(super) namespace: String,
    pub(super) owner: Option<OwnerReference>,
    pub(super) security: Protection,
    /// Whether the brokers follow an earlier spec, and so may advertise names that `security`
    /// lacks.
    pub(super) is_held_back: bool,
}

impl Protected {
    pub(crate) fn of(wanted: &Wanted) -> Self {
        Self {
            name: wanted.name.clone(),
            namespace: wanted.namespace.clone(),
            owner: wanted.owner.clone(),
            security: wanted.security.clone(),
            is_held_back: false,
        }
    }

    pub(super) fn as_owner(&self) -> Owner {
        names::labels(&self.name).owned_by(self.owner.clone())
    }

    /// Derives the state of a cluster whose spec cannot be applied. Returns `None` if it uses no
    /// certificates.
    pub(crate) fn as_it_runs(object: &Cluster, live: &Live) -> Option<Self> {
        live.authority.as_ref().and_then(Authority::of_secret)?;
        let noted = live.identity.as_ref().and_then(Identity::read).unwrap_or_default().noted;
        let security = validate::as_it_runs(object, live, &noted);
        (security.stage != Stage::OPEN && !live.sets.is_empty()).then(|| Self {
            name: object.name_any(),
            namespace: object.namespace().unwrap_or_default(),
            owner: object.controller_owner_ref(&()),
            security,
            is_held_back: true,
        })
    }
}
