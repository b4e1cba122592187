//! Query blocks, which resolve the names of expressions and collect their calls.

use std::mem;
use std::rc::Rc;

use sql_expr::aggregate::AggregateCall;
use sql_expr::window::WindowCall;
use sql_expr::{Expr, ExprKind, When};
use sql_types::{Error, Field, Result, SqlState, Type};
use sqlparser::ast;

use super::columns::{Derivation, Derived, qualified};
use super::expr::{CallKind, Context, Scope, SubqueryKind, Window, did_you_mean};
use super::join::Markers;
use super::namespace::{self, Namespace, Table, WholeRow};
use super::subquery::BoundSubquery;
use super::{Binder, is_volatile, size};
use crate::Catalog;
use crate::plan::SetCall;

/// The result of `GROUPING` is an `integer` with one bit per argument.
const MAX_GROUPING_ARGUMENTS: usize = 31;

/// The state of one `SELECT` or `VALUES`.
#[derive(Default)]
pub(super) struct Block {
    /// The names that the current clause can use.
    pub(super) namespace: Namespace,
    pub(super) clause: Clause,
    pub(super) named_windows: Vec<ast::NamedWindowDefinition>,
    /// The names of the items of `FROM` so far, including those that are not visible.
    pub(super) table_names: Vec<String>,
    pub(super) derived: Vec<Rc<Derived>>,
    pub(super) subqueries: Vec<BoundSubquery>,
    /// The calls whose arguments are being bound, outermost first.
    calls: Vec<CallKind>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Clause {
    #[default]
    From,
    On,
    Where,
    GroupBy,
    Having,
    Select,
    DistinctOn,
    OrderBy,
    Values,
    Generated,
    /// The argument of the construct with this name.
    Constant(&'static str),
}

impl Clause {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::From => "FROM",
            Self::On => "JOIN conditions",
            Self::Where => "WHERE",
            Self::GroupBy => "GROUP BY",
            Self::Having => "HAVING",
            Self::Select => "SELECT",
            Self::DistinctOn => "DISTINCT ON",
            Self::OrderBy => "ORDER BY",
            Self::Values => "VALUES",
            Self::Generated => "generated columns",
            Self::Constant(construct) => construct,
        }
    }

    /// Returns whether the expressions of the clause are computed with the select list.
    pub(super) fn is_output(self) -> bool {
        matches!(self, Self::Select | Self::DistinctOn | Self::OrderBy)
    }

    pub(super) fn check(self, kind: CallKind) -> Result<()> {
        let is_allowed = match kind {
            CallKind::Aggregate | CallKind::Grouping => self.is_output() || self == Self::Having,
            CallKind::Window => self.is_output(),
            CallKind::Set => self.is_output() || self == Self::GroupBy,
        };
        if is_allowed {
            return Ok(());
        }
        let (state, calls) = describe(kind);
        let error = Error::new(state, format!("{calls} are not allowed in {}", self.name()));
        Err(match (self, kind) {
            (Self::Where, CallKind::Aggregate) => error.with_hint("use HAVING"),
            (Self::Where | Self::Having, CallKind::Window) => {
                error.with_hint("compute it in a subquery, and filter the result")
            }
            _ => error,
        })
    }
}

fn describe(kind: CallKind) -> (SqlState, &'static str) {
    match kind {
        CallKind::Aggregate => (SqlState::GroupingError, "aggregate functions"),
        CallKind::Grouping => (SqlState::GroupingError, "grouping operations"),
        CallKind::Window => (SqlState::WindowingError, "window functions"),
        CallKind::Set => (SqlState::FeatureNotSupported, "set-returning functions"),
    }
}

/// Checks that a call of kind `inner` may be an argument of the calls `outer`.
fn check_nesting(outer: &[CallKind], inner: CallKind) -> Result<()> {
    for &outer in outer {
        let state = match (outer, inner) {
            (CallKind::Set, _) | (CallKind::Window, CallKind::Aggregate | CallKind::Grouping) => {
                continue;
            }
            (CallKind::Grouping, CallKind::Set) => continue,
            (_, CallKind::Set) => SqlState::FeatureNotSupported,
            (CallKind::Window, CallKind::Window) => SqlState::WindowingError,
            (CallKind::Aggregate | CallKind::Grouping, _) => SqlState::GroupingError,
        };
        let message = format!("{} cannot contain {}", describe(outer).1, describe(inner).1);
        return Err(Error::new(state, message).with_hint("compute the inner call in a subquery"));
    }
    Ok(())
}

impl Binder<'_> {
    /// Returns the level of the innermost block.
    pub(super) fn level(&self) -> usize {
        self.enclosing.len()
    }

    /// Calls `bind` in a new block.
    pub(super) fn in_block<T>(&mut self, bind: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        self.enclosing.push(mem::take(&mut self.block));
        let result = bind(self);
        self.block = self.enclosing.pop().unwrap_or_default();
        result
    }

    /// Calls `bind` in a clause that sees other names than the rest of the block.
    pub(super) fn in_clause<T>(
        &mut self,
        clause: Clause,
        namespace: Namespace,
        bind: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let clause = mem::replace(&mut self.block.clause, clause);
        let namespace = mem::replace(&mut self.block.namespace, namespace);
        let result = bind(self);
        self.block.clause = clause;
        self.block.namespace = namespace;
        result
    }

    /// Returns the blocks, innermost first.
    fn blocks(&self) -> impl Iterator<Item = &Block> {
        std::iter::once(&self.block).chain(self.enclosing.iter().rev())
    }

    pub(super) fn table(&self, name: &str) -> Option<&Table> {
        self.blocks().find_map(|block| block.namespace.table(name))
    }

    pub(super) fn undefined_table(&self, name: &str) -> Error {
        if self.blocks().flat_map(|block| &block.table_names).any(|other| other == name) {
            let message = format!("invalid reference to FROM-clause entry for table \"{name}\"");
            let hint = "use its alias if it has one, and LATERAL for a subquery in FROM";
            return Error::new(SqlState::UndefinedTable, message).with_hint(hint);
        }
        let message = format!("missing FROM-clause entry for table \"{name}\"");
        let tables = self.blocks().flat_map(|block| &block.namespace.tables);
        let names = tables.map(|table| &table.name.text);
        did_you_mean(Error::new(SqlState::UndefinedTable, message), name, names)
    }

    /// Returns the columns of a derivation in the block at `level`.
    ///
    /// Equal calls share their columns, so that the expressions around them are equal too.
    pub(super) fn derive(
        &mut self,
        derivation: Derivation,
        fields: Vec<Field>,
        level: usize,
    ) -> Result<Vec<Expr>> {
        let block = self.enclosing.get_mut(level).unwrap_or(&mut self.block);
        let is_shared =
            derivation.subquery().is_none() && !derivation.exprs().into_iter().any(is_volatile);
        let existing = block.derived.iter().find(|old| is_shared && old.derivation == derivation);
        let derived = match existing.cloned() {
            Some(derived) => derived,
            None => {
                size::check_columns(block.derived.len() + 1, "the list of calls and subqueries")?;
                let derived = self.columns.add_derived(derivation, fields, level);
                block.derived.push(Rc::clone(&derived));
                derived
            }
        };
        Ok(derived.outputs.iter().map(|&id| self.columns.expr(id)).collect())
    }

    pub(super) fn derive_one(
        &mut self,
        derivation: Derivation,
        field: Field,
        level: usize,
    ) -> Result<Expr> {
        let output = self.derive(derivation, vec![field], level)?.pop();
        output.ok_or_else(|| Error::internal("a derivation has no column"))
    }

    /// Ends an aggregate call. It belongs to the innermost block whose columns it reads, which can
    /// be an enclosing one.
    fn end_aggregate(&mut self, kind: CallKind, call: Derivation, field: Field) -> Result<Expr> {
        self.block.calls.pop();
        let ids = self.columns.reachable(call.exprs());
        let levels = ids.iter().filter_map(|&id| self.columns.source_level(id));
        let level = levels.max().unwrap_or(self.level());
        let block = self.enclosing.get(level).unwrap_or(&self.block);
        block.clause.check(kind)?;
        check_nesting(&block.calls, kind)?;
        let mut arguments = ids.iter().filter_map(|&id| self.columns.derived(id));
        if arguments.any(|inner| inner.level >= level && inner.derivation.is_aggregate()) {
            check_nesting(&[kind], CallKind::Aggregate)?;
        }
        self.derive_one(call, field, level)
    }
}

impl Scope for Binder<'_> {
    fn catalog(&self) -> &dyn Catalog {
        self.relations.catalog
    }

    fn context(&self) -> &Context {
        &self.context
    }

    fn column(&mut self, relation: Option<&str>, name: &str) -> Result<Option<Expr>> {
        if let Some(relation) = relation {
            let Some(table) = self.table(relation) else { return Ok(None) };
            return Ok(namespace::find(&table.columns, name)?.map(|column| column.expr.clone()));
        }
        for block in self.blocks() {
            if let Some(column) = namespace::find(&block.namespace.columns, name)? {
                return Ok(Some(column.expr.clone()));
            }
        }
        Ok(None)
    }

    fn row(&mut self, relation: &str) -> Result<Option<Expr>> {
        let Some(table) = self.table(relation) else { return Ok(None) };
        let row = table.row;
        let columns = namespace::visible(&table.columns).cloned();
        let (fields, mut values): (Vec<_>, Vec<_>) =
            columns.map(|column| (column.field, column.expr)).unzip();
        self.budget.spend(fields.len())?;
        Ok(match row {
            WholeRow::Scalar => values.pop(),
            WholeRow::Record => Some(namespace::record(fields, values)),
            WholeRow::Nullable { marker: None } => {
                self.markers = Markers::Needed;
                Some(namespace::record(fields, values))
            }
            WholeRow::Nullable { marker: Some(marker) } => {
                let result = namespace::record(fields, values);
                let ty = result.ty.clone();
                let branches = vec![When { condition: self.columns.expr(marker), result }];
                let otherwise = Box::new(Expr::null(ty.clone()));
                Some(Expr::new(ExprKind::Case { branches, otherwise }, ty))
            }
        })
    }

    fn undefined_column(&self, relation: Option<&str>, name: &str) -> Error {
        let columns: Vec<_> = match relation {
            Some(relation) => match self.table(relation) {
                Some(table) => table.columns.iter().collect(),
                None => return self.undefined_table(relation),
            },
            None => self.blocks().flat_map(|block| &block.namespace.columns).collect(),
        };
        let message = format!("column \"{}\" does not exist", qualified(relation, name));
        let names = columns.iter().map(|column| &column.field.name);
        did_you_mean(Error::new(SqlState::UndefinedColumn, message), name, names)
    }

    fn subquery(&mut self, query: &ast::Query, kind: SubqueryKind) -> Result<Expr> {
        self.bind_subquery(query, kind)
    }

    fn begin_call(&mut self, kind: CallKind) -> Result<()> {
        // The block of an aggregate is known only after its arguments are bound.
        if matches!(kind, CallKind::Window | CallKind::Set) {
            self.block.clause.check(kind)?;
            check_nesting(&self.block.calls, kind)?;
        }
        self.block.calls.push(kind);
        Ok(())
    }

    fn aggregate(&mut self, call: AggregateCall) -> Result<Expr> {
        let field = Field::new(call.function.name, call.ty.clone());
        self.end_aggregate(CallKind::Aggregate, Derivation::Aggregate(call), field)
    }

    fn window(&mut self, call: WindowCall, mut window: Window) -> Result<Expr> {
        self.block.calls.pop();
        // Equal windows get the same location, so that equal calls share their column.
        for earlier in &self.block.derived {
            if let Derivation::Window(_, other) = &earlier.derivation
                && other.partition == window.partition
                && other.order == window.order
            {
                window.location = other.location;
            }
        }
        let field = Field::new("window", call.ty.clone());
        let derivation = Derivation::Window(call, window);
        self.derive_one(derivation, field, self.level())
    }

    fn set_call(&mut self, call: SetCall, columns: Vec<Field>) -> Result<Expr> {
        self.block.calls.pop();
        let arguments = self.columns.derivations(&call.args);
        let depths = arguments.iter().filter_map(|inner| match inner.derivation {
            Derivation::Set { depth, .. } => Some(depth + 1),
            _ => None,
        });
        let derivation = Derivation::Set { call, depth: depths.max().unwrap_or(0) };
        let outputs = self.derive(derivation, columns.clone(), self.level())?;
        Ok(match <[Expr; 1]>::try_from(outputs) {
            Ok([only]) => only,
            Err(outputs) => namespace::record(columns, outputs),
        })
    }

    fn grouping(&mut self, args: Vec<Expr>) -> Result<Expr> {
        if args.len() > MAX_GROUPING_ARGUMENTS {
            let message = format!("GROUPING can have at most {MAX_GROUPING_ARGUMENTS} arguments");
            return Err(Error::new(SqlState::TooManyArguments, message));
        }
        let field = Field::new("grouping", Type::Int4);
        self.end_aggregate(CallKind::Grouping, Derivation::Grouping(args), field)
    }

    fn named_windows(&self) -> &[ast::NamedWindowDefinition] {
        &self.block.named_windows
    }
}
