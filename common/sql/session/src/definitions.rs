//! The relations that the cluster's SQL apps declare.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::RwLock;
use sql::Relation;

/// The views and sources of SQL apps, by topic. Clones share them.
///
/// Each gets the name of its topic. An app therefore cannot give the name of one topic to another.
#[derive(Clone, Debug, Default)]
pub struct Definitions(Arc<RwLock<ByTopic>>);

/// `None` marks a topic that apps declare in different ways.
type Relations = HashMap<String, Option<Relation>>;

#[derive(Debug, Default)]
struct ByTopic {
    views: Relations,
    sources: Relations,
}

impl Definitions {
    /// Replaces all definitions. A topic whose definitions differ has none, because no choice
    /// between them is right for every user.
    pub fn replace(&self, views: Vec<Relation>, sources: Vec<Relation>) {
        *self.0.write() = ByTopic { views: by_topic(views), sources: by_topic(sources) };
    }

    pub(crate) fn view(&self, topic: &str) -> Option<Relation> {
        self.0.read().views.get(topic)?.clone()
    }

    pub(crate) fn source(&self, topic: &str) -> Option<Relation> {
        self.0.read().sources.get(topic)?.clone()
    }
}

fn by_topic(relations: Vec<Relation>) -> Relations {
    let mut by_topic = Relations::new();
    for relation in relations {
        let Some(name) = relation.source().map(|source| source.topic.name.clone()) else {
            continue;
        };
        let relation = Relation { name, ..relation.without_locations() };
        let entry = by_topic.entry(relation.name.clone()).or_insert_with(|| Some(relation.clone()));
        entry.take_if(|first| *first != relation);
    }
    by_topic
}
