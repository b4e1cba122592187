//! Queries: `WITH`, `VALUES`, and the clauses that follow a body of any kind.

use std::rc::Rc;

use sql_expr::{Expr, SortKey};
use sql_types::{Error, Field, Order, Result, SqlState, Type};
use sqlparser::ast;

use super::expr::{self, Scope};
use super::join::Markers;
use super::scope::Clause;
use super::stage::{self, Stage};
use super::{Binder, find_volatile, namespace, reject_clauses, size};
use crate::Plan;
use crate::syntax::{self, Name};

/// A plan with the order of its rows.
#[derive(Debug)]
pub(crate) struct BoundQuery {
    /// The columns of the result, followed by those that only `order` needs.
    pub(super) plan: Plan,
    pub(super) width: usize,
    /// The number of columns after the result that a statement can name. Only a relation has them.
    pub(super) hidden: usize,
    pub(super) order: Vec<SortKey>,
    /// The number of keys of `order` that come from the query's `ORDER BY`, and so define its ties.
    pub(super) explicit_keys: usize,
    /// The columns that are unknown literals. They are `text`, unless a set operation decides.
    pub(super) unknowns: Vec<(usize, Expr)>,
}

/// A common table expression.
pub(super) struct Cte {
    name: String,
    /// Absent until a query of `WITH RECURSIVE` may be referred to.
    pub(super) query: Option<Rc<BoundQuery>>,
    is_used: bool,
}

impl BoundQuery {
    pub(crate) fn new(plan: Plan) -> Self {
        let width = plan.width();
        Self { plan, width, hidden: 0, order: Vec::new(), explicit_keys: 0, unknowns: Vec::new() }
    }

    pub(crate) fn columns(&self) -> &[Field] {
        &self.plan.columns[..self.width]
    }

    pub(crate) fn columns_mut(&mut self) -> &mut [Field] {
        &mut self.plan.columns[..self.width]
    }

    /// Returns the plan of the rows, in any order.
    pub(crate) fn unordered(self) -> Plan {
        if self.width == self.plan.width() { self.plan } else { self.plan.select(0..self.width) }
    }

    /// Returns the plan of a whole statement, which sorts its rows.
    pub(crate) fn sorted(mut self) -> Plan {
        if !self.order.is_empty() {
            self.plan = self.plan.take().sort(self.order.clone());
        }
        self.unordered()
    }
}

impl Binder<'_> {
    /// Binds the query of a statement.
    pub(crate) fn statement(&mut self, query: &ast::Query) -> Result<BoundQuery> {
        self.markers = Markers::Omitted;
        let bound = self.query(query)?;
        if self.markers == Markers::Omitted {
            return Ok(bound);
        }
        self.markers = Markers::Added;
        self.query(query)
    }

    pub(super) fn query(&mut self, query: &ast::Query) -> Result<BoundQuery> {
        self.query_ordered_by(query, &[])
    }

    /// Binds a query. `outer_order` is an `ORDER BY` that follows the parentheses around it.
    fn query_ordered_by(
        &mut self,
        query: &ast::Query,
        outer_order: &[ast::OrderByExpr],
    ) -> Result<BoundQuery> {
        let visible_ctes = self.ctes.len();
        let result = self.query_clauses(query, outer_order);
        self.ctes.truncate(visible_ctes);
        result.map_err(|error| error.at(syntax::query_location(query)))
    }

    fn query_clauses(
        &mut self,
        query: &ast::Query,
        outer_order: &[ast::OrderByExpr],
    ) -> Result<BoundQuery> {
        let ast::Query {
            with,
            body,
            order_by,
            limit_clause,
            fetch,
            locks,
            for_clause,
            settings,
            format_clause,
            pipe_operators,
        } = query;
        reject_clauses(&[
            (!locks.is_empty(), "FOR UPDATE or FOR SHARE", "remove it; queries take no locks"),
            (for_clause.is_some(), "FOR XML or FOR JSON", "use to_jsonb()"),
            (settings.is_some(), "SETTINGS", "remove it"),
            (format_clause.is_some(), "FORMAT in a query", "use CREATE SINK"),
            (!pipe_operators.is_empty(), "the pipe operator", "use a subquery"),
        ])?;
        if let Some(with) = with {
            self.with(with)?;
        }
        let order = match order_by {
            Some(order_by) => sort_items(order_by)?,
            None => outer_order,
        };
        let bound = self.body(body, order)?;
        let bound = self.limit(bound, limit_clause.as_ref(), fetch.as_ref())?;
        size::check_plan(&bound.plan)?;
        Ok(bound)
    }

    pub(super) fn body(
        &mut self,
        body: &ast::SetExpr,
        order: &[ast::OrderByExpr],
    ) -> Result<BoundQuery> {
        let bound = match body {
            ast::SetExpr::Select(select) => return self.select(select, order),
            ast::SetExpr::Query(query) if !has_order_or_limit(query) => {
                return self.query_ordered_by(query, order);
            }
            ast::SetExpr::Query(query) => self.query(query)?,
            ast::SetExpr::SetOperation { .. } => self.set_operations(body)?,
            ast::SetExpr::Values(values) => self.in_block(|binder| binder.values(values))?,
            ast::SetExpr::Table(table) => {
                let ast::Table { schema_name, table_name } = &**table;
                let parts: Vec<_> = schema_name.iter().chain(table_name).cloned().collect();
                BoundQuery { hidden: 0, ..self.relation(&ast::ObjectName::from(parts))? }
            }
            ast::SetExpr::Insert(_)
            | ast::SetExpr::Update(_)
            | ast::SetExpr::Delete(_)
            | ast::SetExpr::Merge(_) => {
                return Err(Error::unsupported("modifying data", "produce records to the topic"));
            }
        };
        if order.is_empty() {
            return Ok(bound);
        }
        let allows_expressions = !matches!(body, ast::SetExpr::SetOperation { .. });
        self.in_block(|binder| binder.sort_result(bound, order, allows_expressions))
    }

    pub(super) fn with(&mut self, with: &ast::With) -> Result<()> {
        let ast::With { with_token: _, recursive, cte_tables } = with;
        let first = self.ctes.len();
        let names: Vec<_> = cte_tables.iter().map(|cte| Name::from(&cte.alias.name)).collect();
        size::check_columns(names.len(), "WITH")?;
        for (index, Name { text, location }) in names.iter().enumerate() {
            if names[..index].iter().any(|earlier| earlier.text == *text) {
                let message = format!("WITH query name \"{text}\" specified more than once");
                return Err(Error::new(SqlState::DuplicateAlias, message).at(*location));
            }
            if *recursive {
                self.ctes.push(Cte { name: text.clone(), query: None, is_used: false });
            }
        }
        for (index, cte) in cte_tables.iter().enumerate() {
            // Without volatile functions, `MATERIALIZED` does not change the result.
            let ast::Cte { alias, query, from, materialized: _, closing_paren_token: _ } = cte;
            reject_clauses(&[(from.is_some(), "FROM after a WITH query", "start with SELECT")])?;
            let mut bound = if *recursive {
                self.recursive_query(first + index, cte)?
            } else {
                self.query(query)?
            };
            let name = namespace::apply_alias(alias, bound.columns_mut().iter_mut().collect())?;
            let cte = Cte { name: name.text, query: Some(Rc::new(bound)), is_used: false };
            match self.ctes.get_mut(first + index) {
                Some(announced) => *announced = cte,
                None => self.ctes.push(cte),
            }
        }
        Ok(())
    }

    /// Returns a copy of the innermost common table expression with this name.
    pub(super) fn cte(&mut self, name: &str) -> Result<Option<BoundQuery>> {
        let Some(cte) = self.ctes.iter_mut().rfind(|cte| cte.name == name) else { return Ok(None) };
        let Some(query) = cte.query.clone() else {
            let alternative =
                "refer to an earlier query of WITH, or to the query itself after UNION";
            return Err(Error::unsupported("this form of recursive query", alternative));
        };
        if std::mem::replace(&mut cte.is_used, true) && find_volatile(&query.plan).is_some() {
            let feature = "a second reference to a WITH query that calls a volatile function";
            return Err(Error::unsupported(feature, "refer to it once"));
        }
        self.inline(&query).map(Some)
    }

    pub(super) fn cte_names(&self) -> Vec<String> {
        self.ctes.iter().map(|cte| cte.name.clone()).collect()
    }

    pub(super) fn inline(&mut self, query: &BoundQuery) -> Result<BoundQuery> {
        let plan = self.budget.copy(&query.plan)?;
        Ok(BoundQuery { width: query.width, order: query.order.clone(), ..BoundQuery::new(plan) })
    }

    fn values(&mut self, values: &ast::Values) -> Result<BoundQuery> {
        let ast::Values { explicit_row, value_keyword, rows } = values;
        if *explicit_row || *value_keyword {
            return Err(syntax::syntax_error("write VALUES (..), (..)"));
        }
        self.block.clause = Clause::Values;
        let location = rows.first().and_then(|row| syntax::start(row.opening_token.0.span));
        let width = rows.first().map_or(0, |row| row.content.len());
        size::check_columns(width, "a VALUES list")?;
        let mut columns = vec![Vec::new(); width];
        for row in rows {
            if row.content.len() != width {
                let error = syntax::syntax_error("VALUES lists must all be the same length");
                return Err(error.at(syntax::start(row.opening_token.0.span)));
            }
            for (column, value) in columns.iter_mut().zip(&row.content) {
                column.push(expr::bind(self, value)?);
            }
        }
        let mut fields = Vec::new();
        let mut rows = vec![Vec::new(); rows.len()];
        for column in columns {
            let (column, ty) = expr::unify(column, "VALUES", self.context())?;
            let modifier = self.common_modifier(&column);
            fields.push(Field { name: format!("column{}", fields.len() + 1), ty, modifier });
            for (row, value) in rows.iter_mut().zip(column) {
                row.push(value);
            }
        }
        let mut order = Vec::new();
        if rows.len() > 1 {
            order.push(SortKey { column: width, order: Order::ASCENDING });
            fields.push(Field::new("ordinality", Type::Int8));
            for (row, ordinal) in rows.iter_mut().zip(1_i64..) {
                row.push(Expr::literal(ordinal, Type::Int8));
            }
        }
        let plan = self.values_plan(fields, rows)?.at(location);
        Ok(BoundQuery { width, order, ..BoundQuery::new(plan) })
    }

    fn values_plan(&mut self, fields: Vec<Field>, rows: Vec<Vec<Expr>>) -> Result<Plan> {
        if self.block.derived.is_empty() {
            let resolve = |row: Vec<_>| row.into_iter().map(|e| stage::resolve(e, &[])).collect();
            return Ok(Plan::values(fields, rows.into_iter().map(resolve).collect()));
        }
        // Subqueries are joins, so each row needs a separate plan.
        let mut plans = Vec::new();
        for mut row in rows {
            let mut stage = Stage::unit();
            self.lower_in_place(&mut stage, row.iter_mut().collect())?;
            plans.push(stage.plan.project(row).with_columns(fields.clone()));
        }
        Ok(super::set_operation::union_all(plans))
    }
}

fn sort_items(order_by: &ast::OrderBy) -> Result<&[ast::OrderByExpr]> {
    match order_by {
        ast::OrderBy { kind: ast::OrderByKind::Expressions(items), interpolate: None } => Ok(items),
        _ => Err(Error::unsupported("this form of ORDER BY", "list the columns to sort by")),
    }
}

pub(super) fn has_order_or_limit(query: &ast::Query) -> bool {
    query.order_by.is_some() || query.limit_clause.is_some() || query.fetch.is_some()
}
