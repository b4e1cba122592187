//! Forwards requests and responses, and drops those selected.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use parking_lot::Mutex;
use protocol::ApiKey;
use protocol::frame::LENGTH_BYTES;
use test_proxy::{Action, Direction};

use super::{NEVER, State, responses};

/// API and version of each unanswered request, by correlation id.
type Versions = Mutex<std::collections::HashMap<i32, (ApiKey, i16)>>;

pub(super) fn filter(state: Arc<State>) -> impl Fn(Direction, &mut Vec<u8>) -> Action {
    let versions = Versions::default();
    move |direction, frame| {
        if direction == Direction::Response {
            return filter_response(frame, &state, &versions);
        }
        let word = |at: usize| i16::from_be_bytes([frame[at], frame[at + 1]]);
        if let Ok(api) = ApiKey::try_from(word(0)) {
            let id = i32::from_be_bytes(frame[4..8].try_into().unwrap());
            versions.lock().insert(id, (api, word(2)));
        }
        spend_budget(frame, &state)
    }
}

fn filter_response(frame: &mut Vec<u8>, state: &State, versions: &Versions) -> Action {
    let id = i32::from_be_bytes(frame[..4].try_into().unwrap());
    let Some((api, version)) = versions.lock().remove(&id) else {
        return spend_budget(frame, state);
    };
    if let Some((_, responses)) =
        state.lost.lock().as_mut().filter(|lost| lost.0 == api && lost.1 > 0)
    {
        *responses -= 1;
        state.cuts.fetch_add(1, Ordering::SeqCst);
        return Action::Close;
    }
    if state.hanging.lock().take_if(|hanging| *hanging == api).is_some() {
        loop {
            std::thread::park();
        }
    }
    *frame = responses::rewrite(std::mem::take(frame), (api, version, id), state);
    spend_budget(frame, state)
}

fn spend_budget(frame: &[u8], state: &State) -> Action {
    let length = (LENGTH_BYTES + frame.len()) as i64;
    let left = state.budget.fetch_sub(length, Ordering::SeqCst);
    if left >= length {
        return Action::Forward;
    }
    state.budget.store(NEVER, Ordering::SeqCst);
    state.cuts.fetch_add(1, Ordering::SeqCst);
    Action::CloseAfter(usize::try_from(left).unwrap_or(0))
}
