//! Joins.
//!
//! - A *regular join* keeps the rows of both inputs.
//! - An *interval join* keeps rows until they can no longer match. Its condition bounds a time of
//!   one input by a time of the other, and both have a watermark. Equal window bounds qualify.
//! - A *temporal join*, `FOR SYSTEM_TIME AS OF` a column, keeps recent versions of a table, and the
//!   left rows that wait for theirs.
//!
//! The first two are configurations of [`HashJoin`].
//!
//! # Rows without a match
//!
//! An outer or an anti join emits such a row immediately, and retracts it when a match arrives. The
//! view therefore equals its query at all times. With `EMIT ON WINDOW CLOSE`, an interval join of
//! append-only inputs instead emits the row when it expires, and its result is append-only.
//!
//! # Failures
//!
//! If the condition fails for a pair, the pair is reported and both rows stay in the state, where
//! they can match other rows. The condition is evaluated again when either row is retracted. It
//! fails again, so no result is retracted that was not emitted.

mod appended;
mod band;
mod counted;
mod hash;
mod index;
mod matcher;
mod temporal;
mod timed;

use sql::Plan;
use sql::plan::{Join, JoinKey, JoinKind, JoinMode};
use sql_types::{Error, Result};

use self::band::Band;
use self::counted::RowId;
use self::hash::{Config, HashJoin};
use self::index::{Format, Layout};
use self::matcher::Matcher;
use crate::Retention;
use crate::plan::{Distribution, Planner, Properties, Step, Stream};

/// The number of stored rows and timers after which a call returns. It bounds the time and the
/// failures of a call that emits little.
const MAX_VISITS_PER_CALL: usize = 4096;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    Left,
    Right,
}

impl Side {
    fn of_port(port: usize) -> Self {
        if port == Self::Left.port() { Self::Left } else { Self::Right }
    }

    fn port(self) -> usize {
        self.swap(0, 1).0
    }

    fn other(self) -> Self {
        self.swap(Self::Left, Self::Right).1
    }

    /// Turns a left and a right value into this side's and the other's, and the reverse.
    #[inline]
    fn swap<T>(self, first: T, second: T) -> (T, T) {
        match self {
            Self::Left => (first, second),
            Self::Right => (second, first),
        }
    }
}

/// The visits that a call has made.
#[derive(Debug, Default)]
struct Budget(usize);

impl Budget {
    /// Counts a visit, and returns whether the call may continue.
    #[inline]
    fn spend(&mut self) -> bool {
        self.0 += 1;
        self.0 < MAX_VISITS_PER_CALL
    }
}

pub(crate) fn plan(planner: &mut Planner, plan: &Plan, node: &Join) -> Result<Stream> {
    match node.mode {
        JoinMode::Regular => plan_regular(planner, plan, node),
        JoinMode::Dependent { .. } => Err(Error::unsupported(
            "this correlated subquery in a materialized view",
            "rewrite it as a join",
        )),
        JoinMode::Temporal { .. } if is_padded(node.kind, Side::Left) => Err(Error::unsupported(
            "FOR SYSTEM_TIME AS OF in a right or full join",
            "use an inner or a left join",
        )),
        JoinMode::Temporal { time } => temporal::plan(planner, plan, node, time),
    }
}

fn plan_regular(planner: &mut Planner, plan: &Plan, node: &Join) -> Result<Stream> {
    let left = planner.plan(&node.left)?;
    let right = planner.plan(&node.right)?;
    let pairs: Vec<_> = node.keys.iter().map(|key| (key.left, key.right)).collect();
    let (left, right) = planner.copartition(plan, left, right, &pairs);
    let matcher = Matcher::new(node, node.condition.clone());

    // The first band orders and expires the state. Any others only give watermarks.
    let mut bands = Band::of_keys(node, &left, &right);
    if bands.is_empty() {
        bands.extend(Band::of_condition(node, &left, &right, planner.zone()));
    }
    let band = bands.first().copied();
    let expires = |side| band.is_some_and(|band| band.of_side(side).expires());
    let sides = [Side::Left, Side::Right];

    let are_append_only = left.is_append_only && right.is_append_only;
    let emits_unmatched = !matches!(node.kind, JoinKind::Inner | JoinKind::Semi);
    // A deferred row can be behind the horizon of another band, whose watermark would be lost. A
    // full join has no watermarks.
    let can_defer = bands.len() == 1 || node.kind == JoinKind::Full;
    let defers_unmatched = emits_unmatched
        && can_defer
        && are_append_only
        && planner.emits_on_close()
        && sides.into_iter().all(|side| expires(side) || !matcher.tracks(side));
    let watermarks = output_watermarks(node, &matcher, &bands);

    // New keys that start with a time are greater than all stored ones, so they need no read.
    let mut keys = node.keys.clone();
    keys.sort_by_key(|key| band.is_none_or(|band| band.column != key.left));
    let layout = |side: Side, input: &Stream| {
        let layout = stored_layout(side, input, &keys, &matcher);
        Layout { band: band.map(|band| band.of_side(side)), ..layout }
    };
    let left_layout = layout(Side::Left, &left);
    let right_layout = layout(Side::Right, &right);

    let (title, role) =
        if band.is_some() { ("Interval join", "interval-join") } else { ("Join", "join") };
    let is_bounded = sides.into_iter().all(expires);
    let retention = if is_bounded { Retention::Watermark } else { Retention::Unbounded };
    let store = planner.store(plan, role, retention);
    let properties = Properties {
        is_append_only: are_append_only && (defers_unmatched || !emits_unmatched),
        watermarks: watermarks.iter().map(|(column, _)| *column).collect(),
        ..Properties::new(&plan.columns, distribution(node, &left, &right))
    };
    let step = Step { title, details: details(node), store: Some(store), properties };
    let config =
        Config { matcher, left: left_layout, right: right_layout, defers_unmatched, watermarks };
    Ok(planner.add(&[&left, &right], step, move || Box::new(HashJoin::new(config.clone(), store))))
}

/// Returns the layout of an input whose rows are stored and do not expire.
fn stored_layout(side: Side, input: &Stream, keys: &[JoinKey], matcher: &Matcher) -> Layout {
    let column = |key: &JoinKey| side.swap(key.left, key.right).0;
    let strict_keys = keys.iter().filter(|key| !key.matches_null).map(column).collect();
    let keys: Vec<_> = keys.iter().map(column).collect();
    // Copies share an entry if they are certain to occur, or if only the first has an effect.
    let has_only_keys = (0..input.columns.len()).all(|column| keys.contains(&column));
    let is_only_tested = side == Side::Right && !matcher.emits_pairs();
    let is_append_only = input.is_append_only;
    let format = if !is_append_only || has_only_keys || is_only_tested {
        Format::Counted(RowId::Identity)
    } else if matcher.tracks(side) {
        Format::Counted(RowId::Sequence)
    } else {
        Format::Appended
    };
    Layout { side, keys, strict_keys, is_append_only, format, band: None }
}

/// Returns whether the result can have nulls in place of a row of `side`.
fn is_padded(kind: JoinKind, side: Side) -> bool {
    match kind {
        JoinKind::Inner | JoinKind::Semi | JoinKind::Anti => false,
        JoinKind::Left => side == Side::Right,
        JoinKind::Right => side == Side::Left,
        JoinKind::Full => true,
    }
}

/// Returns the time columns of `bands` whose rows stop changing, and are never padded.
fn output_watermarks(node: &Join, matcher: &Matcher, bands: &[Band]) -> Vec<(usize, Band)> {
    let mut watermarks = Vec::new();
    for (side, first_column) in [(Side::Left, 0), (Side::Right, node.left.width())] {
        let is_returned = side == Side::Left || matcher.emits_pairs();
        if !is_returned || is_padded(node.kind, side) {
            continue;
        }
        for band in bands.iter().map(|band| band.of_side(side)).filter(|band| band.expires()) {
            watermarks.push((first_column + band.column, band));
        }
    }
    watermarks.sort_by_key(|(column, _)| *column);
    watermarks.dedup_by_key(|(column, _)| *column);
    watermarks
}

fn distribution(node: &Join, left: &Stream, right: &Stream) -> Distribution {
    if !is_padded(node.kind, Side::Left) {
        left.distribution.clone()
    } else if !is_padded(node.kind, Side::Right) {
        right.distribution.map(|column| Some(node.left.width() + column))
    } else {
        Distribution::Any
    }
}

fn details(node: &Join) -> String {
    let kind = match node.kind {
        JoinKind::Inner => "inner",
        JoinKind::Left => "left",
        JoinKind::Right => "right",
        JoinKind::Full => "full",
        JoinKind::Semi => "semi",
        JoinKind::Anti => "anti",
    };
    let columns = [&node.left.columns[..], &node.right.columns[..]].concat();
    format!("{kind} on {}", node.full_condition().display(&columns))
}

#[cfg(test)]
mod tests;
