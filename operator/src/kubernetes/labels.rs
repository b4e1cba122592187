//! Labels and annotations of managed objects.
//!
//! Selectors use only `vltava.dev` labels. The `app.kubernetes.io/*` labels are informational and
//! omit `instance`, which GitOps tools claim.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta, OwnerReference};

use crate::kubernetes::ownership::{Owner, blocking};

/// Value of `app.kubernetes.io/managed-by` on all managed objects.
pub(crate) const MANAGED_BY: &str = "vltava-operator";
pub(crate) const MANAGED_BY_KEY: &str = "app.kubernetes.io/managed-by";
/// The label with [`Labels::component`].
pub(crate) const COMPONENT: &str = "app.kubernetes.io/component";
/// Selects all managed objects.
pub(crate) const MANAGED_SELECTOR: &str = "app.kubernetes.io/managed-by=vltava-operator";
/// Configuration hash on pod templates, so that a change restarts the pod.
pub(crate) const CONFIG_HASH: &str = "vltava.dev/config-hash";
/// Hash of the user's settings on broker StatefulSets. Spec changes restart the pod, but operator
/// upgrades do not.
pub(crate) const SPEC_HASH: &str = "vltava.dev/spec-hash";
/// Hash of the certificates on the pod templates of programs that cannot reload them.
pub(crate) const CERTIFICATE_HASH: &str = "vltava.dev/certificate-hash";
/// A node's zone label, which the operator copies to broker pods.
pub(crate) const ZONE: &str = "topology.kubernetes.io/zone";
/// Kafka's node id, on a broker's objects.
pub(crate) const BROKER_ID: &str = "vltava.dev/broker-id";

/// On a Cluster, a new value restarts the brokers. On a pod template, holds the last value applied.
pub(crate) const RESTART: &str = "vltava.dev/restart";

/// On any resource except a User, `true` stops its reconciliation.
pub(crate) const PAUSED: &str = "vltava.dev/paused";

/// On any resource, the keys of its labels and annotations that its objects inherit.
pub(crate) const INHERIT: &str = "vltava.dev/inherit";
/// Upgrades a Cluster without an explicit image, if the value is the operator's default image.
pub(crate) const UPGRADE_TO: &str = "vltava.dev/upgrade-to";

/// On a Cluster, `true` pins feature levels after an upgrade, to allow a downgrade.
pub(crate) const KEEP_FEATURES: &str = "vltava.dev/keep-features";

/// On a resource with pods, `true` restarts them without a dry run or a trial of their next pod.
pub(crate) const SKIP_PREFLIGHT: &str = "vltava.dev/skip-preflight";

/// On a Cluster, a new value renews the CA with the same key.
pub(crate) const RENEW_AUTHORITY: &str = "vltava.dev/renew-authority";
/// On a Cluster, a new value replaces the CA and its key.
pub(crate) const REPLACE_AUTHORITY: &str = "vltava.dev/replace-authority";

/// When the eviction of a broker's pod was granted, on the pod, in RFC 3339.
pub(crate) const EVICTING: &str = "vltava.dev/evicting";

/// On a broker's claim, requests an empty replacement volume. `true` waits until all data is in
/// sync elsewhere. `force` does not, and loses unreplicated data.
///
/// Annotating the claim makes the request run once, since it is deleted with the claim, and works
/// without a pod.
pub(crate) const REPLACE_VOLUME: &str = "vltava.dev/replace-volume";

// Labels that name an object's owner. A canary, console, REST proxy or SQL endpoint cannot use the
// label of its Cluster, which selects brokers.
pub(crate) const CLUSTER_KEY: &str = "vltava.dev/cluster";
pub(crate) const CANARY_KEY: &str = "vltava.dev/canary";
pub(crate) const CONSOLE_KEY: &str = "vltava.dev/console";
pub(crate) const REST_PROXY_KEY: &str = "vltava.dev/rest-proxy";
pub(crate) const SQL_ENDPOINT_KEY: &str = "vltava.dev/sql";
pub(crate) const CONNECT_KEY: &str = "vltava.dev/connect";
pub(crate) const CONNECTOR_KEY: &str = "vltava.dev/connector";
pub(crate) const REMOTE_CLUSTER_KEY: &str = "vltava.dev/remote-cluster";
pub(crate) const SCHEMA_REGISTRY_KEY: &str = "vltava.dev/schema-registry";
pub(crate) const STREAMS_APP_KEY: &str = "vltava.dev/streams-app";

/// On a Secret that holds a cluster's `ca.crt`: the name of the Cluster.
pub(crate) const HOLDER_CLUSTER: &str = "vltava.dev/authority";
/// On such a Secret: the namespace of the Cluster.
pub(crate) const HOLDER_NAMESPACE: &str = "vltava.dev/authority-namespace";

pub(crate) type Map = BTreeMap<String, String>;

/// The labels of an owner's objects: owner key (`vltava.dev/cluster`), owner name and component.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Labels<'a> {
    pub(crate) owner_key: &'static str,
    pub(crate) owner: &'a str,
    /// `broker`, `canary`, `connect`, `console`, `registry`, `rest-proxy`, `sql` or `streams`.
    pub(crate) component: &'static str,
}

impl Labels<'_> {
    /// The label that selects all objects of the owner.
    pub(crate) fn selector(&self) -> Map {
        Map::from([(self.owner_key.to_owned(), self.owner.to_owned())])
    }

    pub(crate) fn label_selector(&self) -> LabelSelector {
        LabelSelector { match_labels: Some(self.selector()), ..Default::default() }
    }

    /// Returns [`Self::selector`] as a query string.
    pub(crate) fn query(&self) -> String {
        format!("{}={}", self.owner_key, self.owner)
    }

    pub(crate) fn all(&self) -> Map {
        let mut labels = self.selector();
        labels.insert("app.kubernetes.io/name".to_owned(), "vltava".to_owned());
        labels.insert(COMPONENT.to_owned(), self.component.to_owned());
        labels.insert(MANAGED_BY_KEY.to_owned(), MANAGED_BY.to_owned());
        labels
    }

    pub(crate) fn owned_by(&self, reference: Option<OwnerReference>) -> Owner {
        Owner { labels: self.all(), reference }
    }

    /// Metadata of a child object. Without `owner`, the object outlives its owner.
    pub(crate) fn meta(
        &self,
        name: String,
        namespace: &str,
        owner: Option<OwnerReference>,
    ) -> ObjectMeta {
        ObjectMeta {
            name: Some(name),
            namespace: Some(namespace.to_owned()),
            labels: Some(self.all()),
            owner_references: owner.map(|owner| vec![blocking(owner)]),
            ..Default::default()
        }
    }
}
