//! `windowedBy`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Duration;

/// Divides a grouped stream into event-time windows for an aggregation, such as `count`,
/// `summarize`, `topN` or `cogroup`. Set exactly one window type. After the aggregation, expressions
/// can use `window.start` and `window.end`, in milliseconds since the Unix epoch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct WindowedBy {
    /// Size of consecutive, non-overlapping windows, such as `1m`. The end is exclusive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tumbling: Option<Duration>,
    /// Overlapping windows. The end is exclusive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hopping: Option<Hopping>,
    /// Size of sliding windows. One window ends at each record and another starts just after it.
    /// The end is inclusive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sliding: Option<Duration>,
    /// Maximum inactivity gap within a session. A session spans from its first record to its last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub session: Option<Duration>,
    /// Calendar period of consecutive windows: `day`, `week` (from Monday), `month`, `quarter` or
    /// `year`. The end is exclusive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub calendar: Option<Calendar>,
    /// How long a window accepts records after its end, plus the gap for sessions. Later records
    /// are dropped. Default: `0s`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grace: Option<Duration>,
    /// When to emit a window's result. `onWindowUpdate` emits every change. `onWindowClose` emits
    /// once, when a later record closes the window. Default: `onWindowUpdate`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub emit: Option<Emit>,
    /// Shifts the start of tumbling, hopping and calendar windows. `6h` starts days at 06:00, and
    /// `6d` starts calendar weeks on Sunday. Default: `0s`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offset: Option<Duration>,
    /// IANA time zone, such as `Europe/Prague`, whose local time aligns tumbling, hopping and
    /// calendar windows. They follow daylight saving time and must be whole hours. Default: UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64))]
    pub time_zone: Option<String>,
    /// How long windows remain available to queries, in stream time. Default and minimum: the size
    /// or gap plus `grace`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retention: Option<Duration>,
}

/// Windows that overlap.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Hopping {
    /// Length of a window, such as `5m`.
    pub size: Duration,
    /// Time between the starts of two windows, such as `1m`.
    pub advance: Duration,
}

/// A calendar period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Calendar {
    Day,
    Week,
    Month,
    Quarter,
    Year,
}

/// When a window's result is forwarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Emit {
    OnWindowUpdate,
    OnWindowClose,
}
