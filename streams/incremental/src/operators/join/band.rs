//! Bounds between the times of matching rows, and their derivation from a join's condition.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use sql::plan::Join;
use sql_expr::{Comparison, Expr, ExprKind};
use sql_types::{Datum, Interval, Timestamp, Type, Zone};

use super::Side;
use crate::operator::Context;
use crate::plan::Properties;

const HOUR_MICROS: i128 = 3_600_000_000;
const DAY_MICROS: i128 = 24 * HOUR_MICROS;
/// The most by which two UTC offsets of one time zone differ.
const MAX_OFFSET_CHANGE_MICROS: i128 = 26 * HOUR_MICROS;

/// The fact that a row of `side` with the time `t` in `column` can match only rows whose
/// `other_column` is in `t + min..=t + max`. Both columns have a watermark.
///
/// A band may be wider than the condition, which is still evaluated for the pairs within it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Band {
    pub side: Side,
    pub column: usize,
    other_column: usize,
    /// In microseconds. `None` is unbounded.
    min: Option<i128>,
    max: Option<i128>,
}

impl Band {
    /// Returns the left bands of the keys with a watermark on both sides, such as window bounds.
    pub(super) fn of_keys(join: &Join, left: &Properties, right: &Properties) -> Vec<Self> {
        let mut bands = Vec::new();
        for key in &join.keys {
            if left.watermarks.contains(&key.left) && right.watermarks.contains(&key.right) {
                let mut band = Self::unbounded(key.left, key.right);
                band.narrow(Comparison::Eq, Offset::exactly(0));
                bands.push(band);
            }
        }
        bands
    }

    /// Returns the left band that the condition implies. Of several, one with both bounds is
    /// preferred, and then the narrowest.
    pub(super) fn of_condition(
        join: &Join,
        left: &Properties,
        right: &Properties,
        zone: &Zone,
    ) -> Option<Self> {
        let width = join.left.width();
        let mut bands = BTreeMap::new();
        for conjunct in join.condition.clone().into_conjuncts() {
            let Some(found) = Difference::of(&conjunct, zone) else { continue };
            let Difference { minuend, subtrahend, comparison, offset } =
                if found.minuend < width { found.negated() } else { found };
            let Some(other_column) = minuend.checked_sub(width) else { continue };
            if left.watermarks.contains(&subtrahend) && right.watermarks.contains(&other_column) {
                let band = Self::unbounded(subtrahend, other_column);
                bands.entry((subtrahend, other_column)).or_insert(band).narrow(comparison, offset);
            }
        }
        let bounded = bands.into_values().filter(|band| band.min.or(band.max).is_some());
        bounded.min_by_key(|band| band.min.zip(band.max).map_or(i128::MAX, |(min, max)| max - min))
    }

    fn unbounded(column: usize, other_column: usize) -> Self {
        Self { side: Side::Left, column, other_column, min: None, max: None }
    }

    /// Adds the fact that the other time minus this one has the `comparison` to `offset`.
    fn narrow(&mut self, comparison: Comparison, offset: Offset) {
        let (min, max) = match comparison {
            Comparison::Eq => (Some(offset.min), Some(offset.max)),
            Comparison::Ne => (None, None),
            Comparison::Lt => (None, Some(offset.max - 1)),
            Comparison::Le => (None, Some(offset.max)),
            Comparison::Gt => (Some(offset.min + 1), None),
            Comparison::Ge => (Some(offset.min), None),
        };
        self.min = self.min.max(min);
        self.max = self.max.into_iter().chain(max).min();
    }

    /// Returns the same fact for the rows of `side`.
    pub(super) fn of_side(self, side: Side) -> Self {
        if side == self.side {
            return self;
        }
        Self {
            side,
            column: self.other_column,
            other_column: self.column,
            min: self.max.map(|max| -max),
            max: self.min.map(|min| -min),
        }
    }

    /// Returns whether the other side's watermark eventually passes all matches of a row.
    pub(super) fn expires(self) -> bool {
        self.max.is_some()
    }

    /// Returns the times of the rows that a row with this time can match.
    #[inline]
    pub(super) fn range(self, time: Timestamp) -> RangeInclusive<Timestamp> {
        // An infinite time stays infinite, and a finite one does not reach the infinity beyond it.
        let shift = |micros: i128, lowest: i64, highest: i64| {
            if !time.is_finite() {
                return time;
            }
            Timestamp((i128::from(time.0) + micros).clamp(lowest.into(), highest.into()) as i64)
        };
        let start = self.min.map(|min| shift(min, i64::MIN + 1, i64::MAX));
        let end = self.max.map(|max| shift(max, i64::MIN, i64::MAX - 1));
        start.unwrap_or(Timestamp::NEG_INFINITY)..=end.unwrap_or(Timestamp::INFINITY)
    }

    /// Returns the first time that a later change of the other side can match.
    #[inline]
    pub(super) fn first_reachable(self, cx: &Context<'_>) -> Option<Timestamp> {
        let other = self.of_side(self.side.other());
        let watermark = cx.watermark(other.side.port(), other.column)?;
        self.expires().then(|| *other.range(watermark).start())
    }

    /// Returns the time before which neither the rows of this side nor their matches can change.
    pub(super) fn horizon(self, cx: &Context<'_>) -> Option<Timestamp> {
        let watermark = cx.watermark(self.side.port(), self.column)?;
        Some(watermark.min(self.first_reachable(cx)?))
    }
}

/// A comparison of the difference of two time columns of a pair with a constant.
#[derive(Clone, Copy, Debug)]
struct Difference {
    minuend: usize,
    subtrahend: usize,
    comparison: Comparison,
    offset: Offset,
}

impl Difference {
    /// Recognizes forms such as `a <= b + INTERVAL '1 hour'` and `a - b <= INTERVAL '1 hour'`.
    fn of(condition: &Expr, zone: &Zone) -> Option<Self> {
        let ExprKind::Compare { comparison, left, right } = &condition.kind else { return None };
        let subtraction = |expr: &Expr, comparison: Comparison, limit: &Expr| {
            let ("-", first, second) = binary_call(expr)? else { return None };
            Self::between(first, comparison, second, interval(limit)?.span(), zone)
        };
        subtraction(left, *comparison, right)
            .or_else(|| subtraction(right, comparison.swapped(), left))
            .or_else(|| Self::between(left, *comparison, right, 0, zone))
    }

    /// Describes the `comparison` of `first - second` with `micros`.
    fn between(
        first: &Expr,
        comparison: Comparison,
        second: &Expr,
        micros: i128,
        zone: &Zone,
    ) -> Option<Self> {
        let (minuend, first_offset) = shifted_column(first, zone)?;
        let (subtrahend, second_offset) = shifted_column(second, zone)?;
        let offset = Offset::exactly(micros).plus(second_offset).plus(first_offset.negated());
        Some(Self { minuend, subtrahend, comparison, offset })
    }

    fn negated(self) -> Self {
        Self {
            minuend: self.subtrahend,
            subtrahend: self.minuend,
            comparison: self.comparison.swapped(),
            offset: self.offset.negated(),
        }
    }
}

/// The bounds of a duration in microseconds. The lengths of months and of local days vary.
#[derive(Clone, Copy, Debug)]
struct Offset {
    min: i128,
    max: i128,
}

impl Offset {
    fn exactly(micros: i128) -> Self {
        Self { min: micros, max: micros }
    }

    /// Returns the change of a time of type `ty` to which `interval` is added.
    fn of(interval: Interval, ty: &Type, zone: &Zone) -> Self {
        let Interval { months, days, micros } = interval;
        let short = i128::from(months) * 28 * DAY_MICROS;
        let long = i128::from(months) * 31 * DAY_MICROS;
        // Months and days are each added in local time.
        let is_local = *ty == Type::TimestampTz && zone.name() != Zone::utc().name();
        let local_steps =
            if is_local { i128::from(months != 0) + i128::from(days != 0) } else { 0 };
        let slack = local_steps * MAX_OFFSET_CHANGE_MICROS;
        let varying = Self { min: short.min(long) - slack, max: short.max(long) + slack };
        varying.plus(Self::exactly(i128::from(days) * DAY_MICROS + i128::from(micros)))
    }

    fn plus(self, other: Self) -> Self {
        Self { min: self.min + other.min, max: self.max + other.max }
    }

    fn negated(self) -> Self {
        Self { min: -self.max, max: -self.min }
    }
}

/// Recognizes a time column plus or minus constant intervals.
fn shifted_column(expr: &Expr, zone: &Zone) -> Option<(usize, Offset)> {
    if !matches!(expr.ty, Type::Timestamp | Type::TimestampTz) {
        return None;
    }
    if let Some(column) = expr.as_column() {
        return Some((column, Offset::exactly(0)));
    }
    let offset_of = |operand: &Expr| Some(Offset::of(interval(operand)?, &expr.ty, zone));
    let (time, added) = match binary_call(expr)? {
        ("+", first, second) if first.ty == Type::Interval => (second, offset_of(first)?),
        ("+", first, second) => (first, offset_of(second)?),
        ("-", first, second) => (first, offset_of(second)?.negated()),
        _ => return None,
    };
    let (column, offset) = shifted_column(time, zone)?;
    Some((column, offset.plus(added)))
}

fn binary_call(expr: &Expr) -> Option<(&'static str, &Expr, &Expr)> {
    let ExprKind::Call { function, args } = &expr.kind else { return None };
    let [first, second] = args.as_slice() else { return None };
    Some((function.name, first, second))
}

fn interval(expr: &Expr) -> Option<Interval> {
    match expr.as_literal()? {
        Datum::Interval(interval) => Some(*interval),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_sides_agree_on_the_pairs_within_a_band() {
        let times = [i64::MIN, i64::MIN + 1, -5, 0, 3, 5, i64::MAX - 1, i64::MAX].map(Timestamp);
        let bounds = [None, Some(-5), Some(0), Some(3), Some(1 << 70)];
        for (min, max) in bounds.into_iter().flat_map(|min| bounds.map(|max| (min, max))) {
            let band = Band { min, max, ..Band::unbounded(0, 0) };
            for (left, right) in times.into_iter().flat_map(|left| times.map(|right| (left, right)))
            {
                let from_left = band.range(left).contains(&right);
                let from_right = band.of_side(Side::Right).range(right).contains(&left);
                assert_eq!(from_left, from_right, "{band:?}, {left:?}, {right:?}");
            }
        }
    }

    #[test]
    fn offsets_cover_the_lengths_of_months_and_local_days() {
        let mut random = fastrand::Rng::with_seed(1);
        for name in ["UTC", "Europe/Prague", "Pacific/Apia"] {
            let zone = Zone::parse(name).unwrap();
            for _ in 0..5000 {
                let time = Timestamp(random.i64(1_290_000_000_000_000..1_360_000_000_000_000));
                let interval = Interval {
                    months: random.i32(-2..=2),
                    days: random.i32(-2..=2),
                    micros: random.i64(-9..9),
                };
                let Offset { min, max } = Offset::of(interval, &Type::TimestampTz, &zone);
                let change = time.checked_add_in(interval, &zone).unwrap().0 - time.0;
                assert!(
                    (min..=max).contains(&i128::from(change)),
                    "{name}, {time:?}, {interval:?}"
                );
            }
        }
    }
}
