//! Compatibility levels: which earlier versions a new schema is compared with, and in which
//! direction.

use serde::{Deserialize, Serialize};

use super::Parsed;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum Level {
    None,
    /// The new schema reads the data of the latest one.
    #[default]
    Backward,
    BackwardTransitive,
    /// The latest schema reads the data of the new one.
    Forward,
    ForwardTransitive,
    Full,
    FullTransitive,
}

impl Level {
    /// Returns how many recent versions are checked.
    pub(crate) fn versions_to_check(self) -> usize {
        match self {
            Self::None => 0,
            Self::Backward | Self::Forward | Self::Full => 1,
            Self::BackwardTransitive | Self::ForwardTransitive | Self::FullTransitive => usize::MAX,
        }
    }

    /// Describes the incompatibilities of `new` with `old`, which is version `version`.
    pub(crate) fn incompatibilities(self, new: &Parsed, old: &Parsed, version: i32) -> Vec<String> {
        let mut incompatibilities = Vec::new();
        if !matches!(self, Self::None | Self::Forward | Self::ForwardTransitive) {
            let describe =
                |reason| format!("the new schema cannot read data of version {version}: {reason}");
            incompatibilities.extend(new.read(old).into_iter().map(describe));
        }
        if !matches!(self, Self::None | Self::Backward | Self::BackwardTransitive) {
            let describe =
                |reason| format!("version {version} cannot read data of the new schema: {reason}");
            incompatibilities.extend(old.read(new).into_iter().map(describe));
        }
        incompatibilities
    }
}
