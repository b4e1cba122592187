//! One read pass of a session fetch.

use protocol::messages::FetchResponse;
use protocol::messages::fetch_response::{FetchableTopicResponse, PartitionData};
use protocol::{ErrorCode, Segment, Uuid};

use super::SessionFetch;
use crate::api::fetch::{MAX_RESPONSE_BYTES, encode_response};
use crate::partition::{Partition, ReadRequest, Reader, part};
use crate::session::CloseReason;
use crate::throttle::{Allowance, Limits};

/// The result of one pass over the list.
pub(super) struct Round {
    response: FetchResponse,
    pub(super) bytes: usize,
    pub(super) has_news: bool,
    pub(super) must_block: bool,
    /// Bytes sent to throttled replicas.
    limited: Vec<(Limits, usize)>,
    /// Milliseconds until throttled data may be sent.
    pub(super) retry_after_ms: Option<u64>,
}

impl SessionFetch {
    /// Reads listed and changed partitions. With `cached`, never blocks on disk.
    pub(super) fn read(&self, cached: bool) -> Round {
        let request = &self.fetch.request;
        let max_bytes = usize::try_from(request.max_bytes).unwrap_or(0).min(MAX_RESPONSE_BYTES);
        let mut round = Round {
            response: FetchResponse { session_id: self.session.id, ..FetchResponse::default() },
            bytes: 0,
            has_news: !self.refused.is_empty(),
            must_block: false,
            limited: Vec::new(),
            retry_after_ms: None,
        };
        for (topic_id, data) in &self.refused {
            round.push(*topic_id, data.clone());
        }
        let mut state = self.session.state.lock();
        let (state, list) = (&mut *state, &mut *self.list.lock());
        state.left.clear();
        state.list(self.session.news.take(), list);
        for slot in &*list {
            let Some(entry) = state.entries.get(slot) else { continue };
            // Reset before reading, so that a concurrent change is either seen or signalled again.
            entry.watched.looked_at();
            let mut asked = part(&entry.wanted, self.fetch.reader, max_bytes, round.bytes);
            let limits = self.limit(&entry.partition, &mut asked, &mut round);
            let held_back = asked.range.max_bytes == 0 && !asked.range.min_one;
            let read = entry.partition.read(&asked, cached);
            round.must_block |= read.must_block;
            let failed = read.error != ErrorCode::NONE;
            round.has_news |= failed || read.diverging.is_some();
            let told = (read.high_watermark, read.log_start_offset);
            let tells = failed || read.diverging.is_some() || read.slice.len > 0;
            let moved = entry.told != Some(told);
            // DeleteRecords waits for all replicas to advance their log start.
            round.has_news |= entry.told.is_some_and(|(_, start)| start != told.1);
            round.has_news |= moved && entry.told.is_some() && self.fetch.broker.reads_near;
            if read.slice.len == 0 && (round.bytes > 0 || held_back) {
                state.left.push(*slot);
            }
            if limits.any() && read.slice.len > 0 {
                round.limited.push((limits, read.slice.len));
            }
            round.bytes += read.slice.len;
            if tells || moved || self.full {
                let topic_id = entry.topic_id;
                round.push(topic_id, self.fetch.answer(entry.wanted.partition, read));
            }
        }
        round
    }

    /// Caps the read at the throttle's allowance if the follower is out of sync.
    fn limit(&self, partition: &Partition, asked: &mut ReadRequest, round: &mut Round) -> Limits {
        let Reader::Follower { id, .. } = self.fetch.reader else { return Limits::default() };
        let limits = partition.limits_of_sending(id);
        if !limits.any() {
            return limits;
        }
        let broker = &self.fetch.broker;
        let now_ms = broker.clock.monotonic_ms();
        match broker.partitions.throttles().sending.allowance(limits, now_ms) {
            Allowance::Bytes(bytes) => {
                let taken: usize = round.limited.iter().map(|(_, bytes)| bytes).sum();
                let left = usize::try_from(bytes).unwrap_or(usize::MAX).saturating_sub(taken);
                // Send an oversized batch anyway, or it would never be sent. The debt is repaid
                // later.
                asked.range.min_one |= asked.range.max_bytes > 0;
                asked.range.min_one &= left > 0;
                asked.range.max_bytes = asked.range.max_bytes.min(left);
            }
            Allowance::After(ms) => {
                asked.range.max_bytes = 0;
                asked.range.min_one = false;
                round.retry_after_ms = Some(round.retry_after_ms.map_or(ms, |least| least.min(ms)));
            }
        }
        limits
    }

    /// Encodes the response and updates the session accordingly.
    pub(super) fn encode(&self, round: Round) -> Result<Vec<Segment>, CloseReason> {
        let mut round = round;
        if !round.limited.is_empty() {
            let now_ms = self.fetch.broker.clock.monotonic_ms();
            let sending = &self.fetch.broker.partitions.throttles().sending;
            for (limits, bytes) in &round.limited {
                sending.took(*limits, *bytes as u64, now_ms);
            }
        }
        let mut state = self.session.state.lock();
        for slot in &*self.list.lock() {
            if let Some(entry) = state.entries.get_mut(slot) {
                entry.listed = false;
            }
        }
        for topic in &round.response.responses {
            for data in &topic.partitions {
                let key = (topic.topic_id, data.partition_index);
                if data.error_code != ErrorCode::NONE.0 {
                    state.forget(&key);
                } else if let Some(slot) = state.slots.get(&key).copied()
                    && let Some(entry) = state.entries.get_mut(&slot)
                {
                    entry.told = Some((data.high_watermark, data.log_start_offset));
                }
            }
        }
        drop(state);
        self.fetch.name_leaders(&mut round.response);
        encode_response(&self.fetch.ctx, &round.response)
    }
}

impl Round {
    fn push(&mut self, topic_id: Uuid, data: PartitionData) {
        match self.response.responses.last_mut().filter(|topic| topic.topic_id == topic_id) {
            Some(topic) => topic.partitions.push(data),
            None => self.response.responses.push(FetchableTopicResponse {
                topic_id,
                partitions: vec![data],
                ..FetchableTopicResponse::default()
            }),
        }
    }
}
