//! The tree of a typed expression.

use std::cmp::Ordering;
use std::sync::Arc;

use sql_types::{Datum, Modifier, Order, Type};

use crate::Function;
use crate::user::UserFunction;

/// An expression over the columns of one row.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Expr {
    pub kind: ExprKind,
    pub ty: Type,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ExprKind {
    /// The column of the input row with this index.
    Column(usize),
    /// A column of an enclosing query. Only the planner uses it, until it has removed subqueries.
    ///
    /// `scope` identifies the subquery's dependent join, and `column` a column of its left input.
    Outer {
        scope: usize,
        column: usize,
    },
    Literal(Datum),
    /// A scalar function or an operator.
    Call {
        function: &'static Function,
        args: Vec<Expr>,
    },
    UserCall {
        function: Arc<UserFunction>,
        args: Vec<Expr>,
    },
    /// A conversion to the type of this expression. Only an explicit cast truncates text.
    Cast {
        value: Box<Expr>,
        modifier: Option<Modifier>,
        is_explicit: bool,
    },
    /// A comparison of two values of one type. It is null if either is null.
    Compare {
        comparison: Comparison,
        left: Box<Expr>,
        right: Box<Expr>,
    },
    /// `IS NOT DISTINCT FROM`, for two values of one type.
    NotDistinct(Box<Expr>, Box<Expr>),
    /// Tests the value itself, so a record whose fields are null is not null.
    IsNull(Box<Expr>),
    Not(Box<Expr>),
    /// Evaluates its operands in order, until one is false.
    And(Vec<Expr>),
    /// Evaluates its operands in order, until one is true.
    Or(Vec<Expr>),
    Case {
        branches: Vec<When>,
        otherwise: Box<Expr>,
    },
    Coalesce(Vec<Expr>),
    /// `value op ANY (array)` or `ALL`, where `predicate` reads the value as column 0 and an element
    /// as column 1. It is a separate scope, which refers to nothing else.
    Quantified {
        quantifier: Quantifier,
        value: Box<Expr>,
        array: Box<Expr>,
        predicate: Box<Expr>,
    },
    Array(Vec<Expr>),
    Record(Vec<Expr>),
    Field {
        record: Box<Expr>,
        index: usize,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Comparison {
    Eq,
    Ne,
    Lt,
    Le,
    Gt,
    Ge,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Quantifier {
    Any,
    All,
}

/// A branch of a `CASE`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct When {
    pub condition: Expr,
    pub result: Expr,
}

/// A column of an `ORDER BY`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct SortKey {
    pub column: usize,
    pub order: Order,
}

impl Comparison {
    #[inline]
    pub fn holds(self, ordering: Ordering) -> bool {
        match self {
            Self::Eq => ordering.is_eq(),
            Self::Ne => ordering.is_ne(),
            Self::Lt => ordering.is_lt(),
            Self::Le => ordering.is_le(),
            Self::Gt => ordering.is_gt(),
            Self::Ge => ordering.is_ge(),
        }
    }

    /// Returns the comparison with the same result for swapped operands.
    pub fn swapped(self) -> Self {
        match self {
            Self::Eq | Self::Ne => self,
            Self::Lt => Self::Gt,
            Self::Le => Self::Ge,
            Self::Gt => Self::Lt,
            Self::Ge => Self::Le,
        }
    }

    pub fn symbol(self) -> &'static str {
        match self {
            Self::Eq => "=",
            Self::Ne => "<>",
            Self::Lt => "<",
            Self::Le => "<=",
            Self::Gt => ">",
            Self::Ge => ">=",
        }
    }
}

/// Collects the operands of an [`ExprKind`], by shared or by mutable reference.
macro_rules! operands {
    ($kind:expr, $iter:ident, $($borrow:tt)+) => {
        match $kind {
            ExprKind::Column(_) | ExprKind::Outer { .. } | ExprKind::Literal(_) => Vec::new(),
            ExprKind::Call { args, .. }
            | ExprKind::UserCall { args, .. }
            | ExprKind::And(args)
            | ExprKind::Or(args)
            | ExprKind::Coalesce(args)
            | ExprKind::Array(args)
            | ExprKind::Record(args) => args.$iter().collect(),
            ExprKind::Cast { value, .. }
            | ExprKind::IsNull(value)
            | ExprKind::Not(value)
            | ExprKind::Field { record: value, .. } => vec![$($borrow)+ **value],
            ExprKind::Compare { left, right, .. }
            | ExprKind::NotDistinct(left, right)
            | ExprKind::Quantified { value: left, array: right, .. } => {
                vec![$($borrow)+ **left, $($borrow)+ **right]
            }
            ExprKind::Case { branches, otherwise } => branches
                .$iter()
                .flat_map(|When { condition, result }| [condition, result])
                .chain([$($borrow)+ **otherwise])
                .collect(),
        }
    };
}

impl Expr {
    pub fn new(kind: ExprKind, ty: Type) -> Self {
        Self { kind, ty }
    }

    pub fn column(index: usize, ty: Type) -> Self {
        Self::new(ExprKind::Column(index), ty)
    }

    pub fn literal(value: impl Into<Datum>, ty: Type) -> Self {
        Self::new(ExprKind::Literal(value.into()), ty)
    }

    pub fn null(ty: Type) -> Self {
        Self::literal(Datum::Null, ty)
    }

    pub fn boolean(value: bool) -> Self {
        Self::literal(value, Type::Bool)
    }

    pub fn compare(comparison: Comparison, left: Self, right: Self) -> Self {
        let kind = ExprKind::Compare { comparison, left: Box::new(left), right: Box::new(right) };
        Self::new(kind, Type::Bool)
    }

    pub fn not_distinct(left: Self, right: Self) -> Self {
        Self::new(ExprKind::NotDistinct(Box::new(left), Box::new(right)), Type::Bool)
    }

    /// Returns `self IS NULL`.
    pub fn null_test(self) -> Self {
        Self::new(ExprKind::IsNull(Box::new(self)), Type::Bool)
    }

    /// Returns `NOT self`.
    pub fn negated(self) -> Self {
        Self::new(ExprKind::Not(Box::new(self)), Type::Bool)
    }

    /// Returns the conjunction of `operands`, which is true if there are none.
    pub fn and(operands: impl IntoIterator<Item = Self>) -> Self {
        let operands = operands.into_iter().flat_map(Self::into_conjuncts).collect();
        Self::connect(operands, ExprKind::And, true)
    }

    /// Returns the disjunction of `operands`, which is false if there are none.
    pub fn or(operands: impl IntoIterator<Item = Self>) -> Self {
        Self::connect(operands.into_iter().collect(), ExprKind::Or, false)
    }

    fn connect(operands: Vec<Self>, kind: fn(Vec<Self>) -> ExprKind, identity: bool) -> Self {
        match <[Self; 1]>::try_from(operands) {
            Ok([only]) => only,
            Err(operands) if operands.is_empty() => Self::boolean(identity),
            Err(operands) => Self::new(kind(operands), Type::Bool),
        }
    }

    /// Splits a conjunction into its operands. `true` has none.
    pub fn into_conjuncts(self) -> Vec<Self> {
        match self.kind {
            ExprKind::And(operands) => {
                operands.into_iter().flat_map(Self::into_conjuncts).collect()
            }
            ExprKind::Literal(Datum::Bool(true)) => Vec::new(),
            _ => vec![self],
        }
    }

    pub fn as_column(&self) -> Option<usize> {
        match self.kind {
            ExprKind::Column(index) => Some(index),
            _ => None,
        }
    }

    pub fn as_literal(&self) -> Option<&Datum> {
        match &self.kind {
            ExprKind::Literal(value) => Some(value),
            _ => None,
        }
    }

    /// Returns the operands that read the same row, which excludes the predicate of `ANY` and `ALL`.
    pub fn operands(&self) -> Vec<&Self> {
        operands!(&self.kind, iter, &)
    }

    pub fn operands_mut(&mut self) -> Vec<&mut Self> {
        operands!(&mut self.kind, iter_mut, &mut)
    }

    /// Returns whether `predicate` holds for this expression or for any part of it.
    pub fn any(&self, predicate: &mut dyn FnMut(&Self) -> bool) -> bool {
        predicate(self) || self.operands().into_iter().any(|operand| operand.any(predicate))
    }

    /// Calls `rewrite` for each part, operands first. It does not visit what `rewrite` inserts.
    pub fn rewrite(&mut self, rewrite: &mut dyn FnMut(&mut Self)) {
        for operand in self.operands_mut() {
            operand.rewrite(rewrite);
        }
        rewrite(self);
    }

    /// Returns the columns that the expression reads, in ascending order.
    pub fn columns(&self) -> Vec<usize> {
        let mut columns = Vec::new();
        self.any(&mut |part| {
            columns.extend(part.as_column());
            false
        });
        columns.sort_unstable();
        columns.dedup();
        columns
    }

    pub fn remap_columns(&mut self, map: &dyn Fn(usize) -> usize) {
        self.rewrite(&mut |part| {
            if let ExprKind::Column(index) = &mut part.kind {
                *index = map(*index);
            }
        });
    }
}
