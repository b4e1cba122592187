//! Logical plans: trees of relational operators over bags of rows.

mod build;
mod display;
mod properties;

use std::sync::Arc;

use sql_expr::aggregate::AggregateCall;
use sql_expr::window::WindowCall;
use sql_expr::{Expr, Function, SortKey};
use sql_types::{Field, Interval, Location};

use crate::Relation;

/// An operator with its inputs. Expressions refer to the columns of the input by index.
#[derive(Clone, Debug, PartialEq)]
pub struct Plan {
    pub node: Node,
    pub columns: Vec<Field>,
    /// The clause that the operator comes from, for errors of later planning steps.
    pub location: Option<Location>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Node {
    /// Reads these columns of a source, a table or a view.
    Scan {
        relation: Arc<Relation>,
        columns: Vec<usize>,
    },
    /// Rows of expressions that read no column.
    Values(Vec<Vec<Expr>>),
    Project {
        input: Box<Plan>,
        exprs: Vec<Expr>,
    },
    Filter {
        input: Box<Plan>,
        condition: Expr,
    },
    Expand(Expand),
    Aggregate(Aggregate),
    Join(Join),
    /// `UNION ALL`. The other set operations become unions and aggregates.
    Union(Vec<Plan>),
    TopN(TopN),
    Over(Over),
    TimeWindow(TimeWindow),
    /// Orders the result of a query. It is only the root of a plan, or the input of a root
    /// projection.
    Sort {
        input: Box<Plan>,
        order: Vec<SortKey>,
    },
    /// Only queries have this and the following operators. Views do not.
    Recursive(Recursive),
    /// Returns the rows that the previous iteration of the [`Recursive`] with this ID found.
    WorkTable {
        id: usize,
        columns: Vec<Field>,
    },
    /// Skips `offset` rows and returns up to `limit`, in the order in which they arrive.
    Limit {
        input: Box<Plan>,
        offset: u64,
        limit: Option<u64>,
    },
    /// Evaluates its input the first time that it runs, and returns the same rows every time.
    Materialize {
        id: usize,
        input: Box<Plan>,
    },
}

/// `WITH RECURSIVE`. Returns the rows of `initial`, and then evaluates `step` for the latest rows
/// until it finds none.
#[derive(Clone, Debug, PartialEq)]
pub struct Recursive {
    /// The ID by which `step` reads its [`Node::WorkTable`].
    pub id: usize,
    pub initial: Box<Plan>,
    pub step: Box<Plan>,
    /// Whether rows that equal an earlier one are discarded, as with `UNION` without `ALL`.
    pub is_distinct: bool,
}

/// Appends the results of set-returning functions to each row, then an optional `bigint` ordinal.
///
/// Several calls advance together, and those that end early give nulls. A call contributes its
/// function's named columns, or else one column.
#[derive(Clone, Debug, PartialEq)]
pub struct Expand {
    pub input: Box<Plan>,
    pub calls: Vec<SetCall>,
    pub has_ordinality: bool,
    /// Whether a row without results is kept and padded with nulls.
    pub is_outer: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub struct SetCall {
    pub function: &'static Function,
    pub args: Vec<Expr>,
}

/// Returns the keys of each group, then the result of each call. Null keys form a group. Without
/// keys, there is always exactly one row. Without calls, this is `DISTINCT`.
#[derive(Clone, Debug, PartialEq)]
pub struct Aggregate {
    pub input: Box<Plan>,
    pub keys: Vec<usize>,
    pub calls: Vec<AggregateCall>,
}

/// Returns the left columns, then the right ones unless it is a semi or an anti join.
#[derive(Clone, Debug, PartialEq)]
pub struct Join {
    pub kind: JoinKind,
    pub left: Box<Plan>,
    pub right: Box<Plan>,
    /// The equalities of the condition. The optimizer extracts them.
    pub keys: Vec<JoinKey>,
    /// The rest of the condition, over the left columns followed by the right ones.
    pub condition: Expr,
    pub mode: JoinMode,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinKind {
    Inner,
    Left,
    Right,
    Full,
    /// Keeps the left rows that have a match.
    Semi,
    /// Keeps the left rows that have none.
    Anti,
}

/// An equality of a left and a right column of the same type, each indexed within its input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JoinKey {
    pub left: usize,
    pub right: usize,
    /// Whether null matches null, as in `IS NOT DISTINCT FROM`.
    pub matches_null: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinMode {
    Regular,
    /// The right input is evaluated for each left row, which it reads through `Outer` expressions
    /// with this scope. Subqueries and `LATERAL` become such joins, and decorrelation removes them.
    Dependent {
        scope: usize,
    },
    /// `FOR SYSTEM_TIME AS OF`: a left row sees the version of a table at the time in this left
    /// column.
    Temporal {
        time: usize,
    },
}

/// Keeps, in each partition, the rows whose rank is in `offset + 1..=offset + limit`.
///
/// Ties of [`Ranking::RowNumber`] are broken by the remaining columns, so that the result does not
/// depend on the order of the input.
#[derive(Clone, Debug, PartialEq)]
pub struct TopN {
    pub input: Box<Plan>,
    pub partition: Vec<usize>,
    pub order: Vec<SortKey>,
    pub ranking: Ranking,
    pub offset: u64,
    pub limit: Option<u64>,
    /// Whether the rank is appended as a `bigint` column.
    pub has_rank: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ranking {
    RowNumber,
    /// Equal rows share a rank, as in `WITH TIES`.
    Rank,
    DenseRank,
}

/// Appends the results of window functions that share a partitioning and an order. Ties are broken
/// as in [`TopN`].
#[derive(Clone, Debug, PartialEq)]
pub struct Over {
    pub input: Box<Plan>,
    pub partition: Vec<usize>,
    pub order: Vec<SortKey>,
    pub calls: Vec<WindowCall>,
}

/// Appends `window_start` and `window_end`, and repeats a row for each window that contains its
/// time. A row whose time is null has one window, with null bounds.
#[derive(Clone, Debug, PartialEq)]
pub struct TimeWindow {
    pub input: Box<Plan>,
    /// A `timestamp` or `timestamptz` column, whose type the bounds have.
    pub time: usize,
    pub shape: WindowShape,
}

/// The intervals are positive, except for `offset`, and have no months. A day has 24 hours.
#[derive(Clone, Debug, PartialEq)]
pub enum WindowShape {
    /// Windows start at the Unix epoch plus `offset` plus a multiple of `slide`. They tumble if
    /// `slide` equals `size`.
    Fixed { size: Interval, slide: Interval, offset: Interval },
    /// A session of a partition ends `gap` after its last row.
    Session { gap: Interval, partition: Vec<usize> },
}
