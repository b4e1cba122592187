//! Binds expressions: resolves their names, types and overloads, and inserts casts.
//!
//! The rules are those of the chapter "Type Conversion" of PostgreSQL's manual. The binder knows
//! nothing about relations. It asks a [`Scope`] for columns, and hands it the parts of an
//! expression that become operators of the plan.
//!
//! A quoted literal or `NULL` is bound as a literal of [`Type::Unknown`], and gets its type from
//! [`coerce`], [`unify`] or a call. No other expression has that type.

mod access;
mod aggregate;
mod call;
mod cast;
mod coercion;
mod comparison;
mod conditional;
mod context;
mod data_type;
mod duplication;
mod hints;
mod literal;
mod membership;
mod name;
mod operator;
mod overload;
#[cfg(test)]
mod tests;
mod window;

use sql_expr::aggregate::AggregateCall;
use sql_expr::window::WindowCall;
use sql_expr::{Expr, Quantifier};
use sql_types::{Error, Field, Location, Order, Result, Type};
use sqlparser::ast;

pub(crate) use self::access::expand_wildcard;
pub(crate) use self::aggregate::{resolve_aggregate, sort_order};
pub(crate) use self::call::{TableCall, bind_table_call, call};
pub(crate) use self::cast::without_same_order;
pub(crate) use self::coercion::{coerce, coerce_to_field, common_type, resolve_unknown, unify};
pub(crate) use self::comparison::compare_rows;
pub(crate) use self::context::{Context, Inference, Parameters};
pub(crate) use self::data_type::{any_type, data_type, modifier};
pub(crate) use self::hints::did_you_mean;
pub(crate) use self::name::column_name;
pub(crate) use self::operator::operator;
pub(crate) use self::window::check_named_windows;
use crate::plan::SetCall;
use crate::{Catalog, syntax};

/// The clause in which an expression is bound.
///
/// The binder adds a location to errors that have none. It may copy or drop an expression that a
/// method returns. It binds each part of a statement once, but a named window once for each use.
pub(crate) trait Scope {
    fn catalog(&self) -> &dyn Catalog;

    fn context(&self) -> &Context;

    /// Resolves `name` or `relation.name`. Returns `None` if there is no such relation or column.
    fn column(&mut self, relation: Option<&str>, name: &str) -> Result<Option<Expr>>;

    /// Returns the whole row of a relation as an `ExprKind::Record`, or `None` if there is no such
    /// relation.
    fn row(&mut self, relation: &str) -> Result<Option<Expr>>;

    /// Returns the error for a name that neither [`Scope::column`] nor [`Scope::row`] resolves.
    fn undefined_column(&self, relation: Option<&str>, name: &str) -> Error;

    /// Plans a subquery, and returns the expression that stands for its result.
    fn subquery(&mut self, query: &ast::Query, kind: SubqueryKind) -> Result<Expr>;

    /// Announces a call before its arguments are bound, and rejects it if the clause, or an
    /// enclosing call, does not allow it. Unless binding fails, the method for `kind` ends it.
    fn begin_call(&mut self, kind: CallKind) -> Result<()>;

    fn aggregate(&mut self, call: AggregateCall) -> Result<Expr>;

    fn window(&mut self, call: WindowCall, window: Window) -> Result<Expr>;

    /// Receives a set-returning call. `columns` are those that it adds to an `Expand`, and the
    /// result is a record if there are several.
    fn set_call(&mut self, call: SetCall, columns: Vec<Field>) -> Result<Expr>;

    /// Receives the arguments of `GROUPING(..)`, and returns an `integer`.
    fn grouping(&mut self, args: Vec<Expr>) -> Result<Expr>;

    /// Returns the definitions of the query's `WINDOW` clause.
    fn named_windows(&self) -> &[ast::NamedWindowDefinition];
}

/// The use of a subquery. The scope checks that `Scalar` and `Array` have one column.
#[derive(Debug)]
pub(crate) enum SubqueryKind {
    /// The value of the only row, or null if there is none.
    Scalar,
    /// As `Scalar`, but a record of all columns: the right side of `(a, b) = (SELECT ..)`.
    Row,
    Exists,
    /// `ARRAY(SELECT ..)`.
    Array,
    /// `operands operator ANY (SELECT ..)` or `ALL`. `IN` is `= ANY`, and `NOT IN` its negation.
    ///
    /// The operands may be unknown literals. [`compare_rows`] builds the test of one row.
    Quantified {
        quantifier: Quantifier,
        operator: String,
        operands: Vec<Expr>,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallKind {
    Aggregate,
    /// Any call with `OVER`. The expressions of its window are bound as part of it.
    Window,
    Set,
    Grouping,
}

/// The rows that a window function sees.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Window {
    pub(crate) partition: Vec<Expr>,
    pub(crate) order: Vec<(Expr, Order)>,
    pub(crate) location: Option<Location>,
}

/// Binds an expression. The result can be an unknown literal.
pub(crate) fn bind(scope: &mut dyn Scope, expr: &ast::Expr) -> Result<Expr> {
    ExprBinder::new(scope).bind(expr)
}

/// Binds an expression, and treats an unknown literal as `text`.
pub(crate) fn bind_value(scope: &mut dyn Scope, expr: &ast::Expr) -> Result<Expr> {
    bind(scope, expr).map(resolve_unknown)
}

/// Binds the condition of `construct`, such as `WHERE`.
pub(crate) fn bind_condition(
    scope: &mut dyn Scope,
    expr: &ast::Expr,
    construct: &str,
) -> Result<Expr> {
    bind_as(scope, expr, &Type::Bool, construct)
}

/// Binds the argument of `construct`, such as `LIMIT`, and converts it as an assignment does.
pub(crate) fn bind_as(
    scope: &mut dyn Scope,
    expr: &ast::Expr,
    ty: &Type,
    construct: &str,
) -> Result<Expr> {
    ExprBinder::new(scope).bind_as(expr, ty, construct)
}

/// The state of binding one expression. Each submodule adds the methods for its syntax.
struct ExprBinder<'a> {
    scope: &'a mut dyn Scope,
    /// The number of set-returning calls so far.
    set_calls: usize,
    /// Whether the current expression belongs to the `WINDOW` clause, and is bound for each use.
    is_in_named_window: bool,
}

impl<'a> ExprBinder<'a> {
    fn new(scope: &'a mut dyn Scope) -> Self {
        Self { scope, set_calls: 0, is_in_named_window: false }
    }

    fn context(&self) -> &Context {
        self.scope.context()
    }

    fn bind(&mut self, expr: &ast::Expr) -> Result<Expr> {
        self.dispatch(syntax::unnested(expr)).map_err(|error| error.at(syntax::location(expr)))
    }

    fn bind_all<'e>(
        &mut self,
        exprs: impl IntoIterator<Item = &'e ast::Expr>,
    ) -> Result<Vec<Expr>> {
        let mut bound = Vec::new();
        for expr in exprs {
            bound.push(self.bind(expr)?);
        }
        Ok(bound)
    }

    fn bind_as(&mut self, expr: &ast::Expr, ty: &Type, construct: &str) -> Result<Expr> {
        let value = self.bind(expr)?;
        coercion::coerce_argument(value, ty, construct, self.context())
            .map_err(|error| error.at(syntax::location(expr)))
    }

    fn subquery(&mut self, query: &ast::Query, kind: SubqueryKind) -> Result<Expr> {
        if self.is_in_named_window {
            let alternative = "write the window after OVER";
            return Err(Error::unsupported("a subquery in the WINDOW clause", alternative));
        }
        self.scope.subquery(query, kind)
    }

    /// Each arm is a single call, which keeps the frame of this recursive function small.
    fn dispatch(&mut self, expr: &ast::Expr) -> Result<Expr> {
        use ast::{BinaryOperator, Expr as E};
        match expr {
            E::Identifier(name) => self.name(std::slice::from_ref(name)),
            E::CompoundIdentifier(names) => self.name(names),
            E::CompoundFieldAccess { root, access_chain } => self.access(root, access_chain),
            E::QualifiedWildcard(relation, _) => self.whole_row(relation),
            E::Value(value) => literal::value(&value.value, self.context()),
            E::Array(array) => self.array(&array.elem),
            E::Tuple(items) => self.row_fields(items).map(literal::record),
            E::Cast { expr, data_type, .. } => self.cast(expr, data_type),
            E::Collate { expr, collation } => self.collate(expr, collation),
            E::UnaryOp { op, expr } => self.unary(*op, expr),
            E::BinaryOp { op: op @ (BinaryOperator::And | BinaryOperator::Or), .. } => {
                self.connective(op, expr)
            }
            E::BinaryOp { left, op, right } => self.binary(left, op, right),
            E::AnyOp { left, compare_op, right, .. } => {
                self.quantified(Quantifier::Any, left, compare_op, right)
            }
            E::AllOp { left, compare_op, right } => {
                self.quantified(Quantifier::All, left, compare_op, right)
            }
            E::In { expr, target, negated, .. } => self.membership(expr, target, *negated),
            E::Between { expr, negated, low, high } => self.between(expr, low, high, *negated),
            E::IsDistinctFrom(left, right) => self.not_distinct(left, right).map(Expr::negated),
            E::IsNotDistinctFrom(left, right) => self.not_distinct(left, right),
            E::IsNull(value) => self.null_test(value, true),
            E::IsNotNull(value) => self.null_test(value, false),
            E::IsTrue(value) => self.truth_test(value, Some(true)),
            E::IsNotTrue(value) => self.truth_test(value, Some(true)).map(Expr::negated),
            E::IsFalse(value) => self.truth_test(value, Some(false)),
            E::IsNotFalse(value) => self.truth_test(value, Some(false)).map(Expr::negated),
            E::IsUnknown(value) => self.truth_test(value, None),
            E::IsNotUnknown(value) => self.truth_test(value, None).map(Expr::negated),
            E::Case { operand, conditions, else_result, .. } => {
                self.case(operand.as_deref(), conditions, else_result.as_deref())
            }
            E::Function(function) => self.function(function),
            E::Subquery(query) => self.subquery(query, SubqueryKind::Scalar),
            E::Exists { subquery, .. } => self.subquery(subquery, SubqueryKind::Exists),
            _ => Err(syntax::syntax_error("this expression is not allowed here")),
        }
    }
}
