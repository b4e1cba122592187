//! Finds the relation of each topic that a user may describe.
//!
//! The columns of a topic come from the first of these that exists: the view that writes it, its
//! registered schemas, and the declaration of an app that reads it. Any other topic has only the
//! columns of a record.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use client::{Client, ClientError, TopicQuery};
use futures_util::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use protocol::ErrorCode;
use security::acl::Operation;
use sql::Relation;
use sql_codec::{Registry, raw_relation, with_record_columns};
use sql_system::RelationKind;
use sql_types::{Error, Result, SqlState};

use crate::Definitions;

/// A session reuses the relation of a topic for this long, so that a key lookup needs no request.
/// Reading the records checks the user's permission again.
const CACHE_TTL: Duration = Duration::from_secs(1);
const MAX_CACHED: usize = 256;
/// The client retries for a minute, which is too long for an interactive query.
const METADATA_TIMEOUT: Duration = Duration::from_secs(10);
/// The topics whose schemas one listing requests concurrently.
const CONCURRENT_LOOKUPS: usize = 16;

/// A relation of the catalog, with its hidden record columns.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) relation: Relation,
    pub(crate) kind: RelationKind,
    /// Whether nothing describes the records.
    pub(crate) is_raw: bool,
    /// Whether such a topic is known to be compacted.
    pub(crate) is_compacted: bool,
}

impl Entry {
    /// Describes a source or a table.
    pub(crate) fn new(relation: Relation) -> Self {
        let is_table = relation.source().is_some_and(|source| source.primary_key.is_some());
        let kind = if is_table { RelationKind::Table } else { RelationKind::Source };
        Self { relation: with_record_columns(relation), kind, is_raw: false, is_compacted: false }
    }

    fn view(relation: Relation) -> Self {
        Self { kind: RelationKind::View, ..Self::new(relation) }
    }

    fn raw(topic: &str) -> Self {
        Self {
            relation: raw_relation(topic),
            kind: RelationKind::Source,
            is_raw: true,
            is_compacted: false,
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) enum Lookup {
    Found(Arc<Entry>),
    Missing,
    /// The user may not describe the topic. The broker does not tell whether it exists.
    Denied,
}

/// The topics as one user sees them.
#[derive(Debug)]
pub(crate) struct Topics {
    client: Client,
    registry: Option<Registry>,
    definitions: Definitions,
    cache: Mutex<HashMap<String, (Instant, Lookup)>>,
}

impl Topics {
    pub(crate) fn new(
        client: Client,
        registry: Option<Registry>,
        definitions: Definitions,
    ) -> Self {
        Self { client, registry, definitions, cache: Mutex::default() }
    }

    /// Returns the relation of a topic that was found recently.
    pub(crate) fn cached(&self, topic: &str) -> Option<Lookup> {
        let cache = self.cache.lock();
        let (time, lookup) = cache.get(topic)?;
        (time.elapsed() < CACHE_TTL).then(|| lookup.clone())
    }

    pub(crate) async fn find(&self, topic: &str) -> Result<Lookup> {
        let start = Instant::now();
        if let Some(absence) = self.absence(topic).await? {
            return Ok(absence);
        }
        let mut entry = self.describe(topic).await?;
        // It only causes a warning, so a failure must not fail the query.
        entry.is_compacted =
            entry.is_raw && metadata(self.is_compacted(topic)).await.unwrap_or(false);
        let lookup = Lookup::Found(Arc::new(entry));
        let mut cache = self.cache.lock();
        if cache.len() >= MAX_CACHED {
            cache.clear();
        }
        cache.insert(topic.to_owned(), (start, lookup.clone()));
        Ok(lookup)
    }

    /// Returns why the user cannot use a topic, or `None` if it exists for them.
    pub(crate) async fn absence(&self, topic: &str) -> Result<Option<Lookup>> {
        let admin = self.client.admin();
        let described = metadata(admin.query_topics(TopicQuery::by_names([topic]))).await?;
        let Some(description) = described.first() else { return Ok(Some(Lookup::Missing)) };
        Ok(match description.error.as_ref().map(|error| error.code) {
            Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => Some(Lookup::Denied),
            Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::INVALID_TOPIC_EXCEPTION) => {
                Some(Lookup::Missing)
            }
            _ => None,
        })
    }

    /// Returns the names of the topics that the user may describe, without Kafka's internal ones.
    pub(crate) async fn names(&self) -> Result<Vec<String>> {
        let topics = metadata(self.client.admin().list_topics()).await?;
        Ok(topics.into_iter().filter(|topic| !topic.is_internal).map(|topic| topic.name).collect())
    }

    /// Returns the relations of all topics that the user may describe.
    ///
    /// A schema that is unusable or that the user may not read fails only the queries of its topic.
    pub(crate) async fn list(&self) -> Result<Vec<Entry>> {
        let entries = stream::iter(self.names().await?).map(async |topic| {
            match self.describe(&topic).await {
                Err(error) if error.state() != SqlState::ConnectionFailure => {
                    Ok(Entry::raw(&topic))
                }
                entry => entry,
            }
        });
        entries.buffer_unordered(CONCURRENT_LOOKUPS).try_collect().await
    }

    /// Returns the relation that the registered schemas of a topic describe.
    pub(crate) async fn registered(&self, topic: &str) -> Result<Option<Relation>> {
        match &self.registry {
            Some(registry) => registry.relation(topic).await,
            None => Ok(None),
        }
    }

    /// Returns `false` if the user may not describe the topic's configs. That is checked first,
    /// because a denied request would fill the brokers' audit log.
    async fn is_compacted(&self, topic: &str) -> Result<bool, ClientError> {
        let admin = self.client.admin();
        let allowed = admin.authorized_topic_operations(TopicQuery::by_names([topic])).await?;
        if !allowed.values().flatten().any(|operation| *operation == Operation::DescribeConfigs) {
            return Ok(false);
        }
        let described = admin.describe_topic_configs(&[topic.to_owned()]).await?;
        let mut configs = described.into_iter().flat_map(|(_, configs)| configs).flatten();
        let policy = configs.find(|config| config.name == "cleanup.policy").and_then(|it| it.value);
        Ok(policy.is_some_and(|policy| policy.contains("compact")))
    }

    async fn describe(&self, topic: &str) -> Result<Entry> {
        if let Some(view) = self.definitions.view(topic) {
            return Ok(Entry::view(view));
        }
        let relation = self.registered(topic).await?.or_else(|| self.definitions.source(topic));
        Ok(relation.map_or_else(|| Entry::raw(topic), Entry::new))
    }
}

async fn metadata<T>(request: impl Future<Output = Result<T, ClientError>>) -> Result<T> {
    let (state, reason) = match tokio::time::timeout(METADATA_TIMEOUT, request).await {
        Ok(Ok(response)) => return Ok(response),
        Ok(Err(error)) if error.is_authentication() => {
            (SqlState::InvalidAuthorizationSpecification, error.to_string())
        }
        Ok(Err(error)) => (SqlState::ConnectionFailure, error.to_string()),
        Err(_) => {
            (SqlState::ConnectionFailure, format!("no broker responded in {METADATA_TIMEOUT:?}"))
        }
    };
    Err(Error::new(state, format!("cannot describe the cluster's topics: {reason}")))
}
