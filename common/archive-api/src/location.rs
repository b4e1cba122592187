//! The check that keeps an empty cluster from taking the place of a lost one.

use std::fmt;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::PointId;

/// The result of checking a cluster's own location for the archive of another cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum LocationCheck {
    /// The location is free or the cluster's own, or the cluster had topics before it got the location.
    #[default]
    Passed,
    /// The location could not be read yet.
    Pending,
    /// The cluster recovers nothing, and does not create its first topic.
    Occupied(Occupant),
}

/// Another cluster's archive, usually that of a lost predecessor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Occupant {
    pub url: String,
    pub newest: NewestPoint,
    /// The newest point of the recovery's source, if the cluster has one.
    pub source: Option<NewestPoint>,
    /// Whether clients created topics in the new cluster before it could read the location.
    pub is_found_late: bool,
}

/// The best restore point of an archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum NewestPoint {
    Complete(PointId),
    /// The archive has no complete point.
    Partial(PointId),
    Absent,
    Unreadable,
}

/// The names of the archive's settings in the user's configuration.
#[derive(Debug, Clone, Copy)]
pub struct SettingNames {
    archive: &'static str,
    source: &'static str,
    target: &'static str,
}

impl SettingNames {
    pub const BROKER: Self = Self {
        archive: "archive.url",
        source: "archive.recovery.url",
        target: "archive.recovery.time.ms",
    };
    pub const SPEC: Self = Self {
        archive: "spec.archive.url",
        source: "spec.bootstrap.recovery.source",
        target: "recoveryTarget",
    };
}

impl NewestPoint {
    /// Returns whether this archive may have later data than `other`.
    pub fn may_be_newer_than(self, other: Self) -> bool {
        match self.time_ms().zip(other.time_ms()) {
            Some((own_ms, other_ms)) => own_ms > other_ms,
            None => self != Self::Absent,
        }
    }

    fn time_ms(self) -> Option<i64> {
        match self {
            Self::Complete(point) | Self::Partial(point) => Some(point.time_ms),
            Self::Absent | Self::Unreadable => None,
        }
    }
}

impl Occupant {
    /// Returns whether a recovery from the source may lose data that this archive has.
    pub fn may_be_newer_than_source(&self) -> bool {
        self.source.is_some_and(|source| self.newest.may_be_newer_than(source))
    }

    /// Describes the archive and the ways to continue.
    pub fn advice(&self, names: SettingNames) -> String {
        let SettingNames { archive, source, target } = names;
        let found =
            format!("{} is the archive of another cluster and has {}", self.url, self.newest);
        match self.source {
            None if self.newest == NewestPoint::Absent => {
                format!("{found}: set {archive} to an empty location")
            }
            _ if self.is_found_late => format!(
                "{found}, while this cluster started empty and has new topics: to recover the \
                 data, delete this cluster with its volumes, move that location to {source} and set \
                 {archive} to an empty one; to continue without it, change only {archive}"
            ),
            None => format!(
                "{found}, while this cluster is empty: to recover the data, move that location to \
                 {source} and set {archive} to an empty one; to start without data, change only \
                 {archive}"
            ),
            Some(other) if !self.may_be_newer_than_source() => format!(
                "{found}, while the recovery's source has {other}: to recover from that source, \
                 set {archive} to an empty location"
            ),
            Some(older) if matches!(self.newest, NewestPoint::Complete(_)) => format!(
                "{found}, which is newer than the recovery's source with {older}: move that \
                 location to {source}, set {archive} to an empty one and remove any {target}; to \
                 recover older data instead, keep the source and set a new {target}"
            ),
            Some(older) => format!(
                "{found}, and may have newer data than the recovery's source with {older}: check \
                 it with `vltava backup list`, set {archive} to an empty location, and either move \
                 the old one to {source}, or keep the source and set a new {target}"
            ),
        }
    }
}

impl fmt::Display for NewestPoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Rounded up, so that the time selects this point when it is used as a target.
        let time = |point: &PointId| {
            Timestamp::from_second(point.time_ms.saturating_add(999) / 1000).unwrap_or_default()
        };
        match self {
            Self::Complete(point) => write!(f, "a restore point of {}", time(point)),
            Self::Partial(point) => write!(f, "only partial restore points, up to {}", time(point)),
            Self::Absent => f.write_str("no restore point"),
            Self::Unreadable => f.write_str("restore points that cannot be read"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::NewestPoint::{Absent, Complete, Partial, Unreadable};
    use super::*;

    #[test]
    fn advice_leads_to_the_newest_data() {
        let at = |minute: i64| PointId { sequence: 1, time_ms: minute * 60_000 };
        let replace = "move that location to";
        let keep = "to recover from that source";
        for (newest, source, expected) in [
            (Complete(at(2)), None, "to start without data"),
            (Absent, None, "no restore point: set archive.url"),
            (Complete(at(2)), Some(Complete(at(1))), "00:02:00Z, which is newer than"),
            (Complete(at(2)), Some(Complete(at(1))), "00:01:00Z: move that location"),
            (Complete(at(2)), Some(Absent), replace),
            (Complete(at(2)), Some(Unreadable), replace),
            (Complete(at(1)), Some(Complete(at(2))), keep),
            (Partial(at(2)), Some(Complete(at(1))), "may have newer data"),
            (Unreadable, Some(Complete(at(1))), "may have newer data"),
            (Partial(at(1)), Some(Complete(at(2))), keep),
            (Absent, Some(Complete(at(1))), keep),
        ] {
            let occupant =
                Occupant { url: "s3://b/p".to_owned(), newest, source, is_found_late: false };
            let advice = occupant.advice(SettingNames::BROKER);
            assert!(advice.contains(expected), "{advice}");
        }
    }
}
