//! [`Sessions`]: counts the open sessions, and routes cancel requests to them.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use sql_types::{Error, Result, SqlState};
use subtle::ConstantTimeEq as _;
use tokio::sync::Notify;

use crate::auth::random_bytes;
use crate::budget::Budget;
use crate::wire::CancelKey;

pub(crate) struct Sessions {
    max_total: usize,
    /// `None` if all sessions share one identity, which may then use the whole endpoint.
    max_per_user: Option<usize>,
    budget: Budget,
    table: Mutex<Table>,
}

#[derive(Default)]
struct Table {
    entries: HashMap<i32, Entry>,
    last_process_id: i32,
}

struct Entry {
    user: String,
    budget: Budget,
    secret: Vec<u8>,
    cancel: Arc<Notify>,
}

/// A session's place in [`Sessions`], until it is dropped.
pub(crate) struct Registration {
    sessions: Arc<Sessions>,
    pub(crate) key: CancelKey,
    /// Shared by the sessions of the user.
    pub(crate) budget: Budget,
    /// Notified by a cancel request.
    pub(crate) cancel: Arc<Notify>,
}

impl Sessions {
    pub(crate) fn new(max_total: usize, max_per_user: Option<usize>) -> Arc<Self> {
        Arc::new(Self { max_total, max_per_user, budget: Budget::new(), table: Mutex::default() })
    }

    pub(crate) fn count(&self) -> usize {
        self.table.lock().entries.len()
    }

    pub(crate) fn register(
        self: &Arc<Self>,
        user: &str,
        secret_bytes: usize,
    ) -> Result<Registration> {
        let secret = random_bytes(secret_bytes);
        let too_many = |owner: &str, limit: usize| {
            let message = format!("{owner} has reached the limit of {limit} connections");
            Err(Error::new(SqlState::TooManyConnections, message))
        };
        let mut table = self.table.lock();
        if table.entries.len() >= self.max_total {
            return too_many("the endpoint", self.max_total);
        }
        let mut budget = self.budget.clone();
        if let Some(limit) = self.max_per_user {
            let open: Vec<_> = table.entries.values().filter(|entry| entry.user == user).collect();
            if open.len() >= limit {
                return too_many(&format!("user \"{user}\""), limit);
            }
            budget = open.first().map_or_else(|| self.budget.share(), |entry| entry.budget.clone());
        }
        let process_id = table.next_process_id();
        let cancel = Arc::new(Notify::new());
        let entry = Entry {
            user: user.to_owned(),
            budget: budget.clone(),
            secret: secret.clone(),
            cancel: Arc::clone(&cancel),
        };
        table.entries.insert(process_id, entry);
        Ok(Registration {
            sessions: Arc::clone(self),
            key: CancelKey { process_id, secret },
            budget,
            cancel,
        })
    }

    /// Interrupts the statement of the session that has this key, if there is one.
    pub(crate) fn cancel(&self, key: &CancelKey) {
        if let Some(entry) = self.table.lock().entries.get(&key.process_id)
            && bool::from(entry.secret.ct_eq(&key.secret))
        {
            entry.cancel.notify_one();
        }
    }
}

impl Table {
    fn next_process_id(&mut self) -> i32 {
        loop {
            self.last_process_id = self.last_process_id.checked_add(1).unwrap_or(1);
            if !self.entries.contains_key(&self.last_process_id) {
                return self.last_process_id;
            }
        }
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.sessions.table.lock().entries.remove(&self.key.process_id);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn limits_the_sessions_of_each_user_and_of_all() {
        let sessions = Sessions::new(2, Some(1));
        let rejection = |user| sessions.register(user, 4).err().unwrap().message().to_owned();
        let ann = sessions.register("ann", 4).unwrap();
        assert_eq!(rejection("ann"), "user \"ann\" has reached the limit of 1 connections");
        let _bob = sessions.register("bob", 4).unwrap();
        assert_eq!(rejection("eve"), "the endpoint has reached the limit of 2 connections");
        drop(ann);
        assert!(sessions.register("eve", 4).is_ok());
    }

    #[test]
    fn cancels_only_with_the_whole_secret() {
        let sessions = Sessions::new(1, None);
        let session = sessions.register("ann", 32).unwrap();
        let CancelKey { process_id, secret } = &session.key;
        let is_cancelled_by = |secret: &[u8]| {
            sessions.cancel(&CancelKey { process_id: *process_id, secret: secret.to_vec() });
            session.cancel.notified().now_or_never().is_some()
        };
        assert!(!is_cancelled_by(&[]));
        assert!(!is_cancelled_by(&secret[..4]));
        assert!(!is_cancelled_by(&[0; 32]));
        assert!(is_cancelled_by(secret));
    }

    #[test]
    fn limits_the_memory_of_each_user_and_of_all() {
        const SHARE: usize = 32 << 20;
        let sessions = Sessions::new(8, Some(2));
        let open = |user| sessions.register(user, 4).unwrap();
        let rejection = |user| open(user).budget.reserve(1).err().unwrap().message().to_owned();
        let full = ["ann", "bob", "cyd", "dee"].map(open);
        let held = full.each_ref().map(|session| session.budget.reserve(SHARE).unwrap());
        assert!(rejection("ann").starts_with("a user can have 32 MiB"));
        assert!(rejection("eve").starts_with("the endpoint can have 128 MiB"));
        drop(held);
        assert!(open("ann").budget.reserve(SHARE).is_ok());

        let shared = Sessions::new(1, None).register("vltava", 4).unwrap();
        assert!(shared.budget.reserve(4 * SHARE).is_ok());
    }
}
