//! The relations that a text declares, and the topics that it reads without a declaration.

use std::rc::Rc;
use std::sync::Arc;

use indexmap::IndexMap;
use sql_types::{Error, Result, SqlState};

use super::BoundQuery;
use super::expr::did_you_mean;
use crate::syntax::Name;
use crate::{Catalog, Relation};

pub(crate) struct Relations<'a> {
    pub(crate) catalog: &'a dyn Catalog,
    /// In the order of declaration, or of first use.
    declared: IndexMap<String, Declared>,
}

#[derive(Clone)]
pub(crate) enum Declared {
    /// A source or a materialized view.
    Relation(Arc<Relation>),
    /// A topic of the catalog that a statement has read.
    Topic(Arc<Relation>),
    /// A plain view.
    Inlined(Rc<BoundQuery>),
    /// A sink, with the view that exists only for it.
    Sink(Option<Arc<Relation>>),
}

impl<'a> Relations<'a> {
    pub(super) fn new(catalog: &'a dyn Catalog) -> Self {
        Self { catalog, declared: IndexMap::new() }
    }

    pub(crate) fn declare(&mut self, name: &Name, declared: Declared) -> Result<()> {
        let Name { text, location } = name;
        let Some(existing) = self.declared.get(text) else {
            self.declared.insert(text.clone(), declared);
            return Ok(());
        };
        let error =
            Error::new(SqlState::DuplicateTable, format!("relation \"{text}\" already exists"));
        let hint = match existing {
            Declared::Topic(_) => "it is a topic that is already read; declare it before its use",
            _ => "choose another name",
        };
        Err(error.with_hint(hint).at(*location))
    }

    /// Returns the declaration of `name`, or else the topic with that name.
    pub(crate) fn resolve(&mut self, name: &str) -> Result<Option<Declared>> {
        if let Some(declared) = self.declared.get(name) {
            return Ok(Some(declared.clone()));
        }
        let Some(relation) = self.catalog.topic(name)? else { return Ok(None) };
        let declared = Declared::Topic(Arc::new(relation));
        self.declared.insert(name.to_owned(), declared.clone());
        Ok(Some(declared))
    }

    /// Returns the error for a name that is neither a relation nor one of `local_names`.
    pub(crate) fn undefined(&self, name: &str, local_names: Vec<String>) -> Error {
        let message = format!("relation \"{name}\" does not exist");
        let error = Error::new(SqlState::UndefinedTable, message)
            .with_hint("declare it first with CREATE SOURCE, or register a schema for its topic");
        let declared = self.declared.keys().cloned();
        let names = local_names.into_iter().chain(declared).chain(self.catalog.names());
        did_you_mean(error, name, names.filter(|other| other != name))
    }

    /// Returns the sources and materialized views, each after those that it reads.
    pub(crate) fn stored(&self) -> Vec<Arc<Relation>> {
        let relations = self.declared.values().filter_map(|declared| match declared {
            Declared::Relation(relation) | Declared::Topic(relation) => Some(relation),
            Declared::Sink(view) => view.as_ref(),
            Declared::Inlined(_) => None,
        });
        relations.cloned().collect()
    }
}
