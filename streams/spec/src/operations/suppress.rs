//! `suppress`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Duration;

/// Buffers the updates of a table and emits only the latest per key. It uses stream time, so
/// nothing is emitted while no records arrive. Set `untilTimeLimit` or `untilWindowCloses`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Suppress {
    /// How long a key is buffered after its first update, such as `30s`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until_time_limit: Option<Duration>,
    /// With `true`, only the final result of each window is forwarded, once its grace period is
    /// over.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until_window_closes: Option<bool>,
    /// Maximum number of keys buffered per task. Default: unlimited, since the buffer is on disk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub max_records: Option<i64>,
    /// Maximum number of bytes buffered per task. Default: unlimited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub max_bytes: Option<i64>,
    /// Action when the buffer is full: `emitEarly` emits the oldest keys, and `fail` stops the
    /// application. Default: `emitEarly` with `untilTimeLimit`, and `fail` with
    /// `untilWindowCloses`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when_full: Option<WhenFull>,
}

/// Action when the buffer is full.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum WhenFull {
    EmitEarly,
    Fail,
}
