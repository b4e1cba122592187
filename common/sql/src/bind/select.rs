//! `SELECT`, whose clauses become operators in their order of evaluation.

use sql_expr::{Expr, SortKey};
use sql_types::{Error, Location, Result, SqlState, Type};
use sqlparser::ast;

use super::from::FromItem;
use super::scope::Clause;
use super::stage::Stage;
use super::targets::{Target, Targets, targets_of};
use super::{Binder, BoundQuery, expr, reject_clauses};
use crate::plan::{Node, Ranking, TopN};
use crate::{Plan, syntax};

/// The clauses of a `SELECT` that PostgreSQL has.
struct Clauses<'a> {
    distinct: Option<&'a ast::Distinct>,
    projection: &'a [ast::SelectItem],
    from: &'a [ast::TableWithJoins],
    selection: Option<&'a ast::Expr>,
    group_by: &'a [ast::Expr],
    having: Option<&'a ast::Expr>,
    named_windows: &'a [ast::NamedWindowDefinition],
    order_by: &'a [ast::OrderByExpr],
    location: Option<Location>,
}

enum Distinct {
    No,
    Rows,
    /// Keeps the first row for each value of these targets.
    On(Vec<usize>),
}

impl<'a> Clauses<'a> {
    fn new(select: &'a ast::Select, order_by: &'a [ast::OrderByExpr]) -> Result<Self> {
        let ast::Select {
            select_token,
            // Hints are comments.
            optimizer_hints: _,
            distinct,
            select_modifiers,
            top,
            top_before_distinct: _,
            projection,
            exclude,
            into,
            from,
            lateral_views,
            prewhere,
            selection,
            connect_by,
            group_by,
            cluster_by,
            distribute_by,
            sort_by,
            having,
            named_window,
            qualify,
            window_before_qualify: _,
            value_table_mode,
            flavor,
        } = select;
        reject_clauses(&[
            (select_modifiers.is_some(), "a modifier of SELECT", "remove it"),
            (top.is_some(), "TOP", "use LIMIT"),
            (exclude.is_some(), "EXCLUDE", "list the columns"),
            (into.is_some(), "SELECT INTO", "use CREATE MATERIALIZED VIEW"),
            (!lateral_views.is_empty(), "LATERAL VIEW", "call unnest() in FROM"),
            (prewhere.is_some(), "PREWHERE", "use WHERE"),
            (!connect_by.is_empty(), "CONNECT BY", "join once for each level"),
            (!cluster_by.is_empty(), "CLUSTER BY", "remove it"),
            (!distribute_by.is_empty(), "DISTRIBUTE BY", "remove it"),
            (!sort_by.is_empty(), "SORT BY", "use ORDER BY"),
            (qualify.is_some(), "QUALIFY", "filter the result of a subquery"),
            (value_table_mode.is_some(), "SELECT AS", "use ROW(..)"),
            (*flavor != ast::SelectFlavor::Standard, "FROM before SELECT", "start with SELECT"),
        ])?;
        let group_by = match group_by {
            ast::GroupByExpr::Expressions(items, modifiers) if modifiers.is_empty() => items,
            _ => {
                let alternative = "list the keys, with ROLLUP (..) or CUBE (..) if needed";
                return Err(Error::unsupported("this form of GROUP BY", alternative));
            }
        };
        Ok(Self {
            distinct: distinct.as_ref(),
            projection,
            from,
            selection: selection.as_ref(),
            group_by,
            having: having.as_ref(),
            named_windows: named_window,
            order_by,
            location: syntax::start(select_token.0.span),
        })
    }
}

impl Binder<'_> {
    pub(super) fn select(
        &mut self,
        select: &ast::Select,
        order_by: &[ast::OrderByExpr],
    ) -> Result<BoundQuery> {
        let result = Clauses::new(select, order_by).and_then(|clauses| {
            self.in_block(|binder| {
                let input = binder.tables(clauses.from)?;
                binder.select_from(input, &clauses)
            })
        });
        result.map_err(|error| error.at(syntax::start(select.select_token.0.span)))
    }

    fn select_from(&mut self, input: FromItem, clauses: &Clauses<'_>) -> Result<BoundQuery> {
        let FromItem { mut stage, namespace } = input;
        self.block.namespace = namespace;
        expr::check_named_windows(clauses.named_windows)?;
        self.block.named_windows = clauses.named_windows.to_vec();

        let mut targets = self.select_list(clauses.projection)?;
        let selection = self.condition(clauses.selection, Clause::Where)?;
        let having = self.condition(clauses.having, Clause::Having)?;
        let order = self.order_by(&mut targets, clauses.order_by)?;
        let grouping = self.group_by(&mut targets, clauses.group_by)?;
        let distinct = self.distinct(&mut targets, clauses.distinct, &order)?;

        if let Some(condition) = selection {
            self.filter(&mut stage, condition, clauses.selection.and_then(syntax::location))?;
        }
        let has_aggregates = self.block.derived.iter().any(|call| call.derivation.is_aggregate());
        if has_aggregates || having.is_some() || !clauses.group_by.is_empty() {
            let outputs = self.columns.reachable(targets.exprs().chain(&having));
            let location = clauses.group_by.first().and_then(syntax::location).or(clauses.location);
            stage = self.group(stage, grouping, &outputs, location)?;
            for target in &mut targets.items {
                match stage.key(&target.expr) {
                    Some(key) => target.expr = key,
                    None => stage.replace_keys(&mut target.expr),
                }
            }
        }
        if let Some(condition) = having {
            self.filter(&mut stage, condition, clauses.having.and_then(syntax::location))?;
        }
        let outputs: Vec<_> = targets.exprs().collect();
        self.compute_windows(&mut stage, &outputs)?;
        let is_ordered = clauses.from.is_empty() || !stage.order.is_empty() || !order.is_empty();
        if !order.is_empty() {
            stage.order.clear();
        }
        self.expand_sets(&mut stage, &outputs, is_ordered)?;
        self.output(stage, targets, order, distinct, clauses.location)
    }

    /// Applies an `ORDER BY` that follows something other than a `SELECT`.
    pub(super) fn sort_result(
        &mut self,
        query: BoundQuery,
        items: &[ast::OrderByExpr],
        allows_expressions: bool,
    ) -> Result<BoundQuery> {
        let location = query.plan.location;
        let FromItem { mut stage, namespace } = self.query_item(query, None, None)?;
        let mut targets = Targets::new(targets_of(namespace.columns.clone(), location));
        self.block.namespace = namespace;
        let order = self.order_by(&mut targets, items)?;
        let has_aggregates = self.block.derived.iter().any(|call| call.derivation.is_aggregate());
        if let Some(hidden) = targets.items.get(targets.width)
            && (has_aggregates || !allows_expressions)
        {
            let alternative = "sort by the name or the position of a column, or use a subquery";
            let error = Error::unsupported("this expression in ORDER BY", alternative);
            return Err(error.at(hidden.location));
        }
        let outputs: Vec<_> = targets.exprs().collect();
        self.compute_windows(&mut stage, &outputs)?;
        stage.order.clear();
        self.expand_sets(&mut stage, &outputs, false)?;
        self.output(stage, targets, order, Distinct::No, location)
    }

    fn condition(&mut self, value: Option<&ast::Expr>, clause: Clause) -> Result<Option<Expr>> {
        self.block.clause = clause;
        value.map(|value| expr::bind_condition(self, value, clause.name())).transpose()
    }

    fn distinct(
        &mut self,
        targets: &mut Targets,
        distinct: Option<&ast::Distinct>,
        order: &[SortKey],
    ) -> Result<Distinct> {
        let invalid = |message: &str, location: Option<Location>| {
            Err(Error::new(SqlState::InvalidColumnReference, message).at(location))
        };
        match distinct {
            None | Some(ast::Distinct::All) => Ok(Distinct::No),
            Some(ast::Distinct::Distinct) if targets.width == 0 => {
                Err(syntax::syntax_error("SELECT DISTINCT must have at least one column"))
            }
            Some(ast::Distinct::Distinct) => {
                if let Some(hidden) = targets.items.get(targets.width) {
                    let message =
                        "for SELECT DISTINCT, ORDER BY expressions must appear in select list";
                    return invalid(message, hidden.location);
                }
                for index in 0..targets.width {
                    targets.resolve_unknown(index);
                }
                Ok(Distinct::Rows)
            }
            Some(ast::Distinct::On(items)) => {
                self.block.clause = Clause::DistinctOn;
                let mut keys = Vec::new();
                for item in items {
                    keys.push(self.sort_target(targets, item)?);
                }
                keys.sort_unstable();
                keys.dedup();
                if order.iter().take(keys.len()).any(|key| !keys.contains(&key.column)) {
                    let message =
                        "SELECT DISTINCT ON expressions must match initial ORDER BY expressions";
                    return invalid(message, items.first().and_then(syntax::location));
                }
                Ok(Distinct::On(keys))
            }
        }
    }

    /// Computes the targets, and removes duplicates.
    fn output(
        &mut self,
        mut stage: Stage,
        mut targets: Targets,
        mut order: Vec<SortKey>,
        distinct: Distinct,
        location: Option<Location>,
    ) -> Result<BoundQuery> {
        let explicit_keys = order.len();
        if !matches!(distinct, Distinct::Rows) {
            for (key, key_order) in std::mem::take(&mut stage.order) {
                let column = targets.find_or_add(key, location)?;
                order.push(SortKey { column, order: key_order });
            }
        }
        let mut unknowns = Vec::new();
        let mut fields = Vec::new();
        let mut exprs = Vec::new();
        for Target { name, expr: value, location } in targets.items {
            if value.ty == Type::Unknown {
                unknowns.push((exprs.len(), value.clone()));
            }
            let value = expr::resolve_unknown(value);
            fields.push(self.field(name, &value));
            exprs.push(self.lower(&mut stage, value).map_err(|error| error.at(location))?);
        }
        let plan = stage.plan.project(exprs).with_columns(fields).at(location);
        let plan = match distinct {
            Distinct::No => plan,
            Distinct::Rows => plan.distinct(),
            Distinct::On(partition) => Plan::new(Node::TopN(TopN {
                input: Box::new(plan),
                order: order
                    .iter()
                    .filter(|key| !partition.contains(&key.column))
                    .copied()
                    .collect(),
                partition,
                ranking: Ranking::RowNumber,
                offset: 0,
                limit: Some(1),
                has_rank: false,
            })),
        };
        Ok(BoundQuery { plan, width: targets.width, hidden: 0, order, explicit_keys, unknowns })
    }
}
