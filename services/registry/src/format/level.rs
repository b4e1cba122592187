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
    pub(crate) fn reach(self) -> usize {
        match self {
            Self::None => 0,
            Self::Backward | Self::Forward | Self::Full => 1,
            Self::BackwardTransitive | Self::ForwardTransitive | Self::FullTransitive => usize::MAX,
        }
    }

    /// Describes the incompatibilities of `new` with `old`, which is version `version`.
    pub(crate) fn objections(self, new: &Parsed, old: &Parsed, version: i32) -> Vec<String> {
        let mut objections = Vec::new();
        if !matches!(self, Self::None | Self::Forward | Self::ForwardTransitive) {
            let say = |why| format!("the new schema cannot read data of version {version}: {why}");
            objections.extend(new.read(old).into_iter().map(say));
        }
        if !matches!(self, Self::None | Self::Backward | Self::BackwardTransitive) {
            let say = |why| format!("version {version} cannot read data of the new schema: {why}");
            objections.extend(old.read(new).into_iter().map(say));
        }
        objections
    }
}
