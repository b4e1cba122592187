//! The `range` and `iteration` properties.

use std::ops::Range;

use fastrand::Rng;
use serde_json::Value as Json;

use crate::error::SchemaError;

/// Returns the members of an object that has only the given `names`, or `None` if it has others or
/// `read` rejects one.
pub(crate) fn members<T: Copy, const N: usize>(
    object: &Json,
    names: [&str; N],
    read: impl Fn(&Json) -> Option<T>,
) -> Option<[Option<T>; N]> {
    let mut found = [None; N];
    for (name, value) in object.as_object()? {
        found[names.iter().position(|known| known == name)?] = Some(read(value)?);
    }
    Some(found)
}

const RANGE: [&str; 2] = ["min", "max"];
const ITERATION: [&str; 4] = ["start", "restart", "step", "initial"];

pub(crate) enum Numbers {
    Integers(Range<i64>),
    Floats(Range<f64>),
    IntegerSequence(Sequence<i128>),
    FloatSequence(Sequence<f64>),
}

/// Counts from `initial`, and wraps from `restart` to `start`.
pub(crate) struct Sequence<T> {
    start: T,
    restart: T,
    step: T,
    initial: T,
}

impl<T: Copy + PartialOrd + From<i8>> Sequence<T> {
    fn new([start, restart, step, initial]: [Option<T>; 4], limits: Range<T>) -> Option<Self> {
        let start = start?;
        let zero = T::from(0);
        let is_descending = restart.is_some_and(|restart| restart < start);
        let step = step.unwrap_or(T::from(if is_descending { -1 } else { 1 }));
        let restart = restart.unwrap_or(if step < zero { limits.start } else { limits.end });
        let approaches = (step > zero && start < restart) || (step < zero && start > restart);
        approaches.then_some(Self { start, restart, step, initial: initial.unwrap_or(start) })
    }
}

impl Numbers {
    /// Reads a range within the `limits` of a type.
    pub(crate) fn integers(
        range: Option<&Json>,
        limits: Range<i64>,
        read: impl Fn(&Json) -> Option<i64>,
    ) -> Result<Self, SchemaError> {
        let read = |json: &Json| read(json).filter(|it| (limits.start..=limits.end).contains(it));
        let bounds = range.map_or(Some([None; 2]), |range| members(range, RANGE, read));
        let range = bounds.map(|[min, max]| min.unwrap_or(limits.start)..max.unwrap_or(limits.end));
        range.filter(|range| !range.is_empty()).map(Self::Integers).ok_or_else(invalid_range)
    }

    pub(crate) fn floats(range: Option<&Json>, limit: f64) -> Result<Self, SchemaError> {
        let Some(range) = range else { return Ok(Self::Floats(0.0..1.0)) };
        let bounds = members(range, RANGE, |json| json.as_f64().filter(|it| it.abs() <= limit));
        let range = bounds.map(|[min, max]| min.unwrap_or(-limit)..max.unwrap_or(limit));
        range.filter(|range| !range.is_empty()).map(Self::Floats).ok_or_else(invalid_range)
    }

    pub(crate) fn integer_sequence(
        iteration: &Json,
        limits: Range<i64>,
    ) -> Result<Self, SchemaError> {
        let read = |json: &Json| {
            json.as_i64().filter(|it| (limits.start..=limits.end).contains(it)).map(i128::from)
        };
        members(iteration, ITERATION, read)
            .and_then(|members| Sequence::new(members, limits.start.into()..limits.end.into()))
            .map(Self::IntegerSequence)
            .ok_or_else(invalid_iteration)
    }

    pub(crate) fn float_sequence(iteration: &Json, limit: f64) -> Result<Self, SchemaError> {
        members(iteration, ITERATION, Json::as_f64)
            .and_then(|members| Sequence::new(members, -limit..limit))
            .map(Self::FloatSequence)
            .ok_or_else(invalid_iteration)
    }

    /// Returns the next number. A sequence calls `next_index` for its position.
    pub(crate) fn sample(&self, rng: &mut Rng, next_index: impl FnOnce() -> i64) -> Json {
        match self {
            Self::Integers(range) => rng.i64(range.clone()).into(),
            Self::Floats(range) => {
                let share = rng.f64();
                (range.start * (1.0 - share) + range.end * share).into()
            }
            Self::IntegerSequence(Sequence { start, restart, step, initial }) => {
                let distance = initial - start + step * i128::from(next_index());
                i64::try_from(start + distance % (restart - start)).ok().into()
            }
            Self::FloatSequence(Sequence { start, restart, step, initial }) => {
                let distance = initial - start + step * next_index() as f64;
                (start + distance % (restart - start)).into()
            }
        }
    }
}

fn invalid_range() -> SchemaError {
    SchemaError::Expected("range", "an object whose `min` is below `max`, and both fit the type")
}

fn invalid_iteration() -> SchemaError {
    SchemaError::Expected(
        "iteration",
        "an object with numbers of the type, whose `step` leads from `start` to `restart`",
    )
}
