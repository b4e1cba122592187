//! What the files ask for, as a whole.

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

/// The name of the cluster and of the Connect group when no file gives them one.
pub(crate) const DEFAULT_NAME: &str = "local";

/// What should be, per kind and name.
#[derive(Debug, Default)]
pub(crate) struct Desired {
    pub(crate) cluster: Option<Declared<ClusterSpec>>,
    pub(crate) connect: Option<Declared<ConnectSpec>>,
    pub(crate) registry: Option<Declared<SchemaRegistrySpec>>,
    /// The name of a SchemaRegistry that runs on though no file has it.
    pub(crate) absent_registry: Option<String>,
    /// Connectors whose converters, or whose worker's, name the Service of the SchemaRegistry.
    pub(crate) registry_clients: BTreeSet<String>,
    /// Apps that name it.
    pub(crate) registry_apps: BTreeSet<String>,
    pub(crate) users: BTreeSet<String>,
    pub(crate) topics: BTreeMap<String, Declared<TopicSpec>>,
    pub(crate) connectors: BTreeMap<String, Declared<ConnectorSpec>>,
    pub(crate) apps: BTreeMap<String, DesiredApp>,
    /// Objects that cannot work as written. What runs under their names from an earlier version goes on.
    pub(crate) refused: BTreeMap<ObjectKey, Refusal>,
    /// Documents that do not say which object they are.
    pub(crate) anonymous: Vec<Refusal>,
    /// Files that could not be read wholly: nothing that was in them counts as removed.
    pub(crate) broken: BTreeSet<PathBuf>,
    /// Which file (absolute) each object is in, or was in when that could last be read.
    pub(crate) files: BTreeMap<ObjectKey, PathBuf>,
    pub(crate) notes: Vec<String>,
    /// The files and folders that were given, as absolute paths.
    pub(crate) roots: Vec<PathBuf>,
}

impl Desired {
    /// What `files` ask for.
    pub(crate) fn read(files: &Files) -> Self {
        let roots = files.roots().iter().map(|root| absolute(root)).collect();
        Self { roots, ..Self::resolve(load(files.contents())) }
    }

    /// The same after the files had said `before`: an object of a file that cannot be read now is still known to be in it.
    pub(crate) fn after(mut self, before: Self) -> Self {
        for (key, file) in before.files {
            if self.broken.iter().any(|path| file.starts_with(path)) {
                self.files.entry(key).or_insert(file);
            }
        }
        self
    }

    /// Every object that a file names, refused ones included.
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

    /// How the Topic object of the topic `kafka_name` is called.
    pub(crate) fn topic_object(&self, kafka_name: &str) -> Option<&Declared<TopicSpec>> {
        self.topics.values().find(|topic| kafka_name_of(topic) == kafka_name)
    }
}

/// The topic's name in Kafka.
pub(crate) fn kafka_name_of(topic: &Declared<TopicSpec>) -> &str {
    topic.spec.topic_name.as_deref().unwrap_or(&topic.name)
}
