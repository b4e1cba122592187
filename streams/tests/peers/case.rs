//! The description of a topology and its input, which both sides interpret. Times are in
//! milliseconds.

use serde::{Deserialize, Serialize};
use std::fmt;

pub(crate) type Text = Option<String>;

/// The step at index `i` is called `s<i>`, reads the topic `in-<i>` if it is a source, and writes
/// all it forwards to `out-<i>`.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Step {
    #[serde(flatten)]
    pub op: Op,
    /// Earlier steps.
    pub from: Vec<usize>,
}

/// A table with a `history` is versioned.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(tag = "op")]
pub(crate) enum Op {
    Stream,
    Table { history: Option<u64> },
    GlobalTable,
    Filter,
    FilterNot,
    MapValues,
    FlatMapValues,
    SelectKey,
    Map,
    FlatMap,
    Merge,
    Branch { taken: usize },
    Repartition,
    Process { timer: Option<i64> },
    ToTable { history: Option<u64> },
    Materialize { history: Option<u64> },
    ToStream,
    ToStreamWithoutWindows,
    Aggregate { by: Function, new_key: bool, windows: Option<Windows>, on_close: bool },
    Cogroup { windows: Option<Windows> },
    AggregateTable { by: Function },
    SuppressUntilTimeLimit { wait: u64, max_records: Option<u64>, max_bytes: Option<u64> },
    SuppressUntilWindowCloses,
    JoinStreams { join: Join, before: u64, after: u64, grace: u64 },
    JoinTable { join: Join, grace: Option<u64> },
    JoinTables { join: Join },
    JoinByForeignKey { join: Join },
    JoinGlobal { join: Join },
}

#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) enum Function {
    Count,
    Reduce,
    Aggregate,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) enum Join {
    Inner,
    Left,
    Outer,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) enum WindowKind {
    Tumbling,
    Hopping,
    Sliding,
    Session,
}

#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Windows {
    pub kind: WindowKind,
    /// Window size, or the gap for session windows.
    pub size: u64,
    pub advance: u64,
    pub grace: u64,
}

impl Windows {
    /// Whether a late record is combined with closed windows, as long as the store retains them.
    pub(crate) fn reads_closed_windows(self) -> bool {
        matches!(self.kind, WindowKind::Sliding | WindowKind::Session)
    }
}

impl Op {
    /// Describes the operator and the settings that select a different code path.
    pub(crate) fn variety(self) -> String {
        let name = format!("{self:?}");
        let name = name.split(' ').next().unwrap();
        let kind = |windows: Option<Windows>| windows.map(|windows| windows.kind);
        match self {
            Op::Table { history } | Op::ToTable { history } | Op::Materialize { history } => {
                format!("{name}, versioned: {}", history.is_some())
            }
            Op::Process { timer } => format!("{name}, timer: {}", timer.is_some()),
            Op::Aggregate { by, windows: None, .. } | Op::AggregateTable { by } => {
                format!("{name} {by:?}")
            }
            Op::Aggregate { windows, on_close, .. } => {
                format!("{name} {:?}, on close: {on_close}", kind(windows))
            }
            Op::Cogroup { windows } => format!("{name} {:?}", kind(windows)),
            Op::JoinTable { join, grace } => format!("{name} {join:?}, grace: {}", grace.is_some()),
            Op::JoinStreams { join, .. }
            | Op::JoinTables { join }
            | Op::JoinByForeignKey { join }
            | Op::JoinGlobal { join } => format!("{name} {join:?}"),
            _ => name.to_owned(),
        }
    }
}

/// A record of the input or the output topic of `step`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Event {
    pub step: usize,
    pub key: Text,
    pub value: Text,
    pub timestamp: i64,
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [key, value] = [&self.key, &self.value].map(|text| text.as_deref().unwrap_or("null"));
        write!(f, "s{}: {key}={value} at {}", self.step, self.timestamp)
    }
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Case {
    pub steps: Vec<Step>,
    pub input: Vec<Event>,
}

/// The output of each input record, ordered by topic and offset.
pub(crate) type Results = Vec<Vec<Event>>;
