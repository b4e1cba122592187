//! Binds queries: resolves their names and types, and builds their logical plans.
//!
//! Each `SELECT` is bound in two steps.
//!
//! 1. [`expr`] binds the expressions of its clauses. They refer to columns by a [`ColumnId`], which
//!    is unique in the statement. An aggregate, a window function, a set-returning function or a
//!    subquery is recorded as a [`Derived`](columns::Derived) column, and the expression refers to
//!    that column.
//! 2. The operators are added to a [`Stage`](stage::Stage) in SQL's order of evaluation. The stage
//!    knows the ID of each of its columns, and replaces IDs by positions. An ID that it lacks
//!    belongs to an enclosing query, and stays unresolved until a dependent join provides it.
//!
//! # Order of rows
//!
//! A plan computes a bag of rows. Queries for PostgreSQL nevertheless rely on the order of a sorted
//! subquery, of `VALUES` and of a set-returning function, as in `SELECT array_agg(x) FROM unnest(a)
//! x`. The binder keeps such an order in hidden columns, until a join or a grouping loses it.

mod columns;
pub(crate) mod expr;
mod from;
mod group;
mod join;
mod limit;
mod namespace;
mod over;
mod query;
mod recursive;
mod relations;
mod scope;
mod select;
mod set_operation;
mod size;
mod stage;
mod subquery;
mod table_function;
mod targets;
mod time_window;

use sql_expr::{Expr, Volatility};
use sql_types::{Datum, Error, Field, Result, Type};
use sqlparser::ast;

use self::columns::{ColumnId, Columns};
use self::expr::Context;
pub(crate) use self::from::relation_name;
use self::join::Markers;
use self::namespace::Namespace;
pub(crate) use self::query::BoundQuery;
use self::query::Cte;
pub(crate) use self::relations::{Declared, Relations};
use self::scope::{Block, Clause};
use self::size::Budget;
pub(crate) use self::size::check_columns;
use crate::plan::{JoinMode, Node};
use crate::{Catalog, Plan, syntax};

/// Binds the statements of one text. It must not be used after an error.
pub(crate) struct Binder<'a> {
    pub(crate) relations: Relations<'a>,
    context: Context,
    columns: Columns,
    /// The innermost query block.
    block: Block,
    /// The blocks around it, outermost first. The index of a block is its level.
    enclosing: Vec<Block>,
    /// The common table expressions in scope, innermost last.
    ctes: Vec<Cte>,
    /// The number of scopes that dependent joins have used.
    scopes: usize,
    markers: Markers,
    budget: Budget,
}

impl<'a> Binder<'a> {
    pub(crate) fn new(catalog: &'a dyn Catalog, context: Context) -> Self {
        Self {
            relations: Relations::new(catalog),
            context,
            columns: Columns::default(),
            block: Block::default(),
            enclosing: Vec::new(),
            ctes: Vec::new(),
            scopes: 0,
            markers: Markers::Omitted,
            budget: Budget::default(),
        }
    }

    /// Removes the subqueries of a view's plan and optimizes it. Its columns keep their names.
    pub(crate) fn finish(&mut self, plan: Plan) -> Result<Plan> {
        self.finish_with(plan, |plan, context| {
            crate::optimize::run(crate::decorrelate::run(plan)?, context)
        })
    }

    /// Does the same for a query that runs once, in which subqueries may remain.
    pub(crate) fn finish_query(&mut self, plan: Plan) -> Result<Plan> {
        self.finish_with(plan, crate::optimize::query)
    }

    fn finish_with(
        &mut self,
        mut plan: Plan,
        optimize: fn(Plan, &sql_expr::Context) -> Result<Plan>,
    ) -> Result<Plan> {
        if !stage::unresolved(&plan).is_empty() {
            return Err(Error::internal("no operator provides a column of the query"));
        }
        self.separate_scopes(&mut plan);
        let columns = plan.columns.clone();
        let location = plan.location;
        let plan = optimize(plan, &self.context).map_err(|error| error.at(location))?;
        Ok(plan.with_columns(columns))
    }

    /// Binds the expression of a generated column over `inputs`, which it refers to by position.
    pub(crate) fn generated_column(&mut self, value: &ast::Expr, inputs: &[Field]) -> Result<Expr> {
        self.in_block(|binder| {
            let plan = Plan::empty(inputs.to_vec());
            let item = binder.query_item(BoundQuery::new(plan), None, None)?;
            binder.block.namespace = item.namespace;
            binder.block.clause = Clause::Generated;
            Ok(stage::resolve(expr::bind(binder, value)?, &item.stage.ids))
        })
    }

    /// Evaluates the argument of `construct`, such as `LIMIT`, which must be a constant.
    pub(crate) fn constant(
        &mut self,
        value: &ast::Expr,
        ty: &Type,
        construct: &'static str,
    ) -> Result<Datum> {
        let bound =
            self.in_clause(Clause::Constant(construct), Namespace::default(), |binder| {
                expr::bind_as(binder, value, ty, construct)
            })?;
        let result = if bound.columns().is_empty() && bound.volatility() == Volatility::Immutable {
            bound.eval(&[], &self.context)
        } else {
            Err(Error::unsupported(format!("a variable argument of {construct}"), "use a constant"))
        };
        result.map_err(|error| error.at(syntax::location(value)))
    }

    fn next_scope(&mut self) -> usize {
        self.scopes += 1;
        self.scopes
    }

    /// Gives each dependent join a separate scope, which the copies of an inlined plan lack.
    fn separate_scopes(&mut self, plan: &mut Plan) {
        plan.rewrite(&mut |plan| {
            if let Node::Join(join) = &mut plan.node
                && let JoinMode::Dependent { scope } = &mut join.mode
            {
                let old = std::mem::replace(scope, self.next_scope());
                stage::rename_scope(&mut join.right, old, *scope);
            }
        });
    }
}

/// Returns an operator of `plan` that calls a volatile function.
pub(crate) fn find_volatile(plan: &Plan) -> Option<&Plan> {
    if plan.exprs().into_iter().any(is_volatile) {
        return Some(plan);
    }
    plan.inputs().into_iter().find_map(find_volatile)
}

fn is_volatile(expr: &Expr) -> bool {
    expr.volatility() == Volatility::Volatile
}

/// Rejects the first clause that is present. Each has its name and an alternative.
fn reject_clauses(clauses: &[(bool, &str, &str)]) -> Result<()> {
    match clauses.iter().find(|(is_present, ..)| *is_present) {
        Some((_, clause, alternative)) => Err(Error::unsupported(clause, *alternative)),
        None => Ok(()),
    }
}
