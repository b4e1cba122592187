//! `CREATE VIEW`, `CREATE MATERIALIZED VIEW` and `CREATE SINK`.

use std::collections::HashSet;
use std::rc::Rc;
use std::sync::Arc;

use sql_types::{Error, Result, SqlState};

use super::topic::TopicSettings;
use super::{Compiler, Sink, duplicate_column, invalid_definition, key_indexes};
use crate::bind::{BoundQuery, Declared, find_volatile};
use crate::plan::Node;
use crate::relation::{Definition, TopicOption, View};
use crate::syntax::{self, CreateSink, CreateView, Name, SinkInput};
use crate::{Plan, Relation};

/// The length of a chain of materialized views, each of which reads the previous one.
const MAX_VIEW_DEPTH: usize = 32;

impl Compiler<'_> {
    pub(super) fn create_view(&mut self, statement: &CreateView) -> Result<()> {
        let CreateView { name, is_materialized, columns, options, query, emits_on_close } =
            statement;
        let mut query = self.binder.statement(query)?;
        if let Some(extra) = columns.get(query.columns().len()) {
            let error = syntax::syntax_error("the view has more column names than columns");
            return Err(error.at(extra.location));
        }
        for (field, column) in query.columns_mut().iter_mut().zip(columns) {
            field.name.clone_from(&column.text);
        }
        if !is_materialized {
            if *emits_on_close || !options.is_empty() {
                let feature = "WITH or EMIT in a plain view";
                return Err(Error::unsupported(feature, "use CREATE MATERIALIZED VIEW"));
            }
            check_column_names(&query)?;
            return self.binder.relations.declare(name, Declared::Inlined(Rc::new(query)));
        }
        let view = self.materialize(name, query, *emits_on_close)?;
        self.binder.relations.declare(name, Declared::Relation(Arc::clone(&view)))?;
        self.add_sink(name, view, TopicSettings::new(name, options, None)?)
    }

    pub(super) fn create_sink(&mut self, statement: &CreateSink) -> Result<()> {
        let CreateSink { name, input, emits_on_close, encoding } = statement;
        let query = match input {
            SinkInput::Query(query) => self.binder.statement(query)?,
            SinkInput::Relation(input) => {
                self.binder.read(&input.text).map_err(|error| error.at(input.location))?
            }
        };
        let existing = match input {
            SinkInput::Relation(input) if !emits_on_close => self.materialized_view(&input.text)?,
            _ => None,
        };
        let (view, own_view) = match existing {
            Some(view) => (view, None),
            None => {
                let view = self.materialize(name, query, *emits_on_close)?;
                (Arc::clone(&view), Some(view))
            }
        };
        self.binder.relations.declare(name, Declared::Sink(own_view))?;
        self.add_sink(name, view, TopicSettings::new(name, &encoding.options, encoding.format)?)
    }

    fn materialized_view(&mut self, name: &str) -> Result<Option<Arc<Relation>>> {
        Ok(match self.binder.relations.resolve(name)? {
            Some(Declared::Relation(view)) if matches!(view.definition, Definition::View(_)) => {
                Some(view)
            }
            _ => None,
        })
    }

    /// Plans a view. It is a bag of rows, so an `ORDER BY` only decides which rows a `LIMIT` keeps.
    fn materialize(
        &mut self,
        name: &Name,
        query: BoundQuery,
        emits_on_close: bool,
    ) -> Result<Arc<Relation>> {
        check_column_names(&query)?;
        if query.columns().is_empty() {
            return Err(invalid_definition("a materialized view must have at least one column"));
        }
        let plan = query.unordered();
        if let Some(operator) = find_volatile(&plan) {
            let alternative = "compute the value in the producer, or derive it from a column; a \
                               view must be able to reproduce a row to retract it";
            let error = Error::unsupported("a volatile function in a view", alternative);
            return Err(error.at(operator.location));
        }
        if plan.any(&mut |operator| matches!(operator.node, Node::Recursive(_))) {
            let feature = "a recursive query in a materialized view";
            return Err(Error::unsupported(feature, "join once for each level").at(plan.location));
        }
        self.record_depth(name, &plan)?;
        let plan = self.binder.finish(plan)?;
        Ok(Arc::new(Relation {
            name: name.text.clone(),
            columns: plan.columns.clone(),
            hidden_columns: 0,
            definition: Definition::View(View { plan, emits_on_close }),
            location: name.location,
        }))
    }

    fn record_depth(&mut self, name: &Name, plan: &Plan) -> Result<()> {
        let mut depth = 1;
        plan.any(&mut |operator| {
            if let Node::Scan { relation, .. } = &operator.node
                && let Some(input_depth) = self.view_depths.get(&relation.name)
            {
                depth = depth.max(input_depth + 1);
            }
            false
        });
        if depth > MAX_VIEW_DEPTH {
            let message = format!("more than {MAX_VIEW_DEPTH} materialized views form a chain");
            let error = Error::new(SqlState::StatementTooComplex, message);
            return Err(error.with_hint("use plain views for intermediate results"));
        }
        self.view_depths.insert(name.text.clone(), depth);
        Ok(())
    }

    fn add_sink(
        &mut self,
        name: &Name,
        view: Arc<Relation>,
        mut settings: TopicSettings,
    ) -> Result<()> {
        let key = settings.take("primary_key");
        let primary_key =
            key.map(|key| key_indexes(&view.columns, &key_names(&key))).transpose()?;
        let topic = settings.into_topic(None);
        let location = name.location;
        self.sinks.push(Sink { name: name.text.clone(), view, topic, primary_key, location });
        Ok(())
    }
}

/// Splits `primary_key = 'a, "B"'` into names, which are folded like identifiers.
fn key_names(option: &TopicOption) -> Vec<Name> {
    let names = option.value.split(',').map(str::trim).map(|name| {
        let quoted = name.strip_prefix('"').and_then(|name| name.strip_suffix('"'));
        let text = quoted.map_or_else(|| name.to_ascii_lowercase(), str::to_owned);
        Name { text, location: option.location }
    });
    names.collect()
}

fn check_column_names(query: &BoundQuery) -> Result<()> {
    let mut names = HashSet::new();
    match query.columns().iter().find(|column| !names.insert(&column.name)) {
        Some(column) => Err(duplicate_column(&column.name).with_hint("rename one with AS")),
        None => Ok(()),
    }
}
