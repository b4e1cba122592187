//! Joins: of two streams (`streams`), of a stream and a table (`stream_table`), of two tables by
//! their keys (`tables`) or by a foreign key (`foreign_key`). `declared` has them in YAML, and
//! `global` the join with a global table.
//!
//! The topics of both sides need the same partition count, and `partitioning` checks their keys. A
//! stream whose keys were changed is repartitioned first. The step's name prefixes all its stores
//! and topics.

mod buffer;
mod checks;
mod declared;
mod examples;
mod foreign_key;
mod global;
mod grace;
mod operand;
mod pairs;
mod stream_table;
mod streams;
mod tables;
#[cfg(test)]
mod tests;
mod unmatched;
mod windows;

pub use windows::JoinWindows;

pub(super) use tables::follow_final_join;

use crate::processor::ProcessError;
use crate::{Datum, Format, Type, Value};
use operand::Operand;
use std::sync::Arc;

/// An invalid join.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum JoinError {
    #[error(
        "the window ends before it begins: before ({before_ms} ms) plus after ({after_ms} ms) must not be negative"
    )]
    NegativeWindow { before_ms: i64, after_ms: i64 },
    #[error("the grace period ({0} ms) must not be negative")]
    NegativeGrace(i64),
    #[error(
        "a grace period needs a versioned table, in which events that have waited find the rows of their time"
    )]
    NotVersioned,
    #[error(
        "the grace period ({grace_ms} ms) is longer than the table's history ({history_ms} ms)"
    )]
    GraceBeyondHistory { grace_ms: i64, history_ms: i64 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Inner,
    Left,
    Outer,
}

impl Kind {
    /// Returns whether an unmatched record of `side` produces a result.
    fn keeps(self, side: Side) -> bool {
        matches!((self, side), (Kind::Outer, _) | (Kind::Left, Side::Left))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    Left,
    Right,
}

impl Side {
    fn other(self) -> Side {
        self.pick((Side::Right, Side::Left))
    }

    fn pick<T>(self, (left, right): (T, T)) -> T {
        match self {
            Side::Left => left,
            Side::Right => right,
        }
    }

    /// Orders `this` and `other` as (left, right).
    fn pair<T>(self, this: T, other: T) -> (T, T) {
        match self {
            Side::Left => (this, other),
            Side::Right => (other, this),
        }
    }

    /// Names this side's stores and topics in the step `step`.
    fn name(self, step: &str) -> String {
        format!("{step}-{}", self.pick(("left", "right")))
    }
}

/// Computes a result from the key and the left and right values.
type JoinFn = Arc<dyn Fn(&Value, &Value, &Value) -> Result<Value, ProcessError> + Send + Sync>;

#[derive(Clone)]
struct Joiner {
    kind: Kind,
    f: JoinFn,
    result: Format,
}

impl Joiner {
    fn new<K: Datum, A: Datum, B: Datum, R: Datum>(
        kind: Kind,
        f: impl Fn(K, A, B) -> R + Send + Sync + 'static,
    ) -> Joiner {
        let f: JoinFn = Arc::new(move |key, left, right| {
            Ok(f(K::from_value(key)?, A::from_value(left)?, B::from_value(right)?).into_value())
        });
        Joiner { kind, f, result: R::format() }
    }

    /// Returns whether the non-null sides suffice for a result.
    fn has_result(&self, left: &Value, right: &Value) -> bool {
        match (left.is_null(), right.is_null()) {
            (false, false) => true,
            (false, true) => self.kind.keeps(Side::Left),
            (true, false) => self.kind.keeps(Side::Right),
            (true, true) => false,
        }
    }

    /// Returns null if there is no result.
    fn join(&self, key: &Value, (left, right): (&Value, &Value)) -> Result<Value, ProcessError> {
        if self.has_result(left, right) { (self.f)(key, left, right) } else { Ok(Value::Null) }
    }

    /// The types of the results for the keys of `left`.
    fn types(&self, left: &Operand) -> (Type, Type) {
        (left.key.type_of(), self.result.type_of())
    }
}
