//! The desired state declared by the manifests.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use crds::cluster::resource::ClusterSpec;
use crds::connect::resource::ConnectSpec;
use crds::connector::resource::ConnectorSpec;
use crds::streams_app::resource::StreamsAppSpec;
use crds::{SchemaRegistrySpec, TopicSpec};

use super::archive::declared::DesiredArchive;
use super::files::Files;
use super::load::{Loaded, absolute, load};
use super::object::{Declared, Kind, Location, ObjectKey, ValidationError};
use super::pending_app::PendingApp;
use super::reconcile::streams_app::{self, DesiredApp};
use super::references::{References, check_unique, duplicate_error};
use crate::app_sql::{self, Schemas};

/// Default name of the cluster and the Connect group.
pub(crate) const DEFAULT_NAME: &str = "local";

/// The worker setting that selects Kafka's worker, with `spec.plugins` as JSON. Like any other
/// setting, a change then restarts the worker, and is rolled back if that fails.
pub(crate) const JAVA_PLUGINS_KEY: &str = "vltava.dev/java-plugins";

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
    /// SQL apps that wait for registered schemas.
    pub(crate) pending_apps: BTreeMap<String, PendingApp>,
    /// Apps with `runtime: external`, which the user starts.
    pub(crate) external_apps: BTreeMap<String, Declared<StreamsAppSpec>>,
    pub(crate) archive: DesiredArchive,
    /// Invalid objects. Their previous versions keep running.
    pub(crate) rejected: BTreeMap<ObjectKey, ValidationError>,
    /// Rejected sinks whose previous versions must stop, because they may write their own input.
    pub(crate) looping_sinks: BTreeSet<String>,
    /// Errors in documents that do not identify an object.
    pub(crate) unidentified: Vec<ValidationError>,
    /// Files that were not fully readable. Their objects are not treated as removed.
    pub(crate) unreadable: BTreeSet<PathBuf>,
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

    /// Carries over from `previous` the locations of objects whose files are now unreadable.
    pub(crate) fn after(mut self, previous: Self) -> Self {
        for (key, file) in previous.files {
            if self.unreadable.iter().any(|path| file.starts_with(path)) {
                self.files.entry(key).or_insert(file);
            }
        }
        self
    }

    /// Returns all declared objects, including invalid ones.
    pub(crate) fn keys(&self) -> BTreeSet<ObjectKey> {
        let key_of = |kind: Kind| move |name: &String| ObjectKey::new(kind, name.clone());
        let mut keys: BTreeSet<ObjectKey> = self.rejected.keys().cloned().collect();
        keys.extend(self.cluster.iter().map(|c| ObjectKey::new(Kind::Cluster, c.name.clone())));
        keys.extend(self.connect.iter().map(|c| ObjectKey::new(Kind::Connect, c.name.clone())));
        keys.extend(self.registry.iter().map(|r| &r.name).map(key_of(Kind::SchemaRegistry)));
        keys.extend(self.users.iter().map(key_of(Kind::User)));
        keys.extend(self.topics.keys().map(key_of(Kind::Topic)));
        keys.extend(self.connectors.keys().map(key_of(Kind::Connector)));
        let apps = self.apps.keys().chain(self.pending_apps.keys());
        keys.extend(apps.chain(self.external_apps.keys()).map(key_of(Kind::StreamsApp)));
        keys.extend(self.archive.keys());
        keys
    }

    /// Returns the errors that no object's status shows.
    pub(crate) fn errors_without_object(&self) -> impl Iterator<Item = &ValidationError> {
        self.unidentified.iter().filter(|error| self.rejected.values().all(|other| other != *error))
    }

    /// Returns the object of a valid app.
    pub(crate) fn app_object(&self, name: &str) -> Option<&Declared<StreamsAppSpec>> {
        let compiled = self.apps.get(name).map(|app| &app.declared);
        let pending = self.pending_apps.get(name).map(|app| &app.declared);
        compiled.or(pending).or(self.external_apps.get(name))
    }

    /// Returns the Topic object that declares `kafka_name`.
    pub(crate) fn topic_object(&self, kafka_name: &str) -> Option<&Declared<TopicSpec>> {
        self.topics.values().find(|topic| kafka_name_of(topic) == kafka_name)
    }

    /// Returns the name of a SQL app that writes `topic`, and so creates it if it is missing.
    pub(crate) fn app_with_view(&self, topic: &str) -> Option<&str> {
        let mut compiled = self.apps.iter().filter(|(_, app)| app.spec.sql.is_some());
        let compiled = compiled.find(|(_, app)| app.topology.sink_topics().contains(topic));
        let pending = self.pending_apps.iter().find(|(_, app)| app.topics.outputs.contains(topic));
        compiled.map(|(name, _)| name.as_str()).or(pending.map(|(name, _)| name.as_str()))
    }

    pub(crate) fn resolve(loaded: Loaded) -> Self {
        let Loaded { unreadable, files, notes, .. } = loaded;
        let mut desired = Self { unreadable, files, notes, ..Self::default() };
        for (key, error) in loaded.rejected {
            match key {
                Some(key) => desired.reject(key, error),
                None => desired.unidentified.push(error),
            }
        }
        let mut references = References::default();
        desired.cluster = desired.keep_first(Kind::Cluster, loaded.clusters, "cluster");
        desired.connect =
            desired.keep_first(Kind::Connect, loaded.connects, "group of Connect workers");
        references.cluster =
            desired.cluster.as_ref().map(|c| (c.name.clone(), c.origin.at(&["metadata", "name"])));
        references.connect =
            desired.connect.as_ref().map(|c| (c.name.clone(), c.origin.at(&["metadata", "name"])));

        if let Some(mut connect) = desired.connect.take() {
            let location = connect.origin.at(&["spec", "clusterRef", "name"]);
            let checked = references.cluster(&connect.spec.cluster_ref.name, location);
            match checked.and_then(|()| add_runtime_setting(&mut connect)) {
                Ok(()) => desired.connect = Some(connect),
                Err(error) => {
                    desired.reject(ObjectKey::new(Kind::Connect, connect.name), error);
                }
            }
        }
        desired.add_registry(loaded.registries, &mut references);
        desired.users = loaded.users.into_iter().map(|user| user.name).collect();
        desired.add_topics(loaded.topics, &mut references);
        desired.add_connectors(loaded.connectors, &mut references);
        desired.add_apps(loaded.apps, &mut references);
        // A duplicated source or app keeps running, so it can still be part of a loop.
        desired.reject_file_loops();
        desired.remove_rejected();
        desired.add_archive_objects(loaded.archive, &mut references);
        desired
    }

    pub(super) fn reject(&mut self, key: ObjectKey, error: ValidationError) {
        self.rejected.entry(key).or_insert(error);
    }

    /// Returns the first of `all` and rejects the rest, because `up` runs only one.
    fn keep_first<S>(
        &mut self,
        kind: Kind,
        all: Vec<Declared<S>>,
        description: &str,
    ) -> Option<Declared<S>> {
        let mut all = all.into_iter();
        let first = all.next()?;
        for other in all {
            let location = other.origin.at(&["metadata", "name"]);
            let message = format!(
                "vltava up runs one {description}, which is {}/{} at {}; remove this one, or run it in another vltava up",
                kind.name(),
                first.name,
                first.origin.at(&["metadata", "name"]),
            );
            let error = ValidationError::new(location, message);
            if other.name == first.name {
                self.unidentified.push(error);
            } else {
                self.reject(ObjectKey::new(kind, other.name), error);
            }
        }
        Some(first)
    }

    fn add_registry(
        &mut self,
        all: Vec<Declared<SchemaRegistrySpec>>,
        references: &mut References,
    ) {
        let Some(registry) = self.keep_first(Kind::SchemaRegistry, all, "schema registry") else {
            return;
        };
        let location = registry.origin.at(&["spec", "clusterRef", "name"]);
        match references.cluster(&registry.spec.cluster_ref.name, location) {
            Ok(()) => self.registry = Some(registry),
            Err(error) => {
                self.reject(ObjectKey::new(Kind::SchemaRegistry, registry.name), error);
            }
        }
    }

    fn add_topics(&mut self, topics: Vec<Declared<TopicSpec>>, references: &mut References) {
        let mut owners: BTreeMap<String, Location> = BTreeMap::new();
        for topic in topics {
            let key = ObjectKey::new(Kind::Topic, topic.name.clone());
            let location = topic.origin.at(&["metadata", "name"]);
            let reference = topic.origin.at(&["spec", "clusterRef", "name"]);
            let kafka_name = kafka_name_of(&topic).to_owned();
            let checked = check_unique(Kind::Topic, &topic, &self.topics)
                .and_then(|()| references.cluster(&topic.spec.cluster_ref.name, reference))
                .and_then(|()| match owners.get(&kafka_name) {
                    Some(first) => Err(ValidationError::new(
                        location.clone(),
                        format!("topic '{kafka_name}' is already described at {first}; keep one of the two"),
                    )),
                    None => Ok(()),
                });
            match checked {
                Ok(()) => {
                    owners.insert(kafka_name, location);
                    self.topics.insert(topic.name.clone(), topic);
                }
                Err(error) => self.reject_duplicate(key, error),
            }
        }
    }

    fn add_connectors(
        &mut self,
        connectors: Vec<Declared<ConnectorSpec>>,
        references: &mut References,
    ) {
        for connector in connectors {
            let key = ObjectKey::new(Kind::Connector, connector.name.clone());
            let checked = check_unique(Kind::Connector, &connector, &self.connectors)
                .and_then(|()| references.check_connector(&connector));
            match checked {
                Ok(()) => {
                    self.connectors.insert(connector.name.clone(), connector);
                }
                Err(error) => self.reject_duplicate(key, error),
            }
        }
    }

    fn add_apps(&mut self, apps: Vec<Declared<StreamsAppSpec>>, references: &mut References) {
        for app in apps {
            let key = ObjectKey::new(Kind::StreamsApp, app.name.clone());
            let reference = app.origin.at(&["spec", "clusterRef", "name"]);
            let duplicate =
                self.app_object(&app.name).map(|first| first.origin.at(&["metadata", "name"]));
            let checked = match duplicate {
                Some(first) => Err(duplicate_error(
                    Kind::StreamsApp,
                    &app.name,
                    app.origin.at(&["metadata", "name"]),
                    &first,
                )),
                None => references.cluster(&app.spec.cluster_ref.name, reference),
            };
            if checked.is_ok() && app.spec.is_external() {
                self.external_apps.insert(app.name.clone(), app);
                continue;
            }
            if checked.is_ok()
                && let Some(topics) = app_sql::topics_if_schemas_needed(&app.spec.app())
            {
                self.pending_apps.insert(app.name.clone(), PendingApp::new(app, topics));
                continue;
            }
            match checked.and_then(|()| streams_app::compile(app, Schemas::default())) {
                Ok(app) => {
                    self.apps.insert(app.declared.name.clone(), app);
                }
                Err(error) => self.reject_duplicate(key, error),
            }
        }
    }

    /// Rejects an object. A duplicate is also unidentified, because a copied file can have replaced
    /// the file of other objects.
    fn reject_duplicate(&mut self, key: ObjectKey, error: ValidationError) {
        let is_duplicate = match key.kind {
            Kind::Topic => self.topics.contains_key(&key.name),
            Kind::Connector => self.connectors.contains_key(&key.name),
            Kind::StreamsApp => self.app_object(&key.name).is_some(),
            _ => false,
        };
        if is_duplicate {
            self.unidentified.push(error.clone());
        }
        self.reject(key, error);
    }

    /// Removes the valid document of an object that has another, because either can be an old copy.
    fn remove_rejected(&mut self) {
        for ObjectKey { kind, name } in self.rejected.keys() {
            match kind {
                Kind::Topic => _ = self.topics.remove(name),
                Kind::Connector => _ = self.connectors.remove(name),
                Kind::StreamsApp => {
                    self.apps.remove(name);
                    self.pending_apps.remove(name);
                    self.external_apps.remove(name);
                }
                _ => {}
            }
        }
    }
}

fn add_runtime_setting(connect: &mut Declared<ConnectSpec>) -> Result<(), ValidationError> {
    if connect.spec.config.contains_key(JAVA_PLUGINS_KEY) {
        let message = "this key is reserved; set spec.runtime and spec.plugins instead";
        return Err(connect.reject(&["config", JAVA_PLUGINS_KEY], message));
    }
    if connect.spec.runs_kafka() {
        let plugins = serde_json::json!(connect.spec.plugins).to_string();
        connect.spec.config.insert(JAVA_PLUGINS_KEY.to_owned(), plugins);
    }
    Ok(())
}

pub(crate) fn kafka_name_of(topic: &Declared<TopicSpec>) -> &str {
    topic.spec.topic_name.as_deref().unwrap_or(&topic.name)
}
