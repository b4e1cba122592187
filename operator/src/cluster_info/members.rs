//! The pool that each node belongs to. No I/O.
//!
//! An ID stays in its pool while any object or record refers to it, so no pool adopts another's
//! retained claim. The membership is recorded in the identity ConfigMap before a node is created.
//! Its StatefulSet and claims repeat it as labels, in case the ConfigMap is lost.

use std::collections::BTreeMap;

use crds::cluster::pool::Role;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::ResourceExt;
use serde::{Deserialize, Serialize};

use crate::kubernetes::labels::{BROKER_ID, Map};

/// The pool's name, on the objects of its nodes. Nodes of `spec.brokers` have no such label.
pub(crate) const POOL: &str = "vltava.dev/pool";
const ROLE: &str = "vltava.dev/role";
const EXTRA_VOLUMES: &str = "vltava.dev/extra-volumes";
const CONTROLLER: &str = "controller";

/// The immutable properties of a node in `spec.pools`. If a pool is recreated with other values,
/// its former nodes are replaced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Member {
    pub(crate) pool: String,
    pub(crate) role: Role,
    pub(crate) extra_volumes: u8,
}

impl Member {
    /// Reads the labels of a StatefulSet or claim.
    pub(crate) fn of(object: &impl ResourceExt) -> Option<Self> {
        let labels = object.labels();
        Some(Self {
            pool: labels.get(POOL)?.clone(),
            role: if is_controller(object) { Role::Controller } else { Role::Broker },
            extra_volumes: labels.get(EXTRA_VOLUMES).and_then(|n| n.parse().ok()).unwrap_or(0),
        })
    }

    pub(crate) fn labels(&self) -> Map {
        let role = if self.role == Role::Controller { CONTROLLER } else { "broker" };
        Map::from([
            (POOL.to_owned(), self.pool.clone()),
            (ROLE.to_owned(), role.to_owned()),
            (EXTRA_VOLUMES.to_owned(), self.extra_volumes.to_string()),
        ])
    }
}

/// Returns whether a StatefulSet or claim belongs to a dedicated controller.
pub(crate) fn is_controller(object: &impl ResourceExt) -> bool {
    object.labels().get(ROLE).is_some_and(|role| role == CONTROLLER)
}

/// The members of all pools by node ID. Any other node belongs to `spec.brokers`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Members(BTreeMap<i32, Member>);

impl Members {
    pub(crate) fn get(&self, id: i32) -> Option<&Member> {
        self.0.get(&id)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn is_controller(&self, id: i32) -> bool {
        self.get(id).is_some_and(|member| member.role == Role::Controller)
    }

    /// Returns the IDs of current and former dedicated controllers, sorted.
    pub(crate) fn controllers(&self) -> Vec<i32> {
        self.0.keys().copied().filter(|id| self.is_controller(*id)).collect()
    }

    /// Returns the IDs that are not dedicated controllers.
    pub(crate) fn brokers_among(&self, ids: &[i32]) -> Vec<i32> {
        ids.iter().copied().filter(|id| !self.is_controller(*id)).collect()
    }

    pub(crate) fn extra_volumes(&self, id: i32) -> u8 {
        self.get(id).map_or(0, |member| member.extra_volumes)
    }
}

impl FromIterator<(i32, Member)> for Members {
    fn from_iter<I: IntoIterator<Item = (i32, Member)>>(members: I) -> Self {
        Self(members.into_iter().collect())
    }
}

pub(crate) fn broker_id(set: &StatefulSet) -> Option<i32> {
    node_id(set)
}

pub(crate) fn node_id(object: &impl ResourceExt) -> Option<i32> {
    object.labels().get(BROKER_ID)?.parse().ok().filter(|id| *id >= 0)
}
