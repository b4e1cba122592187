//! Incremental fetch sessions for followers (KIP-227). Requests and responses list only changed
//! partitions, so their cost depends on activity, not partition count.
//!
//! A session belongs to one fetcher, whose requests are sequenced by the session epoch. A wrong
//! epoch or a changed registration is rejected, and the follower restarts with a full fetch (epoch
//! 0). A partition that returns an error leaves the session until the follower adds it again.
//!
//! A follower that abandons a full fetch retries on a new connection, and the two may be handled in
//! either order. A full fetch is therefore answered immediately, and updates follower state only
//! when its session continues, which an abandoned one never does.
//!
//! * [`round`]: one read pass of a fetch.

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

struct SessionFetch {
    fetch: Fetch,
    session: Arc<Session>,
    /// Whether the response includes unchanged partitions.
    full: bool,
    /// Partitions rejected up front.
    refused: Vec<(Uuid, PartitionData)>,
    /// The slots to read: those in the request and those with changes.
    list: Mutex<Vec<u32>>,
}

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
        // A timeout means that the deadline passed or a throttle expired.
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
    /// Applies the request's updated and forgotten partitions.
    fn note(&mut self) {
        let view = self.fetch.broker.partitions.view();
        let mut state = self.session.state.lock();
        let (state, list) = (&mut *state, self.list.get_mut());
        for topic in &self.fetch.request.forgotten_topics_data {
            for index in &topic.partitions {
                state.forget(&(topic.topic_id, *index));
            }
        }
        // Previously skipped partitions go first, for fairness.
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
