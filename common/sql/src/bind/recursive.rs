//! The queries of `WITH RECURSIVE`.
//!
//! Such a query has the form `initial UNION [ALL] step`. In `step`, its name stands for the rows
//! that the previous iteration found.

use std::rc::Rc;

use sql_types::{Error, Field, Result, SqlState};
use sqlparser::ast::{self, SetOperator, SetQuantifier};

use super::query::has_order_or_limit;
use super::set_operation::common_types;
use super::{Binder, BoundQuery, namespace, size};
use crate::plan::{JoinKind, Node};
use crate::{Plan, syntax};

impl Binder<'_> {
    /// Binds the query that `self.ctes[index]` announces, which may but need not refer to itself.
    pub(super) fn recursive_query(&mut self, index: usize, cte: &ast::Cte) -> Result<BoundQuery> {
        let mut query = &*cte.query;
        while let ast::SetExpr::Query(inner) = &*query.body
            && is_plain(query)
            && query.with.is_none()
        {
            query = inner;
        }
        let ast::SetExpr::SetOperation {
            left,
            op: SetOperator::Union,
            set_quantifier:
                quantifier @ (SetQuantifier::All | SetQuantifier::Distinct | SetQuantifier::None),
            right,
        } = &*query.body
        else {
            return self.query(query);
        };
        if !is_plain(query) {
            return self.query(query);
        }
        let visible_ctes = self.ctes.len();
        if let Some(with) = &query.with {
            self.with(with)?;
        }
        let mut initial = self.body(left, &[])?;
        // The values of later iterations need not fit a modifier.
        let without_modifier = |field: &Field| Field::new(field.name.clone(), field.ty.clone());
        let mut columns: Vec<_> = initial.columns().iter().map(without_modifier).collect();
        let name = namespace::apply_alias(&cte.alias, columns.iter_mut().collect())?.text;
        let id = self.next_scope();
        let work_table = Plan::work_table(id, columns.clone());
        self.ctes[index].query = Some(Rc::new(BoundQuery::new(work_table)));
        let step = self.body(right, &[])?;
        self.ctes.truncate(visible_ctes);

        let location = syntax::body_location(right);
        let plan = match count_references(&step.plan, id, &name) {
            Ok(0) => self.set_operation(initial, &SetOperator::Union, quantifier, step),
            Ok(_) => {
                initial.unknowns.clear();
                self.convert_step(&initial, step, &name).map(|step| {
                    let is_distinct = *quantifier != SetQuantifier::All;
                    initial.unordered().recursive(id, step, is_distinct).with_columns(columns)
                })
            }
            Err(error) => Err(error),
        };
        let plan = plan.map_err(|error| error.at(location))?.at(location);
        size::check_plan(&plan)?;
        Ok(BoundQuery::new(plan))
    }

    /// Converts the step to the types of the initial query, with which it was bound.
    fn convert_step(&self, initial: &BoundQuery, step: BoundQuery, name: &str) -> Result<Plan> {
        let types = common_types(initial, &step, "UNION")?;
        for ((field, ty), number) in initial.columns().iter().zip(&types).zip(1..) {
            if field.ty != *ty {
                let message = format!(
                    "recursive query \"{name}\" column {number} has type {} in non-recursive term \
                     but type {ty} overall",
                    field.ty
                );
                return Err(Error::new(SqlState::DatatypeMismatch, message)
                    .with_hint("cast the output of the non-recursive term to the correct type"));
            }
        }
        self.convert(step, &types)
    }
}

/// Returns whether no clause follows the body of `query`.
fn is_plain(query: &ast::Query) -> bool {
    !has_order_or_limit(query)
        && query.locks.is_empty()
        && query.for_clause.is_none()
        && query.settings.is_none()
        && query.format_clause.is_none()
        && query.pipe_operators.is_empty()
}

/// Counts the references to a work table, and rejects those that PostgreSQL rejects.
fn count_references(plan: &Plan, id: usize, name: &str) -> Result<usize> {
    let counts = plan.inputs().into_iter().map(|input| count_references(input, id, name));
    let counts = counts.collect::<Result<Vec<_>>>()?;
    let restriction = match (&plan.node, counts.as_slice()) {
        (Node::WorkTable { id: other, .. }, _) => return Ok(usize::from(*other == id)),
        (Node::Aggregate(aggregate), [1]) if !aggregate.calls.is_empty() => {
            "within an aggregate, a subquery, INTERSECT or EXCEPT"
        }
        (Node::Join(join), [0, 1]) if matches!(join.kind, JoinKind::Semi | JoinKind::Anti) => {
            "within a subquery"
        }
        (Node::Join(join), [0, 1]) if matches!(join.kind, JoinKind::Left | JoinKind::Full) => {
            "within an outer join"
        }
        (Node::Join(join), [1, 0]) if matches!(join.kind, JoinKind::Right | JoinKind::Full) => {
            "within an outer join"
        }
        _ => match counts.iter().sum() {
            count @ (0 | 1) => return Ok(count),
            _ => "more than once",
        },
    };
    let message = format!("recursive reference to query \"{name}\" must not appear {restriction}");
    Err(Error::new(SqlState::InvalidRecursion, message))
}
