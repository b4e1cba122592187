use protocol::Str;

use super::group::Matches;
use super::member::{LEAVING, Profile, Progress};
use crate::assignors::Partitions;

/// What one record says about a consumer group; `None` is a tombstone.
#[derive(Debug, Clone, PartialEq)]
pub enum Change {
    /// The group's epoch and the hash of its topics. Without them there is no group.
    Group(Option<(i32, i64)>),
    /// Whether there is a record of the group's topics as Kafka wrote it before 4.1.
    OldMetadata(bool),
    /// The epoch of the target assignment, and when that was made.
    Assignment(Option<(i32, i64)>),
    /// What a member is to have.
    Target(Str, Option<Partitions>),
    /// What a regular expression matches.
    Matches(Str, Option<Matches>),
    /// What a member says about itself.
    Profile(Str, Option<Box<Profile>>),
    /// How far a member has come.
    Progress(Str, Option<Progress>),
}

impl Change {
    /// Whether it only deletes something.
    pub(super) fn is_tombstone(&self) -> bool {
        matches!(
            self,
            Self::Group(None)
                | Self::OldMetadata(false)
                | Self::Assignment(None)
                | Self::Target(_, None)
                | Self::Matches(_, None)
                | Self::Profile(_, None)
                | Self::Progress(_, None)
        )
    }
}

impl Progress {
    /// That of a member of which only the last record is still to be deleted.
    pub(super) fn left() -> Self {
        Self { epoch: LEAVING, previous_epoch: LEAVING, ..Self::default() }
    }
}
