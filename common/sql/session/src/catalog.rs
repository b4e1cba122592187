//! The relations that one statement can read. Its methods block.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use sql::{Catalog, Relation};
use sql_expr::user::UserFunction;
use sql_scan::Interrupt;
use sql_system::{RelationInfo, Server, SystemCatalog};
use sql_types::{Error, Result, SqlState};
use tokio::runtime::Handle;

use crate::settings::Settings;
use crate::topics::{Entry, Lookup, Topics};

/// The relations of a session's `CREATE` statements, by name.
pub(crate) type Declarations = BTreeMap<String, Arc<Entry>>;

/// Resolves a name to a system catalog, a declaration of the session, or a topic, in this order.
pub(crate) struct StatementCatalog {
    pub(crate) user: Arc<str>,
    pub(crate) settings: Arc<Settings>,
    pub(crate) declarations: Arc<Declarations>,
    pub(crate) topics: Arc<Topics>,
    pub(crate) interrupt: Interrupt,
    pub(crate) runtime: Handle,
    pub(crate) seen: Seen,
}

/// The lookups of the statement so far.
#[derive(Default)]
pub(crate) struct Seen {
    lookups: Mutex<Vec<(String, Lookup)>>,
    listing: OnceLock<Result<Arc<[RelationInfo]>>>,
}

impl StatementCatalog {
    pub(crate) fn find(&self, name: &str) -> Result<Lookup> {
        let declared = self.declarations.get(name).cloned().map(Lookup::Found);
        let lookup = match declared.or_else(|| self.topics.cached(name)) {
            Some(lookup) => lookup,
            None => self.wait(self.topics.find(name))?,
        };
        self.seen.lookups.lock().push((name.to_owned(), lookup.clone()));
        Ok(lookup)
    }

    /// Returns the relations that the statement has found.
    pub(crate) fn found(&self) -> Vec<Arc<Entry>> {
        let lookups = self.seen.lookups.lock();
        let found = lookups.iter().filter_map(|(_, lookup)| match lookup {
            Lookup::Found(entry) => Some(Arc::clone(entry)),
            Lookup::Missing | Lookup::Denied => None,
        });
        found.collect()
    }

    /// Warns about the topics that probably hold a table, and are read as its changes.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = String> {
        self.found().into_iter().filter(|entry| entry.is_compacted).map(|entry| {
            format!(
                "topic \"{}\" is compacted and has no declaration, so each record is a row, even \
                 if a later one replaces it; for its current rows, declare it with CREATE TABLE \
                 and a PRIMARY KEY, or start Vltava with the --resources of its app",
                entry.relation.name
            )
        })
    }

    /// Fails unless the user may describe an existing topic with this name.
    pub(crate) fn check_topic(&self, topic: &str) -> Result<()> {
        match self.wait(self.topics.absence(topic))? {
            None => Ok(()),
            Some(Lookup::Denied) => Err(Error::topic_denied(topic)),
            Some(_) => {
                let message = format!("topic \"{topic}\" does not exist");
                Err(Error::new(SqlState::UndefinedTable, message)
                    .with_hint("name an existing topic with WITH (topic = '..')"))
            }
        }
    }

    /// Adds the cause or a hint to an error of the planner.
    pub(crate) fn explain(&self, error: Error) -> Error {
        match error.state() {
            SqlState::UndefinedTable => match self.seen.lookups.lock().last() {
                Some((name, Lookup::Denied)) => Error::topic_denied(name).at(error.location()),
                Some((_, Lookup::Missing)) if !has_suggestion(&error) => {
                    error.with_hint("SHOW TABLES lists the topics; quote a name that has capitals")
                }
                _ => error,
            },
            SqlState::UndefinedColumn => match self.found().iter().find(|entry| entry.is_raw) {
                Some(entry) => error.with_hint(format!(
                    "topic \"{}\" has no schema, so read a field as _value->>'name', or declare \
                     the columns with CREATE SOURCE",
                    entry.relation.name
                )),
                None => error,
            },
            SqlState::SyntaxError if error.message().ends_with("found \"-\"") => {
                error.with_hint("quote a name that has a hyphen, as in \"page-views\"")
            }
            _ => error,
        }
    }

    fn wait<T>(&self, request: impl Future<Output = Result<T>>) -> Result<T> {
        self.interrupt.wait(&self.runtime, request)
    }

    fn list(&self) -> Result<Arc<[RelationInfo]>> {
        let topics = self.wait(self.topics.list())?;
        let mut entries: BTreeMap<_, _> =
            topics.iter().map(|entry| (&entry.relation.name, entry)).collect();
        entries.extend(self.declarations.iter().map(|(name, entry)| (name, &**entry)));
        Ok(entries.into_values().map(describe).collect())
    }
}

impl Catalog for StatementCatalog {
    fn topic(&self, name: &str) -> Result<Option<Relation>> {
        if let Some(relation) = SystemCatalog::relation(name) {
            return Ok(Some(relation));
        }
        Ok(match self.find(name)? {
            Lookup::Found(entry) => Some(entry.relation.clone()),
            Lookup::Missing | Lookup::Denied => None,
        })
    }

    fn function(&self, _name: &str) -> Option<Arc<UserFunction>> {
        None
    }

    /// The names only improve an error, so a failure to list them is not reported.
    fn names(&self) -> Vec<String> {
        let mut names = self.wait(self.topics.names()).unwrap_or_default();
        names.extend(self.declarations.keys().cloned());
        names
    }
}

impl Server for StatementCatalog {
    fn user(&self) -> &str {
        &self.user
    }

    fn settings(&self) -> Vec<(String, String)> {
        self.settings.all().into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }

    fn relations(&self) -> Result<Arc<[RelationInfo]>> {
        self.seen.listing.get_or_init(|| self.list()).clone()
    }
}

/// The catalog that an app has: only the topics with registered schemas.
pub(crate) struct Registered<'a>(pub(crate) &'a StatementCatalog);

impl Catalog for Registered<'_> {
    fn topic(&self, name: &str) -> Result<Option<Relation>> {
        self.0.check_topic(name)?;
        self.0.wait(self.0.topics.registered(name))
    }

    fn function(&self, _name: &str) -> Option<Arc<UserFunction>> {
        None
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}

fn describe(Entry { relation, kind, .. }: &Entry) -> RelationInfo {
    let visible = relation.visible_columns().len();
    let source = relation.source();
    let not_null = source.iter().flat_map(|source| &source.not_null).copied();
    let primary_key = source.and_then(|source| source.primary_key.clone());
    RelationInfo {
        name: relation.name.clone(),
        kind: *kind,
        columns: relation.visible_columns().to_vec(),
        not_null: not_null.filter(|column| *column < visible).collect(),
        primary_key: primary_key.filter(|key| key.iter().all(|column| *column < visible)),
    }
}

fn has_suggestion(error: &Error) -> bool {
    error.hint().is_some_and(|hint| hint.starts_with("did you mean"))
}
