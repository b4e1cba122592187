//! Decides whether the operator may change or delete an object on behalf of a resource. No I/O.
//!
//! An object belongs to the resource that its owner reference names. Restores and
//! `--cascade=orphan` keep only labels, so an object without a controller is adopted if the
//! operator's labels name the resource. Every other object is a [`Conflict`].
//!
//! Volume claims have no owner reference, and administrators provision them by name. A claim is
//! therefore adopted unless it names another application.

use crds::Reason;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use kube::Resource;

use crate::kubernetes::conditions::Health;
use crate::kubernetes::labels::{
    CANARY_KEY, CLUSTER_KEY, CONNECT_KEY, CONNECTOR_KEY, CONSOLE_KEY, HOLDER_CLUSTER,
    HOLDER_NAMESPACE, Map, REMOTE_CLUSTER_KEY, REST_PROXY_KEY, SCHEMA_REGISTRY_KEY,
    SQL_ENDPOINT_KEY, STREAMS_APP_KEY,
};

/// Labels that name an owner, and the owner's kind.
const OWNER_LABELS: [(&str, &str); 10] = [
    (CLUSTER_KEY, "Cluster"),
    (CANARY_KEY, "Cluster"),
    (CONSOLE_KEY, "Cluster"),
    (REST_PROXY_KEY, "Cluster"),
    (SQL_ENDPOINT_KEY, "Cluster"),
    (CONNECT_KEY, "Connect"),
    (CONNECTOR_KEY, "Connector"),
    (REMOTE_CLUSTER_KEY, "RemoteCluster"),
    (SCHEMA_REGISTRY_KEY, "SchemaRegistry"),
    (STREAMS_APP_KEY, "StreamsApp"),
];
/// Further labels that must match if the resource sets them.
const REQUIRED_LABELS: [&str; 3] =
    ["app.kubernetes.io/managed-by", HOLDER_CLUSTER, HOLDER_NAMESPACE];
/// Labels by which applications conventionally identify their objects.
const APPLICATION_LABELS: [&str; 2] = ["app", "app.kubernetes.io/name"];

/// An object that has a name that the resource needs.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Conflict {
    #[error("waiting until {object} of the former {owner} is deleted")]
    Predecessor { object: String, owner: String },
    #[error("{object} belongs to {owner}: create this resource under another name")]
    Owned { object: String, owner: String },
    #[error("{object} was not created for this resource: rename one of them")]
    Foreign { object: String },
}

impl Conflict {
    /// Returns whether the garbage collector will resolve the conflict.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(self, Self::Predecessor { .. })
    }

    pub(crate) fn health(&self) -> Health {
        if self.is_transient() {
            Health::reconciling(Reason::Conflict, self.to_string())
        } else {
            Health::stalled(Reason::Conflict, self.to_string())
        }
    }
}

/// A resource, as the metadata of its objects identifies it.
#[derive(Debug)]
pub(crate) struct Owner {
    pub(crate) labels: Map,
    pub(crate) reference: Option<OwnerReference>,
}

impl Owner {
    /// Returns the owner of an object that the operator has built.
    pub(crate) fn of(desired: &ObjectMeta) -> Self {
        let reference = references(desired).next().cloned();
        Self { labels: desired.labels.clone().unwrap_or_default(), reference }
    }

    pub(crate) fn owns<K: Resource<DynamicType = ()>>(&self, object: &K) -> bool {
        self.check(object).is_ok()
    }

    /// Checks that the resource owns the object or may adopt it.
    pub(crate) fn check<K: Resource<DynamicType = ()>>(&self, object: &K) -> Result<(), Conflict> {
        self.check_metadata(&K::kind(&()), object.meta())
    }

    pub(crate) fn check_metadata(&self, kind: &str, live: &ObjectMeta) -> Result<(), Conflict> {
        let is_claim = kind == PersistentVolumeClaim::kind(&());
        let may_adopt = if is_claim { self.may_adopt_claim(live) } else { self.may_adopt(live) };
        if may_adopt || self.is_referenced_by(live) {
            return Ok(());
        }
        let object = format!("{kind} {}", live.name.as_deref().unwrap_or_default());
        let Some(other) = owner_of(live) else { return Err(Conflict::Foreign { object }) };
        let owner = format!("{} {}", other.0, other.1);
        let has_same_name =
            self.reference.as_ref().is_some_and(|own| (&*own.kind, &*own.name) == other);
        Err(match (has_same_name, controller(live)) {
            (true, Some(_)) => Conflict::Predecessor { object, owner },
            (true, None) => Conflict::Foreign { object },
            (false, _) => Conflict::Owned { object, owner },
        })
    }

    /// Returns the metadata of a checked object, with a [`blocking`] reference to this owner.
    pub(crate) fn adopt(&self, live: &ObjectMeta) -> ObjectMeta {
        let mut adopted = live.clone();
        let Some(own) = &self.reference else { return adopted };
        let owners = adopted.owner_references.get_or_insert_default();
        match owners.iter_mut().find(|other| other.uid == own.uid) {
            Some(existing) => *existing = blocking(existing.clone()),
            None => owners.push(blocking(own.clone())),
        }
        adopted
    }

    pub(crate) fn is_referenced_by(&self, live: &ObjectMeta) -> bool {
        self.reference
            .as_ref()
            .is_some_and(|own| references(live).any(|other| other.uid == own.uid))
    }

    fn may_adopt(&self, live: &ObjectMeta) -> bool {
        let required = REQUIRED_LABELS.into_iter().filter(|key| self.labels.contains_key(*key));
        let mut keys = OWNER_LABELS.into_iter().map(|(key, _)| key).chain(required);
        controller(live).is_none() && keys.all(|key| label(live, key) == self.labels.get(key))
    }

    fn may_adopt_claim(&self, live: &ObjectMeta) -> bool {
        // One match suffices, because older releases could label a claim for two owners.
        let is_own = |key| self.labels.get(key).is_some_and(|own| label(live, key) == Some(own));
        let is_anonymous = owner_of(live).is_none()
            && APPLICATION_LABELS.iter().all(|key| label(live, key).is_none());
        is_anonymous || OWNER_LABELS.into_iter().any(|(key, _)| is_own(key))
    }
}

/// Makes a foreground deletion of a controller wait for the object that has this reference.
pub(crate) fn blocking(mut reference: OwnerReference) -> OwnerReference {
    if reference.controller == Some(true) {
        reference.block_owner_deletion = Some(true);
    }
    reference
}

/// Returns the keys of the labels that name an owner of this kind.
pub(crate) fn owner_keys(kind: &str) -> impl Iterator<Item = &'static str> {
    OWNER_LABELS.into_iter().filter(move |(_, owner_kind)| *owner_kind == kind).map(|(key, _)| key)
}

/// Returns the kind and name of an object's owner, also before the owner has adopted it.
pub(crate) fn owner_of(object: &ObjectMeta) -> Option<(&str, &str)> {
    let labelled =
        || OWNER_LABELS.iter().find_map(|(key, kind)| Some((*kind, label(object, key)?.as_str())));
    controller(object).map(|owner| (&*owner.kind, &*owner.name)).or_else(labelled)
}

fn controller(object: &ObjectMeta) -> Option<&OwnerReference> {
    references(object).find(|owner| owner.controller == Some(true))
}

fn references(object: &ObjectMeta) -> impl Iterator<Item = &OwnerReference> {
    object.owner_references.iter().flatten()
}

fn label<'a>(object: &'a ObjectMeta, key: &str) -> Option<&'a String> {
    object.labels.as_ref()?.get(key)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::kubernetes::labels::CLUSTER_KEY;
    use crate::names;

    #[test]
    fn adopts_only_unowned_objects_with_matching_labels() {
        let controlled = |kind: &str, uid: &str| json!([{"kind": kind, "name": "x", "uid": uid, "controller": true}]);
        let meta = |labels: &Map, owners| {
            serde_json::from_value(json!({"labels": labels, "ownerReferences": owners})).unwrap()
        };
        let own = names::connect::labels("x").all();
        let other = names::connect::labels("y").all();
        let none = Map::new();
        let mut shared = own.clone();
        shared.insert(CLUSTER_KEY.to_owned(), "x-connect".to_owned());
        let owner = Owner::of(&meta(&own, controlled("Connect", "1")));
        // An error tells whether the conflict is transient.
        for (kind, labels, owners, expected) in [
            ("Service", &none, controlled("Connect", "1"), Ok(())),
            ("Service", &own, json!([]), Ok(())),
            ("Service", &own, controlled("Connect", "0"), Err(true)),
            ("Service", &own, controlled("Database", "2"), Err(false)),
            ("Service", &other, json!([]), Err(false)),
            ("Service", &none, json!([]), Err(false)),
            ("PersistentVolumeClaim", &none, json!([]), Ok(())),
            ("PersistentVolumeClaim", &shared, controlled("StatefulSet", "3"), Ok(())),
            ("PersistentVolumeClaim", &none, controlled("StatefulSet", "3"), Err(false)),
            ("PersistentVolumeClaim", &other, json!([]), Err(false)),
        ] {
            let live = meta(labels, owners);
            let found = owner.check_metadata(kind, &live).map_err(|error| error.is_transient());
            assert_eq!(found, expected, "{kind} {live:?}");
        }
    }
}
