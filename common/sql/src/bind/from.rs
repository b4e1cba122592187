//! The items of `FROM`.

use sql_expr::environment::{DATABASE, PUBLIC_SCHEMA};
use sql_expr::{Expr, SortKey};
use sql_types::{Error, Result, SqlState};
use sqlparser::ast;

use super::namespace::{self, Column, Namespace, PrimaryKey};
use super::scope::Clause;
use super::stage::Stage;
use super::{Binder, BoundQuery, Declared, reject_clauses};
use crate::plan::{JoinKind, Node};
use crate::relation::{Definition, Source};
use crate::syntax::{self, Name, TimeWindowCall};
use crate::{Plan, Relation};

/// The rows of an item, or of several joined ones, and the names for their columns.
pub(super) struct FromItem {
    pub(super) stage: Stage,
    pub(super) namespace: Namespace,
}

/// Returns the name of a relation. It can contain dots, as the name of a topic often does.
pub(crate) fn relation_name(name: &ast::ObjectName) -> String {
    match syntax::fold_parts(name).as_slice() {
        [schema, name] if schema == PUBLIC_SCHEMA => name.clone(),
        parts => parts.join("."),
    }
}

/// Returns the name of a relation or a function in `FROM` that has no alias.
pub(super) fn default_alias(name: &ast::ObjectName) -> Option<Name> {
    name.0.last()?.as_ident().map(Name::from)
}

impl Binder<'_> {
    pub(super) fn tables(&mut self, items: &[ast::TableWithJoins]) -> Result<FromItem> {
        let Some((first, others)) = items.split_first() else {
            return Ok(FromItem { stage: Stage::unit(), namespace: Namespace::default() });
        };
        let mut left = self.joined_tables(first, &Namespace::default())?;
        for item in others {
            let right = self.joined_tables(item, &left.namespace)?;
            let location = right.stage.plan.location;
            left.namespace.extend(right.namespace)?;
            let condition = Expr::boolean(true);
            self.join_items(&mut left.stage, JoinKind::Inner, right.stage, condition)
                .map_err(|error| error.at(location))?;
        }
        Ok(left)
    }

    /// Binds an item. If it is lateral, it sees the names of `preceding`.
    pub(super) fn table_factor(
        &mut self,
        factor: &ast::TableFactor,
        preceding: &Namespace,
    ) -> Result<FromItem> {
        use ast::TableFactor as F;
        match factor {
            F::Table {
                name,
                alias,
                args,
                with_hints,
                version,
                with_ordinality,
                partitions,
                json_path,
                sample,
                index_directives,
                // No table inherits from another, so `ONLY` changes nothing.
                inheritance: _,
            } => {
                let has_settings = args.as_ref().is_some_and(|args| args.settings.is_some());
                let has_hints = !with_hints.is_empty() || !index_directives.is_empty();
                // The join whose right side this is reads the version of a relation.
                let is_versioned_call = version.is_some() && args.is_some();
                reject_clauses(&[
                    (is_versioned_call, "FOR SYSTEM_TIME AS OF on a function", "name a table"),
                    (has_hints || has_settings, "a table hint", "remove it"),
                    (!partitions.is_empty(), "PARTITION", "filter on a column"),
                    (json_path.is_some(), "a path after a table", "use jsonb_array_elements()"),
                    (sample.is_some(), "TABLESAMPLE", "filter on a hash of a column"),
                    (
                        *with_ordinality && args.is_none(),
                        "this WITH ORDINALITY",
                        "use row_number()",
                    ),
                ])
                .and_then(|()| match args {
                    Some(args) => self.call_item(
                        name,
                        &args.args,
                        *with_ordinality,
                        alias.as_ref(),
                        preceding,
                    ),
                    None => self.relation_item(name, alias.as_ref()),
                })
                .map_err(|error| error.at(syntax::name_location(name)))
            }
            F::Function { lateral: _, name, args, with_ordinality, alias } => self
                .call_item(name, args, *with_ordinality, alias.as_ref(), preceding)
                .map_err(|error| error.at(syntax::name_location(name))),
            F::UNNEST {
                alias,
                array_exprs,
                with_offset,
                with_offset_alias: _,
                with_ordinality,
            } => {
                reject_clauses(&[(*with_offset, "WITH OFFSET", "use WITH ORDINALITY")])?;
                let name = ast::ObjectName::from(vec![ast::Ident::new("unnest")]);
                let args = array_exprs.iter().cloned().map(ast::FunctionArgExpr::Expr);
                let args: Vec<_> = args.map(ast::FunctionArg::Unnamed).collect();
                self.call_item(&name, &args, *with_ordinality, alias.as_ref(), preceding)
                    .map_err(|error| error.at(array_exprs.first().and_then(syntax::location)))
            }
            F::Derived { lateral, subquery, alias, sample } => {
                reject_clauses(&[(
                    sample.is_some(),
                    "TABLESAMPLE",
                    "filter on a hash of a column",
                )])?;
                let visible = if *lateral { preceding.clone() } else { Namespace::default() };
                let query =
                    self.in_clause(Clause::From, visible, |binder| binder.query(subquery))?;
                self.query_item(query, None, alias.as_ref())
            }
            F::NestedJoin { table_with_joins, alias } => {
                let mut item = self.joined_tables(table_with_joins, preceding)?;
                if let Some(alias) = alias {
                    let Namespace { mut columns, keys, .. } = item.namespace;
                    let name = self.name_item(&mut columns, None, Some(alias))?;
                    item.namespace = Namespace { keys, ..Namespace::of_table(name, columns) };
                }
                Ok(item)
            }
            F::TableFunction { expr, alias } => {
                let error = Error::unsupported("TABLE(..)", "call the function directly in FROM");
                let location = namespace::alias_location(alias.as_ref());
                Err(error.at(syntax::location(expr).or(location)))
            }
            F::MatchRecognize { .. } => {
                Err(Error::unsupported("MATCH_RECOGNIZE", "use lag() and lead(), or a join"))
            }
            F::Pivot { .. } => Err(Error::unsupported("PIVOT", "use aggregates with FILTER")),
            F::Unpivot { .. } | F::UnpivotExpr { .. } => {
                Err(Error::unsupported("UNPIVOT", "join with LATERAL (VALUES ..)"))
            }
            F::JsonTable { .. } | F::OpenJsonTable { .. } => {
                Err(Error::unsupported("JSON_TABLE", "use jsonb_array_elements()"))
            }
            F::XmlTable { .. } | F::SemanticView { .. } => {
                Err(Error::unsupported("this item of FROM", "use a relation or a subquery"))
            }
        }
    }

    fn call_item(
        &mut self,
        name: &ast::ObjectName,
        args: &[ast::FunctionArg],
        has_ordinality: bool,
        alias: Option<&ast::TableAlias>,
        preceding: &Namespace,
    ) -> Result<FromItem> {
        if let Some(call) = TimeWindowCall::recognize(name, args)? {
            reject_clauses(&[(has_ordinality, "this WITH ORDINALITY", "use row_number()")])?;
            return self.time_window(&call, alias);
        }
        // The arguments of a function are lateral, with or without the keyword.
        self.in_clause(Clause::From, preceding.clone(), |binder| {
            binder.table_function(name, args, has_ordinality, alias)
        })
    }

    fn relation_item(
        &mut self,
        name: &ast::ObjectName,
        alias: Option<&ast::TableAlias>,
    ) -> Result<FromItem> {
        let query = self.relation(name)?;
        let key = match &query.plan.node {
            Node::Scan { relation, .. } => primary_key(relation).map(<[usize]>::to_vec),
            _ => None,
        };
        let mut item = self.query_item(query, default_alias(name), alias)?;
        if let Some(key) = key {
            let columns = item.stage.ids.clone();
            let key = key.iter().map(|&index| columns[index]).collect();
            item.namespace.keys.push(PrimaryKey { key, columns });
        }
        Ok(item)
    }

    /// Reads a common table expression, a declared relation or a topic.
    pub(super) fn relation(&mut self, name: &ast::ObjectName) -> Result<BoundQuery> {
        let location = syntax::name_location(name);
        let text = self.resolve_name(name).map_err(|error| error.at(location))?;
        if name.0.len() == 1
            && let Some(query) = self.cte(&text)?
        {
            return Ok(query);
        }
        let mut query = self.read(&text).map_err(|error| error.at(location))?;
        query.plan.location = query.plan.location.or(location);
        Ok(query)
    }

    /// Returns the name of a relation without the database, unless a topic's name starts with that.
    fn resolve_name(&mut self, name: &ast::ObjectName) -> Result<String> {
        let text = relation_name(name);
        match syntax::fold_parts(name).as_slice() {
            [database, schema, _]
                if database == DATABASE
                    && [PUBLIC_SCHEMA, syntax::BUILTIN_SCHEMA, "information_schema"]
                        .contains(&schema.as_str())
                    && self.relations.resolve(&text)?.is_none() =>
            {
                self.resolve_name(&ast::ObjectName(name.0[1..].to_vec()))
            }
            [schema, _] if schema == PUBLIC_SCHEMA && self.is_system_table(&text)? => {
                let message = format!("relation \"{schema}.{text}\" does not exist");
                let hint =
                    "a topic with the name of a system table needs CREATE SOURCE with another name";
                Err(Error::new(SqlState::UndefinedTable, message).with_hint(hint))
            }
            _ => Ok(text),
        }
    }

    fn is_system_table(&mut self, name: &str) -> Result<bool> {
        let declared = self.relations.resolve(name)?;
        Ok(matches!(declared, Some(Declared::Topic(it)) if it.definition == Definition::System))
    }

    /// Reads a declared relation or a topic.
    pub(crate) fn read(&mut self, name: &str) -> Result<BoundQuery> {
        match self.relations.resolve(name)? {
            Some(Declared::Relation(relation) | Declared::Topic(relation)) => {
                let width = relation.visible_columns().len();
                let hidden = relation.columns.len() - width;
                Ok(BoundQuery { width, hidden, ..BoundQuery::new(Plan::scan(relation)) })
            }
            Some(Declared::Inlined(query)) => self.inline(&query),
            Some(Declared::Sink(_)) => {
                let error = Error::new(SqlState::WrongObjectType, format!("\"{name}\" is a sink"));
                Err(error.with_hint("create a materialized view, and read that"))
            }
            None => Err(self.relations.undefined(name, self.cte_names())),
        }
    }

    pub(super) fn query_item(
        &mut self,
        query: BoundQuery,
        name: Option<Name>,
        alias: Option<&ast::TableAlias>,
    ) -> Result<FromItem> {
        let columns = (0..query.width + query.hidden).map(|position| Column {
            is_hidden: position >= query.width,
            ..plan_column(&query.plan, position)
        });
        let columns = columns.collect();
        self.item(query.plan, columns, &query.order, name, alias)
    }

    /// Gives IDs to the columns of `plan`. The expressions of `columns` refer to their positions.
    pub(super) fn item(
        &mut self,
        plan: Plan,
        mut columns: Vec<Column>,
        order: &[SortKey],
        name: Option<Name>,
        alias: Option<&ast::TableAlias>,
    ) -> Result<FromItem> {
        self.budget.spend(plan.width())?;
        let name = self.name_item(&mut columns, name, alias)?;
        let mut fields = plan.columns.clone();
        for column in &columns {
            if let Some(position) = column.expr.as_column() {
                fields[position] = column.field.clone();
            }
        }
        let level = self.level();
        let relation = name.as_ref().map(|name| name.text.as_str());
        let ids: Vec<_> =
            fields.into_iter().map(|field| self.columns.add_from(field, level, relation)).collect();
        for column in &mut columns {
            column.expr.remap_columns(&|position| ids[position]);
        }
        let order = order.iter().map(|key| (self.columns.expr(ids[key.column]), key.order));
        let order = order.collect();
        let stage = Stage { order, ..Stage::new(plan, ids) };
        Ok(FromItem { stage, namespace: Namespace::of_table(name, columns) })
    }

    /// Applies an alias, and returns the name by which the item is known.
    fn name_item(
        &mut self,
        columns: &mut [Column],
        name: Option<Name>,
        alias: Option<&ast::TableAlias>,
    ) -> Result<Option<Name>> {
        let visible = columns.iter_mut().filter(|column| !column.is_hidden);
        let fields = visible.map(|column| &mut column.field).collect();
        let alias = alias.map(|alias| namespace::apply_alias(alias, fields)).transpose()?;
        self.block.table_names.extend(name.iter().chain(&alias).map(|name| name.text.clone()));
        Ok(alias.or(name))
    }
}

/// Returns a column of `plan`, by its position.
pub(super) fn plan_column(plan: &Plan, position: usize) -> Column {
    Column::new(plan.columns[position].clone(), plan.column(position))
}

fn primary_key(relation: &Relation) -> Option<&[usize]> {
    match &relation.definition {
        Definition::Source(Source { primary_key, .. }) => primary_key.as_deref(),
        Definition::View(_) | Definition::System => None,
    }
}
