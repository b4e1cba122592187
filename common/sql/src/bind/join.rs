//! Joins and their conditions.

use sql_expr::cast::CastContext;
use sql_expr::{Expr, ExprKind};
use sql_types::{Error, Field, Result, SqlState, Type};
use sqlparser::ast::{self, JoinConstraint, JoinOperator};

use super::from::FromItem;
use super::namespace::{Column, Namespace, Table, WholeRow, visible};
use super::scope::Clause;
use super::stage::{self, Stage};
use super::{Binder, expr, reject_clauses, size};
use crate::Plan;
use crate::plan::{JoinKind, JoinMode, Node};
use crate::syntax::{self, Name};

/// Whether the padded sides of outer joins get a column that tells real rows from padding.
///
/// Only a reference to a whole row needs one, and the joins are bound before it. Such references
/// are rare, so a statement is first bound without markers, and again if it turns out to need them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Markers {
    Omitted,
    Needed,
    Added,
}

impl Binder<'_> {
    /// Binds an item and those that are joined to it. Lateral items see the names of `preceding`.
    pub(super) fn joined_tables(
        &mut self,
        tables: &ast::TableWithJoins,
        preceding: &Namespace,
    ) -> Result<FromItem> {
        let ast::TableWithJoins { relation, joins } = tables;
        let mut left = self.table_factor(relation, preceding)?;
        if version(relation).is_some() {
            return Err(misplaced_version().at(left.stage.plan.location));
        }
        for join in joins {
            let right = self.table_factor(&join.relation, &left.namespace.lateral(preceding))?;
            let location = right.stage.plan.location;
            left = self.explicit_join(left, right, join).map_err(|error| error.at(location))?;
        }
        Ok(left)
    }

    fn explicit_join(
        &mut self,
        mut left: FromItem,
        mut right: FromItem,
        join: &ast::Join,
    ) -> Result<FromItem> {
        let ast::Join { relation, global, join_operator } = join;
        reject_clauses(&[(*global, "GLOBAL JOIN", "use JOIN")])?;
        let (kind, constraint) = join_kind(join_operator)?;
        if matches!(kind, JoinKind::Right | JoinKind::Full) {
            self.make_nullable(&mut left)?;
        }
        if matches!(kind, JoinKind::Left | JoinKind::Full) {
            self.make_nullable(&mut right)?;
        }
        let FromItem { mut stage, namespace } = left;
        let temporal = match version(relation) {
            Some(version) => Some(self.temporal_mode(version, &stage, &namespace)?),
            None => None,
        };
        let (namespace, condition) =
            self.constraint(kind, constraint, namespace, right.namespace)?;
        match temporal {
            Some(mode) => self.temporal_join(&mut stage, kind, right.stage, condition, mode)?,
            None => self.join_items(&mut stage, kind, right.stage, condition)?,
        }
        Ok(FromItem { stage, namespace })
    }

    /// Prepares the side of an outer join that is padded with nulls.
    fn make_nullable(&mut self, side: &mut FromItem) -> Result<()> {
        let mut marker = None;
        if self.markers == Markers::Added {
            side.stage.plan = side.stage.plan.take().append([Expr::boolean(true)]);
            let level = self.level();
            let id = self.columns.add_from(Field::new("*", Type::Bool), level, None);
            side.stage.ids.push(id);
            side.namespace.keys.iter_mut().for_each(|key| key.columns.push(id));
            marker = Some(id);
        }
        for table in side.namespace.tables.iter_mut().filter(|table| table.row == WholeRow::Record)
        {
            table.row = WholeRow::Nullable { marker };
        }
        size::check_plan(&side.stage.plan)
    }

    /// Returns the names of the result of a join, and its condition.
    fn constraint(
        &mut self,
        kind: JoinKind,
        constraint: &JoinConstraint,
        mut left: Namespace,
        right: Namespace,
    ) -> Result<(Namespace, Expr)> {
        let (names, alias) = match constraint {
            JoinConstraint::None => (Vec::new(), None),
            JoinConstraint::On(condition) => {
                left.extend(right)?;
                let condition = self.in_clause(Clause::On, left.clone(), |binder| {
                    expr::bind_condition(binder, condition, "JOIN/ON")
                })?;
                return Ok((left, condition));
            }
            JoinConstraint::Using(names) => (using_names(names)?, None),
            JoinConstraint::UsingAlias(names, alias) => (using_names(names)?, Some(alias.into())),
            JoinConstraint::Natural => {
                let names = visible(&left.columns).map(|column| &column.field.name);
                let common =
                    names.filter(|name| visible(&right.columns).any(|c| c.field.name == **name));
                (common.map(|name| Name { text: name.clone(), location: None }).collect(), None)
            }
        };
        self.using(kind, &names, alias, left, right)
    }

    /// Merges the columns with these names, which come first in the result.
    fn using(
        &self,
        kind: JoinKind,
        names: &[Name],
        alias: Option<Name>,
        mut left: Namespace,
        mut right: Namespace,
    ) -> Result<(Namespace, Expr)> {
        let mut merged = Vec::new();
        let mut equalities = Vec::new();
        for name in names {
            let left = take_column(&mut left.columns, name, "left")?;
            let right = take_column(&mut right.columns, name, "right")?;
            let located = |error: Error| error.at(name.location);
            let value = self.merge(kind, left.clone(), right.clone()).map_err(located)?;
            merged.push(Column::new(self.field(name.text.clone(), &value), value));
            equalities.push(expr::operator("=", left, right, &self.context).map_err(located)?);
        }
        let mut namespace = Namespace::of_table(None, merged.clone());
        namespace.extend(left)?;
        namespace.extend(right)?;
        if let Some(name) = alias {
            namespace.add_table(Table { name, columns: merged, row: WholeRow::Record })?;
        }
        Ok((namespace, Expr::and(equalities)))
    }

    fn merge(&self, kind: JoinKind, left: Expr, right: Expr) -> Result<Expr> {
        let ty = expr::common_type(&[&left.ty, &right.ty], "JOIN/USING")?;
        let convert = |value| expr::coerce(value, &ty, CastContext::Implicit, &self.context);
        match kind {
            JoinKind::Full => {
                let values = vec![convert(left)?, convert(right)?];
                Ok(Expr::new(ExprKind::Coalesce(values), ty))
            }
            JoinKind::Right => convert(right),
            JoinKind::Inner if left.ty != ty && right.ty == ty => Ok(right),
            JoinKind::Inner | JoinKind::Left | JoinKind::Semi | JoinKind::Anti => convert(left),
        }
    }

    /// Joins two items of `FROM`. The condition can have subqueries.
    pub(super) fn join_items(
        &mut self,
        left: &mut Stage,
        kind: JoinKind,
        mut right: Stage,
        mut condition: Expr,
    ) -> Result<()> {
        let location = right.plan.location;
        let has_condition = condition != Expr::boolean(true);
        let is_outer = kind == JoinKind::Left && !has_condition;
        if is_function(&right.plan) && (kind == JoinKind::Inner || is_outer) {
            append_function(left, right, is_outer)?;
            return self.filter(left, condition, location);
        }
        left.order.clear();
        let has_subqueries = !self.missing_subqueries(left, &condition).is_empty();
        if has_subqueries && kind == JoinKind::Inner {
            self.join(left, kind, right, Expr::boolean(true))?;
            return self.filter(left, condition, location);
        }
        if has_subqueries && !self.join_subqueries_to_sides(left, &mut right, &condition)? {
            if kind != JoinKind::Left {
                let feature = "a subquery that reads both sides of a RIGHT or FULL JOIN";
                return Err(Error::unsupported(feature, "use LEFT JOIN"));
            }
            // The right side becomes lateral, and evaluates the condition for each left row.
            self.filter(&mut right, condition, location)?;
            condition = Expr::boolean(true);
        }
        self.join(left, kind, right, condition)
    }

    /// Computes each subquery of a condition on the side that it reads. Returns false if one
    /// reads both sides.
    fn join_subqueries_to_sides(
        &mut self,
        left: &mut Stage,
        right: &mut Stage,
        condition: &Expr,
    ) -> Result<bool> {
        let mut is_complete = true;
        for id in condition.columns() {
            let inputs = self.columns.reachable([&self.columns.expr(id)]);
            let reads = |side: &Stage| inputs.iter().any(|&input| side.has(input));
            match (reads(left), reads(right)) {
                (_, false) => self.provide(left, id)?,
                (false, true) => self.provide(right, id)?,
                (true, true) => is_complete = false,
            }
        }
        Ok(is_complete)
    }

    /// Adds a join, which is dependent if `right` reads columns of `left`.
    pub(super) fn join(
        &mut self,
        left: &mut Stage,
        kind: JoinKind,
        mut right: Stage,
        condition: Expr,
    ) -> Result<()> {
        let scope = self.next_scope();
        let reference = |column| ExprKind::Outer { scope, column };
        let is_dependent = stage::resolve_outer(&mut right.plan, &left.ids, &reference);
        if is_dependent && matches!(kind, JoinKind::Right | JoinKind::Full) {
            let message = "the combining JOIN type must be INNER or LEFT for a LATERAL reference";
            return Err(Error::new(SqlState::InvalidColumnReference, message));
        }
        let mode = if is_dependent { JoinMode::Dependent { scope } } else { JoinMode::Regular };
        add_join(left, kind, right, condition, mode)
    }

    fn temporal_mode(
        &mut self,
        version: &ast::TableVersion,
        left: &Stage,
        namespace: &Namespace,
    ) -> Result<JoinMode> {
        let ast::TableVersion::ForSystemTimeAsOf(time) = version else {
            return Err(Error::unsupported("this table version", "use FOR SYSTEM_TIME AS OF"));
        };
        if is_proctime(time) {
            // Nothing orders two topics, so a row could arrive before the table has been loaded.
            let alternative = "remove FOR SYSTEM_TIME AS OF to follow the table's current rows, \
                               or name a left column that has a WATERMARK to join earlier versions";
            let error = Error::unsupported("FOR SYSTEM_TIME AS OF PROCTIME()", alternative);
            return Err(error.at(syntax::location(time)));
        }
        let value = self.in_clause(Clause::From, namespace.clone(), |b| expr::bind(b, time))?;
        let is_timestamp = matches!(value.ty, Type::Timestamp | Type::TimestampTz);
        match stage::resolve(value, &left.ids).as_column() {
            Some(column) if is_timestamp => Ok(JoinMode::Temporal { time: column }),
            _ => {
                let alternative = "name a timestamp column of the left side";
                let error = Error::unsupported("this time in FOR SYSTEM_TIME AS OF", alternative);
                Err(error.at(syntax::location(time)))
            }
        }
    }

    fn temporal_join(
        &self,
        left: &mut Stage,
        kind: JoinKind,
        right: Stage,
        condition: Expr,
        mode: JoinMode,
    ) -> Result<()> {
        if !matches!(kind, JoinKind::Inner | JoinKind::Left) {
            return Err(misplaced_version());
        }
        if !self.missing_subqueries(left, &condition).is_empty() {
            let feature = "a subquery in the condition of a temporal join";
            return Err(Error::unsupported(feature, "move it to WHERE"));
        }
        left.order.clear();
        add_join(left, kind, right, condition, mode)
    }
}

fn add_join(
    left: &mut Stage,
    kind: JoinKind,
    right: Stage,
    condition: Expr,
    mode: JoinMode,
) -> Result<()> {
    let location = right.plan.location;
    left.ids.extend(right.ids);
    let condition = stage::resolve(condition, &left.ids);
    left.plan = left.plan.take().join(kind, right.plan, condition, mode).at(location);
    // A semi or an anti join returns only the left columns.
    left.ids.truncate(left.plan.width());
    size::check_plan(&left.plan)
}

/// Returns whether a plan only calls set-returning functions.
fn is_function(plan: &Plan) -> bool {
    matches!(&plan.node, Node::Expand(expand) if expand.input.node == Plan::unit().node)
}

/// Calls the functions of `right` for each row of `left`, which needs no join and no state.
fn append_function(left: &mut Stage, mut right: Stage, is_outer: bool) -> Result<()> {
    stage::resolve_outer(&mut right.plan, &left.ids, &ExprKind::Column);
    let Plan { node: Node::Expand(mut expand), location, .. } = right.plan else {
        return Err(Error::internal("a function in FROM has another operator"));
    };
    *expand.input = left.plan.take();
    expand.is_outer = is_outer;
    left.plan = Plan::new(Node::Expand(expand)).at(location);
    left.ids.extend(right.ids);
    if !left.order.is_empty() {
        left.order.extend(right.order);
    }
    size::check_plan(&left.plan)
}

fn join_kind(operator: &JoinOperator) -> Result<(JoinKind, &JoinConstraint)> {
    use JoinOperator as J;
    let (kind, constraint) = match operator {
        J::CrossJoin(constraint @ JoinConstraint::None) => {
            return Ok((JoinKind::Inner, constraint));
        }
        J::Join(constraint) | J::Inner(constraint) => (JoinKind::Inner, constraint),
        J::Left(constraint) | J::LeftOuter(constraint) => (JoinKind::Left, constraint),
        J::Right(constraint) | J::RightOuter(constraint) => (JoinKind::Right, constraint),
        J::FullOuter(constraint) => (JoinKind::Full, constraint),
        J::CrossJoin(_) => return Err(syntax::syntax_error("CROSS JOIN has no condition")),
        J::Semi(_) | J::LeftSemi(_) | J::RightSemi(_) => {
            return Err(Error::unsupported("SEMI JOIN", "use EXISTS"));
        }
        J::Anti(_) | J::LeftAnti(_) | J::RightAnti(_) => {
            return Err(Error::unsupported("ANTI JOIN", "use NOT EXISTS"));
        }
        J::CrossApply | J::OuterApply => return Err(Error::unsupported("APPLY", "use LATERAL")),
        J::AsOf { .. } => return Err(Error::unsupported("ASOF JOIN", "use FOR SYSTEM_TIME AS OF")),
        J::StraightJoin(_) => return Err(Error::unsupported("STRAIGHT_JOIN", "use JOIN")),
        J::ArrayJoin | J::LeftArrayJoin | J::InnerArrayJoin => {
            return Err(Error::unsupported("ARRAY JOIN", "call unnest() in FROM"));
        }
    };
    if matches!(constraint, JoinConstraint::None) {
        let error = syntax::syntax_error("JOIN requires ON or USING");
        return Err(error.with_hint("use CROSS JOIN to combine all rows"));
    }
    Ok((kind, constraint))
}

fn using_names(list: &[ast::ObjectName]) -> Result<Vec<Name>> {
    size::check_columns(list.len(), "USING")?;
    let mut names = Vec::<Name>::new();
    for name in list {
        let location = syntax::name_location(name);
        let Ok([text]) = <[String; 1]>::try_from(syntax::fold_parts(name)) else {
            return Err(syntax::syntax_error("a column of USING cannot be qualified").at(location));
        };
        if names.iter().any(|earlier| earlier.text == text) {
            let message = format!("column name \"{text}\" appears more than once in USING clause");
            return Err(Error::new(SqlState::DuplicateColumn, message).at(location));
        }
        names.push(Name { text, location });
    }
    Ok(names)
}

/// Removes a column of `USING` from one side, and returns its value.
fn take_column(columns: &mut Vec<Column>, name: &Name, side: &str) -> Result<Expr> {
    let Name { text, location } = name;
    let mut matches =
        columns.extract_if(.., |column| column.field.name == *text).collect::<Vec<_>>();
    let Some(column) = matches.pop() else {
        let message =
            format!("column \"{text}\" specified in USING clause does not exist in {side} table");
        let error = Error::new(SqlState::UndefinedColumn, message).at(*location);
        let names = columns.iter().map(|column| &column.field.name);
        return Err(expr::did_you_mean(error, text, names));
    };
    if !matches.is_empty() {
        let message =
            format!("common column name \"{text}\" appears more than once in {side} table");
        return Err(Error::new(SqlState::AmbiguousColumn, message).at(*location));
    }
    Ok(column.expr)
}

fn version(factor: &ast::TableFactor) -> Option<&ast::TableVersion> {
    match factor {
        ast::TableFactor::Table { version, .. } => version.as_ref(),
        _ => None,
    }
}

fn is_proctime(time: &ast::Expr) -> bool {
    let ast::Expr::Function(function) = syntax::unnested(time) else { return false };
    function.to_string().eq_ignore_ascii_case("proctime()")
}

fn misplaced_version() -> Error {
    let alternative = "use it on the right side of JOIN or LEFT JOIN";
    Error::unsupported("FOR SYSTEM_TIME AS OF in this position", alternative)
}
