//! Fetch sessions of followers (KIP-227): the leader remembers what a follower fetches, so that a request names only
//! what has moved, and a response only what has something to tell. A round costs what happens, not what there is.
//!
//! A session is one fetcher's, one request after another, counted by the session epoch. Whoever loses count, or is
//! registered otherwise than when the session began, is refused and begins anew with a full fetch (epoch 0). What was
//! answered with an error is no longer in the session: the follower names it again.
//!
//! A follower that drops a full fetch sends the next on another connection, and the leader may handle the two in either order. So a
//! full fetch is answered at once, and the state of the follower's replicas is taken from it only when its session goes on: that
//! of a dropped fetch never does.
//!
//! * [`round`]: one pass over what a fetch looks at.

mod round;

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use protocol::messages::fetch_response::PartitionData;
use protocol::messages::{FetchRequest, FetchResponse};
use protocol::{Segment, Uuid};
use replica::{Noted, ServeError};
use tokio::time::Instant;

use super::{Fetch, MAX_WAIT_MS, encode_response};
use crate::connection::Reply;
use crate::context::Broker;
use crate::fetch_sessions::cache::Session;
use crate::fetch_sessions::{FIRST_EPOCH, following};
use crate::partition::{PartitionRead, Reader, part};
use crate::session::{CloseReason, RequestContext};
use round::Round;

/// One fetch of a session.
struct SessionFetch {
    fetch: Fetch,
    session: Arc<Session>,
    /// Everything is answered, whether it has something to tell or not.
    full: bool,
    /// What was refused at once.
    refused: Vec<(Uuid, PartitionData)>,
    /// What is looked at: what the request names, and what has news.
    list: Mutex<Vec<u32>>,
}

/// Answers a follower's fetch.
pub(super) fn handle(
    broker: &Arc<Broker>,
    ctx: RequestContext,
    request: FetchRequest,
    reader: Reader,
) -> Result<Reply, CloseReason> {
    let slots = broker.configs.static_long("max.incremental.fetch.session.cache.slots");
    let slots = usize::try_from(slots).unwrap_or(0);
    let session = match broker.sessions.of(&request, reader, slots) {
        Ok(session) => session,
        Err(code) => {
            let response = FetchResponse { error_code: code.0, ..Default::default() };
            return Ok(Reply::Now(encode_response(&ctx, &response)?));
        }
    };
    let full = request.session_epoch == FIRST_EPOCH;
    let fetch = Fetch {
        broker: Arc::clone(broker),
        ctx,
        request,
        reader,
        noted: Vec::new(),
        refused: Vec::new(),
    };
    let (refused, list) = (Vec::new(), Mutex::default());
    let mut fetch = SessionFetch { fetch, session, full, refused, list };
    fetch.note();
    let round = fetch.read(true);
    if round.must_block {
        return Ok(Reply::Exclusive(Box::pin(read_blocking(Arc::new(fetch)))));
    }
    if fetch.is_complete(&round) || fetch.fetch.request.max_wait_ms <= 0 {
        return Ok(Reply::Now(fetch.encode(round)?));
    }
    Ok(Reply::Exclusive(Box::pin(wait_for_more(Arc::new(fetch), round.retry_after_ms))))
}

/// Reads from the disk on a thread that may wait for it.
async fn read_blocking(fetch: Arc<SessionFetch>) -> Result<Vec<Segment>, CloseReason> {
    let reader = Arc::clone(&fetch);
    let round = tokio::task::spawn_blocking(move || reader.read(false))
        .await
        .map_err(|_| CloseReason::Shutdown)?;
    fetch.encode(round)
}

async fn wait_for_more(
    fetch: Arc<SessionFetch>,
    retry_after_ms: Option<u64>,
) -> Result<Vec<Segment>, CloseReason> {
    let wait_ms = u64::try_from(fetch.fetch.request.max_wait_ms).unwrap_or(0).min(MAX_WAIT_MS);
    let deadline = Instant::now() + Duration::from_millis(wait_ms);
    let mut retry_after_ms = retry_after_ms;
    loop {
        let retry = retry_after_ms.map(|ms| Instant::now() + Duration::from_millis(ms));
        let until = retry.map_or(deadline, |at| at.min(deadline));
        // Over without news: the deadline, or what a throttle held back may go.
        tokio::time::timeout_at(until, fetch.session.news.woken()).await.ok();
        let late = Instant::now() >= deadline || fetch.session.news.is_over();
        let round = fetch.read(true);
        retry_after_ms = round.retry_after_ms;
        if round.must_block {
            return read_blocking(fetch).await;
        }
        if late || fetch.is_complete(&round) {
            return fetch.encode(round);
        }
    }
}

impl SessionFetch {
    /// Takes what the request says of the follower's replicas: what moved, what is no longer wanted.
    fn note(&mut self) {
        let view = self.fetch.broker.partitions.view();
        let mut state = self.session.state.lock();
        let (state, list) = (&mut *state, self.list.get_mut());
        for topic in &self.fetch.request.forgotten_topics_data {
            for index in &topic.partitions {
                state.forget(&(topic.topic_id, *index));
            }
        }
        // Before what is named: that has had its turn.
        let left = std::mem::take(&mut state.left);
        state.list(left, list);
        let (mut may_join, mut refused) = (false, Vec::new());
        for topic in &self.fetch.request.topics {
            let hosted = self.fetch.find(&view, topic);
            for wanted in &topic.partitions {
                let key = (topic.topic_id, wanted.partition);
                let found = hosted.and_then(|topic| topic.partition(wanted.partition));
                let taken = found.and_then(|partition| {
                    let request = part(wanted, self.fetch.reader, 0, 0);
                    let noted = if self.full {
                        partition.admit_follower(&request).map(|()| Noted::default())
                    } else {
                        partition.note_follower(&request)
                    };
                    Ok((partition, noted.map_err(ServeError::code)?))
                });
                match taken {
                    Ok((partition, noted)) => {
                        may_join |= noted.may_join;
                        let news = &self.session.news;
                        list.extend(state.want(key, partition, wanted, news, !self.full));
                    }
                    Err(code) => refused.push((key, code)),
                }
            }
        }
        if self.fetch.request.session_epoch == following(FIRST_EPOCH) {
            let (joins, left_out) = state.note_begun(self.fetch.reader);
            may_join |= joins;
            refused.extend(left_out);
        }
        for (key, code) in refused {
            state.forget(&key);
            let data = self.fetch.answer(key.1, PartitionRead::failed(code));
            self.refused.push((key.0, data));
        }
        if may_join {
            self.fetch.broker.partitions.isr_wanted().notify_one();
        }
    }

    fn is_complete(&self, round: &Round) -> bool {
        let min_bytes = usize::try_from(self.fetch.request.min_bytes).unwrap_or(0);
        self.full || round.has_news || round.bytes >= min_bytes
    }
}
