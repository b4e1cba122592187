//! A partition's token and directories.

use std::fmt;

use crate::error::SinkError;

/// Its name begins with a dot, so query engines leave it out.
const COMMITS: &str = ".commits";
const NONE: &str = "none";

#[derive(Clone, Debug)]
pub(crate) struct PartitionDirs {
    pub(crate) topic: String,
    pub(crate) commits: String,
}

impl PartitionDirs {
    pub(crate) fn new(topic_dir: &str, partition: i32) -> PartitionDirs {
        let commits = format!("{topic_dir}/{COMMITS}/{partition}");
        PartitionDirs { topic: topic_dir.to_owned(), commits }
    }

    pub(super) fn path(&self, name: impl fmt::Display) -> String {
        format!("{}/{name}", self.commits)
    }

    pub(super) fn state(&self) -> String {
        self.path("state")
    }

    pub(super) fn token(&self, token: &Token) -> String {
        format!("{}/{token}", self.state())
    }

    pub(super) fn corrupt(&self) -> SinkError {
        SinkError::Fatal(format!(
            "{} was modified outside this connector; move the files of its last batch to the \
             topic's directory and remove it; the task then resumes after the offsets in the \
             file names",
            self.state()
        ))
    }
}

/// The last record in committed files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LastRecord {
    pub(crate) offset: i64,
    /// A hash of the record. Files that another program wrote have none.
    pub(crate) fingerprint: Option<u64>,
}

/// One assignment of the partition to a task. Each has a higher epoch than the one before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Owner {
    pub(super) epoch: u64,
    pub(super) random: u64,
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:016x}", self.epoch, self.random)
    }
}

/// Parses the epoch of an owner's directory or batch.
pub(super) fn parse_epoch(name: &str) -> Option<u64> {
    name.split_once('-')?.0.parse().ok()
}

/// Written as `OWNER+BATCH+OFFSET+FINGERPRINT`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Token {
    pub(super) owner: Owner,
    pub(super) batch: Option<String>,
    pub(super) last: Option<LastRecord>,
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let offset = self.last.map(|last| last.offset.to_string());
        let hash = self.last.and_then(|last| last.fingerprint).map(|hash| format!("{hash:016x}"));
        let [batch, offset, hash] =
            [&self.batch, &offset, &hash].map(|part| part.as_deref().unwrap_or(NONE));
        write!(f, "{}+{batch}+{offset}+{hash}", self.owner)
    }
}

impl Token {
    /// Accepts only the canonical form.
    pub(super) fn parse(name: &str) -> Option<Token> {
        let parts: Vec<&str> = name.split('+').collect();
        let [owner, batch, offset, hash] = parts[..] else { return None };
        let (epoch, random) = owner.split_once('-')?;
        let hex = |text| u64::from_str_radix(text, 16).ok();
        let token = Token {
            owner: Owner { epoch: epoch.parse().ok()?, random: hex(random)? },
            batch: parse_epoch(batch).map(|_| batch.to_owned()),
            last: offset.parse().ok().map(|offset| LastRecord { offset, fingerprint: hex(hash) }),
        };
        (token.to_string() == name).then_some(token)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn token_name_format_is_stable() {
        let token = Token::parse("7-00000000000000ff+6-000000000000000a-2+99+0000000000000010");
        let last = Some(LastRecord { offset: 99, fingerprint: Some(16) });
        let batch = Some("6-000000000000000a-2".to_owned());
        assert_eq!(token, Some(Token { owner: Owner { epoch: 7, random: 255 }, batch, last }));
        assert_eq!(Token::parse("7-00000000000000ff+..+none+none"), None);
        assert_eq!(Token::parse("7-00000000000000ff+none+9x+none"), None);
    }

    proptest! {
        #![proptest_config(crate::seeded())]

        #[test]
        fn token_round_trips(
            epoch: u64, random: u64, has_batch: bool, last: Option<(i64, Option<u64>)>,
        ) {
            let owner = Owner { epoch, random };
            let batch = has_batch.then(|| format!("{owner}-1"));
            let last = last.map(|(offset, fingerprint)| LastRecord { offset, fingerprint });
            let token = Token { owner, batch, last };
            prop_assert_eq!(Token::parse(&token.to_string()), Some(token));
        }
    }
}
