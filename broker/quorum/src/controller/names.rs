use thiserror::Error;

use crate::image::TopicsImage;

/// Maximum topic name length, since directories are named `<topic>-<partition>`.
const MAX_NAME_LENGTH: usize = 249;

/// An invalid topic name.
#[derive(Debug, Error, Clone, PartialEq, Eq)]
pub enum NameError {
    #[error("Topic name is invalid: the empty string is not allowed")]
    Empty,
    /// `.` or `..`.
    #[error("Topic name is invalid: '.' or '..' is not allowed")]
    Dots,
    #[error(
        "Topic name is invalid: the length of '{0}' is longer than the max allowed length {MAX_NAME_LENGTH}"
    )]
    TooLong(String),
    #[error(
        "Topic name is invalid: '{0}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
    )]
    Character(String),
    /// Metric names would be the same, since `.` becomes `_` there.
    #[error("Topic '{name}' collides with existing topic: {existing}")]
    Collides {
        /// The new name.
        name: String,
        /// The topic that exists.
        existing: String,
    },
}

/// Validates the syntax of a topic name.
///
/// # Errors
/// See [`NameError`] (all but `Collides`).
pub fn check_topic_name(name: &str) -> Result<(), NameError> {
    let is_allowed = |c: u8| c.is_ascii_alphanumeric() || matches!(c, b'.' | b'_' | b'-');
    match name {
        "" => Err(NameError::Empty),
        "." | ".." => Err(NameError::Dots),
        _ if !name.bytes().all(is_allowed) => Err(NameError::Character(name.to_owned())),
        _ if name.len() > MAX_NAME_LENGTH => Err(NameError::TooLong(name.to_owned())),
        _ => Ok(()),
    }
}

/// Checks that no topic exists whose name differs only by `.` and `_`.
pub(super) fn check_collision(name: &str, topics: &TopicsImage) -> Result<(), NameError> {
    let mut parts = name.split(['.', '_']);
    // Spellings of the prefix so far that match an existing topic.
    let mut spellings = Vec::from_iter(parts.next().map(str::to_owned));
    for part in parts {
        let extend =
            |prefix: &String| ['.', '_'].map(|separator| format!("{prefix}{separator}{part}"));
        spellings = spellings.iter().flat_map(extend).filter(|s| topics.has_prefix(s)).collect();
    }
    match spellings.into_iter().find(|other| other != name && topics.by_name(other).is_some()) {
        None => Ok(()),
        Some(existing) => Err(NameError::Collides { name: name.to_owned(), existing }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dots_and_underscores_collide() {
        let mut image = crate::MetadataImage::default();
        for (id, name) in (1..).zip(["a.b_c", "a_b.cd", "_x.", "plain"]) {
            let topic_id = protocol::Uuid([id; 16]);
            image.apply(&crate::MetadataRecord::Topic { name: name.into(), topic_id }).unwrap();
        }
        for (name, existing) in [("a_b.c", "a.b_c"), ("a.b.cd", "a_b.cd"), (".x_", "_x.")] {
            let collides = NameError::Collides { name: name.into(), existing: existing.into() };
            assert_eq!(check_collision(name, image.topics()), Err(collides));
        }
        for name in ["a.b_c", "a_b", "a-b.c", "a.b.c.", "_x", "plain", "plain."] {
            assert_eq!(check_collision(name, image.topics()), Ok(()), "{name}");
        }
    }

    #[test]
    fn validates_topic_names() {
        let long = "a".repeat(249);
        let longer = "a".repeat(250);
        let table = [
            ("a", true),
            ("a.b_c-1", true),
            ("...", true),
            (&long, true),
            (&longer, false),
            ("", false),
            (".", false),
            ("..", false),
            ("a b", false),
            ("a/b", false),
            ("ä", false),
            ("a\0", false),
        ];
        for (name, good) in table {
            assert_eq!(check_topic_name(name).is_ok(), good, "{name:?}");
        }
    }
}
