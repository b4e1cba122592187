//! The desired state declared by the manifests.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use crds::cluster::resource::ClusterSpec;
use crds::connect::resource::ConnectSpec;
use crds::connector::resource::ConnectorSpec;
use crds::{SchemaRegistrySpec, TopicSpec};

use super::files::Files;
use super::load::{absolute, load};
use super::object::{Declared, Kind, ObjectKey, Refusal};
use super::reconcile::streams_app::DesiredApp;

/// Default name of the cluster and the Connect group.
pub(crate) const DEFAULT_NAME: &str = "local";

/// Desired objects by kind and name.
#[derive(Debug, Default)]
pub(crate) struct Desired {
    pub(crate) cluster: Option<Declared<ClusterSpec>>,
    pub(crate) connect: Option<Declared<ConnectSpec>>,
    pub(crate) registry: Option<Declared<SchemaRegistrySpec>>,
    /// Name of a SchemaRegistry that is still running but no longer declared.
    pub(crate) absent_registry: Option<String>,
    /// Connectors whose own or inherited converters reference the SchemaRegistry's Service.
    pub(crate) registry_clients: BTreeSet<String>,
    /// Apps that reference that Service.
    pub(crate) registry_apps: BTreeSet<String>,
    pub(crate) users: BTreeSet<String>,
    pub(crate) topics: BTreeMap<String, Declared<TopicSpec>>,
    pub(crate) connectors: BTreeMap<String, Declared<ConnectorSpec>>,
    pub(crate) apps: BTreeMap<String, DesiredApp>,
    /// Invalid objects. Their previous versions keep running.
    pub(crate) refused: BTreeMap<ObjectKey, Refusal>,
    /// Errors in documents that do not identify an object.
    pub(crate) anonymous: Vec<Refusal>,
    /// Files that were not fully readable. Their objects are not treated as removed.
    pub(crate) broken: BTreeSet<PathBuf>,
    /// Absolute path of each object's last known file.
    pub(crate) files: BTreeMap<ObjectKey, PathBuf>,
    pub(crate) notes: Vec<String>,
    /// Absolute paths of the `-f` arguments.
    pub(crate) roots: Vec<PathBuf>,
}

impl Desired {
    pub(crate) fn read(files: &Files) -> Self {
        let roots = files.roots().iter().map(|root| absolute(root)).collect();
        Self { roots, ..Self::resolve(load(files.contents())) }
    }

    /// Carries over from `before` the locations of objects whose files are now unreadable.
    pub(crate) fn after(mut self, before: Self) -> Self {
        for (key, file) in before.files {
            if self.broken.iter().any(|path| file.starts_with(path)) {
                self.files.entry(key).or_insert(file);
            }
        }
        self
    }

    /// Returns all declared objects, including invalid ones.
    pub(crate) fn keys(&self) -> BTreeSet<ObjectKey> {
        let of = |kind: Kind| move |name: &String| ObjectKey::new(kind, name.clone());
        let mut keys: BTreeSet<ObjectKey> = self.refused.keys().cloned().collect();
        keys.extend(self.cluster.iter().map(|c| ObjectKey::new(Kind::Cluster, c.name.clone())));
        keys.extend(self.connect.iter().map(|c| ObjectKey::new(Kind::Connect, c.name.clone())));
        keys.extend(self.registry.iter().map(|r| &r.name).map(of(Kind::SchemaRegistry)));
        keys.extend(self.users.iter().map(of(Kind::User)));
        keys.extend(self.topics.keys().map(of(Kind::Topic)));
        keys.extend(self.connectors.keys().map(of(Kind::Connector)));
        keys.extend(self.apps.keys().map(of(Kind::StreamsApp)));
        keys
    }

    /// Returns the Topic object that declares `kafka_name`.
    pub(crate) fn topic_object(&self, kafka_name: &str) -> Option<&Declared<TopicSpec>> {
        self.topics.values().find(|topic| kafka_name_of(topic) == kafka_name)
    }
}

pub(crate) fn kafka_name_of(topic: &Declared<TopicSpec>) -> &str {
    topic.spec.topic_name.as_deref().unwrap_or(&topic.name)
}
