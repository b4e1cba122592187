//! The state of an archive, as the active controller last reported it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{LocationCheck, Role, StandbyStatus};

/// The name of the restore that bootstraps a whole cluster. It is not valid for other restores.
pub const RECOVERY: &str = "(cluster)";

/// The assumed bound on the difference between two nodes' clocks.
pub const MAX_CLOCK_SKEW_MS: i64 = 2 * 60 * 1000;

/// Identifies a restore point.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PointId {
    /// The point's number, from 1.
    pub sequence: u64,
    /// A Unix time. The point has nothing that was written later.
    pub time_ms: i64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    /// Whether the controller has reported to this broker. If not, the other fields are unknown.
    pub is_known: bool,
    /// The URL of the cluster's own archive, if it has one.
    pub location: Option<String>,
    pub location_check: LocationCheck,
    /// The newest complete restore point.
    pub newest_point: Option<PointId>,
    /// The start of the period in which every restore point is retained.
    pub oldest_point: Option<PointId>,
    /// The reason that the last restore point is partial, if it is.
    pub partial_reason: Option<String>,
    /// The reason that the controller cannot use the archive, if any.
    pub error: Option<String>,
    /// The reason that expired objects remain in the store, if any. Restore points are not affected.
    pub sweep_error: Option<String>,
    /// The archive's newest point, if another copy of the cluster wrote it. This one then writes none.
    pub superseded_by: Option<u64>,
    /// Describes the damage of the newest point and of the backups, if any is known.
    pub damage: Option<String>,
    /// The nodes with a wrong clock, each with its error in milliseconds.
    pub skewed_clocks: BTreeMap<i32, i64>,
    /// The point of each backup, or `None` until the next complete one.
    pub backups: BTreeMap<String, Option<PointId>>,
    /// The backups that cannot be restored completely, each with the error of one object.
    pub damaged_backups: BTreeMap<String, String>,
    /// The backups of the clusters that this one was recovered from.
    pub former_backups: BTreeMap<String, FormerBackup>,
    /// The restores by name, including [`RECOVERY`].
    pub restores: BTreeMap<String, RestoreStatus>,
    /// The reason that the configured recovery does not run, if any.
    pub skipped_recovery: Option<String>,
    /// `None` for a primary that has no peer and was never promoted.
    pub standby: Option<StandbyStatus>,
}

impl Status {
    pub fn role(&self) -> Role {
        self.standby.as_ref().map_or(Role::Primary, |standby| standby.role)
    }

    /// Returns whether the cluster's own archive is at `url`.
    pub fn is_at(&self, url: &str) -> bool {
        self.location.as_deref() == Some(url.trim().trim_end_matches('/'))
    }

    /// Returns the reason that a requested backup has no point yet, if one is known.
    pub fn backup_delay_reason(&self) -> Option<&str> {
        self.error.as_deref().or(self.damage.as_deref()).or(self.partial_reason.as_deref())
    }

    /// Returns whether [`Self::former_backups`] is complete. It comes from the newest restore point.
    pub fn knows_former_backups(&self) -> bool {
        self.oldest_point.is_some() || !self.restores.contains_key(RECOVERY)
    }
}

/// A backup that stays in the archive of a lost cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerBackup {
    pub url: String,
    pub point: PointId,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RestoreStatus {
    pub phase: Phase,
    /// The selected point, once the restore is running.
    pub point: Option<PointId>,
    /// The reason that the restore has failed or is waiting, and what it has not restored.
    pub message: Option<String>,
    /// Whether it waits for an administrator, for the reason in the message.
    pub is_stalled: bool,
    /// The bytes that all replicas have to copy.
    pub total_bytes: u64,
    pub copied_bytes: u64,
    /// The restored topics that have since been deleted, including those that were recreated.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub deleted_topics: Vec<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The topics do not exist yet.
    #[default]
    Pending,
    /// Replicas are copying records. A partition serves clients once its leader has finished.
    Running,
    Completed,
    Failed,
}
