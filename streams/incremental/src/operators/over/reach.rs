//! The rows that a row's window functions read.

use sql_expr::window::{Bound, Frame, Offset, Units, WindowCall, WindowFunction, WindowKind};
use sql_expr::{Body, Context, Expr, SortKey};
use sql_types::{Datum, Type};

use crate::Direction;

/// The extents of all calls on both sides of a row. It may overestimate them.
#[derive(Clone, Debug, Default)]
pub(super) struct Reach {
    preceding: Vec<Extent>,
    following: Vec<Extent>,
}

#[derive(Clone, Debug)]
enum Extent {
    Rows(u64),
    /// The row's peers and this number of other peer groups.
    Groups(u64),
    /// The rows up to the boundary that the expression computes. The binder has given the order
    /// column the type of the boundary.
    Range(Expr, SortKey),
    Unbounded,
}

/// The distance between two rows.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Distance {
    /// The number of rows between them.
    pub rows: u64,
    /// It is 0 for peers, and 1 for rows of adjacent peer groups.
    pub groups: u64,
}

impl Reach {
    pub(super) fn new(calls: &[WindowCall], order: &[SortKey], is_utc: bool) -> Self {
        let mut reach = Self::default();
        for call in calls {
            let Frame { units, start, end } = &call.frame;
            let is_regular = |bound| is_monotonic(bound, is_utc);
            if *units != Units::Rows && reads_frame(call) && is_regular(start) && is_regular(end) {
                reach.preceding.push(match start {
                    Bound::UnboundedPreceding => Extent::Unbounded,
                    Bound::Preceding(offset) => Extent::of_offset(offset, order),
                    _ => Extent::Groups(0),
                });
                reach.following.push(match end {
                    Bound::UnboundedFollowing => Extent::Unbounded,
                    Bound::Following(offset) => Extent::of_offset(offset, order),
                    _ => Extent::Groups(0),
                });
            } else {
                let rows = call.reach();
                reach.preceding.push(rows.preceding.map_or(Extent::Unbounded, Extent::Rows));
                reach.following.push(rows.following.map_or(Extent::Unbounded, Extent::Rows));
            }
        }
        reach
    }

    pub(super) fn is_bounded(&self) -> bool {
        !self.preceding.iter().chain(&self.following).any(|it| matches!(it, Extent::Unbounded))
    }

    /// Returns whether a result can depend on a later row that is not a peer.
    pub(super) fn looks_ahead(&self) -> bool {
        !self.following.iter().all(|it| matches!(it, Extent::Rows(0) | Extent::Groups(0)))
    }

    /// Returns whether the results of `current` can depend on `other`, which is on this `side`.
    pub(super) fn includes(
        &self,
        current: &[Datum],
        other: &[Datum],
        side: Direction,
        distance: Distance,
        context: &Context,
    ) -> bool {
        let extents = if side == Direction::Ascending { &self.following } else { &self.preceding };
        extents.iter().any(|extent| match extent {
            Extent::Rows(rows) => distance.rows < *rows,
            Extent::Groups(groups) => distance.groups <= *groups,
            Extent::Range(boundary, key) => {
                let value = &other[key.column];
                if value.is_null() || current[key.column].is_null() {
                    return distance.groups == 0;
                }
                // A boundary that overflows is beyond all values.
                let Ok(boundary) = boundary.eval(current, context) else { return true };
                let ordering = key.order.compare(value, &boundary);
                if side == Direction::Ascending { ordering.is_le() } else { ordering.is_ge() }
            }
            Extent::Unbounded => true,
        })
    }
}

impl Extent {
    fn of_offset(offset: &Offset, order: &[SortKey]) -> Self {
        match (offset, order) {
            (Offset::Count(groups), _) => Self::Groups(*groups),
            (Offset::Range(boundary), [key]) => Self::Range(boundary.clone(), *key),
            (Offset::Range(_), _) => Self::Unbounded,
        }
    }
}

fn reads_frame(call: &WindowCall) -> bool {
    let WindowFunction::Builtin { function, .. } = &call.function else { return true };
    matches!(
        function.body,
        Body::Window(WindowKind::FirstValue | WindowKind::LastValue | WindowKind::NthValue)
    )
}

/// Returns whether a bound never moves back as the current row moves forward. Months have different
/// lengths, and so have days in other time zones than UTC.
fn is_monotonic(bound: &Bound, is_utc: bool) -> bool {
    let (Bound::Preceding(Offset::Range(expr)) | Bound::Following(Offset::Range(expr))) = bound
    else {
        return true;
    };
    let has_fixed_days = is_utc || expr.ty != Type::TimestampTz;
    !expr.any(&mut |part| match part.as_literal() {
        Some(Datum::Interval(shift)) => shift.months != 0 || (shift.days != 0 && !has_fixed_days),
        _ => part.ty == Type::Interval && part.columns().is_empty(),
    })
}
