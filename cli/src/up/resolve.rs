//! Cross-object validation of duplicate names and references.

use std::collections::BTreeMap;

use crds::connector::resource::ConnectorSpec;
use crds::streams_app::resource::StreamsAppSpec;
use crds::{SchemaRegistrySpec, TopicSpec};

use super::desired::{Desired, kafka_name_of};
use super::load::Loaded;
use super::object::{Declared, Kind, ObjectKey, Place, Refusal};
use super::reconcile::streams_app;
use super::references::{References, said_twice, twice};

impl Desired {
    pub(crate) fn resolve(loaded: Loaded) -> Self {
        let Loaded { broken, files, notes, .. } = loaded;
        let mut desired = Self { broken, files, notes, ..Self::default() };
        for (key, refusal) in loaded.refused {
            match key {
                Some(key) => desired.refuse(key, refusal),
                None => desired.anonymous.push(refusal),
            }
        }
        let mut names = References::default();
        desired.cluster = desired.only(Kind::Cluster, loaded.clusters, "cluster");
        desired.connect = desired.only(Kind::Connect, loaded.connects, "group of Connect workers");
        names.cluster =
            desired.cluster.as_ref().map(|c| (c.name.clone(), c.origin.at(&["metadata", "name"])));
        names.connect =
            desired.connect.as_ref().map(|c| (c.name.clone(), c.origin.at(&["metadata", "name"])));

        if let Some(connect) = desired.connect.take() {
            let place = connect.origin.at(&["spec", "clusterRef", "name"]);
            match names.cluster(&connect.spec.cluster_ref.name, place) {
                Ok(()) => desired.connect = Some(connect),
                Err(refusal) => {
                    desired.refuse(ObjectKey::new(Kind::Connect, connect.name), refusal);
                }
            }
        }
        desired.add_registry(loaded.registries, &mut names);
        desired.users = loaded.users.into_iter().map(|user| user.name).collect();
        desired.add_topics(loaded.topics, &mut names);
        desired.add_connectors(loaded.connectors, &mut names);
        desired.add_apps(loaded.apps, &mut names);
        desired
    }

    fn refuse(&mut self, key: ObjectKey, refusal: Refusal) {
        self.refused.entry(key).or_insert(refusal);
    }

    /// Returns the first of `all` and rejects the rest, because `up` runs only one.
    fn only<S>(&mut self, kind: Kind, all: Vec<Declared<S>>, what: &str) -> Option<Declared<S>> {
        let mut all = all.into_iter();
        let first = all.next()?;
        for other in all {
            let place = other.origin.at(&["metadata", "name"]);
            let message = format!(
                "vltava up runs one {what}, which is {}/{} at {}; remove this one, or run it in another vltava up",
                kind.name(),
                first.name,
                first.origin.at(&["metadata", "name"]),
            );
            let refusal = Refusal::new(place, message);
            if other.name == first.name {
                self.anonymous.push(refusal);
            } else {
                self.refuse(ObjectKey::new(kind, other.name), refusal);
            }
        }
        Some(first)
    }

    fn add_registry(&mut self, all: Vec<Declared<SchemaRegistrySpec>>, names: &mut References) {
        let Some(registry) = self.only(Kind::SchemaRegistry, all, "schema registry") else {
            return;
        };
        let place = registry.origin.at(&["spec", "clusterRef", "name"]);
        match names.cluster(&registry.spec.cluster_ref.name, place) {
            Ok(()) => self.registry = Some(registry),
            Err(refusal) => {
                self.refuse(ObjectKey::new(Kind::SchemaRegistry, registry.name), refusal);
            }
        }
    }

    fn add_topics(&mut self, topics: Vec<Declared<TopicSpec>>, names: &mut References) {
        let mut owners: BTreeMap<String, Place> = BTreeMap::new();
        for topic in topics {
            let key = ObjectKey::new(Kind::Topic, topic.name.clone());
            let place = topic.origin.at(&["metadata", "name"]);
            let reference = topic.origin.at(&["spec", "clusterRef", "name"]);
            let kafka_name = kafka_name_of(&topic).to_owned();
            let checked = twice(Kind::Topic, &topic, &self.topics)
                .and_then(|()| names.cluster(&topic.spec.cluster_ref.name, reference))
                .and_then(|()| match owners.get(&kafka_name) {
                    Some(first) => Err(Refusal::new(
                        place.clone(),
                        format!("topic '{kafka_name}' is already described at {first}; keep one of the two"),
                    )),
                    None => Ok(()),
                });
            match checked {
                Ok(()) => {
                    owners.insert(kafka_name, place);
                    self.topics.insert(topic.name.clone(), topic);
                }
                Err(refusal) => self.reject_twin(key, refusal),
            }
        }
    }

    fn add_connectors(&mut self, connectors: Vec<Declared<ConnectorSpec>>, names: &mut References) {
        for connector in connectors {
            let key = ObjectKey::new(Kind::Connector, connector.name.clone());
            let checked = twice(Kind::Connector, &connector, &self.connectors)
                .and_then(|()| names.of_connector(&connector));
            match checked {
                Ok(()) => {
                    self.connectors.insert(connector.name.clone(), connector);
                }
                Err(refusal) => self.reject_twin(key, refusal),
            }
        }
    }

    fn add_apps(&mut self, apps: Vec<Declared<StreamsAppSpec>>, names: &mut References) {
        for app in apps {
            let key = ObjectKey::new(Kind::StreamsApp, app.name.clone());
            let reference = app.origin.at(&["spec", "clusterRef", "name"]);
            let twin = self
                .apps
                .get(&app.name)
                .map(|first| first.declared.origin.at(&["metadata", "name"]));
            let checked = match twin {
                Some(first) => Err(said_twice(
                    Kind::StreamsApp,
                    &app.name,
                    app.origin.at(&["metadata", "name"]),
                    &first,
                )),
                None => names.cluster(&app.spec.cluster_ref.name, reference),
            };
            match checked.and_then(|()| streams_app::compile(app)) {
                Ok(app) => {
                    self.apps.insert(app.declared.name.clone(), app);
                }
                Err(refusal) => self.reject_twin(key, refusal),
            }
        }
    }

    /// Rejects a document. A valid document with the same name is unaffected.
    fn reject_twin(&mut self, key: ObjectKey, refusal: Refusal) {
        let taken = match key.kind {
            Kind::Topic => self.topics.contains_key(&key.name),
            Kind::Connector => self.connectors.contains_key(&key.name),
            Kind::StreamsApp => self.apps.contains_key(&key.name),
            _ => false,
        };
        if taken {
            self.anonymous.push(refusal);
        } else {
            self.refuse(key, refusal);
        }
    }
}
