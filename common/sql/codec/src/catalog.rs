//! Describes topics by the latest schemas of the subjects `TOPIC-key` and `TOPIC-value`.
//!
//! A topic is a table if it has change events, or if its records are named `NAME.Key` and
//! `NAME.Value`. Change data capture names unwrapped rows so, and so does the sink of an updating
//! view. Any other topic is append-only, because a key alone does not say that rows are replaced.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;

use connect_api::Schema;
use connect_api::logical::VIEW_NAMESPACE;
use connect_formats::registry::RegistryError;
use parking_lot::Mutex;
use sql::relation::{Definition, Envelope, Format, Inferred, Origin, Source, Topic};
use sql::{Catalog, Relation};
use sql_expr::user::UserFunction;
use sql_types::{Error, Field, Result, SqlState, Type};

use super::connect::{column_of, difference, fields};
use super::registry::{Registry, WriterSchema};

/// The number of topics that one text can look up.
const MAX_TOPICS: usize = 256;
const UNAUTHORIZED: u16 = 401;
const FORBIDDEN: u16 = 403;
const NOT_FOUND: u16 = 404;

/// The relations of the topics whose schemas have been loaded. It has no functions.
#[derive(Clone, Debug, Default)]
pub struct RegistryCatalog {
    topics: BTreeMap<String, Result<Option<Relation>>>,
    /// The topics that the planner asked for before they were loaded. Clones share it.
    requested: Arc<Mutex<BTreeSet<String>>>,
}

impl RegistryCatalog {
    /// Loads the topics that `plan` looks up.
    ///
    /// The planner cannot wait, and stops at the first topic that it does not find. So `plan` is
    /// repeated until it asks for no new topic.
    ///
    /// # Errors
    ///
    /// If the registry is unavailable or denies access. An unusable schema is instead an error of
    /// the statement that reads its topic.
    pub async fn load(
        registry: &Registry,
        mut plan: impl FnMut(&Self),
    ) -> Result<Self, RegistryError> {
        let mut catalog = Self::default();
        loop {
            plan(&catalog);
            let requested = mem::take(&mut *catalog.requested.lock());
            if requested.is_empty() {
                return Ok(catalog);
            }
            if catalog.topics.len() + requested.len() > MAX_TOPICS {
                let reason =
                    format!("more than {MAX_TOPICS} topics are read without a declaration");
                return Err(RegistryError::Unusable(reason));
            }
            for topic in requested {
                let relation = match fetch(registry, &topic).await {
                    Err(RegistryError::Unusable(reason)) => Err(unusable(&topic, &reason)),
                    fetched => Ok(fetched?),
                };
                catalog.topics.insert(topic, relation);
            }
        }
    }
}

impl Catalog for RegistryCatalog {
    fn topic(&self, name: &str) -> Result<Option<Relation>> {
        self.topics.get(name).cloned().unwrap_or_else(|| {
            self.requested.lock().insert(name.to_owned());
            Ok(None)
        })
    }

    fn function(&self, _name: &str) -> Option<Arc<UserFunction>> {
        None
    }

    fn names(&self) -> Vec<String> {
        let found = self.topics.iter().filter(|(_, relation)| matches!(relation, Ok(Some(_))));
        found.map(|(name, _)| name.clone()).collect()
    }
}

async fn fetch(registry: &Registry, topic: &str) -> Result<Option<Relation>, RegistryError> {
    let schemas = latest_of_topic(registry, topic).await?;
    Ok(schemas.map(|(key, value)| describe(topic, key.as_ref(), &value)))
}

/// Like [`fetch`], and recognizes the topic of a view by the name of its schema.
pub(super) async fn fetch_for_query(
    registry: &Registry,
    topic: &str,
) -> Result<Option<Relation>, RegistryError> {
    let Some((key, value)) = latest_of_topic(registry, topic).await? else { return Ok(None) };
    let mut relation = describe(topic, key.as_ref(), &value);
    if let Definition::Source(source) = &mut relation.definition {
        source.is_view = value.schema.name().is_some_and(|name| name.starts_with(VIEW_NAMESPACE));
    }
    Ok(Some(relation))
}

/// Returns the schemas of the key and of the value.
async fn latest_of_topic(
    registry: &Registry,
    topic: &str,
) -> Result<Option<(Option<Latest>, Latest)>, RegistryError> {
    let Some(value) = latest(registry, &format!("{topic}-value")).await? else { return Ok(None) };
    Ok(Some((latest(registry, &format!("{topic}-key")).await?, value)))
}

/// The latest version of a subject.
struct Latest {
    id: i32,
    /// The highest id of the recent versions, including deleted ones.
    highest_id: i32,
    format: Format,
    schema: Schema,
}

async fn latest(registry: &Registry, subject: &str) -> Result<Option<Latest>, RegistryError> {
    let (id, registered) = match registry.client().latest(subject).await {
        Err(RegistryError::Refused { status: NOT_FOUND, .. }) => return Ok(None),
        response => response?,
    };
    // Without these ids, a record whose schema was rolled back only stops its reader.
    let recent = registry.client().recent_ids(subject, registered.version).await;
    let recent = recent.inspect_err(|error| {
        tracing::warn!(subject, %error, "cannot check the subject for a rolled-back version");
    });
    let highest_id = recent.into_iter().flatten().fold(id, i32::max);
    let described = WriterSchema::new(&registered)
        .and_then(|it| Ok(Latest { id, highest_id, format: it.format, schema: it.schema? }));
    described.map(Some).map_err(|error| RegistryError::Unusable(error.to_string()))
}

pub(super) fn lookup_error(topic: &str, error: &RegistryError) -> Error {
    match error {
        RegistryError::Unusable(reason) => unusable(topic, reason),
        RegistryError::Refused { status: UNAUTHORIZED | FORBIDDEN, .. } => {
            let message = format!("permission denied for the schemas of topic \"{topic}\"");
            Error::new(SqlState::InsufficientPrivilege, message)
        }
        RegistryError::Refused { .. } | RegistryError::Unavailable { .. } => {
            let message = format!("cannot look up the schemas of topic \"{topic}\": {error}");
            let is_down = error.is_retriable();
            Error::new(
                if is_down { SqlState::ConnectionFailure } else { SqlState::IoError },
                message,
            )
        }
    }
}

fn unusable(topic: &str, reason: &str) -> Error {
    let message = format!("cannot derive columns from the schema of topic \"{topic}\": {reason}");
    let error = Error::new(SqlState::FeatureNotSupported, message);
    error.with_hint("declare the columns with CREATE SOURCE or CREATE TABLE")
}

fn describe(name: &str, key: Option<&Latest>, value: &Latest) -> Relation {
    let changed_row = changed_row(&value.schema);
    let envelope = if changed_row.is_some() { Envelope::Debezium } else { Envelope::None };
    let is_table =
        changed_row.is_some() || key.is_some_and(|key| is_row(&key.schema, &value.schema));

    let mut columns = columns_of(changed_row.unwrap_or(&value.schema), "value", Origin::Value);
    let inferred_value = Some(inferred(value, &columns));
    let mut inferred_key = None;
    let mut primary_key = None;
    if let Some(key) = key {
        let key_columns = columns_of(&key.schema, "_key", Origin::Key);
        inferred_key = Some(inferred(key, &key_columns));
        let mut indexes = Vec::new();
        for (field, origin) in key_columns {
            let index = columns.iter().position(|(column, _)| column.name == field.name);
            indexes.push(index.unwrap_or(columns.len()));
            if index.is_none() {
                columns.push((field, origin));
            }
        }
        primary_key = is_table.then_some(indexes);
    }

    let (columns, origins) = columns.into_iter().unzip();
    let mut not_null = primary_key.clone().unwrap_or_default();
    not_null.sort_unstable();
    let topic = Topic {
        name: name.to_owned(),
        key_format: key.map(|key| key.format),
        value_format: Some(value.format),
        envelope,
        options: Vec::new(),
    };
    let source = Source {
        topic,
        origins,
        not_null,
        primary_key,
        watermark: None,
        inferred_key,
        inferred_value,
        zone: None,
        is_view: false,
    };
    let definition = Definition::Source(source);
    Relation { name: name.to_owned(), columns, hidden_columns: 0, definition, location: None }
}

fn inferred(latest: &Latest, columns: &[(Field, Origin)]) -> Inferred {
    let columns = columns.iter().map(|(column, _)| column.clone()).collect();
    let row = changed_row(&latest.schema).unwrap_or(&latest.schema);
    let differences = fields(row)
        .filter_map(|(_, field)| Some((field.name.to_string(), difference(&field.schema)?)))
        .collect();
    Inferred { schema_id: latest.id, highest_id: latest.highest_id, columns, differences }
}

/// Returns the fields of a record, or else one column with this name and origin.
fn columns_of(schema: &Schema, name: &str, origin: Origin) -> Vec<(Field, Origin)> {
    let whole = column_of(name, schema);
    match &whole.ty {
        Type::Record(fields) => fields.iter().map(|field| (field.clone(), Origin::Field)).collect(),
        _ => vec![(whole, origin)],
    }
}

/// Returns the schema of the row, if `value` describes change events.
pub(super) fn changed_row(value: &Schema) -> Option<&Schema> {
    let (_, after) = value.field("after")?;
    let is_event = ["before", "op", "source"].into_iter().all(|name| value.field(name).is_some());
    (is_event && !after.fields().is_empty()).then_some(after)
}

fn is_row(key: &Schema, value: &Schema) -> bool {
    let table = key.name().and_then(|name| name.strip_suffix(".Key"));
    table.is_some() && table == value.name().and_then(|name| name.strip_suffix(".Value"))
}
