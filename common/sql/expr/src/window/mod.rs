//! Window functions.
//!
//! [`compute`] evaluates a call over a sorted partition. A view calls it for the part of a
//! partition that a change can affect, which [`WindowCall::reach`] describes.

mod aggregates;
mod builtins;
mod partition;
#[cfg(test)]
mod tests;

use std::fmt;

use sql_types::{Datum, Error, Result, Type};

use self::partition::Partition;
use crate::aggregate::AggregateCall;
use crate::{Body, Context, Expr, Function, SortKey};

/// A call with an `OVER` clause. The plan holds the partitioning and the order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct WindowCall {
    pub function: WindowFunction,
    pub frame: Frame,
    pub ty: Type,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum WindowFunction {
    Builtin { function: &'static Function, args: Vec<Expr> },
    Aggregate(AggregateCall),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum WindowKind {
    RowNumber,
    Rank,
    DenseRank,
    PercentRank,
    CumeDist,
    Ntile,
    Lag,
    Lead,
    FirstValue,
    LastValue,
    NthValue,
}

/// The rows of the partition that a call reads for the current row.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Frame {
    pub units: Units,
    pub start: Bound,
    pub end: Bound,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Units {
    Rows,
    Range,
    Groups,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Bound {
    UnboundedPreceding,
    Preceding(Offset),
    CurrentRow,
    Following(Offset),
    UnboundedFollowing,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Offset {
    /// A number of rows or of peer groups.
    Count(u64),
    /// Computes the boundary value of the single order column from the current row.
    Range(Expr),
}

/// The numbers of rows before and after a row on which its result can depend. `None` means that
/// there is no fixed bound, as for `rank()` before a row, or for a `RANGE` frame on both sides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reach {
    pub preceding: Option<u64>,
    pub following: Option<u64>,
}

impl WindowCall {
    pub fn exprs(&self) -> Vec<&Expr> {
        let mut exprs = match &self.function {
            WindowFunction::Builtin { args, .. } => args.iter().collect(),
            WindowFunction::Aggregate(call) => call.exprs(),
        };
        for bound in [&self.frame.start, &self.frame.end] {
            if let Bound::Preceding(Offset::Range(expr)) | Bound::Following(Offset::Range(expr)) =
                bound
            {
                exprs.push(expr);
            }
        }
        exprs
    }

    pub fn exprs_mut(&mut self) -> Vec<&mut Expr> {
        let mut exprs = match &mut self.function {
            WindowFunction::Builtin { args, .. } => args.iter_mut().collect(),
            WindowFunction::Aggregate(call) => call.exprs_mut(),
        };
        for bound in [&mut self.frame.start, &mut self.frame.end] {
            if let Bound::Preceding(Offset::Range(expr)) | Bound::Following(Offset::Range(expr)) =
                bound
            {
                exprs.push(expr);
            }
        }
        exprs
    }

    /// Returns the reach: `lag(x, 2)` has 2 and 0, and `row_number()` has `None` and 0.
    pub fn reach(&self) -> Reach {
        let WindowFunction::Builtin { function, args } = &self.function else {
            return self.frame.reach();
        };
        let Body::Window(kind) = function.body else { return Reach::UNBOUNDED };
        match kind {
            WindowKind::RowNumber | WindowKind::Rank | WindowKind::DenseRank => {
                Reach { preceding: None, following: Some(0) }
            }
            WindowKind::PercentRank | WindowKind::CumeDist | WindowKind::Ntile => Reach::UNBOUNDED,
            WindowKind::Lag | WindowKind::Lead => {
                let offset = args.get(1).map_or(Some(1), |arg| arg.as_literal()?.as_int4().ok());
                offset.map_or(Reach::UNBOUNDED, |offset| {
                    let distance = Some(u64::from(offset.unsigned_abs()));
                    if (kind == WindowKind::Lag) == (offset > 0) {
                        Reach { preceding: distance, following: Some(0) }
                    } else {
                        Reach { preceding: Some(0), following: distance }
                    }
                })
            }
            WindowKind::FirstValue | WindowKind::LastValue | WindowKind::NthValue => {
                self.frame.reach()
            }
        }
    }
}

impl Frame {
    fn reach(&self) -> Reach {
        if self.units != Units::Rows {
            return Reach::UNBOUNDED;
        }
        let preceding = match self.start {
            Bound::Preceding(Offset::Count(rows)) => Some(rows),
            Bound::CurrentRow | Bound::Following(_) => Some(0),
            _ => None,
        };
        let following = match self.end {
            Bound::Following(Offset::Count(rows)) => Some(rows),
            Bound::CurrentRow | Bound::Preceding(_) => Some(0),
            _ => None,
        };
        Reach { preceding, following }
    }
}

impl Reach {
    const UNBOUNDED: Self = Self { preceding: None, following: None };
}

impl fmt::Display for WindowCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.function {
            WindowFunction::Builtin { function, args } => {
                let args: Vec<_> = args.iter().map(Expr::to_string).collect();
                write!(f, "{}({})", function.name, args.join(", "))?;
            }
            WindowFunction::Aggregate(call) => write!(f, "{call}")?,
        }
        write!(f, " OVER ({})", self.frame)
    }
}

impl fmt::Display for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let units = match self.units {
            Units::Rows => "ROWS",
            Units::Range => "RANGE",
            Units::Groups => "GROUPS",
        };
        write!(f, "{units} BETWEEN {} AND {}", self.start, self.end)
    }
}

impl fmt::Display for Bound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnboundedPreceding => f.write_str("UNBOUNDED PRECEDING"),
            Self::Preceding(Offset::Count(count)) => write!(f, "{count} PRECEDING"),
            Self::Preceding(Offset::Range(value)) => write!(f, "PRECEDING VALUE {value}"),
            Self::CurrentRow => f.write_str("CURRENT ROW"),
            Self::Following(Offset::Count(count)) => write!(f, "{count} FOLLOWING"),
            Self::Following(Offset::Range(value)) => write!(f, "FOLLOWING VALUE {value}"),
            Self::UnboundedFollowing => f.write_str("UNBOUNDED FOLLOWING"),
        }
    }
}

/// Returns the result for each row of a partition that is sorted by `order`.
///
/// Its time is linear in the partition for ranks, offsets, additive aggregates, `min` and `max`,
/// apart from a binary search for each `RANGE` offset.
pub fn compute(
    call: &WindowCall,
    sorted_partition: &[&[Datum]],
    order: &[SortKey],
    context: &Context,
) -> Result<Vec<Datum>> {
    compute_metered(call, sorted_partition, order, context, &mut |_| Ok(()))
}

/// Does the same as [`compute`], but lets the caller limit aggregates such as `array_agg`, whose
/// time and results can be quadratic. `meter` receives the heap size of each of their results.
pub fn compute_metered(
    call: &WindowCall,
    sorted_partition: &[&[Datum]],
    order: &[SortKey],
    context: &Context,
    meter: &mut dyn FnMut(usize) -> Result<()>,
) -> Result<Vec<Datum>> {
    let partition = Partition::new(sorted_partition, order, &call.frame, context);
    match &call.function {
        WindowFunction::Aggregate(call) => aggregates::compute(call, &partition, meter),
        WindowFunction::Builtin { function, args } => match function.body {
            Body::Window(kind) => builtins::compute(kind, args, &partition),
            _ => Err(Error::internal(format_args!("{function} is not a window function"))),
        },
    }
}
