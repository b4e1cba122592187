//! `timer`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Cel, Duration};

/// Holds one record per key and emits it when its timer expires, with that time as its timestamp.
/// Detects timeouts and silence. Timers survive restarts. They run on event time, so they do not
/// expire at the end of input, or while it is idle unless `processing.idleTimeoutMs` is set.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Timer {
    /// CEL expression for a new key, as with `selectKey`. Default: the record's key. A record
    /// without a key fails.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Cel>,
    /// Time from a record to the expiry of its timer, such as `15m`.
    pub after: Duration,
    /// CEL condition for records that cancel their key's timer instead of starting one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cancel_when: Option<Cel>,
    /// Whether a record replaces the held one and restarts its timer. Otherwise it is ignored while
    /// the timer runs. Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart: Option<bool>,
    /// How far records may be out of order, such as `30s`. They are applied in timestamp order, and
    /// results follow this much later. By default, records apply in order of arrival.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grace: Option<Duration>,
}
