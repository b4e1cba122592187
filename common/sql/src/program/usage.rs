//! Finds the topics of a program from its syntax alone.
//!
//! The operator grants access to these topics before any schema is known. The search covers the
//! syntax that the binder accepts, and the parser's limits bound its recursion.

use std::collections::{BTreeSet, HashSet};

use sql_types::Result;
use sqlparser::ast;

use super::topic::{TopicSettings, check_name};
use crate::bind::relation_name;
use crate::relation::TopicOption;
use crate::syntax::{self, Name, SinkInput, StatementKind, TimeWindowCall, TimeWindowInput};

/// The topics that the statements of an app name. Each is a valid topic name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicUsage {
    pub inputs: BTreeSet<String>,
    pub outputs: BTreeSet<String>,
    /// The inputs whose columns come from the [`Catalog`](crate::Catalog).
    pub registered: BTreeSet<String>,
}

impl TopicUsage {
    /// Parses `text`, without resolving columns or checking types.
    ///
    /// # Errors
    ///
    /// If the text has a syntax error or an invalid topic name.
    pub fn of(text: &str) -> Result<Self> {
        let mut finder = Finder::default();
        for statement in syntax::parse(text)? {
            finder.statement(&statement.kind).map_err(|error| error.at(statement.location))?;
        }
        Ok(finder.usage)
    }
}

#[derive(Default)]
struct Finder {
    usage: TopicUsage,
    declared: HashSet<String>,
    /// The common table expressions in scope.
    ctes: Vec<String>,
}

impl Finder {
    fn statement(&mut self, statement: &StatementKind) -> Result<()> {
        let name = match statement {
            StatementKind::CreateSource(source) => {
                let topic = topic_name(&source.name, &source.encoding.options)?;
                if source.wildcard.is_some() {
                    self.usage.registered.insert(topic.clone());
                }
                self.usage.inputs.insert(topic);
                &source.name
            }
            StatementKind::CreateView(view) => {
                self.query(&view.query)?;
                if view.is_materialized {
                    self.usage.outputs.insert(topic_name(&view.name, &view.options)?);
                }
                &view.name
            }
            StatementKind::CreateSink(sink) => {
                match &sink.input {
                    SinkInput::Relation(input) => self.read(input.text.clone())?,
                    SinkInput::Query(query) => self.query(query)?,
                }
                self.usage.outputs.insert(topic_name(&sink.name, &sink.encoding.options)?);
                &sink.name
            }
            StatementKind::Query(query) | StatementKind::Explain(query) => {
                return self.query(query);
            }
            StatementKind::SetTimeZone(_) => return Ok(()),
        };
        self.declared.insert(name.text.clone());
        Ok(())
    }

    fn read(&mut self, name: String) -> Result<()> {
        if !self.declared.contains(&name) {
            check_name(&name)?;
            self.usage.registered.insert(name.clone());
            self.usage.inputs.insert(name);
        }
        Ok(())
    }

    fn relation(&mut self, name: &ast::ObjectName) -> Result<()> {
        let text = relation_name(name);
        if name.0.len() == 1 && self.ctes.contains(&text) { Ok(()) } else { self.read(text) }
    }

    fn query(&mut self, query: &ast::Query) -> Result<()> {
        let outer = self.ctes.len();
        for cte in query.with.iter().flat_map(|with| &with.cte_tables) {
            self.query(&cte.query)?;
            self.ctes.push(syntax::fold(&cte.alias.name));
        }
        self.body(&query.body)?;
        if let Some(ast::OrderBy { kind: ast::OrderByKind::Expressions(keys), .. }) =
            &query.order_by
        {
            self.sort_keys(keys)?;
        }
        self.ctes.truncate(outer);
        Ok(())
    }

    fn body(&mut self, body: &ast::SetExpr) -> Result<()> {
        match body {
            ast::SetExpr::Select(select) => self.select(select),
            ast::SetExpr::Query(query) => self.query(query),
            ast::SetExpr::SetOperation { left, right, .. } => {
                self.body(left)?;
                self.body(right)
            }
            ast::SetExpr::Values(values) => {
                self.exprs(values.rows.iter().flat_map(|row| &row.content))
            }
            ast::SetExpr::Table(table) => {
                let parts = table.schema_name.iter().chain(&table.table_name).cloned();
                self.relation(&ast::ObjectName::from(parts.collect::<Vec<_>>()))
            }
            _ => Ok(()),
        }
    }

    fn select(&mut self, select: &ast::Select) -> Result<()> {
        use ast::{SelectItem as Item, SelectItemQualifiedWildcardKind as Wildcard};
        select.from.iter().try_for_each(|tables| self.tables(tables))?;
        for item in &select.projection {
            if let Item::UnnamedExpr(expr)
            | Item::ExprWithAlias { expr, .. }
            | Item::QualifiedWildcard(Wildcard::Expr(expr), _) = item
            {
                self.expr(expr)?;
            }
        }
        if let Some(ast::Distinct::On(keys)) = &select.distinct {
            self.exprs(keys)?;
        }
        if let ast::GroupByExpr::Expressions(keys, _) = &select.group_by {
            self.exprs(keys)?;
        }
        self.exprs(select.selection.iter().chain(&select.having))
    }

    fn tables(&mut self, tables: &ast::TableWithJoins) -> Result<()> {
        use ast::JoinConstraint::On;
        use ast::JoinOperator as J;
        self.table(&tables.relation)?;
        for join in &tables.joins {
            self.table(&join.relation)?;
            if let J::Join(On(condition))
            | J::Inner(On(condition))
            | J::Left(On(condition))
            | J::LeftOuter(On(condition))
            | J::Right(On(condition))
            | J::RightOuter(On(condition))
            | J::FullOuter(On(condition)) = &join.join_operator
            {
                self.expr(condition)?;
            }
        }
        Ok(())
    }

    fn table(&mut self, table: &ast::TableFactor) -> Result<()> {
        use ast::TableFactor as F;
        match table {
            F::Table { name, args: None, .. } => self.relation(name),
            F::Table { name, args: Some(ast::TableFunctionArgs { args, .. }), .. }
            | F::Function { name, args, .. } => match TimeWindowCall::recognize(name, args)? {
                Some(call) => match &call.input {
                    TimeWindowInput::Relation(name) => self.relation(name),
                    TimeWindowInput::Query(query) => self.query(query),
                },
                None => self.arguments(args),
            },
            F::UNNEST { array_exprs, .. } => self.exprs(array_exprs),
            F::Derived { subquery, .. } => self.query(subquery),
            F::NestedJoin { table_with_joins, .. } => self.tables(table_with_joins),
            _ => Ok(()),
        }
    }

    fn exprs<'a>(&mut self, exprs: impl IntoIterator<Item = &'a ast::Expr>) -> Result<()> {
        exprs.into_iter().try_for_each(|expr| self.expr(expr))
    }

    fn sort_keys(&mut self, keys: &[ast::OrderByExpr]) -> Result<()> {
        self.exprs(keys.iter().map(|key| &key.expr))
    }

    fn expr(&mut self, expr: &ast::Expr) -> Result<()> {
        use ast::Expr as E;
        match expr {
            E::Subquery(query) | E::Exists { subquery: query, .. } => self.query(query),
            E::Function(function) => self.function(function),
            E::In { expr, target, .. } => {
                self.expr(expr)?;
                match target {
                    ast::InTarget::Subquery(query) => self.query(query),
                    ast::InTarget::List(items) => self.exprs(items),
                    _ => Ok(()),
                }
            }
            E::Case { operand, conditions, else_result, .. } => {
                self.exprs(conditions.iter().flat_map(|when| [&when.condition, &when.result]))?;
                self.exprs(operand.as_deref().into_iter().chain(else_result.as_deref()))
            }
            E::CompoundFieldAccess { root, access_chain } => {
                self.expr(root)?;
                access_chain.iter().try_for_each(|access| match access {
                    ast::AccessExpr::Subscript(ast::Subscript::Index { index }) => self.expr(index),
                    ast::AccessExpr::Subscript(ast::Subscript::Slice {
                        lower_bound,
                        upper_bound,
                        ..
                    }) => self.exprs(lower_bound.iter().chain(upper_bound)),
                    ast::AccessExpr::Dot(_) => Ok(()),
                })
            }
            E::Tuple(items) | E::Array(ast::Array { elem: items, .. }) => self.exprs(items),
            E::GroupingSets(sets) | E::Cube(sets) | E::Rollup(sets) => {
                self.exprs(sets.iter().flatten())
            }
            E::Between { expr, low, high, .. } => self.exprs([&**expr, &**low, &**high]),
            E::BinaryOp { left, right, .. }
            | E::AnyOp { left, right, .. }
            | E::AllOp { left, right, .. }
            | E::IsDistinctFrom(left, right)
            | E::IsNotDistinctFrom(left, right) => self.exprs([&**left, &**right]),
            E::UnaryOp { expr, .. }
            | E::Cast { expr, .. }
            | E::Collate { expr, .. }
            | E::Nested(expr)
            | E::IsNull(expr)
            | E::IsNotNull(expr)
            | E::IsTrue(expr)
            | E::IsNotTrue(expr)
            | E::IsFalse(expr)
            | E::IsNotFalse(expr)
            | E::IsUnknown(expr)
            | E::IsNotUnknown(expr) => self.expr(expr),
            _ => Ok(()),
        }
    }

    fn function(&mut self, function: &ast::Function) -> Result<()> {
        match &function.args {
            ast::FunctionArguments::None => {}
            ast::FunctionArguments::Subquery(query) => self.query(query)?,
            ast::FunctionArguments::List(list) => {
                self.arguments(&list.args)?;
                for clause in &list.clauses {
                    if let ast::FunctionArgumentClause::OrderBy(keys) = clause {
                        self.sort_keys(keys)?;
                    }
                }
            }
        }
        if let Some(ast::WindowType::WindowSpec(window)) = &function.over {
            self.exprs(&window.partition_by)?;
            self.sort_keys(&window.order_by)?;
        }
        self.sort_keys(&function.within_group)?;
        self.exprs(function.filter.as_deref())
    }

    fn arguments(&mut self, args: &[ast::FunctionArg]) -> Result<()> {
        self.exprs(args.iter().filter_map(|arg| match arg {
            ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(expr)) => Some(expr),
            _ => None,
        }))
    }
}

fn topic_name(relation: &Name, options: &[TopicOption]) -> Result<String> {
    Ok(TopicSettings::new(relation, options, None)?.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(topics: &BTreeSet<String>) -> String {
        Vec::from_iter(topics.iter().map(String::as_str)).join(" ")
    }

    #[test]
    fn finds_the_topics_of_declarations() {
        let usage = TopicUsage::of(
            "CREATE SOURCE a (n int) WITH (topic = 'in'); CREATE SOURCE b;
             CREATE VIEW v AS SELECT * FROM a, b, shop.public.c;
             CREATE MATERIALIZED VIEW m AS SELECT * FROM v;
             CREATE SINK s FROM m WITH (topic = 'out')",
        )
        .unwrap();
        assert_eq!(list(&usage.inputs), "b in shop.public.c");
        assert_eq!(list(&usage.registered), "b shop.public.c");
        assert_eq!(list(&usage.outputs), "m out");
    }

    #[test]
    fn finds_topics_in_subqueries_and_windows() {
        for query in [
            "WITH a AS (SELECT * FROM a), c AS (SELECT * FROM a) SELECT * FROM b, c",
            "SELECT (WITH b AS (SELECT 1) SELECT * FROM b) FROM a UNION SELECT * FROM b",
            "SELECT coalesce((SELECT n FROM a), 0) + CASE WHEN EXISTS (SELECT 1 FROM b) THEN 1 END",
            "SELECT 1 FROM a JOIN unnest(x) u ON n IN (SELECT n FROM b)",
            "SELECT extract(year FROM t) FROM a GROUP BY t HAVING 1 > ALL (SELECT n FROM b)",
            "SELECT * FROM TUMBLE(a, t, INTERVAL '1 hour') ORDER BY ARRAY(SELECT n FROM b)",
        ] {
            let usage = TopicUsage::of(&format!("CREATE VIEW v AS {query}")).unwrap();
            assert_eq!(list(&usage.inputs), "a b", "{query}");
        }
    }

    #[test]
    fn rejects_a_name_that_an_acl_would_treat_as_a_pattern() {
        assert!(TopicUsage::of(r#"CREATE VIEW v AS SELECT * FROM "a*""#).is_err());
    }
}
