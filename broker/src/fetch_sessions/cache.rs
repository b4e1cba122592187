//! The broker's fetch session cache.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};

use parking_lot::Mutex;
use protocol::ErrorCode;
use protocol::messages::FetchRequest;

use super::entries::State;
use super::{FIRST_EPOCH, next_id_or_epoch};
use crate::partition::{Reader, SessionEvents};

#[derive(Debug, Default)]
pub(crate) struct Sessions {
    sessions: Mutex<HashMap<i32, Arc<Session>>>,
    last_id: AtomicI32,
}

#[derive(Debug)]
pub(crate) struct Session {
    pub(crate) id: i32,
    /// The follower, its registration at session start and its last fetch time.
    reader: Mutex<Reader>,
    pub(crate) events: Arc<SessionEvents>,
    pub(crate) state: Mutex<State>,
}

/// Whether two fetches are of the same follower in the same registration.
fn is_same_registration(one: &Reader, other: &Reader) -> bool {
    let registration = |reader: &Reader| match reader {
        Reader::Follower { broker_epoch, registered, .. } => Some((*broker_epoch, *registered)),
        Reader::Consumer { .. } | Reader::Local | Reader::Repair => None,
    };
    follower(one) == follower(other) && registration(one) == registration(other)
}

fn follower(reader: &Reader) -> Option<i32> {
    match reader {
        Reader::Follower { id, .. } => Some(*id),
        Reader::Consumer { .. } | Reader::Local | Reader::Repair => None,
    }
}

fn last_fetch_ms(reader: &Reader) -> i64 {
    match reader {
        Reader::Follower { monotonic_ms, .. } => *monotonic_ms,
        Reader::Consumer { .. } | Reader::Local | Reader::Repair => 0,
    }
}

/// Removes a superseded session and completes its waiting fetch, which would block the connection.
fn replace(sessions: &mut HashMap<i32, Arc<Session>>, id: i32, reader: &Reader) {
    // The id may be from before a restart of this broker, and another follower's by now.
    let is_same_follower =
        |session: &Arc<Session>| follower(&session.reader.lock()) == follower(reader);
    if sessions.get(&id).is_some_and(is_same_follower)
        && let Some(session) = sessions.remove(&id)
    {
        session.events.end();
    }
}

/// Minimum cache size. Every follower needs a session, or they would evict each other indefinitely.
const MIN_SLOTS: usize = 1_000;

impl Sessions {
    /// Looks up a request's session and advances its epoch. The LRU cache holds `slots`
    /// (`max.incremental.fetch.session.cache.slots`), but at least [`MIN_SLOTS`].
    pub(crate) fn get_or_create(
        &self,
        request: &FetchRequest,
        reader: Reader,
        slots: usize,
    ) -> Result<Arc<Session>, ErrorCode> {
        let mut sessions = self.sessions.lock();
        if request.session_epoch == FIRST_EPOCH {
            replace(&mut sessions, request.session_id, &reader);
            return Ok(self.create(&mut sessions, reader, slots));
        }
        let unknown = ErrorCode::FETCH_SESSION_ID_NOT_FOUND;
        let session = Arc::clone(sessions.get(&request.session_id).ok_or(unknown)?);
        if !is_same_registration(&session.reader.lock(), &reader) {
            sessions.remove(&request.session_id);
            return Err(unknown);
        }
        drop(sessions);
        let mut state = session.state.lock();
        if state.next_epoch != request.session_epoch {
            return Err(ErrorCode::INVALID_FETCH_SESSION_EPOCH);
        }
        state.next_epoch = next_id_or_epoch(state.next_epoch);
        drop(state);
        *session.reader.lock() = reader;
        Ok(session)
    }

    fn create(
        &self,
        sessions: &mut HashMap<i32, Arc<Session>>,
        reader: Reader,
        slots: usize,
    ) -> Arc<Session> {
        if sessions.len() >= slots.max(MIN_SLOTS) {
            let oldest = sessions.values().min_by_key(|s| last_fetch_ms(&s.reader.lock()));
            if let Some(id) = oldest.map(|session| session.id) {
                sessions.remove(&id);
            }
        }
        // Ids are positive, and collisions are rare because the map is small.
        let next = |last: i32| Some(next_id_or_epoch(last));
        let last = self.last_id.try_update(Ordering::AcqRel, Ordering::Acquire, next);
        let session = Arc::new(Session {
            id: next_id_or_epoch(last.unwrap_or_default()),
            reader: Mutex::new(reader),
            events: Arc::default(),
            state: Mutex::new(State::new()),
        });
        sessions.insert(session.id, Arc::clone(&session));
        session
    }
}
