//! Sessions and their expiry.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::http::Extensions;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use client::Client;
use http_login::delegation::Identity;
use http_server::login::Credentials;
use parking_lot::Mutex;
use subtle::ConstantTimeEq as _;

use super::oidc::Grant;

const IDLE_TIMEOUT: Duration = Duration::from_mins(30);
const MAX_AGE: Duration = Duration::from_hours(12);
const MAX_SESSIONS: usize = 4096;
/// The number of most recently used sessions that keep their connections and cached data.
const MAX_CONNECTED_SESSIONS: usize = 128;

/// One user's connections and cached data.
pub(crate) struct Session {
    /// The value of the session cookie.
    pub(crate) id: String,
    user: Option<String>,
    identity: Mutex<Identity>,
    pub(super) grant: Option<Grant>,
    pub(crate) csrf_token: String,
    pub(crate) state: Mutex<Extensions>,
    /// Time of the last credential check. Requests wait on the lock for a check in progress.
    pub(super) checked_at: tokio::sync::Mutex<Instant>,
}

impl Session {
    pub(super) fn new(identity: Identity, user: Option<String>, grant: Option<Grant>) -> Arc<Self> {
        Arc::new(Self {
            id: random_token(),
            user,
            identity: Mutex::new(identity),
            grant,
            csrf_token: random_token(),
            state: Mutex::default(),
            checked_at: Instant::now().into(),
        })
    }

    /// Returns the user's name, or `None` if the identity is shared.
    pub(crate) fn user(&self) -> Option<&str> {
        self.user.as_deref()
    }

    pub(crate) fn identity(&self) -> Identity {
        self.identity.lock().clone()
    }

    /// Switches to the user's new token. Requests in progress keep the previous one.
    pub(super) fn set_identity(&self, identity: Identity) {
        *self.identity.lock() = identity;
    }

    /// Drops the cached data and the user's connections. The next request recreates them.
    fn disconnect(&self) {
        self.state.lock().clear();
        let mut identity = self.identity.lock();
        if identity.credentials.is_some() {
            let client = &identity.client;
            identity.client =
                Client::with_security(client.config().clone(), client.security().clone());
        }
    }
}

/// The sessions of the users who are logged in, the least recently used first.
#[derive(Default)]
pub(super) struct Sessions(Vec<Entry>);

pub(super) struct Entry {
    pub(super) session: Arc<Session>,
    /// The address from which the user logged in.
    pub(super) address: IpAddr,
    created_at: Instant,
    last_used_at: Instant,
}

impl Entry {
    fn has_expired(&self, now: Instant) -> bool {
        now - self.last_used_at >= IDLE_TIMEOUT || now - self.created_at >= MAX_AGE
    }
}

impl Sessions {
    /// Adds a session, and returns the one that a full table evicts for it.
    pub(super) fn insert(
        &mut self,
        session: Arc<Session>,
        address: IpAddr,
        now: Instant,
    ) -> Option<Entry> {
        self.push(Entry { session, address, created_at: now, last_used_at: now });
        if self.0.len() > MAX_SESSIONS { self.evict() } else { None }
    }

    pub(super) fn get(&mut self, id: &str, now: Instant) -> Option<Arc<Session>> {
        let index = self.0.iter().rposition(|entry| {
            entry.session.id.as_bytes().ct_eq(id.as_bytes()).into() && !entry.has_expired(now)
        })?;
        let entry = self.0.remove(index);
        let session = Arc::clone(&entry.session);
        self.push(Entry { last_used_at: now, ..entry });
        Some(session)
    }

    /// Returns whether the session existed.
    pub(super) fn remove(&mut self, id: &str) -> bool {
        self.0.extract_if(.., |entry| entry.session.id == id).count() > 0
    }

    /// Removes and returns the sessions that use a user's password.
    pub(super) fn remove_user(&mut self, name: &str) -> Vec<Entry> {
        let removed = self.0.extract_if(.., |entry| {
            let identity = entry.session.identity.lock();
            matches!(&identity.credentials, Some(Credentials::Basic { user, .. }) if user == name)
        });
        removed.collect()
    }

    pub(super) fn remove_expired(&mut self, now: Instant) -> Vec<Entry> {
        self.0.extract_if(.., |entry| entry.has_expired(now)).collect()
    }

    fn push(&mut self, entry: Entry) {
        self.0.push(entry);
        if let Some(entry) = self.0.iter().nth_back(MAX_CONNECTED_SESSIONS) {
            entry.session.disconnect();
        }
    }

    /// Removes the least recently used session of the user who has the most. A single user
    /// therefore cannot log out the others.
    fn evict(&mut self) -> Option<Entry> {
        let mut counts = HashMap::<_, usize>::new();
        for entry in &self.0 {
            *counts.entry(entry.session.user()).or_default() += 1;
        }
        let most = counts.values().max();
        let index = self.0.iter().position(|entry| counts.get(&entry.session.user()) == most)?;
        Some(self.0.remove(index))
    }
}

pub(crate) fn random_token() -> String {
    let mut random = [0; 32];
    getrandom::getrandom(&mut random).expect("the system provides random bytes");
    BASE64_URL_SAFE_NO_PAD.encode(random)
}

#[cfg(test)]
mod tests {
    use client::ClientConfig;

    use super::*;

    const ADDRESS: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    fn session(user: &str) -> Arc<Session> {
        let credentials = Some(Credentials::Basic { user: user.into(), password: random_token() });
        let identity = Identity {
            client: Client::new(ClientConfig::new("")),
            credentials,
            brokers: Vec::new(),
        };
        Session::new(identity, Some(user.to_owned()), None)
    }

    /// Adds a session, and returns its id.
    fn log_in(sessions: &mut Sessions, user: &str, now: Instant) -> String {
        let session = session(user);
        sessions.insert(Arc::clone(&session), ADDRESS, now);
        session.id.clone()
    }

    #[test]
    fn a_session_ends_when_idle_or_old() {
        let mut sessions = Sessions::default();
        let start = Instant::now();
        let [idle, busy] = ["a", "b"].map(|user| log_in(&mut sessions, user, start));
        let mut age = Duration::ZERO;
        while sessions.get(&busy, start + age).is_some() {
            sessions.remove_expired(start + age);
            assert_eq!(sessions.0.iter().any(|entry| entry.session.id == idle), age < IDLE_TIMEOUT);
            age += IDLE_TIMEOUT / 2;
        }
        assert_eq!(age, MAX_AGE);
    }

    #[test]
    fn removes_every_session_of_one_user() {
        let mut sessions = Sessions::default();
        let now = Instant::now();
        let ids = ["a", "b", "a"].map(|user| log_in(&mut sessions, user, now));
        sessions.remove_user("a");
        assert_eq!(ids.map(|id| sessions.get(&id, now).is_some()), [false, true, false]);
    }

    #[test]
    fn repeated_logins_do_not_evict_other_users() {
        let mut sessions = Sessions::default();
        let now = Instant::now();
        let other = log_in(&mut sessions, "a", now);
        let oldest = log_in(&mut sessions, "b", now);
        for _ in 2..MAX_SESSIONS {
            log_in(&mut sessions, "b", now);
        }
        assert_eq!(sessions.insert(session("c"), ADDRESS, now).unwrap().session.id, oldest);
        assert_eq!(sessions.insert(session("a"), ADDRESS, now).unwrap().session.user(), Some("b"));
        assert_eq!(sessions.0.len(), MAX_SESSIONS);
        assert!(sessions.get(&other, now).is_some());
        assert!(sessions.get("", now).is_none());
    }

    #[test]
    fn only_the_most_recently_used_sessions_keep_their_caches() {
        let mut sessions = Sessions::default();
        let now = Instant::now();
        let [busy, idle] = ["a", "b"].map(|user| log_in(&mut sessions, user, now));
        for entry in &sessions.0 {
            entry.session.state.lock().insert("cached");
        }
        for number in 0..2 * MAX_CONNECTED_SESSIONS {
            log_in(&mut sessions, &number.to_string(), now);
            sessions.get(&busy, now);
        }
        assert!(!sessions.get(&busy, now).unwrap().state.lock().is_empty());
        assert!(sessions.get(&idle, now).unwrap().state.lock().is_empty());
    }
}
