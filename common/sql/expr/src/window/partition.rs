//! The peer groups and frames of a sorted partition.

use std::cmp::Ordering;
use std::mem;
use std::ops::Range;

use sql_types::{Datum, Error, Interval, Numeric, Result, SqlState, float};

use super::{Bound, Frame, Offset, Units};
use crate::{Context, Expr, SortKey};

pub(super) struct Partition<'a> {
    pub(super) rows: &'a [&'a [Datum]],
    pub(super) context: &'a Context,
    order: &'a [SortKey],
    frame: &'a Frame,
    /// The index of each row's peer group. Peers are rows that the order does not distinguish.
    groups: Vec<usize>,
    /// The first row of each peer group.
    group_starts: Vec<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Start,
    End,
}

impl<'a> Partition<'a> {
    pub(super) fn new(
        rows: &'a [&'a [Datum]],
        order: &'a [SortKey],
        frame: &'a Frame,
        context: &'a Context,
    ) -> Self {
        let are_peers = |left: &&[Datum], right: &&[Datum]| {
            order.iter().all(|key| left[key.column].sql_cmp(&right[key.column]).is_eq())
        };
        let mut groups = Vec::with_capacity(rows.len());
        let mut group_starts = Vec::new();
        for (group, peers) in rows.chunk_by(are_peers).enumerate() {
            group_starts.push(groups.len());
            groups.resize(groups.len() + peers.len(), group);
        }
        Self { rows, context, order, frame, groups, group_starts }
    }

    pub(super) fn group(&self, row: usize) -> usize {
        self.groups[row]
    }

    pub(super) fn peers(&self, row: usize) -> Range<usize> {
        self.unit_start(Units::Groups, self.group(row))
            ..self.unit_start(Units::Groups, self.group(row) + 1)
    }

    /// Returns the rows in the frame of `row`.
    pub(super) fn frame(&self, row: usize) -> Result<Range<usize>> {
        let start = self.position(row, &self.frame.start, Side::Start)?;
        let end = self.position(row, &self.frame.end, Side::End)?;
        Ok(start..end.max(start))
    }

    /// Returns the first row of a frame, or the row after its last.
    fn position(&self, row: usize, bound: &Bound, side: Side) -> Result<usize> {
        let units = self.frame.units;
        let current = if units == Units::Rows { row } else { self.group(row) };
        // A frame ends where the unit after its last one starts.
        let base = current + usize::from(side == Side::End);
        let distance = |count: &u64| usize::try_from(*count).unwrap_or(usize::MAX);
        let unit = match bound {
            Bound::UnboundedPreceding => 0,
            Bound::Preceding(Offset::Count(count)) => base.saturating_sub(distance(count)),
            Bound::CurrentRow => base,
            Bound::Following(Offset::Count(count)) => base.saturating_add(distance(count)),
            Bound::UnboundedFollowing => usize::MAX,
            Bound::Preceding(Offset::Range(expr)) => {
                return self.search(row, expr, Ordering::Greater, side);
            }
            Bound::Following(Offset::Range(expr)) => {
                return self.search(row, expr, Ordering::Less, side);
            }
        };
        Ok(self.unit_start(units, unit))
    }

    /// Returns the first row of a unit, or the end of the partition if there is no such unit.
    fn unit_start(&self, units: Units, unit: usize) -> usize {
        match units {
            Units::Rows => unit.min(self.rows.len()),
            Units::Range | Units::Groups => {
                self.group_starts.get(unit).copied().unwrap_or(self.rows.len())
            }
        }
    }

    /// Finds the position of a `RANGE` offset.
    ///
    /// A boundary that overflows its type is beyond all values, which are then ordered relative to
    /// it as `on_overflow` says.
    fn search(
        &self,
        row: usize,
        boundary: &Expr,
        on_overflow: Ordering,
        side: Side,
    ) -> Result<usize> {
        let &[SortKey { column, order }] = self.order else {
            return Err(Error::internal("a RANGE offset needs exactly one order column"));
        };
        let current = &self.rows[row][column];
        if current.is_null() {
            let peers = self.peers(row);
            return Ok(if side == Side::Start { peers.start } else { peers.end });
        }
        self.context.start_row();
        let boundary = match boundary.eval(self.rows[row], self.context) {
            Ok(value) if compare(current, &value).is_some() => Some(value),
            Ok(_) => return Err(Error::internal("a RANGE boundary has an unexpected type")),
            Err(error) if error.state() == SqlState::NumericValueOutOfRange => None,
            Err(error) => return Err(error),
        };
        Ok(self.rows.partition_point(|other| {
            let value = &other[column];
            if value.is_null() {
                return order.nulls_first;
            }
            let ordering = match boundary.as_ref().and_then(|boundary| compare(value, boundary)) {
                Some(ordering) if order.is_descending => ordering.reverse(),
                Some(ordering) => ordering,
                None => on_overflow,
            };
            if side == Side::Start { ordering.is_lt() } else { ordering.is_le() }
        }))
    }
}

/// Compares a value with a boundary, whose type can be wider because it includes an offset.
fn compare(value: &Datum, boundary: &Datum) -> Option<Ordering> {
    Some(match (value, boundary) {
        _ if mem::discriminant(value) == mem::discriminant(boundary) => value.sql_cmp(boundary),
        (Datum::Float4(value), Datum::Float8(boundary)) => {
            float::sql_cmp(f64::from(*value), *boundary)
        }
        (Datum::Date(value), Datum::Timestamp(boundary)) => {
            value.timestamp().map_or(value.0.cmp(&0), |value| value.cmp(boundary))
        }
        (Datum::Time(value), Datum::Interval(boundary)) => {
            Interval { months: 0, days: 0, micros: value.0 }.sql_cmp(boundary)
        }
        (_, Datum::Numeric(boundary)) => Numeric::from(value.as_integer().ok()?).sql_cmp(boundary),
        _ => value.as_integer().ok()?.cmp(&boundary.as_integer().ok()?),
    })
}
