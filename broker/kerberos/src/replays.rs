//! [`Replays`]: the authenticators that have been accepted, for as long as their time would be.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};

use crate::{KerberosError, Name};

/// About 10 MB: 800 logins a second for five minutes.
const MAX_ENTRIES: usize = 250_000;
/// Clients are hashed into so many groups.
const GROUPS: u64 = 4096;

/// When it is full it forgets the oldest entry, and from then on refuses what is as old from the clients of that entry's group. So no
/// token is accepted twice, and a client that fills it does not lock the others out.
#[derive(Debug)]
pub struct Replays {
    /// The time of an authenticator, the hash of its bytes, and its client's group.
    seen: BTreeSet<(i64, u64, usize)>,
    /// For each group, the time of the newest entry that was forgotten early.
    forgotten: Vec<i64>,
    hasher: RandomState,
    limit: usize,
}

impl Default for Replays {
    fn default() -> Self {
        let forgotten = vec![i64::MIN; GROUPS as usize];
        Self { seen: BTreeSet::new(), forgotten, hasher: RandomState::new(), limit: MAX_ENTRIES }
    }
}

impl Replays {
    /// Notes an authenticator that was made at `time`. The caller refuses those from before `oldest`.
    pub(crate) fn admit(
        &mut self,
        client: &Name,
        authenticator: &[u8],
        time: i64,
        oldest: i64,
    ) -> Result<(), KerberosError> {
        while self.seen.first().is_some_and(|(time, ..)| *time < oldest) {
            self.seen.pop_first();
        }
        let group = (self.hasher.hash_one(client) % GROUPS) as usize;
        let entry = (time, self.hasher.hash_one(authenticator), group);
        if time <= self.forgotten[group] || !self.seen.insert(entry) {
            return Err(KerberosError::Replay);
        }
        if self.seen.len() > self.limit
            && let Some((time, _, group)) = self.seen.pop_first()
        {
            self.forgotten[group] = self.forgotten[group].max(time);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_cache_accepts_nothing_twice_and_admits_new_tokens() {
        let mut replays = Replays { limit: 4, ..Replays::default() };
        let client = Name::parse("a@R", None).unwrap();
        for time in 0..20 {
            assert_eq!(replays.admit(&client, b"token", time, 0), Ok(()));
            for earlier in 0..=time {
                assert_eq!(
                    replays.admit(&client, b"token", earlier, 0),
                    Err(KerberosError::Replay)
                );
            }
            assert!(replays.seen.len() <= 4);
        }
        assert_eq!(replays.admit(&client, b"other", 19, 19), Ok(()));
        assert_eq!(replays.seen.len(), 2);
    }
}
