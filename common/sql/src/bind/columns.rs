//! The columns of a statement, and how to compute those that no relation provides.

use std::collections::BTreeSet;
use std::rc::Rc;

use sql_expr::Expr;
use sql_expr::aggregate::AggregateCall;
use sql_expr::window::WindowCall;
use sql_types::{Error, Field, Result, SqlState};

use super::expr::Window;
use super::stage;
use crate::Plan;
use crate::plan::SetCall;

/// The index of a column in [`Columns`]. A bound expression has it in `ExprKind::Column`.
pub(super) type ColumnId = usize;

#[derive(Default)]
pub(super) struct Columns(Vec<(Field, Origin)>);

enum Origin {
    /// A column of an item of `FROM`, in the block at `level`.
    From {
        level: usize,
        relation: Option<String>,
    },
    Derived(Rc<Derived>),
    /// An intermediate result, which no name refers to.
    Internal,
}

/// A part of an expression that an operator computes.
pub(super) struct Derived {
    pub(super) derivation: Derivation,
    pub(super) outputs: Vec<ColumnId>,
    /// The level of the block that computes it.
    pub(super) level: usize,
    /// The columns that must exist first, directly or indirectly. An aggregate has none, because
    /// its arguments are read before grouping.
    dependencies: BTreeSet<ColumnId>,
}

#[derive(PartialEq)]
pub(super) enum Derivation {
    Aggregate(AggregateCall),
    /// `GROUPING(..)`.
    Grouping(Vec<Expr>),
    Window(WindowCall, Window),
    /// `depth` is the number of levels of set-returning calls in the arguments.
    Set {
        call: SetCall,
        depth: usize,
    },
    /// The columns of a plan that has exactly one row.
    Row(Plan),
    /// Whether `test` is true for any row of `plan`, whose columns are `ids`.
    Any {
        plan: Plan,
        ids: Vec<ColumnId>,
        test: Expr,
    },
}

impl Derivation {
    /// Returns the expressions over the columns of the block, without those inside a subquery.
    pub(super) fn exprs(&self) -> Vec<&Expr> {
        match self {
            Self::Aggregate(call) => call.exprs(),
            Self::Grouping(args) | Self::Set { call: SetCall { args, .. }, .. } => {
                args.iter().collect()
            }
            Self::Window(call, window) => {
                let order = window.order.iter().map(|(key, _)| key);
                call.exprs().into_iter().chain(&window.partition).chain(order).collect()
            }
            Self::Row(_) => Vec::new(),
            Self::Any { test, .. } => vec![test],
        }
    }

    pub(super) fn subquery(&self) -> Option<&Plan> {
        match self {
            Self::Row(plan) | Self::Any { plan, .. } => Some(plan),
            _ => None,
        }
    }

    /// Returns whether the grouping of a block computes it.
    pub(super) fn is_aggregate(&self) -> bool {
        matches!(self, Self::Aggregate(_) | Self::Grouping(_))
    }
}

impl Columns {
    pub(super) fn add_from(
        &mut self,
        field: Field,
        level: usize,
        relation: Option<&str>,
    ) -> ColumnId {
        self.add(field, Origin::From { level, relation: relation.map(str::to_owned) })
    }

    pub(super) fn add_internal(&mut self, fields: &[Field]) -> Vec<ColumnId> {
        fields.iter().map(|field| self.add(field.clone(), Origin::Internal)).collect()
    }

    pub(super) fn add_derived(
        &mut self,
        derivation: Derivation,
        fields: Vec<Field>,
        level: usize,
    ) -> Rc<Derived> {
        let mut dependencies = BTreeSet::new();
        if !derivation.is_aggregate() {
            dependencies = self.reachable(derivation.exprs());
            dependencies.extend(derivation.subquery().into_iter().flat_map(stage::unresolved));
        }
        let outputs = (self.0.len()..).take(fields.len()).collect();
        let derived = Rc::new(Derived { derivation, outputs, level, dependencies });
        for field in fields {
            self.add(field, Origin::Derived(Rc::clone(&derived)));
        }
        derived
    }

    fn add(&mut self, field: Field, origin: Origin) -> ColumnId {
        self.0.push((field, origin));
        self.0.len() - 1
    }

    pub(super) fn field(&self, id: ColumnId) -> &Field {
        &self.0[id].0
    }

    pub(super) fn expr(&self, id: ColumnId) -> Expr {
        Expr::column(id, self.field(id).ty.clone())
    }

    pub(super) fn derived(&self, id: ColumnId) -> Option<&Rc<Derived>> {
        match &self.0[id].1 {
            Origin::Derived(derived) => Some(derived),
            Origin::From { .. } | Origin::Internal => None,
        }
    }

    /// Returns the level of the block whose `FROM` has the column.
    pub(super) fn source_level(&self, id: ColumnId) -> Option<usize> {
        match self.0[id].1 {
            Origin::From { level, .. } => Some(level),
            Origin::Derived(_) | Origin::Internal => None,
        }
    }

    /// Returns the columns that `exprs` read, with the dependencies of the derived ones.
    pub(super) fn reachable<'e>(
        &self,
        exprs: impl IntoIterator<Item = &'e Expr>,
    ) -> BTreeSet<ColumnId> {
        let mut ids = BTreeSet::new();
        for id in exprs.into_iter().flat_map(Expr::columns) {
            if ids.insert(id)
                && let Some(derived) = self.derived(id)
            {
                ids.extend(&derived.dependencies);
            }
        }
        ids
    }

    /// Returns the derivations that `exprs` need, each after those that it depends on.
    pub(super) fn derivations<'e>(
        &self,
        exprs: impl IntoIterator<Item = &'e Expr>,
    ) -> Vec<Rc<Derived>> {
        let ids = self.reachable(exprs).into_iter();
        let mut derivations: Vec<_> = ids.filter_map(|id| self.derived(id).cloned()).collect();
        derivations.dedup_by(|left, right| Rc::ptr_eq(left, right));
        derivations
    }

    /// Rejects a column that the grouping of the block at `level` has removed.
    pub(super) fn check_grouped(&self, id: ColumnId, level: usize) -> Result<()> {
        let (field, Origin::From { level: own_level, relation }) = &self.0[id] else {
            return Ok(());
        };
        if *own_level != level {
            return Ok(());
        }
        let message = format!(
            "column \"{}\" must appear in the GROUP BY clause or be used in an aggregate function",
            qualified(relation.as_deref(), &field.name),
        );
        Err(Error::new(SqlState::GroupingError, message))
    }
}

pub(super) fn qualified(relation: Option<&str>, name: &str) -> String {
    relation.map_or_else(|| name.to_owned(), |relation| format!("{relation}.{name}"))
}
